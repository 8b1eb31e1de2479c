//! The forms that remove a member from a club, and that leave it.

use maud::{Markup, html};

use super::{
    Console, OwnKey,
    form::Input,
    markup::{bare, domain, plain},
    proposals::hidden,
    ui::{command, field},
};
use crate::api::report::{PageReport, Participant};

const REASON_HINT: &str = "Optional. The members can read it.";

pub(crate) fn remove(
    console: &Console<'_>,
    page: &PageReport,
    member: &Participant,
    seats: &[OwnKey],
) -> Markup {
    let form = console.form(&format!("remove-member-{}", member.key));
    html! {
        details .fold open[form.is_refused()] {
            summary { span { "Remove " (plain(&console.people.name(&member.key))) } }
            div {
                form method="post" action="do" {
                    (hidden("page", &page.summary.page_id)) (hidden("member", &member.key)) (form.marker())
                    @if let Some(error) = form.error("member") { p role="alert" { (plain(error)) } }
                    (form.input(Input::new("reason", "Reason").hint(REASON_HINT)))
                    label .check {
                        input type="checkbox" name="end-grants" checked[form.has("end-grants", "on")];
                        " Afterwards, propose to end their names, services and agents"
                    }
                    (super::seats::departure_step(&form))
                    (form.signature(seats))
                    button .danger name="act" value="remove-member" { "Propose the removal" }
                }
                (command(&["people", bare(&page.summary.name), "remove", "NAME"]))
            }
        }
    }
}

/// Empty unless the user is one of several members.
pub(crate) fn leave(console: &Console<'_>, page: &PageReport, seats: &[OwnKey]) -> Markup {
    if seats.is_empty() || page.summary.participants < 2 {
        return html! {};
    }

    let form = console.form("leave");
    let club = bare(&page.summary.name);
    html! {
        details .fold #leave open[form.is_refused()] {
            summary { "Leave the club" }
            div {
                p { "You remain a member of " (domain(club)) " until this is final. Keep this machine running until then." }
                form method="post" action="do" {
                    (hidden("page", &page.summary.page_id)) (form.marker())
                    (form.input(Input::new("reason", "Reason").hint(REASON_HINT)))
                    (super::seats::departure_step(&form))
                    (form.signature(seats))
                    button .danger name="act" value="leave" { "Propose to leave" }
                }
                (command(&["people", club, "leave"]))
            }
        }
    }
}

/// The form that removes many members with one vote.
pub(crate) fn remove_several(console: &Console<'_>, page: &PageReport, seats: &[OwnKey]) -> Markup {
    if seats.is_empty() || page.summary.participants <= 3 {
        return html! {};
    }

    let form = console.form("remove-members");
    let reason = Input::new("reason", "Reason").hint(REASON_HINT);
    let others = page.roster.iter().filter(|participant| !matches!(seats, [only] if only.key == participant.key));
    let names =
        html! { textarea name="names" rows="5" spellcheck="false" { (form.value("names", "")) } };

    html! {
        details .fold #remove-members open[form.is_refused()] {
            summary { "Remove several members" }
            div {
                form .stack method="post" action="do" {
                    (hidden("page", &page.summary.page_id)) (form.marker())
                    // A large page lists only some members, so the names are typed.
                    @if page.summary.participants > page.roster.len() {
                        (field("Members", names, "One name or key on each line.", ""))
                    } @else {
                        @for one in others {
                            label .check {
                                input type="checkbox" name="member" value=(one.key) checked[form.has("member", &one.key)];
                                " " (plain(&console.people.name(&one.key)))
                            }
                        }
                    }
                    div .fields { (form.input(reason)) }
                    label .check {
                        input type="checkbox" name="end-grants" checked[form.has("end-grants", "on")];
                        " Also end what they hold, once that is final"
                    }
                    (super::seats::departure_step(&form))
                    (form.signature(seats))
                    div .buttons { button .danger name="act" value="remove-members" { "Propose these removals" } }
                }
                (command(&["people", bare(&page.summary.name), "remove", "NAME", "NAME"]))
            }
        }
    }
}
