//! The pages that this node announces in the DHT (D3).
//!
//! Announcing tells strangers that a page is here. So a node announces the pages that it hosts for a participant, pages
//! that its user has joined as a participant or shared by an invitation, and pages for which the user said so.

use std::{collections::BTreeMap, sync::Mutex};

use djdns_api::{failure::Failure, limits::FOLLOW_POLICIES_MAX};
use djdns_base::{id::Id, util::mutex::lock};
use djdns_store::files;

use super::{Node, sentence};

/// The user's setting for announcing each page; `None` before the file is read.
#[derive(Default)]
pub(crate) struct AnnounceSettings(Mutex<Option<BTreeMap<Id, bool>>>);

impl Node {
    /// Whether a page is announced.
    pub fn is_announced(&self, page: &Id) -> bool {
        let held = self.page(page);
        if held.as_ref().is_some_and(|held| held.page().is_demonstration()) {
            return false;
        }
        let said = self.announce_setting(page);
        said.unwrap_or_else(|| held.is_some_and(|held| self.is_hosted(&held)))
    }

    /// The user's setting for announcing a page, if there is one.
    pub(super) fn announce_setting(&self, page: &Id) -> Option<bool> {
        self.with_announce_settings(|rows| rows.get(page).copied())
    }

    /// Announces a page from here on, or does not.
    ///
    /// # Errors
    /// When the file with these settings cannot be written, or has [`FOLLOW_POLICIES_MAX`] rows.
    pub fn announce(&self, page: &Id, yes: bool) -> Result<(), Failure> {
        let mut changed = self.with_announce_settings(Clone::clone);
        changed.insert(*page, yes);
        if changed.len() > FOLLOW_POLICIES_MAX {
            return Err(Failure::refused(format!(
                "{FOLLOW_POLICIES_MAX} pages already have a DHT announcement setting, which is the limit"
            )));
        }
        self.save_announce_settings(changed)?;
        self.on_page_choice_changed(page);
        Ok(())
    }

    /// Gives a page the setting of another page. A refusal overrides the announcement that an invitation sets by default.
    ///
    /// Returns whether a refusal was copied: a page is announced after many commands, without the user's wish.
    pub fn copy_announce_setting(&self, from: &Id, to: &Id) -> Result<bool, Failure> {
        match self.announce_setting(from) {
            Some(true) => self.announce_by_default(to).map(|()| false),
            Some(false) => self.announce(to, false).map(|()| true),
            None => Ok(false),
        }
    }

    /// Stops announcing a page that is no longer trusted, so that a DNS query that fetches it again does not announce it.
    pub fn stop_announcing(&self, page: &Id) -> Result<(), Failure> {
        if self.announce_setting(page) != Some(true) {
            return Ok(());
        }
        let mut changed = self.with_announce_settings(Clone::clone);
        changed.remove(page);
        self.save_announce_settings(changed)
    }

    fn save_announce_settings(&self, changed: BTreeMap<Id, bool>) -> Result<(), Failure> {
        self.store.save(files::ANNOUNCED, &encode_settings(&changed)).map_err(sentence)?;
        *lock(&self.announced.0) = Some(changed);
        Ok(())
    }

    /// Announces a page, unless a person has said otherwise.
    pub fn announce_by_default(&self, page: &Id) -> Result<(), Failure> {
        match self.announce_setting(page) {
            None => self.announce(page, true),
            Some(_) => Ok(()),
        }
    }

    /// Reads the settings, from the file the first time.
    fn with_announce_settings<T>(&self, read: impl FnOnce(&BTreeMap<Id, bool>) -> T) -> T {
        let load = || parse_settings(&self.store.load(files::ANNOUNCED));
        read(lock(&self.announced.0).get_or_insert_with(load))
    }
}

/// Lines of page id and `yes` or `no`.
fn encode_settings(rows: &BTreeMap<Id, bool>) -> Vec<u8> {
    let line = |(page, yes): (&Id, &bool)| format!("{page} {}\n", if *yes { "yes" } else { "no" });
    rows.iter().map(line).collect::<String>().into_bytes()
}

fn parse_settings(text: &[u8]) -> BTreeMap<Id, bool> {
    let line = |line: &str| match line.split_once(' ')? {
        (page, "yes") => Some((Id::from_hex(page)?, true)),
        (page, "no") => Some((Id::from_hex(page)?, false)),
        _ => None,
    };
    String::from_utf8_lossy(text).lines().filter_map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_read_as_written() {
        let rows = BTreeMap::from([(Id::hash(&[b"a"]), true), (Id::hash(&[b"b"]), false)]);
        assert_eq!(parse_settings(&encode_settings(&rows)), rows);
        assert_eq!(parse_settings(b"x\n\n1 yes\n"), BTreeMap::new());
    }
}
