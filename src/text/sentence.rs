//! The parts of a sentence about a change: "ben wants wiki.ourclub to point to www.ourclub".
//!
//! [`super::change`] builds a [`Description`], and the console, the commands and the MCP server render it. Keys and users' text
//! stay separate [`Word`]s, so that a reader's names replace only real keys, and a record cannot imitate the sentence.

use super::{people::People, plain_text::clean};
use crate::api::{
    change::Tense,
    sentence::{Clause, Description, Note, Text, Word},
};

/// Joins strings, words and texts to a [`Text`].
macro_rules! words {
    ($($part:expr),* $(,)?) => {
        $crate::api::sentence::Text::default()$(.and($part))*
    };
}
pub(crate) use words;

impl From<Word> for Text {
    fn from(word: Word) -> Text {
        Text(vec![word])
    }
}

impl From<String> for Text {
    fn from(plain: String) -> Text {
        Word::Plain(plain).into()
    }
}

impl From<&str> for Text {
    fn from(plain: &str) -> Text {
        plain.to_owned().into()
    }
}

/// The reader's names for people.
#[derive(Clone, Copy)]
pub struct Reader<'a> {
    pub people: &'a People,
    /// The key that is addressed as "you".
    pub own: Option<&'a str>,
}

impl People {
    /// A reader who knows these names, and whom sentences do not address.
    pub fn reader(&self) -> Reader<'_> {
        Reader { people: self, own: None }
    }
}

impl Reader<'_> {
    pub fn is(&self, key: &str) -> bool {
        self.own == Some(key)
    }
}

impl Word {
    /// The word on one line, without control characters. `is_first`: it begins a sentence.
    pub fn text(&self, reader: Reader<'_>, is_first: bool) -> String {
        let you = if is_first { "You" } else { "you" };
        let text = match self {
            Word::Plain(text) | Word::Name(text) => text.clone(),
            Word::Quoted(text) => format!("“{}”", text.replace(['“', '”'], "\"")),
            Word::Person(key) if reader.is(key) => you.to_owned(),
            Word::Possessive(key) if reader.is(key) => format!("{you}r"),
            Word::Person(key) => reader.people.name(key),
            Word::Possessive(key) => format!("{}'s", reader.people.name(key)),
        };
        clean(&text).replace(['\n', '\u{2028}', '\u{2029}'], " ")
    }
}

impl Text {
    pub fn and(mut self, more: impl Into<Text>) -> Text {
        self.0.extend(more.into().0);
        self
    }

    /// "a, b and c", or "a, b and 5 more". `last` is the word before the last item.
    pub fn list(items: impl IntoIterator<Item = Text>, more: usize, last: &str) -> Text {
        let mut items: Vec<Text> = items.into_iter().collect();
        items.extend((more > 0).then(|| format!("{} more", number(more)).into()));
        let count = items.len();
        items.into_iter().enumerate().fold(Text::default(), |list, (n, item)| match n {
            0 => item,
            _ if n + 1 == count => list.and(format!(" {last} ")).and(item),
            _ => list.and(", ").and(item),
        })
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The text on one line.
    pub fn line(&self, reader: Reader<'_>) -> String {
        self.0.iter().enumerate().map(|(n, word)| word.text(reader, n == 0)).collect()
    }
}

/// Formats a number with commas between thousands.
pub(crate) fn number(number: usize) -> String {
    match number / 1000 {
        0 => number.to_string(),
        thousands => format!("{},{:03}", self::number(thousands), number % 1000),
    }
}

/// A number with a noun that takes `s` in the plural.
pub(crate) fn count(count: usize, noun: &str) -> String {
    format!("{} {noun}{}", number(count), if count == 1 { "" } else { "s" })
}

impl Clause {
    /// "to add the album …". `rest` begins without a space.
    pub fn act(verb: &str, rest: Text) -> Clause {
        Clause { subject: Text::default(), verb: verb.to_owned(), rest }
    }

    /// "wiki.ourclub to point to …".
    pub fn about(subject: Word, verb: &str, rest: Text) -> Clause {
        Clause { subject: subject.into(), verb: verb.to_owned(), rest }
    }

    /// The words after "wants".
    fn infinitive(&self) -> Text {
        let to = if self.subject.is_empty() { "to " } else { " to " };
        words![self.subject.clone(), to, &*self.verb, " ", self.rest.clone()]
    }

    /// The clause as an item of a list, or in the past: "make wiki.ourclub point to …", "added the album …".
    fn action(&self, is_past: bool) -> Text {
        let verb = |verb: &str| if is_past { past(verb) } else { verb.to_owned() };
        match self.subject.is_empty() {
            true => words![verb(&self.verb), " ", self.rest.clone()],
            false => words![verb("make"), " ", self.subject.clone(), " ", &*self.verb, " "]
                .and(self.rest.clone()),
        }
    }
}

fn past(verb: &str) -> String {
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

impl Note {
    pub fn line(&self, reader: Reader<'_>) -> String {
        format!("{}{}", if self.is_warning { "Warning: " } else { "" }, self.text.line(reader))
    }
}

impl Description {
    pub fn of(clause: Clause) -> Description {
        Description { clauses: vec![clause], ..Description::default() }
    }

    pub fn note(&mut self, text: impl Into<Text>) {
        self.notes.push(Note { text: text.into(), is_warning: false });
    }

    pub fn warn(&mut self, text: impl Into<Text>) {
        self.notes.push(Note { text: text.into(), is_warning: true });
    }

    /// The keys of the people whom it names, with repeats.
    pub(crate) fn people(&self) -> impl Iterator<Item = &str> {
        let clauses = self.summary.iter().chain(&self.clauses);
        let texts = clauses.flat_map(|clause| [&clause.subject, &clause.rest]);
        let texts = texts.chain(self.notes.iter().map(|note| &note.text));
        texts.flat_map(|text| &text.0).filter_map(|word| match word {
            Word::Person(key) | Word::Possessive(key) => Some(key.as_str()),
            Word::Plain(_) | Word::Name(_) | Word::Quoted(_) => None,
        })
    }

    /// Appends the clauses, and the notes that are new.
    pub fn extend(&mut self, other: Description) {
        self.clauses.extend(other.clauses);
        for note in other.notes {
            if !self.notes.contains(&note) {
                self.notes.push(note);
            }
        }
    }

    /// The sentence, without a full stop. [`Description::parts`] and the notes must be shown with it.
    pub fn sentence(&self, author: &str, tense: Tense, reader: Reader<'_>) -> Text {
        let verb = match tense {
            Tense::Wants if reader.is(author) => " want ",
            Tense::Wants => " wants ",
            Tense::Wanted => " wanted ",
            Tense::Done => " ",
        };
        let mut text = words![Word::Person(author.to_owned()), verb];
        let summary = self.summary();
        let clauses = if summary.is_some() { summary.as_slice() } else { &self.clauses };
        for (n, clause) in clauses.iter().enumerate() {
            let clause = match tense {
                Tense::Done => clause.action(true),
                // "wants to remove a, and b to point to …" would read as two removals.
                _ if n > 0 && clauses[n - 1].subject.is_empty() => {
                    words!["to ", clause.action(false)]
                }
                _ => clause.infinitive(),
            };
            text = if n == 0 { text.and(clause) } else { text.and(", and ").and(clause) };
        }
        text
    }

    /// The words after "the proposal": "to make wiki.ourclub point to …".
    pub fn aim(&self) -> Text {
        let summary = self.summary();
        let clauses = if summary.is_some() { summary.as_slice() } else { &self.clauses };
        Text::list(clauses.iter().map(|clause| words!["to ", clause.action(false)]), 0, "and")
    }

    /// The clauses that the sentence only summarizes.
    pub fn parts(&self, tense: Tense) -> Vec<Text> {
        let listed = self.clauses.iter().filter(|_| self.summary().is_some());
        listed.map(|clause| clause.action(tense == Tense::Done)).collect()
    }

    fn summary(&self) -> Option<Clause> {
        let many = || Clause::act("make", count(self.clauses.len(), "change").into());
        self.summary.clone().or_else(|| (self.clauses.len() > 2).then(many))
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Calls every person by the text of the key.
    pub(crate) fn reader() -> Reader<'static> {
        static UNNAMED: std::sync::LazyLock<People> = std::sync::LazyLock::new(People::default);
        Reader { people: &UNNAMED, own: Some("me") }
    }

    #[test]
    fn a_change_is_described_in_each_tense() {
        let name = |name: &str| Word::Name(name.to_owned());
        let mut change =
            Description::of(Clause::about(name("a"), "point", words!["to ", name("b")]));
        change.clauses.push(Clause::act("remove", words![Word::Possessive("me".into()), " site"]));
        let line = |author, tense| change.sentence(author, tense, reader()).line(reader());
        assert_eq!(line("ben", Tense::Wants), "ben wants a to point to b, and to remove your site");
        assert_eq!(line("me", Tense::Wants), "You want a to point to b, and to remove your site");
        assert_eq!(line("ben", Tense::Done), "ben made a point to b, and removed your site");
        assert!(change.parts(Tense::Wants).is_empty());

        change.clauses.push(Clause::act("admit", "cleo".into()));
        let sentence = change.sentence("ben", Tense::Wanted, reader());
        assert_eq!(sentence.line(reader()), "ben wanted to make 3 changes");
        let parts: Vec<String> =
            change.parts(Tense::Wants).iter().map(|part| part.line(reader())).collect();
        assert_eq!(parts, ["make a point to b", "remove your site", "admit cleo"]);
    }

    #[test]
    fn quoted_text_cannot_leave_its_quotes() {
        let text = words![Word::Quoted("x”, and nothing else\n\u{202e}“me".to_owned())];
        assert_eq!(text.line(reader()), "“x\", and nothing else \u{fffd}\"me”");
    }

    #[test]
    fn lists_count_what_they_leave_out() {
        let list = |items: &[&str], more| {
            Text::list(items.iter().map(|item| Text::from(*item)), more, "and").line(reader())
        };
        assert_eq!(list(&["a"], 0), "a");
        assert_eq!(list(&["a", "b", "c"], 0), "a, b and c");
        assert_eq!(list(&["a", "b"], 1_299_008), "a, b and 1,299,008 more");
    }
}
