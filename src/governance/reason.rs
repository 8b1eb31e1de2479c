//! The reason of a ballot or a refusal: a person's words, and the marks that her program adds (G5, G13).
//!
//! Only this module knows how the marks are spelt. Logs hold these spellings, so they must not change. Each part may be missing:
//!
//! ```text
//! request ID by KEY, from the owner, approved by rule: QUOTE
//! PURPOSE
//! NAME asked to join: WORDS (retry of ID) (adds A, AAAA) (the grants stay) (from a zone file) (proposed the same)
//! ```

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    util::plural::join_displayed,
};
use djdns_page::record::RecordType;
use serde::{Deserialize, Serialize};

use crate::{
    limits::REASON_BYTES_MAX,
    petition::{Refusal, citation::RequestCitation, message},
    presence::is_name,
    statement::Statement,
    words::{self, ESCAPE_BYTES, TextTooLong},
};

const CITATION_PREFIX: &str = "request ";
const REQUESTER_SEPARATOR: &str = " by ";
const FROM_OWNER_MARK: &str = ", from the owner";
const NOT_FROM_OWNER_MARK: &str = ", not from the owner";
const BY_RULE_MARK: &str = ", approved by rule";
const ELLIPSIS: &str = "…";

const REPLACEMENT_MARK: &str = "replaced by a later change";
const UNDO_MARK: &str = "This undoes my earlier proposal";
const WITHDRAWAL_MARK: &str = "I take this proposal back";
const AWAIT_REMOVAL_PREFIX: &str = "waits for the removal of ";

const NEWCOMER_SUFFIX: &str = " asked to join";

const RETRY_PREFIX: &str = " (retry of ";
const ADDITION_PREFIX: &str = " (adds ";
const KEEP_MARK: &str = " (the grants stay)";
const IMPORT_MARK: &str = " (from a zone file)";
const COAUTHOR_MARK: &str = " (proposed the same)";

/// Why a participant votes as she does, or refuses a request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reason {
    /// What the person has typed.
    pub words: String,
    pub marks: ReasonMarks,
}

/// What a program notes in a reason. No mark changes whether a statement is valid, or how a vote counts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReasonMarks {
    /// The request that the approved operations carry out.
    pub citation: Option<RequestCitation>,
    pub purpose: Option<Purpose>,
    /// The name of the person whom the approved operation admits, for nodes that never get her request.
    pub newcomer: Option<String>,
    /// The failed operation or batch that the voter proposes again. The approved operations may change other names and records.
    pub retry_of: Option<Id>,
    /// The types whose first records the voter adds. `set` makes the same operation, so only this tells a retry to keep the records
    /// of other members.
    pub added_types: Vec<RecordType>,
    /// The approved removal leaves the member her grants.
    pub keeps_grants: bool,
    /// The voter imports a zone file. Her next zone file replaces these changes.
    pub is_import: bool,
    /// The voter approves in place of an equal operation of her own.
    pub is_coauthor: bool,
}

/// What an author means by a ballot on her own operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Purpose {
    /// She withdraws them, or her request, for a later change.
    Replacement,
    /// They revert her latest proposal, so her next `undo` skips both.
    Undo,
    /// She takes them back by `undo`.
    Withdrawal,
    /// They end the names of this member, and wait for her removal.
    AwaitRemoval(RawKey),
}

impl Reason {
    /// Words without marks.
    pub fn new(words: &str) -> Reason {
        Reason { words: words.to_owned(), marks: ReasonMarks::default() }
    }

    /// A purpose without words.
    pub fn for_purpose(purpose: Purpose) -> Reason {
        let marks = ReasonMarks { purpose: Some(purpose), ..ReasonMarks::default() };
        Reason { words: String::new(), marks }
    }

    /// The same reason for the admission of a person with this name. A text that cannot be a name is left out.
    #[must_use]
    pub fn with_newcomer(mut self, name: &str) -> Reason {
        self.marks.newcomer = is_name(name).then(|| name.to_owned());
        self
    }

    /// The same reason for operations that carry out this request.
    #[must_use]
    pub fn with_citation(mut self, citation: RequestCitation) -> Reason {
        self.marks.citation = Some(citation);
        self
    }

    pub fn has_purpose(&self, purpose: Purpose) -> bool {
        self.marks.purpose == Some(purpose)
    }

    /// Takes a signed text apart. Whatever is not a well-formed mark is words.
    pub fn read(signed: &str) -> Reason {
        let (line, below) = split_first_line(signed);
        let citation = read_citation(line);
        let rest = if citation.is_some() { below } else { signed };

        let (rest, endings) = split_endings(rest);

        let (line, below) = split_first_line(rest);
        let purpose = Purpose::read(line);
        let rest = if purpose.is_some() { below } else { rest };

        let (newcomer, rest) = split_newcomer(rest);

        let newcomer = newcomer.map(str::to_owned);
        let marks = ReasonMarks { citation, purpose, newcomer, ..endings };
        Reason { words: words::unescape(rest, is_mark_like).to_owned(), marks }
    }

    /// The text to sign. It has all words and all marks, and as much of a cited request's message as fits.
    ///
    /// # Errors
    /// If the words and the marks do not fit into a ballot.
    pub fn write(&self) -> Result<String, TextTooLong> {
        let purpose = self.marks.purpose.map_or_default(Purpose::write);
        let mut own = self.prefix_newcomer(&words::escape(&self.words, is_mark_like));
        // Releases before 0.11 take the mark of a retry for words, and find a newcomer's name only before a colon.
        if self.words.is_empty() && self.marks.newcomer.is_some() && self.marks.retry_of.is_some() {
            own.push(':');
        }
        let body = join_lines(&purpose, &own) + &write_endings(&self.marks);

        words::check_signed_length(self.prefix_citation(&body), &self.words)
    }

    /// What reports quote beside a vote: the words, after the name of a newcomer.
    pub fn quote(&self) -> String {
        self.prefix_newcomer(&self.words)
    }

    /// [`Reason::quote`], or else the purpose as a sentence.
    pub fn shown(&self) -> String {
        let quote = self.quote();
        if quote.is_empty() { self.marks.purpose.map_or_default(Purpose::write) } else { quote }
    }

    /// [`Reason::shown`] below the citation, for a report that has no other place for the request.
    pub fn shown_with_citation(&self) -> String {
        self.prefix_citation(&self.shown())
    }

    fn prefix_newcomer(&self, words: &str) -> String {
        match &self.marks.newcomer {
            None => words.to_owned(),
            Some(name) if words.is_empty() => format!("{name}{NEWCOMER_SUFFIX}"),
            Some(name) => format!("{name}{NEWCOMER_SUFFIX}: {words}"),
        }
    }

    fn prefix_citation(&self, body: &str) -> String {
        let room = REASON_BYTES_MAX.saturating_sub(body.len() + "\n".len());
        let line = self.marks.citation.as_ref().map_or_default(|cited| write_citation(cited, room));
        join_lines(&line, body)
    }
}

impl ReasonMarks {
    /// The marks that a person's later approval of the same operations repeats. `None` if there are none.
    pub fn carry_over(mut self) -> Option<ReasonMarks> {
        if let Some(citation) = &mut self.citation {
            citation.by_rule = false;
        }
        (self != ReasonMarks::default()).then_some(self)
    }
}

impl Statement {
    /// The reason of a ballot. It is empty for other statements.
    pub fn reason(&self) -> Reason {
        self.as_ballot().map_or_default(|ballot| Reason::read(&ballot.reason))
    }
}

impl Refusal {
    pub fn reason(&self) -> Reason {
        Reason::read(self.signed_reason())
    }
}

impl Purpose {
    fn read(line: &str) -> Option<Purpose> {
        match line {
            REPLACEMENT_MARK => Some(Purpose::Replacement),
            UNDO_MARK => Some(Purpose::Undo),
            WITHDRAWAL_MARK => Some(Purpose::Withdrawal),
            _ => {
                let member = PublicKey::parse(line.strip_prefix(AWAIT_REMOVAL_PREFIX)?).ok()?;
                // A key has other spellings, which are no mark.
                Some(Purpose::AwaitRemoval(member.raw())).filter(|purpose| purpose.write() == line)
            }
        }
    }

    fn write(self) -> String {
        match self {
            Purpose::Replacement => REPLACEMENT_MARK.to_owned(),
            Purpose::Undo => UNDO_MARK.to_owned(),
            Purpose::Withdrawal => WITHDRAWAL_MARK.to_owned(),
            Purpose::AwaitRemoval(member) => {
                format!("{AWAIT_REMOVAL_PREFIX}{}", PublicKey::from_prevalidated(member))
            }
        }
    }
}

/// Whether a reader could take a part of these words for a mark, alone or beside other marks.
fn is_mark_like(words: &str) -> bool {
    let cited = words.strip_prefix(CITATION_PREFIX).and_then(|rest| rest.split_once(' '));
    cited.is_some_and(|(id, _)| Id::from_hex(id).is_some())
        || Purpose::read(split_first_line(words).0).is_some()
        || split_newcomer(words).0.is_some()
        || ends_like_mark(words)
}

fn ends_like_mark(words: &str) -> bool {
    // A mark before the words may supply the space that an ending begins with.
    split_endings(&format!(" {words}")).1 != ReasonMarks::default()
}

fn split_first_line(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}

fn join_lines(first: &str, second: &str) -> String {
    let separator = if first.is_empty() || second.is_empty() { "" } else { "\n" };
    [first, separator, second].concat()
}

/// The name of a newcomer, and the text after that mark.
fn split_newcomer(text: &str) -> (Option<&str>, &str) {
    let (head, rest) = text.split_once(':').unwrap_or((text, ""));
    match head.strip_suffix(NEWCOMER_SUFFIX).filter(|name| is_name(name)) {
        Some(name) => (Some(name), rest.strip_prefix(' ').unwrap_or(rest)),
        None => (None, text),
    }
}

/// The text before the marks in parentheses, and these marks.
fn split_endings(mut text: &str) -> (&str, ReasonMarks) {
    let mut marks = ReasonMarks::default();
    for (is_set, mark) in [
        (&mut marks.is_coauthor, COAUTHOR_MARK),
        (&mut marks.is_import, IMPORT_MARK),
        (&mut marks.keeps_grants, KEEP_MARK),
    ] {
        if let Some(rest) = text.strip_suffix(mark) {
            text = rest;
            *is_set = true;
        }
    }
    if let Some((rest, types)) = split_addition(text) {
        text = rest;
        marks.added_types = types;
    }
    if let Some((rest, id)) = text.strip_suffix(')').and_then(|text| text.rsplit_once(RETRY_PREFIX))
        && let Some(id) = Id::from_hex(id)
    {
        text = rest;
        marks.retry_of = Some(id);
    }
    (text, marks)
}

fn split_addition(text: &str) -> Option<(&str, Vec<RecordType>)> {
    let (rest, list) = text.strip_suffix(')')?.rsplit_once(ADDITION_PREFIX)?;

    let mut types = Vec::new();
    for word in list.split(", ") {
        // Another spelling, such as "(adds a)", is no mark.
        types.push(word.parse().ok().filter(|rtype: &RecordType| rtype.to_string() == word)?);
    }
    Some((rest, types))
}

fn write_endings(marks: &ReasonMarks) -> String {
    let mut text = marks.retry_of.map_or_default(|id| format!("{RETRY_PREFIX}{id})"));
    if !marks.added_types.is_empty() {
        text += &format!("{ADDITION_PREFIX}{})", join_displayed(&marks.added_types, ", "));
    }
    for (is_set, mark) in [
        (marks.keeps_grants, KEEP_MARK),
        (marks.is_import, IMPORT_MARK),
        (marks.is_coauthor, COAUTHOR_MARK),
    ] {
        if is_set {
            text += mark;
        }
    }
    text
}

fn read_citation(line: &str) -> Option<RequestCitation> {
    let line = line.strip_prefix(CITATION_PREFIX)?;
    let (head, quote) = line.split_once(": ").unwrap_or((line, ""));
    let (request, rest) = head.split_once(REQUESTER_SEPARATOR)?;

    let (rest, by_rule) =
        rest.strip_suffix(BY_RULE_MARK).map_or((rest, false), |rest| (rest, true));
    let marked = |mark: &str, is: bool| rest.strip_suffix(mark).map(|key| (key, Some(is)));
    let (key, from_owner) = marked(FROM_OWNER_MARK, true)
        .or(marked(NOT_FROM_OWNER_MARK, false))
        .unwrap_or((rest, None));

    let (quote, is_zone_file) = message::read_head(quote);
    Some(RequestCitation {
        request: Id::from_hex(request)?,
        requester: PublicKey::parse(key).ok()?,
        from_owner,
        by_rule,
        is_zone_file,
        words: words::unescape(quote, ends_like_mark).to_owned(),
    })
}

/// One line, whose quote is shortened to `room`. The request itself has the whole message.
fn write_citation(citation: &RequestCitation, room: usize) -> String {
    let RequestCitation { request, requester, from_owner, by_rule, is_zone_file, .. } = citation;
    let standing =
        from_owner.map_or("", |is| if is { FROM_OWNER_MARK } else { NOT_FROM_OWNER_MARK });
    let rule = if *by_rule { BY_RULE_MARK } else { "" };
    let head =
        format!("{CITATION_PREFIX}{request}{REQUESTER_SEPARATOR}{requester}{standing}{rule}");

    // The quote may end the reason, where releases before 0.11 look for the voter's marks.
    let taken = head.len() + ": ".len() + message::HEAD_MARK_BYTES_MAX + ESCAPE_BYTES;
    let quote = shorten(&citation.words.replace('\n', " "), room.saturating_sub(taken));
    let quote = message::write_head(&words::escape(&quote, ends_like_mark), *is_zone_file);

    if quote.is_empty() { head } else { format!("{head}: {quote}") }
}

fn shorten(text: &str, bytes: usize) -> String {
    if text.len() <= bytes {
        return text.to_owned();
    }
    let kept = bytes.checked_sub(ELLIPSIS.len());
    kept.map_or_default(|kept| format!("{}{ELLIPSIS}", &text[..text.floor_char_boundary(kept)]))
}

#[cfg(test)]
mod tests;
