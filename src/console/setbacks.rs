//! The user's proposals that have an objection, have failed or need more votes, each with the reason and the next step.

use maud::{Markup, html};

use super::{
    Console, OwnKey,
    markup::{Tone, link},
    proposals::{Voice, body, hidden, signature},
    ui::notice,
};
use crate::{client::notices::ObjectedProposal, text::change::own_proposal};

/// A notice for each setback, and for each proposal with an objection. Empty if there is none.
pub(crate) fn notices(console: &mut Console<'_>) -> Markup {
    let keys = console.keys.unwrap_or_default();
    if keys.is_empty() {
        return html! {};
    }
    let setbacks = console.load(|client| client.list_setbacks(None));
    let public_keys = Vec::from_iter(keys.iter().map(|key| key.public));
    let objected = console.load(|client| client.objected_proposals(&public_keys));

    let voice = Voice::of(console);
    html! {
        @for proposal in &objected { (objection(console, proposal)) }
        @for own in &setbacks {
            @let signer: Vec<OwnKey> = keys.iter().filter(|key| key.public.raw() == own.change.author).cloned().collect();
            (console.dismissible(&format!("{} {:?}", own.change.id, own.setback), notice(if own.can_retry() { Tone::Notice } else { Tone::Dim }, "", html! {
                p { (voice.texts(&own_proposal::describe_setback(own))) }
                (body(voice, &own_proposal::build_review(own)))
                @if own.is_retry_useful() {
                    form method="post" action="do" {
                        (hidden("id", &own.change.id.to_string())) (hidden("back", "inbox")) (signature(&signer))
                        button .secondary name="act" value="retry" {
                            (own_proposal::retry_button_label(own))
                        }
                    }
                }
            })))
        }
    }
}

/// A dismissed notice returns with the next objection.
fn objection(console: &Console<'_>, ObjectedProposal { page_id, review, .. }: &ObjectedProposal) -> Markup {
    let voice = Voice::of(console);
    let objections = review.votes.as_ref().map_or(0, |votes| votes.against.len());
    let card = format!("{}#p{}", link("page", &[("id", &page_id.to_string())]), review.id.short());

    let contents = html! {
        p { (voice.sentence(review)) }
        (body(voice, review))
        p { a href=(card) { "Correct it, or take it back" } }
    };
    let subject = format!("objections {} {objections}", review.id);
    console.dismissible(&subject, notice(Tone::Notice, own_proposal::OBJECTION_HEADING, contents))
}
