//! The user's proposals that have failed or need more votes, each with the reason and a button that proposes it again.

use maud::{Markup, html};

use super::{
    Console, OwnKey,
    markup::Tone,
    proposals::{Voice, hidden, signature},
    ui::notice,
};
use crate::text::change::own_proposal;

/// A notice for each setback. Empty if there is none.
pub fn notices(console: &mut Console<'_>) -> Markup {
    let keys = console.keys.unwrap_or_default();
    if keys.is_empty() {
        return html! {};
    }
    let setbacks = console.load(|client| client.setbacks(None));
    let voice = Voice::of(console);
    html! {
        @for own in &setbacks {
            @let signer: Vec<OwnKey> = keys.iter().filter(|key| key.public.raw() == own.change.author).cloned().collect();
            (console.dismissible(&format!("{} {:?}", own.change.id, own.setback), notice(if own.can_retry() { Tone::Notice } else { Tone::Dim }, "", html! {
                p { (voice.texts(&own_proposal::setback(own))) }
                @if own.is_retry_useful() {
                    form method="post" action="do" {
                        (hidden("id", &own.change.id.to_string())) (hidden("back", "inbox")) (signature(&signer))
                        button .secondary name="act" value="retry" {
                            (own_proposal::retry_action(own))
                        }
                    }
                }
            })))
        }
    }
}
