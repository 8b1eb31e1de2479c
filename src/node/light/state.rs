//! The light copies in memory, and the user's choices between a light and a whole copy (N12).
//!
//! The choices are stored as text, with a line such as `<page id> light` for each page.

use std::collections::BTreeMap;

use crate::{
    id::Id,
    key::PublicKey,
    sync::light_copy::{CopyPolicy, LightCopy},
};

#[derive(Default)]
pub(crate) struct LightCopyTable {
    /// No page has both a light and a whole copy.
    pub copies: BTreeMap<Id, LightCopy>,
    /// True: the user chose a light copy. False: the whole page.
    pub choices: BTreeMap<Id, bool>,
    /// Whether the configuration forbids light copies.
    pub is_forbidden: bool,
    /// The public identity keys of this machine's users, as clients have reported them. The keys reported last come last.
    pub own_keys: Vec<PublicKey>,
}

impl LightCopyTable {
    pub(crate) fn policy(&self, page: &Id) -> CopyPolicy {
        match self.choices.get(page) {
            _ if self.is_forbidden => CopyPolicy::Whole,
            Some(true) => CopyPolicy::Light,
            Some(false) => CopyPolicy::Whole,
            None => CopyPolicy::BySize,
        }
    }
}

pub(super) fn write_choices(choices: &BTreeMap<Id, bool>) -> Vec<u8> {
    let word = |is_light: bool| if is_light { "light" } else { "whole" };
    let lines = choices.iter().map(|(page, is_light)| format!("{page} {}\n", word(*is_light)));
    lines.collect::<String>().into_bytes()
}

/// None if the text is damaged.
pub(super) fn read_choices(bytes: &[u8]) -> Option<BTreeMap<Id, bool>> {
    let choice = |line: &str| match line.split_once(' ')? {
        (page, "light") => Some((Id::from_hex(page)?, true)),
        (page, "whole") => Some((Id::from_hex(page)?, false)),
        _ => None,
    };
    str::from_utf8(bytes).ok()?.lines().map(choice).collect()
}
