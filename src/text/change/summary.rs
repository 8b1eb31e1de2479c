//! Summarizes an operation in one line: `set www A -TXT`.

use std::fmt;

use super::{key_stub, key_text};
use crate::{
    api::change::{EntryChange, Subject},
    governance::operation::{Operation, RosterChange},
    key::RawKey,
    text::people::People,
};

/// A change of an entry, with the record types that it changes if they are known.
pub fn entry(change: &EntryChange) -> String {
    Subject::of_entry(change).to_string()
}

/// An operation without its page. The audit log hashes this text, so it must not change.
pub fn operation(operation: &Operation) -> String {
    Subject::of(&operation.change, None).to_string()
}

impl Subject {
    /// The summary with the names of people in place of their keys.
    pub fn named(&self, people: &People) -> String {
        self.line(&|key| people.name(&key_text(key)))
    }

    fn line(&self, name: &dyn Fn(RawKey) -> String) -> String {
        match self {
            Subject::Entry { owner, is_deletion: true, .. } => format!("delete {owner}"),
            Subject::Entry { owner, set, removed, .. } => {
                let set = set.iter().map(|rtype| format!(" {rtype}"));
                let types: String =
                    set.chain(removed.iter().map(|rtype| format!(" -{rtype}"))).collect();
                format!("set {owner}{types}")
            }
            Subject::Link { owner, page: Some(page) } => {
                format!("relink {owner} to page {}", page.short())
            }
            Subject::Link { owner, page: None } => format!("unlink {owner}"),
            Subject::Roster(change) => match &**change {
                RosterChange::Add(new) => format!("add {} with power {}", name(new.key), new.power),
                RosterChange::Remove(key) => format!("remove {}", name(*key)),
                RosterChange::SetPower(power) => {
                    format!("set the power of {} to {}", name(power.key), power.power)
                }
                RosterChange::Replace(keys) => {
                    format!("replace {} by {}", name(keys.old), name(keys.new))
                }
                RosterChange::SetParameters(parameters) => {
                    let rows = parameters.rows().map(|(name, value)| format!("{name}={value}"));
                    format!("parameters {}", rows.join(" "))
                }
            },
        }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.line(&key_stub))
    }
}
