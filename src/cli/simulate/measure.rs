//! `djdns simulate --nodes`: the figures of networks of several sizes, as tables.

use djdns_client::{ClientError, Result};
use djdns_simulation::{
    scale,
    scale::{LoadByNodeKind, Report, Spread},
};

use crate::{
    context::CommandContext,
    output,
    table::{TextTable, number_cell, text_cell},
};

/// Measures networks with these numbers of nodes.
pub(crate) fn run(nodes: &[u32], seed: u64, context: &mut CommandContext) -> Result<()> {
    let run = |nodes: &u32| scale::run(*nodes as usize, seed).map_err(ClientError::refused);
    let reports = nodes.iter().map(run).collect::<Result<Vec<Report>>>()?;
    if context.json {
        return output::print_json(&reports);
    }

    let tables = [
        build_propagation_table(&reports),
        build_idle_traffic_table(&reports),
        build_eclipse_table(&reports),
        build_sybil_table(&reports),
        build_node_load_table(&reports),
    ];
    let tables = tables.map(|(title, table)| format!("{title}\n{}", table.render(context.style)));
    context.print_paged(&tables.join("\n"))
}

fn format_seconds(seconds: f64) -> String {
    format!("{seconds:.1}")
}

fn build_propagation_table(reports: &[Report]) -> (&'static str, TextTable) {
    let heads =
        ["nodes", "change", "hops", "most", "50 % s", "99 % s", "all s", "bytes", "flooding"];
    let mut table = TextTable::new(heads);
    for report in reports {
        for (name, change) in [("ballot", &report.costs.ballot), ("seal", &report.costs.seal)] {
            let Spread { hops, hops_max, flooding, .. } = change;
            table.add_row([
                number_cell(report.nodes),
                text_cell(name),
                number_cell(hops),
                number_cell(hops_max),
                number_cell(format_seconds(change.seconds)),
                number_cell(format_seconds(change.seconds_99)),
                number_cell(format_seconds(change.seconds_last)),
                number_cell(format!("{:.0}", change.bytes)),
                number_cell(format!("{:.0}", flooding.bytes)),
            ]);
        }
    }
    (
        "Time until all nodes have a change, and bytes sent per node compared with plain flooding",
        table,
    )
}

fn build_idle_traffic_table(reports: &[Report]) -> (&'static str, TextTable) {
    let heads =
        ["nodes", "connections", "most", "messages", "bytes", "announced again", "sent again"];
    let mut table = TextTable::new(heads);
    for report in reports {
        let costs = &report.costs;
        let changes = [&costs.ballot, &costs.seal];
        let announced_again =
            changes.iter().map(|change| change.announced_again).sum::<f64>() / 2.0;
        table.add_row([
            number_cell(report.nodes),
            number_cell(format!("{:.0}", costs.connections)),
            number_cell(costs.connections_max),
            number_cell(format!("{:.0}", costs.idle_messages)),
            number_cell(format!("{:.0}", costs.idle_bytes)),
            number_cell(format!("{announced_again:.1}")),
            number_cell(changes.iter().map(|change| change.received_again).sum::<u64>()),
        ]);
    }
    (
        "Traffic per node in an idle hour, and duplicate announcements and transfers of a change",
        table,
    )
}

fn build_eclipse_table(reports: &[Report]) -> (&'static str, TextTable) {
    let mut table =
        TextTable::new(["nodes", "attackers", "chosen peers", "honest", "change after s"]);
    for report in reports {
        let eclipse = &report.eclipse;
        table.add_row([
            number_cell(report.nodes),
            number_cell(eclipse.attackers),
            number_cell(eclipse.outbound),
            number_cell(eclipse.outbound_honest),
            number_cell(eclipse.seconds.map_or("never".to_owned(), format_seconds)),
        ]);
    }
    ("One node restarts, surrounded by attackers", table)
}

fn build_sybil_table(reports: &[Report]) -> (&'static str, TextTable) {
    let mut table = TextTable::new(["nodes", "honest", "reached", "50 % s", "99 % s", "all s"]);
    for report in reports {
        let sybil = &report.sybil;
        table.add_row([
            number_cell(sybil.honest + sybil.withholding),
            number_cell(sybil.honest),
            number_cell(sybil.reached),
            number_cell(format_seconds(sybil.seconds)),
            number_cell(format_seconds(sybil.seconds_99)),
            number_cell(format_seconds(sybil.seconds_last)),
        ]);
    }
    ("Nine of ten nodes withhold a change, and occupied all connection slots first", table)
}

fn build_node_load_table(reports: &[Report]) -> (&'static str, TextTable) {
    let mut table = TextTable::new(["nodes", "median", "peers", "idle MB a day", "change kB"]);
    for report in reports {
        let LoadByNodeKind { reader, reachable_reader, host } = &report.loads;
        for (name, load) in [
            ("reader behind a router", reader),
            ("reachable reader", reachable_reader),
            ("host", host),
        ] {
            table.add_row([
                number_cell(report.nodes),
                text_cell(name),
                number_cell(load.peers),
                number_cell(format!("{:.1}", load.idle_bytes_per_day as f64 / 1e6)),
                number_cell(format!("{:.1}", load.change_bytes as f64 / 1e3)),
            ]);
        }
    }
    ("All traffic of a node, with handshakes, keep-alives, votes on seals and discovery", table)
}
