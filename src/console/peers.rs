//! The network: whether this machine can be reached, the people of the user's pages, and all connections.

use djdns_api::{
    peers::PeerList,
    report::{
        machines::{MachinesQuery, PageMachines},
        peers::Peer,
    },
};
use djdns_base::{key::PublicKey, time::lasted, util::plural::join_displayed};
use djdns_beacon::PeerSource;
use djdns_client::Result;
use maud::{Html, html};

use super::{
    Console, ConsoleView, machines,
    machines::MachineOverview,
    markup::{
        StatusTone, build_url, format_count, format_number, render_sentence, render_untrusted_text,
    },
    proposals::to_raw_keys,
    ui::{
        Icon, card, collapsible, copy_box, empty_state, equivalent_command, icon_tile,
        labelled_field, notice, page_header, row, status_dot,
    },
};
use crate::message::render_notice;

/// Connections that are listed (choice: a readable number).
const ROWS_SHOWN: usize = 100;

pub(crate) fn view(console: &mut Console<'_>) -> Result<ConsoleView> {
    let header = html! { (page_header("Network", html! {}, html! {})) (super::charts::render_network_tabs(false)) };
    let peers = match console.client.peer_list() {
        Ok(peers) => peers,
        // Peers are off because the user wants that, or no daemon runs.
        Err(why) => {
            let main = html! {
                (header)
                @if super::welcome::is_daemon_running(console) {
                    (render_notice(StatusTone::Dim, &why.message()))
                } @else {
                    (super::welcome::render_daemon_stopped_warning(console))
                }
                (equivalent_command(&["peers"]))
            };
            return Ok(ConsoleView::new("Network", main));
        }
    };
    let own = to_raw_keys(console.keys.unwrap_or_default());
    let network = MachineOverview::load(console, MachinesQuery::Own(own));
    let console = &*console;
    let main = html! {
        (header)
        (render_own_reachability(console, &peers))
        @for page in &network.pages { (render_page_members(console, page, &network)) }
        (render_connection_list(console, &peers, &network))
        (equivalent_command(&["peers"]))
    };
    Ok(ConsoleView::new("Network", main))
}

fn render_own_reachability(console: &Console<'_>, peers: &PeerList) -> Html {
    let network = &peers.network;
    let reach = peers.network.reachability;
    let (symbol, tone, title, meaning) = match (reach.is_reachable, reach.address) {
        (Some(true), _) => (
            Icon::Globe,
            StatusTone::Good,
            "Reachable from the internet",
            "Friends in other homes can connect directly.",
        ),
        (Some(false), _) => (
            Icon::Machine,
            StatusTone::Dim,
            "Not reachable from the internet",
            "This is common behind a router. This machine connects to friends itself, or through a friend's machine.",
        ),
        (None, Some(_)) => (
            Icon::Machine,
            StatusTone::Dim,
            "Not known yet whether it can be reached",
            "A machine on another network tests that after it connects.",
        ),
        (None, None) => (
            Icon::Machine,
            StatusTone::Dim,
            "No internet address is known yet",
            "Machines on the same network can connect without one.",
        ),
    };
    let facts = html! {
        dl .facts {
            dt { "From outside" } dd { (render_sentence(&reach.to_string())) }
            dt { "Listens on" } dd { (join_displayed(&network.listening, ", ")) }
            @if let Some(router) = &network.router { dt { "Router" } dd { (render_sentence(&router.to_string())) } }
            @if let Some(dht) = &network.dht { dt { "DHT" } dd { (render_sentence(&dht.to_string())) } }
            dt { "Key of this machine" } dd { (copy_box("the key of this machine", &peers.node.to_string())) }
        }
        @if let Some(beacon) = &peers.beacon { (copy_box("this machine's beacon", beacon)) }
    };
    let body = html! {
        ul .rows { (row(icon_tile(symbol, tone), html! { (title) }, html! { (meaning) }, html! {})) }
        @for problem in &peers.problems { (render_notice(StatusTone::Dim, &problem.message(console.people))) }
        (collapsible("Details", facts))
    };
    card("This machine", html! {}, body)
}

fn render_page_members(
    console: &Console<'_>,
    page: &PageMachines,
    network: &MachineOverview,
) -> Html {
    let all = html! { a href=(build_url("page", &[("id", &page.page_id.to_string()), ("show", "people")])) { "People and lending" } };
    let more = page.participants.saturating_sub(page.roster.len());
    let body = html! {
        (network.render_participant_list(console, &page.roster))
        @if more > 0 { p .dim .small { "and " (format_number(more)) " more" } }
        (machines::render_seal_progress(console, &page.seal))
    };
    card(&djdns_api::text::display_domain(&page.page), all, body)
}

fn render_connection_list(
    console: &Console<'_>,
    peers: &PeerList,
    network: &MachineOverview,
) -> Html {
    let more = peers.peers.len().saturating_sub(ROWS_SHOWN);
    let invite = html! { a .button .secondary href="pages" { "Invite friends to a club" } };
    let body = html! {
        @if peers.peers.is_empty() {
            (empty_state(Icon::Network, "No other machine is connected", "Machines connect by themselves when they are in the same club and are on.", invite))
        } @else {
            ul .rows { @for peer in peers.peers.iter().take(ROWS_SHOWN) { (render_connection_row(peer, network)) } }
            @if more > 0 { p .dim .small { "and " (format_number(more)) " more" } }
            (collapsible("Keys and addresses", render_peer_addresses(peers, network)))
        }
        @for faulty in &peers.liars {
            (console.render_dismissible(&format!("blocked {}", faulty.key), notice(StatusTone::Dim, "djdns has blocked a machine that sent false data",
                collapsible("Details", html! { p { code { (faulty.key.stub()) } ": " (render_untrusted_text(&faulty.what)) } }))))
        }
        @if console.keys.is_some() { (render_connect_form(console)) }
    };
    let count = html! { span .dim .small { (format_count(peers.peers.len(), "machine")) " connected, " (format_number(peers.known)) " more known" } };
    card("Connections", count, body)
}

fn render_connection_row(peer: &Peer, network: &MachineOverview) -> Html {
    let route = network.connections.as_ref().and_then(|all| all.route(&peer.key));
    let title = html! {
        @match route.and_then(|route| route.name.as_ref()) {
            Some(name) => { "The machine of " (render_untrusted_text(name)) }
            None => { "A machine of no known member" }
        }
    };
    let about = html! {
        @if let Some(route) = route { (network.render_connection_route(route)) " · " }
        "connected for " (lasted(peer.connected_seconds))
        @if peer.pages.len() > 1 { " · shares " (format_count(peer.pages.len(), "page")) }
    };
    let state = match peer.silent_seconds {
        Some(seconds) => status_dot(StatusTone::Notice, &format!("Silent for {}", lasted(seconds))),
        None => status_dot(
            StatusTone::Good,
            &format!("{:.0} ms", (peer.round_trip_seconds * 1000.0).ceil()),
        ),
    };
    row(icon_tile(Icon::Machine, StatusTone::Dim), title, about, state)
}

fn render_peer_addresses(peers: &PeerList, network: &MachineOverview) -> Html {
    let name = |key: &PublicKey| network.connections.as_ref()?.route(key)?.name.clone();
    html! {
        dl .facts {
            @for peer in peers.peers.iter().take(ROWS_SHOWN) {
                dt { @if let Some(name) = name(&peer.key) { (render_untrusted_text(&name)) " " } code { (peer.key.stub()) } }
                dd { (render_untrusted_text(&peer.display_address())) @if let Some(how) = peer.found { ", " (describe_discovery_source(how)) } }
            }
        }
    }
}

fn render_connect_form(console: &Console<'_>) -> Html {
    let form = console.form_state("connect");
    let error = form.show_field_error("to").unwrap_or_default();
    let to = html! {
        input name="to" required autocomplete="off" value=(form.value_or("to", "")) aria-invalid=[(!error.is_empty()).then_some("true")];
    };
    html! {
        details .fold #connect open[form.is_refused()] {
            summary { "Connect to a machine by its address" }
            div {
                form method="post" action="do" {
                    (form.render_form_name_field())
                    (labelled_field("Connect to", to, "An address such as 192.0.2.1:31415, or a beacon.", error))
                    button name="act" value="connect" { "Connect" }
                }
            }
        }
    }
}

/// How a peer was found.
fn describe_discovery_source(how: PeerSource) -> &'static str {
    match how {
        PeerSource::Inbound => "it connected to this machine",
        PeerSource::Told => "you connected to it",
        PeerSource::Lan | PeerSource::Broadcast => "found on the local network",
        PeerSource::Dht => "found in the DHT",
        PeerSource::Page => "found through a page",
        PeerSource::Exchange => "found through another machine",
        PeerSource::Remembered => "known from before",
    }
}
