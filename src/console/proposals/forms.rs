//! The forms that vote on a proposal and decide a request, and the fields that every signed form has.

use djdns_base::{key::PublicKey, util::sort::CompactSort};
use djdns_client::Petition;
use djdns_governance::ballot::Choice;
use maud::{Html, html};

use super::SentenceRenderer;
use crate::{
    Console, OwnKey,
    form::FormState,
    markup::{StatusTone, render_untrusted_text},
    ui::{Icon, icon, labelled_field},
};

/// A field that is not shown.
pub fn hidden_field(name: &str, value: &(impl ToString + ?Sized)) -> Html {
    html! { input type="hidden" name=(name) value=(value.to_string()); }
}

/// Which key signs, and its passphrase, for a form that shows no errors at its fields.
pub(crate) fn render_signing_fields(keys: &[OwnKey]) -> Html {
    FormState::default().render_signing_fields(keys)
}

/// The fields that say what a form decides. Without a first button that does nothing, Enter would press "Approve".
fn render_target_fields(place: VotingContext<'_>, id: &str) -> Html {
    html! {
        button disabled hidden {}
        (hidden_field("page", place.id)) (hidden_field("id", id)) (hidden_field("back", place.back))
    }
}

/// "You approved this", for each of the user's keys that has voted.
pub(crate) fn render_own_votes(voice: SentenceRenderer<'_>, own: &[(PublicKey, Choice)]) -> Html {
    html! {
        @for (key, choice) in own {
            @let (tone, symbol, verb) = match choice {
                Choice::Approve => (StatusTone::Good, Icon::Check, " approved this"),
                _ => (StatusTone::Bad, Icon::Cross, " rejected this"),
            };
            p class={ "own-vote " (tone) } {
                (icon(symbol)) span { @if voice.is_own_key(key) { "You" } @else { (render_untrusted_text(&voice.person_name(key))) } (verb) }
            }
        }
    }
}

/// The form that votes. `own` are the votes of the user's keys. Once all have voted, the form is folded away.
///
/// `is_taken_back`: the card says that the author no longer wants the proposal.
pub(crate) fn render_vote_form(
    console: &Console<'_>,
    place: VotingContext<'_>,
    id: &str,
    own: &[(PublicKey, Choice)],
    is_taken_back: bool,
) -> Html {
    let choice =
        |seat: &OwnKey| own.iter().find(|(key, _)| *key == seat.public).map(|(_, choice)| *choice);
    let mut seats = place.seats.to_vec();
    seats.sort_compact_by_key(|seat| choice(seat).is_some());
    let is_done = seats.iter().all(|seat| choice(seat).is_some());
    let only = match &seats[..] {
        [] => return html! {},
        [seat] => choice(seat),
        _ => None,
    };
    let form = console.form_state(&format!("vote-{id}"));
    let reason = html! { input name="reason" maxlength="500" autocomplete="off" value=(form.value_or("reason", "")); };
    let reason = labelled_field(
        "Reason",
        reason,
        "The other members can read it.",
        form.show_field_error("reason").unwrap_or_default(),
    );
    let fields = html! {
        form .vote method="post" action="do" {
            (render_target_fields(place, id)) (form.render_form_name_field()) (form.render_signing_fields(&seats))
            @if is_taken_back { (hidden_field("anyway", "on")) }
            details .fold open[form.is_refused() && !form.value_or("reason", "").is_empty()] { summary { "Add a reason" } div { (reason) } }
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
pub(crate) fn render_request_decision_form(
    console: &Console<'_>,
    place: VotingContext<'_>,
    petition: &Petition,
) -> Html {
    let form = console.form_state(&format!("request-{}", petition.id));
    let error = form.show_field_error("reason").unwrap_or_default();
    let reason = html! {
        input name="reason" maxlength="500" autocomplete="off" value=(form.value_or("reason", "")) aria-invalid=[(!error.is_empty()).then_some("true")];
    };
    html! {
        @if !place.seats.is_empty() {
            form .vote method="post" action="do" {
                (render_target_fields(place, &petition.id.to_string())) (form.render_form_name_field()) (form.render_signing_fields(place.seats))
                details .fold open[form.is_refused()] {
                    summary { "Add a reason" }
                    div { (labelled_field("Reason", reason, "Needed to refuse. The sender of the request can read it.", error)) }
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
pub(crate) struct VotingContext<'p> {
    /// The name of the page, and its id.
    pub page: &'p str,
    pub id: &'p str,
    /// Where the browser goes after a vote. Empty: to the page.
    pub back: &'p str,
    pub seats: &'p [OwnKey],
}
