//! Renders the daemon's sentences with the names that the user knows.

use djdns_api::{
    sentence::{ChangeReview, RichText, SentencePart},
    text::{sentence::ReaderContext, spelling::to_unicode_name},
};
use djdns_base::{key::PublicKey, util::people::DisplayNames};
use djdns_client::local_time::format_local_time;
use maud::{Html, html};

use crate::Console;

/// The names by which the console calls people. A user with one key is "you".
#[derive(Clone, Copy)]
pub(crate) struct SentenceRenderer<'v>(ReaderContext<'v>);

impl<'v> SentenceRenderer<'v> {
    pub(crate) fn for_console(console: &Console<'v>) -> SentenceRenderer<'v> {
        let own = match console.keys {
            Some([only]) => Some(only.public),
            _ => None,
        };
        SentenceRenderer(ReaderContext { people: console.people, own })
    }

    pub(crate) fn with_people(self, people: &'v DisplayNames) -> SentenceRenderer<'v> {
        SentenceRenderer(ReaderContext { people, ..self.0 })
    }

    pub(crate) fn is_own_key(self, key: &PublicKey) -> bool {
        self.0.is(key)
    }

    /// A person's name, also the user's.
    pub(crate) fn person_name(self, key: &PublicKey) -> String {
        self.0.people.person(key)
    }

    /// Users' text has its own direction, so that it cannot reorder the sentence around it.
    pub(crate) fn render_text(self, text: &RichText) -> Html {
        html! {
            @for (n, word) in text.0.iter().enumerate() {
                @let shown = word.text(self.0, n == 0);
                @match word {
                    SentencePart::Plain(_) => { (shown) }
                    SentencePart::Time(time) => { (format_local_time(*time)) }
                    SentencePart::Name(_) => { bdi .named { (to_unicode_name(&shown)) } }
                    SentencePart::Quoted(_) => { bdi .named { (shown) } }
                    SentencePart::Person(_) | SentencePart::Possessive(_) => { bdi { (shown) } }
                }
            }
        }
    }

    /// Sentences in a row.
    pub(crate) fn render_texts(self, texts: &[RichText]) -> Html {
        html! { @for (n, text) in texts.iter().enumerate() { @if n > 0 { " " } (self.render_text(text)) } }
    }

    pub(crate) fn render_proposal_sentence(self, review: &ChangeReview) -> Html {
        self.render_text(&review.sentence(self.0))
    }

    /// "to make wiki.ourclub point to …".
    pub(crate) fn render_proposal_purpose(self, review: &ChangeReview) -> Html {
        self.render_text(&review.description.aim())
    }
}
