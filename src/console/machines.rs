//! People with their machines: on or last seen, direct or relayed, and how far the next seal is.
//!
//! A machine is "On" while it is connected to this machine, or while its signatures arrive through other machines.

use std::{cmp::Reverse, time::Duration};

use djdns_api::{
    report::{
        Member,
        connections::{ConnectionsReport, PeerRoute},
        machines::{MachinesQuery, NextSealStatus, PageMachines},
    },
    seats::SeatOverview,
    sentence::{RichText, SentencePart},
    text::sentence::{ReaderContext, words},
};
use djdns_base::{key::PublicKey, time::Timestamp, util::sort::CompactSort};
use maud::{Html, html};

use super::{
    Console,
    markup::{StatusTone, badge, format_count, render_timestamp, render_untrusted_text},
    proposals::SentenceRenderer,
    ui::{Icon, avatar, collapsible, icon_tile, progress_bar, row, status_dot},
};
use crate::message::render_notice;

/// A machine that signed within this many seconds without being connected has only just left (choice: the daemon counts
/// it as present for a minute).
const JUST_LEFT_SECONDS: Duration = Duration::from_secs(60);

/// This machine's view of the machines of pages.
pub(crate) struct MachineOverview {
    /// The key of this node. `None` if the report could not be loaded.
    node: Option<PublicKey>,
    pub pages: Vec<PageMachines>,
    /// `None` without peers.
    pub connections: Option<ConnectionsReport>,
    /// The seats of the pages that are listed.
    seats: Vec<SeatOverview>,
}

impl MachineOverview {
    pub(crate) fn load(console: &mut Console<'_>, of: MachinesQuery) -> MachineOverview {
        let people = console.people;
        let connections = console.load_or_default(|client| client.connections(people));
        let machines = console.load_or_default(|client| client.fetch_machines_report(of).map(Some));
        let node = machines.as_ref().map(|machines| machines.node);
        let pages = machines.map_or_default(|machines| machines.pages);
        let seats = pages
            .iter()
            .filter_map(|page| console.client.seat_overview(&page.page_id.to_string()).ok())
            .collect();
        MachineOverview { node, pages, connections, seats }
    }

    /// Also tells the lenders of this page.
    pub(crate) fn with_seats(mut self, console: &mut Console<'_>, page: &str) -> MachineOverview {
        self.seats.extend(console.client.seat_overview(page).ok());
        self
    }

    /// "Direct connection", or "Relayed by ben".
    pub(crate) fn render_connection_route(&self, route: &PeerRoute) -> Html {
        html! {
            @match (&route.relay, &self.connections) {
                (Some(relay), Some(all)) => { "Relayed by " (render_untrusted_text(&all.name(relay))) }
                _ if route.stream.is_some() => { "Connected over https" }
                _ => { "Direct connection" }
            }
        }
    }

    /// A list of participants.
    pub(crate) fn render_participant_list(&self, console: &Console<'_>, roster: &[Member]) -> Html {
        html! { ul .rows .people { @for member in sort_participants(console, roster) { (self.render_participant_row(console, member)) } } }
    }

    /// A participant as an item of a `ul.rows`.
    pub(crate) fn render_participant_row(&self, console: &Console<'_>, member: &Member) -> Html {
        let (state, about) = self.render_machine_status(member, console.now);
        row(
            avatar(&console.people.person(&member.key)),
            render_participant_name(console, member),
            about,
            state,
        )
    }

    /// Whether a participant's machine is on, and how it is connected or when it was last seen.
    pub(crate) fn render_machine_status(&self, one: &Member, now: Timestamp) -> (Html, Html) {
        let Some(node) = one.node.or(one.sealing_node) else {
            return (
                status_dot(StatusTone::Dim, "No machine"),
                html! { "Has not chosen a machine for this club yet" },
            );
        };
        if self.seats.iter().any(|seats| seats.is_lender(&one.key, one.node)) {
            return (
                status_dot(StatusTone::Dim, "Seat lent"),
                html! { "A delegate's machine signs" },
            );
        }
        if self.node == Some(node) {
            return (status_dot(StatusTone::Good, "On"), html! { "This machine" });
        }
        let Some(connections) = &self.connections else {
            return (
                status_dot(StatusTone::Dim, "Unknown"),
                html! { "This machine does not look for other machines" },
            );
        };
        let heard = self.seats.iter().find_map(|seats| seats.last_seen(&one.key));
        let last_met = heard.or(one.last_met);
        let has_just_left = last_met.is_some_and(|met| now.since(met) < JUST_LEFT_SECONDS);
        match (connections.route(&node), last_met) {
            (Some(route), _) => {
                (status_dot(StatusTone::Good, "On"), self.render_connection_route(route))
            }
            (None, _) if one.is_node_present == Some(true) && !has_just_left => {
                (status_dot(StatusTone::Good, "On"), html! { "Heard through other machines" })
            }
            (None, Some(met)) => (
                status_dot(StatusTone::Dim, "Off"),
                html! { "Last seen " (render_timestamp(met.min(now), now)) },
            ),
            (None, None) => (
                status_dot(StatusTone::Dim, "Not seen"),
                html! { "Not seen from this machine yet" },
            ),
        }
    }
}

fn is_user(console: &Console<'_>, member: &Member) -> bool {
    console.keys.unwrap_or_default().iter().any(|own| own.public == member.key)
}

/// The user, and then the other participants by power and name.
pub(crate) fn sort_participants<'r>(
    console: &Console<'_>,
    roster: &'r [Member],
) -> Vec<&'r Member> {
    let mut roster: Vec<&Member> = roster.iter().collect();
    roster.sort_compact_by_cached_key(|member| {
        (
            !is_user(console, member),
            Reverse(member.power),
            console.people.person(&member.key).to_lowercase(),
        )
    });
    roster
}

pub(crate) fn render_participant_name(console: &Console<'_>, member: &Member) -> Html {
    html! {
        (render_untrusted_text(&console.people.person(&member.key)))
        @if is_user(console, member) { " " (badge(StatusTone::Dim, "you")) }
        @if member.contradiction.is_some() { " " (badge(StatusTone::Bad, "signed conflicting statements")) }
    }
}

/// How far the changes of a page are from being final.
pub(crate) fn render_seal_progress(console: &Console<'_>, seal: &NextSealStatus) -> Html {
    let now = console.now;
    let people = console.people;
    let delay = seal.held_back(people);
    let needs = collapsible(
        "When is a change final?",
        html! { p { "When the machines of " (seal.signers()) " have signed it." } },
    );
    let waits = html! { (format_count(seal.waiting, "change")) @if seal.waiting == 1 { " is" } @else { " are" } " not final yet" };
    let (picture, title, about) = match seal.waiting {
        0 => {
            let about = html! { "Last made final " (render_timestamp(seal.sealed.min(now), now)) ". " (needs) };
            (
                icon_tile(Icon::Success, StatusTone::Good),
                html! { "All accepted changes are final" },
                about,
            )
        }
        _ if seal.is_blocked() => (icon_tile(Icon::Clock, StatusTone::Dim), waits, needs),
        _ if seal.due > now && delay.is_none() => (
            icon_tile(Icon::Clock, StatusTone::Dim),
            waits,
            html! { "Signing begins " (render_timestamp(seal.due, now)) ". " (needs) },
        ),
        _ => {
            // After a loan, that may be another member's machine.
            let names = seal.awaited.iter().map(|key| SentencePart::Person(*key).into());
            let awaited = words![
                "Waiting for the machine that signs for ",
                RichText::list(names, 0, "or"),
                ". "
            ];
            let awaited = html! { @if !seal.awaited.is_empty() { (SentenceRenderer::for_console(console).render_text(&awaited)) } };
            let bar = progress_bar("Signatures", seal.percent, 100);
            (
                icon_tile(Icon::Clock, StatusTone::Dim),
                waits,
                html! { (bar) (seal.percent) " % of the signatures are here. " (awaited) (needs) },
            )
        }
    };
    let obstacle = seal.blocked(ReaderContext::new(people));

    html! {
        ul .rows .seal { (row(picture, title, about, html! {})) }
        @if let Some(why) = &obstacle { (render_notice(StatusTone::Notice, why)) }
        @if let Some(why) = &delay { (render_notice(StatusTone::Dim, why)) }
    }
}
