//! People with their machines: on or last seen, direct or relayed, and how far the next seal is.

use std::{cmp::Reverse, time::Duration};

use maud::{Markup, html};

use super::{
    Console,
    markup::{Tone, badge, counted, plain, time},
    proposals::{Voice, advice},
    ui::{Icon, avatar, fold, progress, row, status, tile},
};
use crate::{
    api::{
        report::{
            Participant,
            connections::{ConnectionsReport, PeerRoute},
            machines::{MachinesReport, MachinesQuery, NextSealStatus},
        },
        seats::SeatOverview,
        sentence::{RichText, SentencePart},
    },
    text::{advice::Advice, sentence::words},
    time::Timestamp,
    util::sort::Order as _,
};

/// A machine that signed within this many seconds without being connected has only just left (choice: the daemon counts
/// it as present for a minute).
const JUST_LEFT: Duration = Duration::from_secs(60);

/// This machine's view of the machines of pages.
pub(crate) struct Network {
    pub machines: MachinesReport,
    /// `None` without peers.
    pub connections: Option<ConnectionsReport>,
    /// The seats of the pages that `machines` has.
    seats: Vec<SeatOverview>,
}

impl Network {
    pub(crate) fn ask(console: &mut Console<'_>, of: MachinesQuery) -> Network {
        let people = console.people;
        let connections = console.load(|client| client.connections(people));
        let machines = console.load(|client| client.fetch_machines_report(of));
        let pages = machines.pages.iter();
        let seats =
            pages.filter_map(|page| console.client.seat_overview(&page.page_id).ok()).collect();
        Network { machines, connections, seats }
    }

    /// Also tells the lenders of this page.
    pub(crate) fn with_seats(mut self, console: &mut Console<'_>, page: &str) -> Network {
        self.seats.extend(console.client.seat_overview(page).ok());
        self
    }

    /// "Direct connection", or "Relayed by ben".
    pub(crate) fn way(&self, route: &PeerRoute) -> Markup {
        html! {
            @match (&route.relay, &self.connections) {
                (Some(relay), Some(all)) => { "Relayed by " (plain(&all.name(relay))) }
                _ if route.stream.is_some() => { "Connected over https" }
                _ => { "Direct connection" }
            }
        }
    }

    /// A list of participants.
    pub(crate) fn people(&self, console: &Console<'_>, roster: &[Participant]) -> Markup {
        html! { ul .rows .people { @for member in in_order(console, roster) { (self.person(console, member)) } } }
    }

    /// A participant as an item of a `ul.rows`.
    pub(crate) fn person(&self, console: &Console<'_>, member: &Participant) -> Markup {
        let (state, about) = self.machine(member, console.now);
        row(avatar(&console.people.name(&member.key)), title(console, member), about, state)
    }

    /// Whether a participant's machine is on, and how it is connected or when it was last seen.
    pub(crate) fn machine(&self, one: &Participant, now: Timestamp) -> (Markup, Markup) {
        let Some(node) = one.node.as_ref().or(one.voting_node.as_ref()) else {
            return (
                status(Tone::Dim, "No machine"),
                html! { "Has not chosen a machine for this club yet" },
            );
        };
        if self.seats.iter().any(|seats| seats.is_lender(one)) {
            return (status(Tone::Dim, "Seat lent"), html! { "A delegate's machine signs" });
        }
        if *node == self.machines.node {
            return (status(Tone::Good, "On"), html! { "This machine" });
        }
        let Some(connections) = &self.connections else {
            return (
                status(Tone::Dim, "Unknown"),
                html! { "This machine does not look for other machines" },
            );
        };
        let heard = self.seats.iter().find_map(|seats| seats.last_seen(one));
        let last_met = heard.or(one.last_met.map(Timestamp));
        let has_just_left = last_met.is_some_and(|met| now.since(met) < JUST_LEFT);
        match (connections.route(node), last_met) {
            (Some(route), _) => (status(Tone::Good, "On"), self.way(route)),
            (None, _) if one.there == Some(true) && !has_just_left => {
                (status(Tone::Good, "On"), html! { "Heard through other machines" })
            }
            (None, Some(met)) => {
                (status(Tone::Dim, "Off"), html! { "Last seen " (time(met.min(now), now)) })
            }
            (None, None) => {
                (status(Tone::Dim, "Not seen"), html! { "Not seen from this machine yet" })
            }
        }
    }
}

fn is_user(console: &Console<'_>, member: &Participant) -> bool {
    console.keys.unwrap_or_default().iter().any(|own| own.key == member.key)
}

/// The user, and then the other participants by power and name.
pub(crate) fn in_order<'r>(console: &Console<'_>, roster: &'r [Participant]) -> Vec<&'r Participant> {
    let mut roster: Vec<&Participant> = roster.iter().collect();
    roster.order_by_key(|member| {
        (
            !is_user(console, member),
            Reverse(member.power),
            console.people.name(&member.key).to_lowercase(),
        )
    });
    roster
}

pub(crate) fn title(console: &Console<'_>, member: &Participant) -> Markup {
    html! {
        (plain(&console.people.name(&member.key)))
        @if is_user(console, member) { " " (badge(Tone::Dim, "you")) }
        @if member.contradiction.is_some() { " " (badge(Tone::Bad, "signed conflicting statements")) }
    }
}

/// How far the changes of a page are from being final.
pub(crate) fn seal(console: &Console<'_>, seal: &NextSealStatus) -> Markup {
    let now = console.now;
    let people = console.people;
    let delay = seal.held_back(people);
    let needs = fold(
        "When is a change final?",
        html! { p { "When the machines of " (seal.signers()) " have signed it." } },
    );
    let waits = html! { (counted(seal.waiting, "change")) @if seal.waiting == 1 { " is" } @else { " are" } " not final yet" };
    let (picture, title, about) = match seal.waiting {
        0 => {
            let about = html! { "Last made final " (time(seal.sealed.min(now), now)) ". " (needs) };
            (tile(Icon::Success, Tone::Good), html! { "All accepted changes are final" }, about)
        }
        _ if seal.is_blocked() => (tile(Icon::Clock, Tone::Dim), waits, needs),
        _ if seal.due > now && delay.is_none() => (
            tile(Icon::Clock, Tone::Dim),
            waits,
            html! { "Signing begins " (time(seal.due, now)) ". " (needs) },
        ),
        _ => {
            let names = seal.awaited.iter().map(|key| SentencePart::Possessive(key.clone()).into());
            let awaited = words!["Waiting for ", RichText::list(names, 0, "or"), " machine. "];
            let awaited =
                html! { @if !seal.awaited.is_empty() { (Voice::of(console).text(&awaited)) } };
            let bar = progress("Signatures", seal.percent, 100);
            (
                tile(Icon::Clock, Tone::Dim),
                waits,
                html! { (bar) (seal.percent) " % of the signatures are here. " (awaited) (needs) },
            )
        }
    };
    let obstacle = seal.blocked(people.reader());
    let obstacle = obstacle.or_else(|| seal.obstacle.as_deref().map(Advice::quoting));
    html! {
        ul .rows .seal { (row(picture, title, about, html! {})) }
        @if let Some(why) = &obstacle { (advice(Tone::Notice, why)) }
        @if let Some(why) = &delay { (advice(Tone::Dim, why)) }
    }
}
