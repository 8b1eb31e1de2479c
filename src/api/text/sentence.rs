//! The parts of a sentence about a change: "ben wants wiki.ourclub to point to www.ourclub".
//!
//! [`super::change`] builds a [`ChangeDescription`], and the console, the commands and the MCP server render it. Keys and users' text
//! stay separate [`SentencePart`]s, so that a reader's names replace only real keys, and a record cannot imitate the sentence.

use djdns_base::{
    key::{PublicKey, RawKey},
    util::people::DisplayNames,
};

use super::plain_text::sanitize;
use crate::{
    change::ChangeTense,
    sentence::{ChangeDescription, Clause, DescriptionNote, RichText, SentencePart},
};

/// Joins strings, words and texts to a [`RichText`].
#[macro_export]
macro_rules! words {
    ($($part:expr),* $(,)?) => {
        $crate::sentence::RichText::default()$(.and($part))*
    };
}
pub use words;

impl From<SentencePart> for RichText {
    fn from(word: SentencePart) -> RichText {
        RichText(vec![word])
    }
}

impl From<String> for RichText {
    fn from(plain: String) -> RichText {
        SentencePart::Plain(plain).into()
    }
}

impl From<&str> for RichText {
    fn from(plain: &str) -> RichText {
        plain.to_owned().into()
    }
}

/// The reader's names for people.
#[derive(Clone, Copy)]
pub struct ReaderContext<'a> {
    pub people: &'a DisplayNames,
    /// The key that is addressed as "you".
    pub own: Option<PublicKey>,
}

impl ReaderContext<'_> {
    /// A reader who knows these names, and whom sentences do not address.
    pub fn new(people: &DisplayNames) -> ReaderContext<'_> {
        ReaderContext { people, own: None }
    }

    pub fn is(&self, key: &PublicKey) -> bool {
        self.own == Some(*key)
    }
}

impl SentencePart {
    /// The person with an unchecked key, or why the key is invalid.
    pub(crate) fn for_person(key: RawKey) -> SentencePart {
        PublicKey::admit(key)
            .map_or_else(|refusal| SentencePart::Plain(refusal.to_string()), SentencePart::Person)
    }

    /// [`SentencePart::for_person`] as a possessive.
    pub(crate) fn for_owner(key: RawKey) -> SentencePart {
        PublicKey::admit(key).map_or_else(
            |refusal| SentencePart::Plain(format!("{refusal}'s")),
            SentencePart::Possessive,
        )
    }

    /// The word on one line, without control characters. `is_first`: it begins a sentence.
    pub fn text(&self, reader: ReaderContext<'_>, is_first: bool) -> String {
        let you = if is_first { "You" } else { "you" };
        let text = match self {
            SentencePart::Plain(text) | SentencePart::Name(text) => text.clone(),
            SentencePart::Time(time) => time.in_words(),
            SentencePart::Quoted(text) => format!("“{}”", text.replace(['“', '”'], "\"")),
            SentencePart::Person(key) if reader.is(key) => you.to_owned(),
            SentencePart::Possessive(key) if reader.is(key) => format!("{you}r"),
            SentencePart::Person(key) => reader.people.person(key),
            SentencePart::Possessive(key) => format!("{}'s", reader.people.person(key)),
        };
        sanitize(&text).replace(['\n', '\u{2028}', '\u{2029}'], " ")
    }
}

impl RichText {
    pub fn and(mut self, more: impl Into<RichText>) -> RichText {
        self.0.extend(more.into().0);
        self
    }

    /// "a, b and c", or "a, b and 5 more". `last` is the word before the last item.
    pub fn list(items: impl IntoIterator<Item = RichText>, more: usize, last: &str) -> RichText {
        let mut items: Vec<RichText> = items.into_iter().collect();
        items.extend((more > 0).then(|| format!("{} more", format_number(more)).into()));
        let count = items.len();
        items.into_iter().enumerate().fold(RichText::default(), |list, (n, item)| match n {
            0 => item,
            _ if n + 1 == count => list.and(format!(" {last} ")).and(item),
            _ => list.and(", ").and(item),
        })
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The text on one line.
    pub fn line(&self, reader: ReaderContext<'_>) -> String {
        self.0.iter().enumerate().map(|(n, word)| word.text(reader, n == 0)).collect()
    }
}

/// Formats a number with commas between thousands.
pub fn format_number(number: usize) -> String {
    match number / 1000 {
        0 => number.to_string(),
        thousands => format!("{},{:03}", format_number(thousands), number % 1000),
    }
}

/// A number with a noun that takes `s` in the plural.
pub fn format_number_with_noun(count: usize, noun: &str) -> String {
    format!("{} {noun}{}", format_number(count), if count == 1 { "" } else { "s" })
}

impl Clause {
    /// "to add the album …". `rest` begins without a space.
    pub fn act(verb: &str, rest: RichText) -> Clause {
        Clause { subject: RichText::default(), verb: verb.to_owned(), rest }
    }

    /// "wiki.ourclub to point to …".
    pub fn about(subject: SentencePart, verb: &str, rest: RichText) -> Clause {
        Clause { subject: subject.into(), verb: verb.to_owned(), rest }
    }

    /// The words after "wants".
    fn to_infinitive(&self) -> RichText {
        let to = if self.subject.is_empty() { "to " } else { " to " };
        words![self.subject.clone(), to, &*self.verb, " ", self.rest.clone()]
    }

    /// The clause as an item of a list, or in the past: "make wiki.ourclub point to …", "added the album …".
    fn to_action_phrase(&self, is_past: bool) -> RichText {
        let verb = |verb: &str| if is_past { past_tense(verb) } else { verb.to_owned() };
        match self.subject.is_empty() {
            true => words![verb(&self.verb), " ", self.rest.clone()],
            false => words![verb("make"), " ", self.subject.clone(), " ", &*self.verb, " "]
                .and(self.rest.clone()),
        }
    }
}

fn past_tense(verb: &str) -> String {
    match verb {
        "admit" => "admitted".to_owned(),
        "leave" => "left".to_owned(),
        "lend" => "lent".to_owned(),
        "make" => "made".to_owned(),
        "set" => "set".to_owned(),
        "stop" => "stopped".to_owned(),
        "take" => "took".to_owned(),
        verb => format!("{}ed", verb.trim_end_matches('e')),
    }
}

impl DescriptionNote {
    pub fn line(&self, reader: ReaderContext<'_>) -> String {
        format!("{}{}", if self.is_warning { "Warning: " } else { "" }, self.text.line(reader))
    }
}

impl ChangeDescription {
    pub fn of(clause: Clause) -> ChangeDescription {
        ChangeDescription { clauses: vec![clause], ..ChangeDescription::default() }
    }

    pub fn note(&mut self, text: impl Into<RichText>) {
        self.notes.push(DescriptionNote { text: text.into(), is_warning: false });
    }

    pub fn warn(&mut self, text: impl Into<RichText>) {
        self.notes.push(DescriptionNote { text: text.into(), is_warning: true });
    }

    /// The keys of the people whom it names, with repeats.
    pub fn mentioned_keys(&self) -> impl Iterator<Item = PublicKey> {
        let clauses = self.summary.iter().chain(&self.clauses);
        let texts = clauses.flat_map(|clause| [&clause.subject, &clause.rest]);
        let texts = texts.chain(self.notes.iter().map(|note| &note.text));
        texts.flat_map(|text| &text.0).filter_map(|word| match word {
            SentencePart::Person(key) | SentencePart::Possessive(key) => Some(*key),
            SentencePart::Plain(_)
            | SentencePart::Name(_)
            | SentencePart::Quoted(_)
            | SentencePart::Time(_) => None,
        })
    }

    /// Appends the clauses, and the notes that are new.
    pub fn extend(&mut self, other: ChangeDescription) {
        self.clauses.extend(other.clauses);
        for note in other.notes {
            if !self.notes.contains(&note) {
                self.notes.push(note);
            }
        }
    }

    /// The sentence, without a full stop. [`ChangeDescription::parts`] and the notes must be shown with it.
    ///
    /// Its subject are these people, and so many `more`.
    pub fn sentence(
        &self,
        people: &[PublicKey],
        more: usize,
        tense: ChangeTense,
        reader: ReaderContext<'_>,
    ) -> RichText {
        let verb = match tense {
            ChangeTense::Wants if people.len() > 1 || people.iter().any(|key| reader.is(key)) => {
                " want "
            }
            ChangeTense::Wants => " wants ",
            ChangeTense::Wanted => " wanted ",
            ChangeTense::Done => " ",
        };
        let subject = people.iter().map(|key| SentencePart::Person(*key).into());
        let mut text = RichText::list(subject, more, "and").and(verb);
        let summary = self.summary_clause();
        let clauses = if summary.is_some() { summary.as_slice() } else { &self.clauses };
        for (n, clause) in clauses.iter().enumerate() {
            let clause = match tense {
                ChangeTense::Done => clause.to_action_phrase(true),
                // "wants to remove a, and b to point to …" would read as two removals.
                _ if n > 0 && clauses[n - 1].subject.is_empty() => {
                    words!["to ", clause.to_action_phrase(false)]
                }
                _ => clause.to_infinitive(),
            };
            text = if n == 0 { text.and(clause) } else { text.and(", and ").and(clause) };
        }
        text
    }

    /// The words after "the proposal": "to make wiki.ourclub point to …".
    pub fn aim(&self) -> RichText {
        let summary = self.summary_clause();
        let clauses = if summary.is_some() { summary.as_slice() } else { &self.clauses };
        RichText::list(
            clauses.iter().map(|clause| words!["to ", clause.to_action_phrase(false)]),
            0,
            "and",
        )
    }

    /// The clauses that the sentence only summarizes.
    pub fn parts(&self, tense: ChangeTense) -> Vec<RichText> {
        let listed = self.clauses.iter().filter(|_| self.summary_clause().is_some());
        listed.map(|clause| clause.to_action_phrase(tense == ChangeTense::Done)).collect()
    }

    fn summary_clause(&self) -> Option<Clause> {
        let many =
            || Clause::act("make", format_number_with_noun(self.clauses.len(), "change").into());
        self.summary.clone().or_else(|| (self.clauses.len() > 2).then(many))
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn key(name: &str) -> PublicKey {
        djdns_base::key::SecretKey::from_seed(
            djdns_base::id::Id::hash(&[name.as_bytes()]).as_bytes(),
        )
        .public()
    }

    /// Has the key of "me", and knows the keys of "ben", "a", "b" and "c".
    pub(crate) fn reader() -> ReaderContext<'static> {
        static PEOPLE: std::sync::LazyLock<DisplayNames> = std::sync::LazyLock::new(|| {
            DisplayNames::new(["ben", "a", "b", "c"].map(|name| (key(name), name.to_owned())))
        });
        ReaderContext { people: &PEOPLE, own: Some(key("me")) }
    }

    #[test]
    fn a_change_is_described_in_each_tense() {
        let name = |name: &str| SentencePart::Name(name.to_owned());
        let mut change =
            ChangeDescription::of(Clause::about(name("a"), "point", words!["to ", name("b")]));
        change
            .clauses
            .push(Clause::act("remove", words![SentencePart::Possessive(key("me")), " site"]));
        let line =
            |author, tense| change.sentence(&[key(author)], 0, tense, reader()).line(reader());
        assert_eq!(
            line("ben", ChangeTense::Wants),
            "ben wants a to point to b, and to remove your site"
        );
        assert_eq!(
            line("me", ChangeTense::Wants),
            "You want a to point to b, and to remove your site"
        );
        assert_eq!(line("ben", ChangeTense::Done), "ben made a point to b, and removed your site");
        assert!(change.parts(ChangeTense::Wants).is_empty());

        change.clauses.push(Clause::act("admit", "cleo".into()));
        let sentence = change.sentence(&[key("ben")], 0, ChangeTense::Wanted, reader());
        assert_eq!(sentence.line(reader()), "ben wanted to make 3 changes");
        let parts: Vec<String> =
            change.parts(ChangeTense::Wants).iter().map(|part| part.line(reader())).collect();
        assert_eq!(parts, ["make a point to b", "remove your site", "admit cleo"]);
    }

    #[test]
    fn quoted_text_cannot_leave_its_quotes() {
        let text = words![SentencePart::Quoted("x”, and nothing else\n\u{202e}“me".to_owned())];
        assert_eq!(text.line(reader()), "“x\", and nothing else \u{fffd}\"me”");
    }

    #[test]
    fn lists_count_what_they_leave_out() {
        let list = |items: &[&str], more| {
            RichText::list(items.iter().map(|item| RichText::from(*item)), more, "and")
                .line(reader())
        };
        assert_eq!(list(&["a"], 0), "a");
        assert_eq!(list(&["a", "b", "c"], 0), "a, b and c");
        assert_eq!(list(&["a", "b"], 1_299_008), "a, b and 1,299,008 more");
    }
}
