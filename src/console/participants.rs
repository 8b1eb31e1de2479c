//! The participants of a page with their machines, and the forms that lend a vote and name a key.

use maud::{Markup, html};

use super::{
    Console, OwnKey,
    markup::{Tone, badge, bare, clean, command, number, plain, short, time},
    proposals::{hidden, signature},
};
use crate::control::report::{PageReport, Participant};

pub fn section(console: &mut Console<'_>, page: &PageReport, seats: &[OwnKey]) -> Markup {
    let PageReport { summary, roster, .. } = page;
    let name = bare(&summary.name);
    html! {
        section {
            h2 { "Participants" }
            div .wide {
                table {
                    thead { tr { th { "Name" } th .number { "Share" } th { "Node" } } }
                    tbody { @for one in roster { (participant(one, console)) } }
                }
            }
            @if summary.participants > roster.len() {
                p .dim { "The most powerful " (roster.len()) " of " (number(summary.participants)) ". This command shows all:" }
            }
            (command(&["page", "participants", name]))
            @if console.keys.is_some() { (name_a_key(page, console)) }
            @if !seats.is_empty() { (own_seat(page, seats)) }
        }
    }
}

fn participant(one: &Participant, console: &Console<'_>) -> Markup {
    html! {
        tr {
            td {
                (plain(&console.people.name(&one.key)))
                @if let Some([_, _]) = &one.contradiction { " " (badge(Tone::Bad, "signed conflicting statements")) }
                @if !one.away.is_empty() {
                    div .dim {
                        "away, lends "
                        @for (n, (to, share)) in one.away.iter().enumerate() {
                            @if n > 0 { " and " }
                            (f64::from(*share) / 100.0) " % to " (plain(&console.people.name(to)))
                        }
                        @if let Some(until) = one.until { ", ends " (time(until, console.now)) }
                    }
                }
            }
            td .number { (f64::from(one.share_bp) / 100.0) " %" }
            td {
                @match (&one.node, one.there, one.last_met) {
                    (None, ..) => span .dim { "none" },
                    (_, Some(true), _) => (badge(Tone::Good, "online")),
                    (_, _, Some(met)) => { "last seen " (time(met, console.now)) },
                    (_, Some(false), None) => (badge(Tone::Notice, "not seen yet")),
                    (Some(node), None, None) => span .dim { (short(node)) },
                }
            }
        }
    }
}

/// What a participant does with the own seat: lend it, or leave.
fn own_seat(page: &PageReport, seats: &[OwnKey]) -> Markup {
    let summary = &page.summary;
    let (id, name) = (&summary.page_id, bare(&summary.name));
    html! {
        details .card {
            summary { "Lend your vote, or leave the page" }
            form method="post" action="do" {
                (hidden("page", id)) (signature(seats))
                div .fields {
                    label { "Lend your vote to" input name="to" autocomplete="off" placeholder="ben"; }
                    label .short { "Percent" input name="percent" inputmode="decimal" placeholder="100"; }
                    label .short { "Until" input name="until" placeholder="14d"; }
                }
                div .buttons {
                    button name="act" value="lend" { "Lend" }
                    button .quiet name="act" value="take-back" { "Take my vote back" }
                }
                (command(&["delegate", name, "--to", "KEY"]))
            }
            form method="post" action="do" {
                (hidden("page", id)) (signature(seats))
                label { "Reason" input name="reason" maxlength="500"; }
                button .quiet name="act" value="leave" { "Leave the page" }
                (command(&["page", "leave", name]))
            }
        }
    }
}

/// The form that gives a participant a name, which then works in place of the key.
fn name_a_key(page: &PageReport, console: &Console<'_>) -> Markup {
    let keys = console.keys.unwrap_or_default();
    let others: Vec<&Participant> =
        page.roster.iter().filter(|one| keys.iter().all(|own| own.key != one.key)).collect();
    html! {
        @if !others.is_empty() {
            details .card {
                summary { "Name a participant" }
                form method="post" action="do" {
                    (hidden("page", &page.summary.page_id))
                    p { "Participants can call themselves anything. Give a key a name yourself, and use that name instead of the key." }
                    div .fields {
                        label {
                            "Key"
                            select name="key" { @for one in others { option value=(one.key) { (clean(&console.people.name(&one.key))) } } }
                        }
                        label { "Name" input name="name" required maxlength="63" autocomplete="off"; }
                    }
                    button name="act" value="name-key" { "Save the name" }
                    (command(&["key", "name", "NAME", "KEY"]))
                }
            }
        }
    }
}
