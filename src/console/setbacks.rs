//! The user's proposals that have an objection, have failed or need more votes, each with the reason and the next step.

use djdns_api::text::change::own_proposal;
use djdns_client::notices::ObjectedProposal;
use maud::{Html, html};

use super::{
    Console, OwnKey,
    markup::{StatusTone, build_url},
    proposals::{SentenceRenderer, hidden_field, render_signing_fields, render_votes_and_details},
    ui::notice,
};

/// A notice for each setback, and for each proposal with an objection. Empty if there is none.
pub(crate) fn render_setback_notices(console: &mut Console<'_>) -> Html {
    let keys = console.keys.unwrap_or_default();
    if keys.is_empty() {
        return html! {};
    }
    let setbacks = console.load_or_default(|client| client.list_setbacks(None));
    let public_keys = Vec::from_iter(keys.iter().map(|key| key.public));
    let objected = console.load_or_default(|client| client.objected_proposals(&public_keys));

    let voice = SentenceRenderer::for_console(console);
    html! {
        @for proposal in &objected { (render_objection_notice(console, proposal)) }
        @for own in &setbacks {
            @let signer: Vec<OwnKey> = keys.iter().filter(|key| key.public.raw() == own.change.author).cloned().collect();
            (console.render_dismissible(&format!("{} {:?}", own.change.id, own.setback), notice(if own.can_retry() { StatusTone::Notice } else { StatusTone::Dim }, "", html! {
                p { (voice.render_texts(&own_proposal::describe_setback(own))) }
                (render_votes_and_details(voice, &own_proposal::build_review(own)))
                @if own.is_retry_useful() {
                    form method="post" action="do" {
                        (hidden_field("id", &own.change.id.to_string())) (hidden_field("back", "inbox")) (render_signing_fields(&signer))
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
fn render_objection_notice(
    console: &Console<'_>,
    ObjectedProposal { page_id, review, .. }: &ObjectedProposal,
) -> Html {
    let voice = SentenceRenderer::for_console(console);
    let objections = review.votes.as_ref().map_or(0, |votes| votes.against.len());
    let card =
        format!("{}#p{}", build_url("page", &[("id", &page_id.to_string())]), review.id.short());

    let contents = html! {
        p { (voice.render_proposal_sentence(review)) }
        (render_votes_and_details(voice, review))
        p { a href=(card) { "Correct it, or take it back" } }
    };
    let subject = format!("objections {} {objections}", review.id);
    console.render_dismissible(
        &subject,
        notice(StatusTone::Notice, own_proposal::OBJECTION_HEADING, contents),
    )
}
