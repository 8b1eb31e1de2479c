//! `djdns peers`: connected peers, how each was found, and peers that sent false data.

use std::cmp::Reverse;

use crate::json::contract::prints;
use crate::json::peers::PeersJson;
use clap::Args;
use djdns_api::{
    peers::PeerList,
    report::{
        connections::ConnectionsReport,
        peers::{Liar, Peer, SharedPage},
    },
    text::{peers::describe_no_peers, plain_text::format_list_item},
};
use djdns_base::{
    time::{lasted, since},
    util::{
        people::DisplayWithNames,
        plural::{join_displayed, singular_or_plural},
        sort::CompactSort,
    },
};
use djdns_client::{Result, signing::KeyNames};

use super::{
    context::CommandContext,
    json,
    output::{TerminalStyle, TextColor, sanitize},
    table::{TextTable, key_cell, number_cell, text_cell},
};

/// Show the peers of this node.
///
/// Peers are other nodes, with which the running daemon exchanges pages. Each connected peer is listed
/// with its key, its address, the round-trip time, the pages that both have, and its faults.
/// `djdns page list` shows whether your pages are up to date. The lines above the table say whether nodes on
/// other networks can reach this node.
///
/// NAME is the member who chose that node with `djdns host`. WAY is `direct`, `over https`, or the node that relays the
/// encrypted packets.
///
/// FOUND says how the peer was found: `told` (you gave its address), `lan` or `broadcast` (on this network), `dht`
/// (on other networks), `page` (a BEACON record), `exchange` (another peer reported it), `remembered` (from a
/// previous run), or `inbound` (it connected to this node).
///
/// Peers that sent provably false data are listed last. This node does not connect to them again.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns peers --json")]
#[command(add = prints::<PeersJson>())]
pub(crate) struct PeersCommand {}

impl PeersCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let peers = context.peer_list()?;
        let known = KeyNames::load_with_key_suffixes(context);
        let connections = context.connections(known.people())?;
        if context.json {
            return json::peers::print(&peers, connections.as_ref());
        }
        let known = KeyNames::load(context);
        let mut text =
            render(&peers, &connections.unwrap_or_default(), djdns_os::clock::now(), context.style);
        for problem in &peers.problems {
            text += &context.style.paint(
                TextColor::Notice,
                &format_list_item(&problem.to_string_with_names(known.people())),
            );
        }
        context.print_paged(&text)
    }
}

fn render(
    peers: &PeerList,
    connections: &ConnectionsReport,
    now: u64,
    style: TerminalStyle,
) -> String {
    let beacon =
        peers.beacon.as_deref().unwrap_or("no beacon, because other nodes cannot reach this node");
    let mut out = format!("this node is {}\n  {beacon}\n", peers.node);
    let network = &peers.network;
    out += &format!(
        "  listens on {}\n  {}\n",
        join_displayed(&network.listening, ", "),
        network.reachability
    );
    network
        .router
        .iter()
        .for_each(|router| out += &format!("  {}\n", sanitize(&router.to_string())));
    out += &format!(
        "  DHT: {}\n",
        network.dht.as_ref().map_or_else(|| "off".to_owned(), ToString::to_string)
    );
    if peers.peers.is_empty() {
        out += &(describe_no_peers(network) + "\n");
    } else {
        out += &build_peer_table(&peers.peers, connections).render(style);
    }
    for peer in &peers.peers {
        for (what, count) in &peer.faults {
            let times = if *count == 1 { String::new() } else { format!(" ({count} times)") };
            let line = sanitize(&format!("- {}: {what}{times}\n", peer.key));
            out += &style.paint(TextColor::Notice, &line);
        }
    }
    if peers.known > 0 {
        let peers_are = singular_or_plural(peers.known, "peer is", "peers are");
        out += &format!("{} more {peers_are} known\n", peers.known);
    }
    let newest = newest_faulty_peers(&peers.liars);
    let more = peers.liars.len() - newest.len();
    for liar in newest {
        let when = since(liar.when.0, now);
        let line = format!(
            "- {} sent false data ({when}) and is not contacted again: {}\n",
            liar.key, liar.what
        );
        out += &style.paint(TextColor::Bad, &sanitize(&line));
    }
    if more > 0 {
        out += &format!("- {more} more sent false data earlier; `--json` lists all\n");
    }
    out
}

/// The faulty peers that are shown, the newest first.
fn newest_faulty_peers(liars: &[Liar]) -> Vec<&Liar> {
    let mut newest: Vec<&Liar> = liars.iter().collect();
    newest.sort_compact_by_key(|liar| Reverse(liar.when));
    newest.truncate(FAULTY_PEERS_SHOWN);
    newest
}

/// The names of the first pages, and the number of remaining pages.
fn format_shared_pages(pages: &[SharedPage]) -> String {
    let mut names: Vec<String> =
        pages.iter().take(PAGES_SHOWN).map(|page| page.page.to_string()).collect();
    if pages.len() > PAGES_SHOWN {
        names.push(format!("{} more", pages.len() - PAGES_SHOWN));
    }
    names.join(", ")
}

/// Faulty peers, and pages of each peer, that are listed one by one (choice: fits on a screen).
const FAULTY_PEERS_SHOWN: usize = 5;
const PAGES_SHOWN: usize = 3;

fn build_peer_table(peers: &[Peer], connections: &ConnectionsReport) -> TextTable {
    let mut table = TextTable::new([
        "PEER",
        "NAME",
        "WAY",
        "ADDRESS",
        "FOUND",
        "ROUND TRIP",
        "SINCE",
        "PAGES",
        "PROGRAM",
    ]);
    for peer in peers {
        let route = connections.route(&peer.key);
        let direction = if peer.outbound { "to" } else { "from" };
        table.add_row([
            key_cell(&peer.key.to_string(), &peer.key.stub()),
            text_cell(route.and_then(|route| route.name.as_deref()).unwrap_or_default()),
            text_cell(route.map_or_default(|route| connections.way(route))),
            text_cell(format!("{direction} {}", peer.display_address())),
            text_cell(peer.found.map_or_default(|how| how.to_string())),
            number_cell(match peer.silent_seconds {
                Some(seconds) => format!("silent {seconds} s"),
                None => format!("{:.1} ms", peer.round_trip_seconds * 1000.0),
            }),
            text_cell(lasted(peer.connected_seconds)),
            text_cell(format_shared_pages(&peer.pages)),
            text_cell(&peer.program),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use djdns_api::{
        peers::{DhtState, DhtStatus, NetworkStatus, PortMapping, RouterPorts},
        report::connections::PeerRoute,
    };
    use djdns_base::{id::Id, key::SecretKey, time::Timestamp};
    use djdns_beacon::PeerSource;
    use djdns_page::name::Name;

    use super::*;

    fn report(state: DhtState) -> PeerList {
        let router = Some(RouterPorts { ipv4: PortMapping::Asking, pinhole: None });
        let dht = Some(DhtStatus { state, serves_at: None });
        PeerList {
            node: SecretKey::from_seed(&[1; 32]).public(),
            beacon: Some("DMCT:0.5428:31415:a3f2c8b9".to_owned()),
            network: NetworkStatus { is_on_lan: true, router, dht, ..NetworkStatus::default() },
            peers: Vec::new(),
            known: 0,
            liars: Vec::new(),
            problems: Vec::new(),
        }
    }

    #[test]
    fn a_node_without_peers_says_how_to_connect() {
        let shown = |state| {
            render(&report(state), &ConnectionsReport::default(), 0, TerminalStyle::plain())
        };
        let said = shown(DhtState::Joining);
        assert!(said.contains("DMCT:0.5428:31415:a3f2c8b9\n"), "{said}");
        assert!(said.contains("`djdns connect`"), "{said}");
        assert!(said.contains("\n  asking the router to open a port\n"), "{said}");
        let said = shown(DhtState::Joined { nodes: 20, announced: vec![], sought: vec![] });
        assert!(said.contains("\n  DHT: joined; 20 nodes known\n"), "{said}");
        assert!(said.contains("DHT is searched") && !said.contains("`djdns connect`"), "{said}");
    }

    #[test]
    fn many_pages_are_counted() {
        let named = |n: usize| SharedPage {
            page: Name::parse(&format!("p{n}")).unwrap(),
            page_id: Id::ZERO,
        };
        let of = |count| format_shared_pages(&(1..=count).map(named).collect::<Vec<_>>());
        assert_eq!((of(3), of(50)), ("p1., p2., p3.".into(), "p1., p2., p3., 47 more".into()));
    }

    #[test]
    fn peers_are_listed_with_pages_and_liars_with_lies() {
        let key = |seed| SecretKey::from_seed(&[seed; 32]).public();
        let [node, liar] = [2, 3].map(key);
        let shared = SharedPage { page: Name::parse("ff.ct").unwrap(), page_id: Id::ZERO };
        let peer = Peer {
            key: node,
            address: "192.0.2.7:31415".parse().unwrap(),
            outbound: true,
            found: Some(PeerSource::Lan),
            program: "djdns 0.1.0".to_owned(),
            round_trip_seconds: 0.0012,
            silent_seconds: None,
            connected_seconds: 120,
            bytes_in: 1,
            bytes_out: 1,
            pages: vec![shared],
            credit: 90,
            faults: vec![("it did not respond in time".to_owned(), 3)],
            clock_off_seconds: None,
        };

        let what = "a forged seal".to_owned();
        let mut liars = vec![Liar { key: liar, what, when: Timestamp(1_800_000_000) }];
        let older =
            |n: u8| Liar { key: key(n + 10), what: "x".to_owned(), when: Timestamp(n.into()) };
        liars.extend((0..8).map(older));
        let silent = Peer { silent_seconds: Some(9), faults: Vec::new(), ..peer.clone() };
        let report =
            PeerList { peers: vec![peer, silent], liars, known: 2, ..report(DhtState::Idle) };

        let name = Some("ben".to_owned());
        let routes = vec![PeerRoute { name, ..PeerRoute::example(node) }];
        let connections = ConnectionsReport { routes, ..ConnectionsReport::default() };
        let said = render(&report, &connections, 1_800_000_060, TerminalStyle::plain());
        for words in [
            format!(
                "{node}  ben   direct  to 192.0.2.7:31415  lan        1.2 ms  2 minutes  ff.ct."
            ),
            "  silent 9 s  2 minutes  ff.ct.".to_owned(),
            format!("{node}: it did not respond in time (3 times)"),
            "2 more peers are known".to_owned(),
            "- 4 more sent false data earlier".to_owned(),
            format!(
                "{liar} sent false data (08:00 UTC, 1 minute ago) and is not contacted again: a forged seal"
            ),
        ] {
            assert!(said.contains(&words), "{words}: {said}");
        }
    }
}
