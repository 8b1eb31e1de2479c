//! The forms that vote on a proposal and decide a request, and the fields that every signed form has.

use maud::{Markup, html};

use super::Voice;
use crate::{
    client::Petition,
    console::{
        Console, OwnKey,
        form::Form,
        markup::{Tone, plain},
        ui::{Icon, field, icon},
    },
    governance::ballot::Choice,
};

/// A field that is not shown.
pub(crate) fn hidden(name: &str, value: &str) -> Markup {
    html! { input type="hidden" name=(name) value=(value); }
}

/// Which key signs, and its passphrase, for a form that shows no errors at its fields.
pub(crate) fn signature(keys: &[OwnKey]) -> Markup {
    Form::default().signature(keys)
}

/// The fields that say what a form decides. Without a first button that does nothing, Enter would press "Approve".
fn target(place: Place<'_>, id: &str) -> Markup {
    html! {
        button disabled hidden {}
        (hidden("page", place.id)) (hidden("id", id)) (hidden("back", place.back))
    }
}

/// "You approved this", for each of the user's keys that has voted.
pub(crate) fn own_votes(voice: Voice<'_>, own: &[(String, Choice)]) -> Markup {
    html! {
        @for (key, choice) in own {
            @let (tone, symbol, verb) = match choice {
                Choice::Approve => (Tone::Good, Icon::Check, " approved this"),
                _ => (Tone::Bad, Icon::Cross, " rejected this"),
            };
            p class={ "own-vote " (tone) } {
                (icon(symbol)) span { @if voice.is_own(key) { "You" } @else { (plain(&voice.name(key))) } (verb) }
            }
        }
    }
}

/// The form that votes. `own` are the votes of the user's keys. Once all have voted, the form is folded away.
///
/// `is_taken_back`: the card says that the author no longer wants the proposal.
pub(crate) fn vote(
    console: &Console<'_>,
    place: Place<'_>,
    id: &str,
    own: &[(String, Choice)],
    is_taken_back: bool,
) -> Markup {
    let choice = |seat: &OwnKey| own.iter().find(|(key, _)| *key == seat.key).map(|(_, choice)| *choice);
    let mut seats = place.seats.to_vec();
    seats.sort_by_key(|seat| choice(seat).is_some());
    let is_done = seats.iter().all(|seat| choice(seat).is_some());
    let only = match &seats[..] {
        [] => return html! {},
        [seat] => choice(seat),
        _ => None,
    };
    let form = console.form(&format!("vote-{id}"));
    let reason = html! { input name="reason" maxlength="500" autocomplete="off" value=(form.value("reason", "")); };
    let reason = field(
        "Reason",
        reason,
        "The other members can read it.",
        form.error("reason").unwrap_or_default(),
    );
    let fields = html! {
        form .vote method="post" action="do" {
            (target(place, id)) (form.marker()) (form.signature(&seats))
            @if is_taken_back { (hidden("anyway", "on")) }
            details .fold open[form.is_refused() && !form.value("reason", "").is_empty()] { summary { "Add a reason" } div { (reason) } }
            div .buttons {
                @if only != Some(Choice::Approve) { button name="act" value="approve" { (icon(Icon::Check)) "Approve" @if is_taken_back { " anyway" } } }
                @if only != Some(Choice::Reject) { button .secondary name="act" value="reject" { (icon(Icon::Cross)) "Reject" } }
                @if !own.is_empty() { button .quiet name="act" value="withdraw" { "Withdraw my vote" } }
            }
        }
    };
    html! {
        @if is_done { details .fold open[form.is_refused()] { summary { "Change my vote" } div { (fields) } } } @else { (fields) }
    }
}

/// The form that grants or refuses a request.
pub(crate) fn decide(console: &Console<'_>, place: Place<'_>, petition: &Petition) -> Markup {
    let form = console.form(&format!("request-{}", petition.id));
    let error = form.error("reason").unwrap_or_default();
    let reason = html! {
        input name="reason" maxlength="500" autocomplete="off" value=(form.value("reason", "")) aria-invalid=[(!error.is_empty()).then_some("true")];
    };
    html! {
        @if !place.seats.is_empty() {
            form .vote method="post" action="do" {
                (target(place, &petition.id.to_string())) (form.marker()) (form.signature(place.seats))
                details .fold open[form.is_refused()] {
                    summary { "Add a reason" }
                    div { (field("Reason", reason, "Needed to refuse. The sender of the request can read it.", error)) }
                }
                div .buttons {
                    button name="act" value="take-up" { (icon(Icon::Check)) @if petition.replaces_key() { "Replace the key" } @else if petition.joins_as.is_some() { "Admit" } @else { "Propose it" } }
                    button .secondary name="act" value="refuse" { (icon(Icon::Cross)) "Refuse" }
                }
            }
        }
    }
}

/// A page, and the user's keys that vote on it.
#[derive(Clone, Copy)]
pub(crate) struct Place<'p> {
    /// The name of the page, and its id.
    pub page: &'p str,
    pub id: &'p str,
    /// Where the browser goes after a vote. Empty: to the page.
    pub back: &'p str,
    pub seats: &'p [OwnKey],
}
