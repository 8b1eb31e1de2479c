//! Reads the names of people who have left a page from its log, so that its history still names them.

use std::collections::BTreeMap;

use crate::{
    governance::{Governance, operation::RosterChange, statement::Statement},
    id::Kind,
    key::RawKey,
    node::Node,
    store::Cursor,
};

/// The largest page whose log is read for this, in entries (choice: a command without a daemon reads the log each time).
const ENTRIES_MAX: usize = 10_000;
/// The most names for one page (choice: decades of a club).
const NAMES_MAX: usize = 64;

impl Node {
    /// The removed participants with the names that they gave themselves last. Reads the log once for each roster.
    pub(crate) fn former_members(&self, page: &Governance) -> Vec<(RawKey, String)> {
        let (id, roster) = (page.page().id(), page.page().roster_version());
        let known = self.state().pages.get(&id).and_then(|held| held.former_members.clone());
        if let Some((_, names)) = known.filter(|(version, _)| *version == roster) {
            return names;
        }
        let names = self.read_former_members(page);
        self.state().update(&id, |held| held.former_members = Some((roster, names.clone())));
        names
    }

    fn read_former_members(&self, page: &Governance) -> Vec<(RawKey, String)> {
        let removed = self.roster_changes(page).filter_map(|sealed| match sealed.change {
            RosterChange::Remove(key) => Some((key, None)),
            _ => None,
        });
        let mut names: BTreeMap<RawKey, Option<String>> = removed.take(NAMES_MAX).collect();
        if names.is_empty() || page.page().entry_count() > ENTRIES_MAX {
            return Vec::new();
        }
        // Without a readable log, these people appear as their keys.
        let _ = self.store.read(&page.page().id(), Cursor::START, &mut |record| {
            if Kind::from_tag(record.kind) == Some(Kind::Presence)
                && let Ok(statement) = Statement::reopen(&record.bytes)
                && let Some(presence) = statement.as_presence()
                && let Some(name) = names.get_mut(&presence.participant)
            {
                *name = presence.name().map(str::to_owned);
            }
        });
        names.into_iter().filter_map(|(key, name)| Some((key, name?))).collect()
    }
}
