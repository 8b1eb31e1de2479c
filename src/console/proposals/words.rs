//! Renders the daemon's sentences with the names that the user knows.

use djdns_api::{
    sentence::{ChangeReview, RichText, SentencePart},
    text::sentence::ReaderContext,
};
use djdns_base::{
    key::PublicKey,
    util::{advice::Advice, people::DisplayNames},
};
use maud::{Html, html};

use crate::{
    Console,
    markup::{StatusTone, render_sentence, sentence_case},
    ui::{collapsible, notice},
};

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
                    SentencePart::Name(_) | SentencePart::Quoted(_) => { bdi .named { (shown) } }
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

/// A fact as a notice. Its remedy needs a terminal, so it is folded away.
pub(crate) fn render_advice(tone: StatusTone, Advice { fact, remedy, .. }: &Advice) -> Html {
    let steps = html! {
        @for line in remedy.lines() { p { (render_sentence(&to_full_sentence(line.trim_start().trim_start_matches("- ")))) } }
    };
    let body = html! {
        p { (render_sentence(&to_full_sentence(fact))) }
        @if !remedy.is_empty() { (collapsible(if tone == StatusTone::Dim { "Details" } else { "What to do" }, steps)) }
    };
    notice(tone, "", body)
}

/// The daemon's clause with a capital and a full stop. A name at its beginning keeps its case.
fn to_full_sentence(clause: &str) -> String {
    sentence_case(clause.trim_end_matches('.')) + "."
}

#[cfg(test)]
mod tests {
    use djdns_api::text::sentence::words;

    use super::*;

    #[test]
    fn text_in_a_record_stays_text() {
        let ann = djdns_base::key::SecretKey::from_seed(&[1; 32]).public();
        let people = DisplayNames::new([(ann, "ann".to_owned())]);
        let quoted = SentencePart::Quoted("<b>did:key:z1\u{202e}".to_owned());
        let text = words![SentencePart::Person(ann), " adds ", quoted];
        assert_eq!(
            SentenceRenderer(ReaderContext::new(&people)).render_text(&text).into_string(),
            "<bdi>ann</bdi> adds <bdi class=\"named\">“&lt;b&gt;did:key:z1\u{fffd}”</bdi>"
        );
    }
}
