//! Reads parts of a page's timeline, whose rows say who changed what, and why.
//!
//! These parts are remarks beside another result. A light copy has none of them.
//!
//! | where | which changes |
//! |---|---|
//! | `explain`, the console's "Why?", an assistant's `explain_name` | the last final change of a name, however old, even a removal |
//! | `page history` | every proposal, also if it is open or has failed |
//! | `inbox` on a terminal | up to 100 unseen changes of other members, and the user's own changes that had an objection |
//! | the console's "Votes" | up to 30 of these changes, until the user marks them as seen |
//!
//! The unseen changes leave out the time before the user's admission, rejected proposals, and the updates that owners have requested.
//! None are listed while her vote is lent. Her machines do not share what she has seen, so each machine lists the same changes.
//!
//! Of a batch with more than ten changes, `explain` shows only the change of its name, and the batch's id. What a replaced key has signed
//! appears under a name such as `dan (old key)`.

pub(crate) mod folders;
pub mod seen;

use djdns_api::{
    change::UndoneWork,
    control::calls,
    history::HistoryRow,
    lookup::NameExplanation,
    report::history::RowKind,
    review::FinalChange,
    sentence::ChangeReview,
    text::{
        change::undone_work,
        sentence::{ReaderContext, words},
    },
    timeline::{EventCards, LastChange, ProposedEntry, UnseenChanges},
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::message::{Message, Step},
};
use djdns_page::name::{Name, Owner};

use super::{Client, NoteKind, Result, Risk, signing::KeyNames};

/// Entries in one request for undone work (choice: as many as a request for drafts has).
const ENTRIES_PER_REQUEST: usize = 512;
/// Events in one request for their proposals (choice: a message holds the cards of so many full seals).
const EVENTS_PER_REQUEST: usize = 200;

/// The last final changes behind the answer for a name: its own change, and that of a wildcard or a delegation that answers for it.
pub fn fetch_last_changes(
    client: &mut Client,
    explained: &NameExplanation,
) -> Vec<LastChange<ChangeReview>> {
    let mut changes: Vec<LastChange<ChangeReview>> = Vec::new();
    let (Some(page), Some(source)) = (&explained.page, &explained.owner) else { return changes };

    let mut owners = vec![source.clone()];
    owners.extend(explained.name.relative_to(&page.name).ok().filter(|own| own != source));
    for owner in owners {
        let call = calls::timeline::FindLastChange { page: page.page, owner };
        let Some(last) = client.call_if_possible(call).flatten() else { continue };

        let LastChange { operation, row } = *last;
        let row = row.map(FinalChange::described);
        let is_listed = |other: &LastChange<ChangeReview>| match (&other.row, &row) {
            (Some(other), Some(row)) => other.review.id == row.review.id,
            _ => other.operation == operation,
        };
        if !changes.iter().any(is_listed) {
            changes.push(LastChange { operation, row });
        }
    }
    changes
}

/// The proposals that these rows of a page's history are about. `None` if they cannot be read.
///
/// With `name`, they show only the changes of that name and of the names below it.
pub fn fetch_event_cards(
    client: &mut Client,
    page: &str,
    rows: &[HistoryRow],
    name: Option<&Owner>,
) -> Option<EventCards> {
    use RowKind::{Ballot, Batch, Operation, Seal};
    let rows = rows.iter().filter(|row| matches!(row.kind, Operation | Batch | Ballot | Seal));
    let events = Vec::from_iter(rows.map(|row| row.id));

    let mut all = EventCards::default();
    for part in events.chunks(EVENTS_PER_REQUEST) {
        let part = client.call_if_possible(calls::timeline::ReadEventCards {
            page: page.to_owned(),
            events: part.to_vec(),
            name: name.cloned(),
        })?;
        all.cards.extend(part.cards);
        all.failures.extend(part.failures);
        all.replaced_keys = part.replaced_keys;
    }
    Some(all)
}

/// For each club, about `count` changes that one key has not seen, or by default the user's keys.
///
/// They stay unseen until the caller saves their marks.
pub fn fetch_unseen_changes(
    client: &mut Client,
    key: Option<&str>,
    count: usize,
) -> Result<Vec<UnseenChanges<ChangeReview>>> {
    let call = calls::timeline::ListUnseenChanges {
        keys: client.selected_or_own_keys(key)?,
        seen: seen::read_seen_heights(client),
        count,
    };

    let mut pages = Vec::new();
    let mut without_news = Vec::new();
    for page in client.call_if_possible(call).unwrap_or_default() {
        let UnseenChanges { name, selector, mark, changes, has_more } = page;
        if changes.is_empty() {
            without_news.push(mark);
            continue;
        }
        let changes = changes.into_iter().map(FinalChange::described).collect();
        pages.push(UnseenChanges { name, selector, mark, changes, has_more });
    }

    // The next search need not read these seals again.
    seen::save_ignoring_errors(client, &without_news);
    Ok(pages)
}

/// A file or a folder that may be older than the page.
pub struct PossiblyStaleInput<'a> {
    /// Begins the message, such as "this folder".
    pub subject: &'a str,
    pub remedy: Step,
    pub page: Id,
    pub name: &'a Name,
    pub author: Option<PublicKey>,
}

impl PossiblyStaleInput<'_> {
    /// Gets consent if these entries would undo the work of other people, or what the author has done on another machine.
    pub fn confirm_undone_work(
        self,
        client: &mut Client,
        entries: impl IntoIterator<Item = ProposedEntry>,
        is_given: bool,
    ) -> Result<()> {
        let undone = self.find_undone_work(client, entries);
        if undone.is_empty() {
            return Ok(());
        }

        let is_all_own = undone.iter().all(|work| Some(work.author) == self.author);
        let (whose, question) = if is_all_own {
            (words!["that you made on another machine"], "Undo that work?")
        } else {
            (words!["by ", undone_work::format_authors(&undone)], "Undo their work?")
        };

        let known = KeyNames::load(client);
        let reader = ReaderContext { people: known.people(), own: self.author };
        let fact = words![self.subject, " would undo changes ", whose];
        let mut facts = Message::new(fact.line(reader));
        for work in undone_work::describe_by_author(self.name, &undone) {
            facts = facts.cause(words!["It undoes ", work].line(reader));
        }
        let facts = facts.step(self.remedy.clone());

        if is_given {
            client.show_note_of_kind(NoteKind::Result, &facts);
        }
        client.require_consent(&Risk::new(facts, question), is_given)
    }

    fn find_undone_work(
        &self,
        client: &mut Client,
        entries: impl IntoIterator<Item = ProposedEntry>,
    ) -> Vec<UndoneWork> {
        let mut entries = entries.into_iter().peekable();
        let mut undone = Vec::new();
        while entries.peek().is_some() {
            let part = entries.by_ref().take(ENTRIES_PER_REQUEST).collect();
            let call = calls::timeline::FindUndoneWork {
                page: self.page,
                author: self.author,
                entries: part,
            };
            let Some(work) = client.call_if_possible(call) else { break };
            undone.extend(work);
        }
        undone
    }
}
