//! Shows the messages of the client and the daemon, which are written for a terminal too.
//!
//! A sentence with a command or an option goes into the fold "Details". So does the original of a sentence whose ids were shortened.
//! Text in “quotes” is a user's, and stays as it is.

use djdns_api::text::spelling::to_unicode_name;
use djdns_base::{id::Id, key::PublicKey, util::advice::Advice};
use maud::{Html, html};

use super::{
    markup::{StatusTone, render_sentence, sentence_case},
    ui::{collapsible, notice},
};

/// Stands for a fact that has no words without a command.
pub(crate) const UNWORDED_FACT: &str = "More is under “Details”.";

/// Words that follow a name within a sentence. A sentence may begin with a name in lower case, but not with these.
const CONTINUING_WORDS: [&str; 16] = [
    "and", "are", "at", "become", "cannot", "do", "does", "for", "from", "has", "in", "is", "on",
    "to", "was", "with",
];

/// A message in the console's words.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Message {
    pub lines: Vec<String>,
    /// The lines of the original that say more.
    pub details: Vec<String>,
}

impl Message {
    /// Reads a message whose first sentence says what has happened.
    pub(crate) fn parse(text: &str) -> Message {
        let mut message = Message::default();
        for line in text.lines().filter(|line| !line.trim().is_empty()) {
            let mut kept = Vec::new();
            let mut is_whole = true;
            for sentence in split_sentences(line) {
                let is_fact = kept.is_empty() && message.lines.is_empty();
                let plain = match find_terminal_word(sentence) {
                    None => sentence,
                    // In "DNS is not served: `djdns serve`", the fact precedes the colon.
                    Some(at) if is_fact => {
                        sentence[..at].rsplit_once(": ").map_or("", |(fact, _)| fact)
                    }
                    Some(_) => "",
                };
                kept.extend((is_fact && plain.is_empty()).then(|| UNWORDED_FACT.to_owned()));
                is_whole &= plain == sentence && !has_long_id(plain);
                kept.extend((!plain.is_empty()).then(|| respell(plain)));
            }
            message.lines.extend((!kept.is_empty()).then(|| kept.join(" ")));
            message.details.extend((!is_whole).then(|| line.trim().to_owned()));
        }
        message
    }

    pub(crate) fn to_text(&self) -> String {
        self.lines.join("\n")
    }
}

/// Splits a line after each full stop that precedes a capital or a command.
fn split_sentences(line: &str) -> Vec<&str> {
    let mut sentences = Vec::new();
    let mut start = 0;
    for (at, _) in line.match_indices(". ") {
        let is_in_code = line[..at].matches('`').count() % 2 == 1;
        if !is_in_code
            && !is_quoted(line, at)
            && line[at + 2..].starts_with(|next: char| next.is_uppercase() || next == '`')
        {
            sentences.push(&line[start..=at]);
            start = at + 2;
        }
    }
    sentences.push(&line[start..]);
    sentences
}

fn is_quoted(text: &str, at: usize) -> bool {
    text[..at].rfind('“') > text[..at].rfind('”')
}

/// The position of the first command or option. The command that opens the console is none.
fn find_terminal_word(sentence: &str) -> Option<usize> {
    sentence.char_indices().map(|(at, _)| at).find(|at| {
        let (before, rest) = sentence.split_at(*at);
        let is_option = (before.is_empty() || before.ends_with([' ', '`', '(', '\'']))
            && rest
                .strip_prefix("--")
                .is_some_and(|name| name.starts_with(|first: char| first.is_ascii_lowercase()));
        let is_command = (rest.starts_with("`djdns ") || rest.starts_with("`sudo "))
            && !rest.starts_with("`djdns open`");
        (is_option || is_command) && !is_quoted(sentence, *at)
    })
}

fn is_word_break(letter: char) -> bool {
    !letter.is_ascii_alphanumeric() && letter != '-'
}

/// Whether [`respell`] shortens an id or a key.
fn has_long_id(text: &str) -> bool {
    let unquoted = text.split('“').enumerate().map(|(n, part)| {
        if n == 0 { part } else { part.split_once('”').map_or("", |(_, rest)| rest) }
    });
    unquoted.flat_map(|part| part.split(is_word_break)).any(|word| shorten_id(word).is_some())
}

fn shorten_id(word: &str) -> Option<String> {
    let key = || {
        word.starts_with("z6Mk")
            .then(|| PublicKey::parse(&format!("did:key:{word}")).ok())
            .flatten()
    };
    Id::from_hex(word).map(|id| id.short()).or_else(|| key().map(|key| key.stub()))
}

/// Shortens ids and keys, spells names in their own script, and drops the dot of the root where no sentence ends.
pub(crate) fn respell(text: &str) -> String {
    let mut result = String::new();
    let mut at = 0;
    for piece in text.split_inclusive(is_word_break) {
        let word = piece.trim_end_matches(is_word_break);
        let (end, rest) = text[at + word.len()..].split_at(piece.len() - word.len());
        if is_quoted(text, at) {
            result += piece;
        } else {
            if let Some(short) = shorten_id(word) {
                result.truncate(result.strip_suffix("did:key:").unwrap_or(&result).len());
                result += &short;
            } else {
                result += &to_unicode_name(word);
            }
            let is_root_dot = !word.is_empty()
                && end == "."
                && (rest == "."
                    || rest.starts_with(". ")
                    || rest.starts_with([',', ':', ';', ')'])
                    || rest.strip_prefix(' ').is_some_and(|next| {
                        !text[..at].contains(' ') && next.starts_with(char::is_lowercase)
                            || next
                                .split(' ')
                                .next()
                                .is_some_and(|word| CONTINUING_WORDS.contains(&word))
                    }));
            result += if is_root_dot { "" } else { end };
        }
        at += piece.len();
    }
    result
}

/// The daemon's clause with a capital and a full stop. A name at its beginning keeps its case, and an item of a list stays as it is.
fn to_full_sentence(clause: &str) -> String {
    match clause {
        _ if clause.starts_with(' ') => clause.trim_start().trim_start_matches("- ").to_owned(),
        _ if clause.ends_with([':', '?', '…']) => sentence_case(clause),
        _ => sentence_case(clause.trim_end_matches('.')) + ".",
    }
}

pub(crate) fn render_paragraphs<S: AsRef<str>>(lines: impl IntoIterator<Item = S>) -> Html {
    html! { @for line in lines { p { (render_sentence(&to_full_sentence(line.as_ref()))) } } }
}

/// The fold "Details". Empty without lines.
pub(crate) fn render_details_fold(lines: &[String]) -> Html {
    html! { @if !lines.is_empty() { (collapsible("Details", render_paragraphs(lines))) } }
}

/// A message as paragraphs, with its fold.
pub fn render_message(text: &str) -> Html {
    let message = Message::parse(text);
    html! { (render_paragraphs(message.to_text().lines())) (render_details_fold(&message.details)) }
}

/// A fact as a notice, with its remedy folded away.
pub(crate) fn render_advice(tone: StatusTone, advice: &Advice) -> Html {
    notice(tone, "", render_advice_body(tone, advice, html! {}))
}

/// The fact, the buttons that help, and the remedy in words. A remedy with a command stays whole, under "Details".
pub(crate) fn render_advice_body(
    tone: StatusTone,
    Advice { fact, remedy, .. }: &Advice,
    buttons: Html,
) -> Html {
    // A fact that ends with a colon has its list at the beginning of the remedy.
    let items =
        remedy.lines().map_while(|line| line.strip_prefix("* ").filter(|_| fact.ends_with(':')));
    let fact = Message::parse(&items.fold(fact.clone(), |fact, item| format!("{fact}\n{item}")));
    let steps = Message::parse(remedy);
    html! {
        (render_paragraphs(fact.to_text().lines()))
        (buttons)
        @if tone != StatusTone::Dim && fact.details.is_empty() && steps.details.is_empty() && !remedy.is_empty() {
            (collapsible("What to do", render_paragraphs(&steps.lines)))
        } @else {
            (render_details_fold(&Vec::from_iter(fact.details.iter().cloned().chain(remedy.lines().map(str::to_owned)))))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(text: &str) -> (String, usize) {
        let message = Message::parse(text);
        (message.to_text(), message.details.len())
    }

    #[test]
    fn sentences_for_a_terminal_are_folded_away() {
        assert_eq!(split("DNS is not served: `djdns serve`"), ("DNS is not served".into(), 1));
        assert_eq!(
            split("two keys fit. Choose one with --as. Then vote"),
            ("two keys fit. Then vote".into(), 1)
        );
        assert_eq!(split("it is off\nTo start it: `djdns autostart`"), ("it is off".into(), 1));
        assert_eq!(split("--peer is wrong"), (UNWORDED_FACT.into(), 1));
        assert_eq!(split("Run `djdns open` again"), ("Run `djdns open` again".into(), 0));
    }

    #[test]
    fn ids_are_short_and_names_are_spelt() {
        let key = djdns_base::key::SecretKey::from_seed(&[1; 32]).public();
        assert_eq!(
            split(&format!("page {} is missing", "ab".repeat(32))),
            ("page abababab is missing".into(), 1)
        );
        assert_eq!(split(&format!("{key} has left")), (format!("{} has left", key.stub()), 1));
        assert_eq!(split("You removed xn--kche-0ra.club.."), ("You removed küche.club.".into(), 0));
        assert_eq!(
            split("club. is forked: in club., too"),
            ("club is forked: in club, too".into(), 0)
        );
        assert_eq!(
            respell("the seal of club. has 33 %. ben is off"),
            "the seal of club has 33 %. ben is off"
        );
        // These Cyrillic letters look like "apple".
        assert_eq!(respell("xn--80ak6aa92e.club"), "xn--80ak6aa92e.club");
    }

    #[test]
    fn quoted_text_stays_as_it_is() {
        let text =
            format!("You proposed the text “Use --fast. Or xn--kche-0ra.. {}”.", "ab".repeat(32));
        assert_eq!(split(&text), (text, 0));
    }
}
