//! The light copies in memory, and the user's choices between a light and a whole copy (N12).
//!
//! The choices are stored as text, with a line such as `<page id> light` for each page.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{id::Id, key::PublicKey};
use djdns_sync::light_copy::{CopyPolicy, LightCopy};

#[derive(Default)]
pub struct LightCopyTable {
    /// No page has both a light and a whole copy.
    pub copies: BTreeMap<Id, LightCopy>,
    pub choices: BTreeMap<Id, CopyChoice>,
    /// The copies whose whole page has turned out to be over its size limit.
    pub too_large: BTreeSet<Id>,
    /// Whether the configuration forbids light copies.
    pub is_forbidden: bool,
    /// The public identity keys of this machine's users, as clients have reported them. The keys reported last come last.
    pub own_keys: Vec<PublicKey>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyChoice {
    Light,
    Whole,
    /// The user has sent a request, for which a light copy is enough.
    ForRequests,
}

impl CopyChoice {
    const WORDS: [(CopyChoice, &str); 3] = [
        (CopyChoice::Light, "light"),
        (CopyChoice::Whole, "whole"),
        (CopyChoice::ForRequests, "requests"),
    ];

    pub fn is_light(self) -> bool {
        self != CopyChoice::Whole
    }
}

impl LightCopyTable {
    /// Whether a copy leaves the names of wildcards to the whole page.
    pub(crate) fn withholds_wildcards(&self, page: &Id) -> bool {
        self.choices.get(page) != Some(&CopyChoice::Light) && !self.too_large.contains(page)
    }

    pub fn policy(&self, page: &Id) -> CopyPolicy {
        match self.choices.get(page) {
            _ if self.is_forbidden => CopyPolicy::Whole,
            Some(CopyChoice::Light) => CopyPolicy::Light,
            Some(CopyChoice::Whole) => CopyPolicy::Whole,
            Some(CopyChoice::ForRequests) if !self.copies.contains_key(page) => CopyPolicy::Light,
            Some(CopyChoice::ForRequests) | None => CopyPolicy::BySize,
        }
    }
}

pub(super) fn write_choices(choices: &BTreeMap<Id, CopyChoice>) -> Vec<u8> {
    let line = |(page, choice): (&Id, &CopyChoice)| {
        let (_, word) = CopyChoice::WORDS.iter().find(|(other, _)| other == choice)?;
        Some(format!("{page} {word}\n"))
    };
    choices.iter().filter_map(line).collect::<String>().into_bytes()
}

/// None if the text is damaged.
pub(super) fn read_choices(bytes: &[u8]) -> Option<BTreeMap<Id, CopyChoice>> {
    let choice = |line: &str| {
        let (page, word) = line.split_once(' ')?;
        let (choice, _) = CopyChoice::WORDS.iter().find(|(_, other)| *other == word)?;
        Some((Id::from_hex(page)?, *choice))
    };
    str::from_utf8(bytes).ok()?.lines().map(choice).collect()
}
