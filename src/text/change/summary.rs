//! Summarizes an operation in one line: `set www A -TXT`.

use super::key_stub;
use crate::{
    api::change::EntryChange,
    governance::operation::{Change, Operation, RosterChange},
    page::{
        entry::{RecordSet, RecordSets},
        name::Owner,
    },
};

/// A change of an entry, with the record types that it changes if they are known.
pub fn entry(change: &EntryChange) -> String {
    of_sets(&change.owner, change.before.as_ref(), change.after.as_slice())
}

/// [`entry`] for record sets that may be invalid.
pub fn of_sets(owner: &Owner, before: Option<&RecordSets>, sets: &[RecordSet]) -> String {
    if sets.is_empty() {
        return format!("delete {owner}");
    }
    let mut text = format!("set {owner}");
    if let Some(before) = before {
        let new = sets.iter().filter(|new| before.get(new.rtype) != Some(new));
        let gone = before.iter().filter(|old| sets.iter().all(|new| new.rtype != old.rtype));
        new.for_each(|set| text.push_str(&format!(" {}", set.rtype)));
        gone.for_each(|set| text.push_str(&format!(" -{}", set.rtype)));
    }
    text
}

/// An operation without its page. The audit log hashes this text, so it must not change.
pub fn operation(operation: &Operation) -> String {
    match &operation.change {
        Change::SetEntry(set) => of_sets(&set.owner, None, &set.sets),
        Change::SetLink(link) => match link.page.first() {
            Some(page) => format!("relink {} to page {}", link.owner, page.short()),
            None => format!("unlink {}", link.owner),
        },
        Change::SetRoster(set) => match &set.change {
            RosterChange::Add(new) => format!("add {} with power {}", key_stub(new.key), new.power),
            RosterChange::Remove(key) => format!("remove {}", key_stub(*key)),
            RosterChange::SetPower(power) => {
                format!("set the power of {} to {}", key_stub(power.key), power.power)
            }
            RosterChange::Replace(keys) => {
                format!("replace {} by {}", key_stub(keys.old), key_stub(keys.new))
            }
            RosterChange::SetParameters(parameters) => {
                let rows = parameters.rows().map(|(name, value)| format!("{name}={value}"));
                format!("parameters {}", rows.join(" "))
            }
        },
    }
}
