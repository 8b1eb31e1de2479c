//! The network: whether this machine can be reached, the people of the user's pages, and all connections.

use maud::{Markup, html};

use super::{
    Console, View,
    machines::{self, Network},
    markup::{Tone, counted, link, number, plain, sentence},
    proposals::{advice, viewers},
    ui::{
        Icon, card, command, copy_box, empty, field, fold, notice, page_header, row, status, tile,
    },
};
use crate::{
    api::{
        peers::PeerList,
        report::{
            connections::abbreviate_key,
            machines::{MachinesQuery, PageMachines},
            peers::Peer,
        },
    },
    client::Result,
    sync::How,
    text::advice::Advice,
    time::lasted,
    util::plural::joined,
};

/// Connections that are listed (choice: a readable number).
const ROWS_SHOWN: usize = 100;

pub(crate) fn view(console: &mut Console<'_>) -> Result<View> {
    let header =
        html! { (page_header("Network", html! {}, html! {})) (super::charts::tabs(false)) };
    let peers = match console.client.peer_list() {
        Ok(peers) => peers,
        // Peers are off because the user wants that, or no daemon runs.
        Err(why) => {
            let main = html! {
                (header)
                @if super::welcome::daemon_runs(console) {
                    (advice(Tone::Dim, &Advice::quoting(&why)))
                } @else {
                    (super::welcome::stopped(console))
                }
                (command(&["peers"]))
            };
            return Ok(View::new("Network", main));
        }
    };
    let own = viewers(console.keys.unwrap_or_default());
    let network = Network::ask(console, MachinesQuery::Own(own));
    let console = &*console;
    let main = html! {
        (header)
        (this_machine(console, &peers))
        @for page in &network.machines.pages { (people(console, page, &network)) }
        (connections(console, &peers, &network))
        (command(&["peers"]))
    };
    Ok(View::new("Network", main))
}

fn this_machine(console: &Console<'_>, peers: &PeerList) -> Markup {
    let network = &peers.network;
    let reach = peers.network.reachability;
    let (symbol, tone, title, meaning) = match (reach.is_reachable, reach.address) {
        (Some(true), _) => (
            Icon::Globe,
            Tone::Good,
            "Reachable from the internet",
            "Friends in other homes can connect directly.",
        ),
        (Some(false), _) => (
            Icon::Machine,
            Tone::Dim,
            "Not reachable from the internet",
            "This is common behind a router. This machine connects to friends itself, or through a friend's machine.",
        ),
        (None, Some(_)) => (
            Icon::Machine,
            Tone::Dim,
            "Not known yet whether it can be reached",
            "A machine on another network tests that after it connects.",
        ),
        (None, None) => (
            Icon::Machine,
            Tone::Dim,
            "No internet address is known yet",
            "Machines on the same network can connect without one.",
        ),
    };
    let facts = html! {
        dl .facts {
            dt { "From outside" } dd { (sentence(&reach.to_string())) }
            dt { "Listens on" } dd { (joined(&network.listening, ", ")) }
            @if let Some(router) = &network.router { dt { "Router" } dd { (sentence(&router.to_string())) } }
            @if let Some(dht) = &network.dht { dt { "DHT" } dd { (sentence(&dht.to_string())) } }
            dt { "Key of this machine" } dd { code { (peers.node.stub()) } }
        }
        @if let Some(beacon) = &peers.beacon { (copy_box("this machine's beacon", beacon)) }
    };
    let body = html! {
        ul .rows { (row(tile(symbol, tone), html! { (title) }, html! { (meaning) }, html! {})) }
        @for problem in &peers.problems { (advice(Tone::Dim, &problem.advice(console.people))) }
        (fold("Addresses and details", facts))
    };
    card("This machine", html! {}, body)
}

fn people(console: &Console<'_>, page: &PageMachines, network: &Network) -> Markup {
    let all = html! { a href=(link("page", &[("id", &page.page_id), ("show", "people")])) { "People and lending" } };
    let more = page.participants.saturating_sub(page.roster.len());
    let body = html! {
        (network.people(console, &page.roster))
        @if more > 0 { p .dim .small { "and " (number(more)) " more" } }
        (machines::seal(console, &page.seal))
    };
    card(&crate::text::display_domain(&page.page), all, body)
}

fn connections(console: &Console<'_>, peers: &PeerList, network: &Network) -> Markup {
    let more = peers.peers.len().saturating_sub(ROWS_SHOWN);
    let invite = html! { a .button .secondary href="pages" { "Invite friends to a club" } };
    let body = html! {
        @if peers.peers.is_empty() {
            (empty(Icon::Network, "No other machine is connected", "Machines connect by themselves when they are in the same club and are on.", invite))
        } @else {
            ul .rows { @for peer in peers.peers.iter().take(ROWS_SHOWN) { (connection(peer, network)) } }
            @if more > 0 { p .dim .small { "and " (number(more)) " more" } }
            (fold("Keys and addresses", addresses(peers, network)))
        }
        @for faulty in &peers.liars {
            (console.dismissible(&format!("blocked {}", faulty.key), notice(Tone::Dim, "djdns has blocked a machine that sent false data",
                fold("Details", html! { p { code { (abbreviate_key(&faulty.key)) } ": " (plain(&faulty.what)) } }))))
        }
        @if console.keys.is_some() { (connect(console)) }
    };
    let count = html! { span .dim .small { (counted(peers.peers.len(), "machine")) " connected, " (number(peers.known)) " more known" } };
    card("Connections", count, body)
}

fn connection(peer: &Peer, network: &Network) -> Markup {
    let route = network.connections.as_ref().and_then(|all| all.route(&peer.key));
    let title = html! {
        @match route.and_then(|route| route.name.as_ref()) {
            Some(name) => { "The machine of " (plain(name)) }
            None => { "A machine of no known member" }
        }
    };
    let about = html! {
        @if let Some(route) = route { (network.way(route)) " · " }
        "connected for " (lasted(peer.connected_seconds))
        @if peer.pages.len() > 1 { " · shares " (counted(peer.pages.len(), "page")) }
    };
    let state = match peer.silent_seconds {
        Some(seconds) => status(Tone::Notice, &format!("Silent for {}", lasted(seconds))),
        None => status(Tone::Good, &format!("{:.0} ms", (peer.round_trip_seconds * 1000.0).ceil())),
    };
    row(tile(Icon::Machine, Tone::Dim), title, about, state)
}

fn addresses(peers: &PeerList, network: &Network) -> Markup {
    let name = |key: &str| network.connections.as_ref()?.route(key)?.name.clone();
    html! {
        dl .facts {
            @for peer in peers.peers.iter().take(ROWS_SHOWN) {
                dt { @if let Some(name) = name(&peer.key) { (plain(&name)) " " } code { (abbreviate_key(&peer.key)) } }
                dd { (plain(&peer.display_address())) ", " (found(&peer.found)) }
            }
        }
    }
}

fn connect(console: &Console<'_>) -> Markup {
    let form = console.form("connect");
    let error = form.error("to").unwrap_or_default();
    let to = html! {
        input name="to" required autocomplete="off" value=(form.value("to", "")) aria-invalid=[(!error.is_empty()).then_some("true")];
    };
    html! {
        details .fold #connect open[form.is_refused()] {
            summary { "Connect to a machine by its address" }
            div {
                form method="post" action="do" {
                    (form.marker())
                    (field("Connect to", to, "An address such as 192.0.2.1:31415, or a beacon.", error))
                    button name="act" value="connect" { "Connect" }
                }
            }
        }
    }
}

/// How a peer was found.
fn found(word: &str) -> &str {
    let Some(how) = How::parse(word) else { return word };
    match how {
        How::Inbound => "it connected to this machine",
        How::Told => "you connected to it",
        How::Lan | How::Broadcast => "found on the local network",
        How::Dht => "found in the DHT",
        How::Page => "found through a page",
        How::Exchange => "found through another machine",
        How::Remembered => "known from before",
    }
}
