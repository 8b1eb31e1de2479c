//! Remembers which news one channel has sent.
//!
//! The file is a cache with one hash on each line, oldest first. Without it, the things that still wait are sent once more.

use std::{
    collections::HashSet,
    io,
    path::{Path, PathBuf},
};

use djdns_api::{
    news::{ClubNews, NewsItem, NewsKind},
    text::error::action::WATCHER_LOCK_HOLDER,
    user_files::UserFile,
};
use djdns_base::id::Id;
use djdns_os::lock_file::{LockError, LockFile};

use super::flatten_news_items;
use crate::user_files::{format_id_lines, parse_id_lines, read_file, replace_file, user_file_path};

/// The most entries that are kept beside the entries of the current news (choice: years of a busy club).
const PAST_ENTRIES_MAX: usize = 4096;

pub(super) struct SentNoticeLog {
    key_dir: PathBuf,
    file: UserFile,
    order: Vec<Id>,
    entries: HashSet<Id>,
    is_changed: bool,
    /// Keeps a second process from sending through the same channel.
    _lock: LockFile,
}

fn dedup_key(item: &NewsItem) -> Id {
    let topic = item.kind.topic().as_bytes();
    match &item.kind {
        // A corrected batch can inherit a rejection, which is no news again.
        NewsKind::Objection { ballot, .. } => Id::hash(&[ballot.as_bytes(), topic]),
        // A summary is repeated when ten times as many members object.
        NewsKind::Objections { voters } => {
            let digits = voters.checked_ilog10().unwrap_or(0);
            Id::hash(&[item.id.as_bytes(), topic, &digits.to_be_bytes()])
        }
        _ => Id::hash(&[item.id.as_bytes(), topic]),
    }
}

impl SentNoticeLog {
    /// Locks and reads a file. Damaged lines are skipped.
    pub(crate) fn open(key_dir: &Path, file: UserFile) -> Result<SentNoticeLog, LockError> {
        let lock = LockFile::acquire(
            &user_file_path(file, key_dir).with_extension("lock"),
            WATCHER_LOCK_HOLDER,
        )?;
        let order = parse_id_lines(&read_file(file, key_dir));
        let key_dir = key_dir.to_owned();
        let entries = order.iter().copied().collect();
        Ok(SentNoticeLog { key_dir, file, order, entries, is_changed: false, _lock: lock })
    }

    /// Begins an empty list with the entries of another file.
    pub(crate) fn seed_from_file(&mut self, file: UserFile) {
        if self.order.is_empty() {
            for entry in parse_id_lines(&read_file(file, &self.key_dir)) {
                self.insert(entry);
            }
        }
    }

    /// The items that were not sent yet. Decisions from before a club was first seen count as sent.
    pub(crate) fn unsent_items<'n>(
        &mut self,
        clubs: &'n [ClubNews],
    ) -> Vec<(&'n ClubNews, &'n NewsItem)> {
        for club in clubs {
            if self.insert(club.page_id) {
                for item in
                    club.items.iter().filter(|item| matches!(item.kind, NewsKind::Decided { .. }))
                {
                    self.mark_sent(item);
                }
            }
        }
        flatten_news_items(clubs)
            .filter(|(_, item)| !self.entries.contains(&dedup_key(item)))
            .collect()
    }

    pub(crate) fn mark_sent(&mut self, item: &NewsItem) {
        self.insert(dedup_key(item));
    }

    fn insert(&mut self, entry: Id) -> bool {
        let is_new = self.entries.insert(entry);
        self.order.extend(is_new.then_some(entry));
        self.is_changed |= is_new;
        is_new
    }

    /// Writes the file if it has changed. Forgets the oldest entries that the current news does not need.
    pub(crate) fn save(&mut self, clubs: &[ClubNews]) -> io::Result<()> {
        if !std::mem::take(&mut self.is_changed) {
            return Ok(());
        }
        let current = flatten_news_items(clubs).map(|(_, item)| dedup_key(item));
        let current: HashSet<Id> = current.chain(clubs.iter().map(|club| club.page_id)).collect();
        let (current, mut kept): (Vec<Id>, Vec<Id>) =
            self.order.iter().copied().partition(|entry| current.contains(entry));
        kept.drain(..kept.len().saturating_sub(PAST_ENTRIES_MAX));
        kept.extend(current);
        self.entries = kept.iter().copied().collect();
        self.order = kept;
        replace_file(self.file, &self.key_dir, &format_id_lines(&self.order))
    }
}

#[cfg(test)]
mod tests {
    use djdns_page::name::Name;

    use super::*;

    fn votes(numbers: std::ops::Range<usize>) -> [ClubNews; 1] {
        let item =
            |n: usize| NewsItem { id: Id::hash(&[n.to_string().as_bytes()]), kind: NewsKind::Vote };
        let page = Name::parse("club").unwrap();
        [ClubNews { page, page_id: Id::ZERO, items: numbers.map(item).collect() }]
    }

    #[test]
    fn only_the_oldest_past_news_is_forgotten() {
        let dir = tempfile::tempdir().unwrap();
        let file = UserFile::SentNotices([1; 4]);
        std::fs::create_dir(user_file_path(file, dir.path()).parent().unwrap()).unwrap();
        let mut sent = SentNoticeLog::open(dir.path(), file).unwrap();
        assert!(SentNoticeLog::open(dir.path(), file).is_err());
        let all = votes(0..PAST_ENTRIES_MAX + 3);
        for (_, item) in sent.unsent_items(&all) {
            sent.mark_sent(item);
        }
        sent.save(&votes(0..1)).unwrap();
        assert_eq!(parse_id_lines(&read_file(file, dir.path())).len(), PAST_ENTRIES_MAX + 2);
        let forgotten: Vec<Id> = sent.unsent_items(&all).iter().map(|(_, item)| item.id).collect();
        assert_eq!(forgotten, [all[0].items[1].id, all[0].items[2].id]);
    }
}
