//! `djdns simulate --nodes`: the figures of networks of several sizes, as tables.

use crate::{
    cli::{
        context::Context,
        output,
        table::{Table, number, text},
    },
    client::{ClientError, Result},
    simulation::scale::{self, FullReport, Loads, Report, Spread},
};

/// Measures networks with these numbers of nodes.
pub(crate) fn run(nodes: &[u32], seed: u64, context: &mut Context) -> Result<()> {
    let run = |nodes: &u32| scale::run_in_full(*nodes as usize, seed).map_err(ClientError::refused);
    let full = nodes.iter().map(run).collect::<Result<Vec<FullReport>>>()?;
    if context.json {
        return output::print_json(&full);
    }

    let reports: Vec<Report> = full.iter().map(|full| full.report.clone()).collect();
    let tables =
        [spread(&reports), idle(&reports), eclipse(&reports), sybil(&reports), loads(&full)];
    let tables = tables.map(|(title, table)| format!("{title}\n{}", table.render(context.style)));
    context.print_paged(&tables.join("\n"))
}

fn seconds(seconds: f64) -> String {
    format!("{seconds:.1}")
}

fn spread(reports: &[Report]) -> (&'static str, Table) {
    let heads =
        ["nodes", "change", "hops", "most", "50 % s", "99 % s", "all s", "bytes", "flooding"];
    let mut table = Table::new(heads);
    for report in reports {
        for (name, change) in [("ballot", &report.costs.ballot), ("seal", &report.costs.seal)] {
            let Spread { hops, hops_max, flooding, .. } = change;
            table.row([
                number(report.nodes),
                text(name),
                number(hops),
                number(hops_max),
                number(seconds(change.seconds)),
                number(seconds(change.seconds_99)),
                number(seconds(change.seconds_last)),
                number(format!("{:.0}", change.bytes)),
                number(format!("{:.0}", flooding.bytes)),
            ]);
        }
    }
    (
        "Time until all nodes have a change, and bytes sent per node compared with plain flooding",
        table,
    )
}

fn idle(reports: &[Report]) -> (&'static str, Table) {
    let heads =
        ["nodes", "connections", "most", "messages", "bytes", "announced again", "sent again"];
    let mut table = Table::new(heads);
    for report in reports {
        let costs = &report.costs;
        let changes = [&costs.ballot, &costs.seal];
        let announced_again =
            changes.iter().map(|change| change.announced_again).sum::<f64>() / 2.0;
        table.row([
            number(report.nodes),
            number(format!("{:.0}", costs.connections)),
            number(costs.connections_max),
            number(format!("{:.0}", costs.idle_messages)),
            number(format!("{:.0}", costs.idle_bytes)),
            number(format!("{announced_again:.1}")),
            number(changes.iter().map(|change| change.received_again).sum::<u64>()),
        ]);
    }
    (
        "Traffic per node in an idle hour, and duplicate announcements and transfers of a change",
        table,
    )
}

fn eclipse(reports: &[Report]) -> (&'static str, Table) {
    let mut table = Table::new(["nodes", "attackers", "chosen peers", "honest", "change after s"]);
    for report in reports {
        let eclipse = &report.eclipse;
        table.row([
            number(report.nodes),
            number(eclipse.attackers),
            number(eclipse.outbound),
            number(eclipse.outbound_honest),
            number(eclipse.seconds.map_or("never".to_owned(), seconds)),
        ]);
    }
    ("One node restarts, surrounded by attackers", table)
}

fn sybil(reports: &[Report]) -> (&'static str, Table) {
    let mut table = Table::new(["nodes", "honest", "reached", "50 % s", "99 % s", "all s"]);
    for report in reports {
        let sybil = &report.sybil;
        table.row([
            number(sybil.honest + sybil.withholding),
            number(sybil.honest),
            number(sybil.reached),
            number(seconds(sybil.seconds)),
            number(seconds(sybil.seconds_99)),
            number(seconds(sybil.seconds_last)),
        ]);
    }
    ("Nine of ten nodes withhold a change, and occupied all connection slots first", table)
}

fn loads(reports: &[FullReport]) -> (&'static str, Table) {
    let mut table = Table::new(["nodes", "median", "peers", "idle MB a day", "change kB"]);
    for FullReport { report, loads: Loads { reader, reachable_reader, host } } in reports {
        for (name, load) in [
            ("reader behind a router", reader),
            ("reachable reader", reachable_reader),
            ("host", host),
        ] {
            table.row([
                number(report.nodes),
                text(name),
                number(load.peers),
                number(format!("{:.1}", load.idle_bytes_per_day as f64 / 1e6)),
                number(format!("{:.1}", load.change_bytes as f64 / 1e3)),
            ]);
        }
    }
    ("All traffic of a node, with handshakes, keep-alives, votes on seals and discovery", table)
}
