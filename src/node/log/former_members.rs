//! Reads the last presence of people who have left a page from its log, so that their names and machines are still known.

use std::collections::BTreeMap;

use djdns_base::{id::Kind, key::PublicKey};
use djdns_governance::{
    Governance, operation::RosterChange, presence::Presence, statement::Statement,
};
use djdns_store::Cursor;

use crate::{Node, state::FormerMember};

/// The largest page whose log is read for this, in entries (choice: a command without a daemon reads the log each time).
const ENTRIES_MAX: usize = 10_000;
/// The most names for one page (choice: decades of a club).
const NAMES_MAX: usize = 64;
/// The most people who are named as left out of a renewal (choice: a report stays within milliseconds).
const LEFT_OUT_MAX: usize = 512;

impl Node {
    /// The participants who were removed, or left out of a renewal, as their last presences describe them.
    pub fn former_members(&self, page: &Governance) -> Vec<FormerMember> {
        let mut members = self.removed_members(page);
        let mut left_out = self.left_out_members(page);
        left_out.retain(|member| members.iter().all(|removed| removed.key != member.key));

        members.extend(left_out);
        members
    }

    /// The participants of a page's predecessor who are not in the page.
    fn left_out_members(&self, page: &Governance) -> Vec<FormerMember> {
        let Some((old, _)) = self.migrated_from(&page.page().id()) else { return Vec::new() };
        let is_left_out = |key: &PublicKey| {
            page.page().roster().power(key).is_none()
                && page.page().genesis().roster().power(key).is_none()
        };
        let member = |key: PublicKey| {
            let presence = old.presence(&key).and_then(Statement::as_presence);
            FormerMember {
                key,
                name: presence.and_then(Presence::name).map(str::to_owned),
                machines: presence.map_or_default(Presence::machines),
                height: Some(0),
            }
        };

        let keys = old.page().roster().iter().map(|(key, _)| *key);
        keys.filter(is_left_out).take(LEFT_OUT_MAX).map(member).collect()
    }

    /// Reads the log once for each roster.
    fn removed_members(&self, page: &Governance) -> Vec<FormerMember> {
        let id = page.page().id();
        let roster = page.page().roster_version();
        let known = self.lock_state().pages.get(&id).and_then(|held| held.former_members.clone());
        if let Some((_, members)) = known.filter(|(version, _)| *version == roster) {
            return members;
        }

        let members = self.read_former_members(page);
        self.lock_state()
            .update_page(&id, |held| held.former_members = Some((roster, members.clone())));
        members
    }

    fn read_former_members(&self, page: &Governance) -> Vec<FormerMember> {
        let removed = self.roster_changes(page).filter_map(|sealed| match sealed.change {
            RosterChange::Remove(key) => Some((PublicKey::admit(key).ok()?, sealed.height)),
            _ => None,
        });

        let mut members = BTreeMap::new();
        for (key, height) in removed.take(NAMES_MAX) {
            if page.page().roster().power(&key).is_none() {
                let member = FormerMember { key, name: None, machines: Vec::new(), height };
                members.entry(key.raw()).or_insert(member);
            }
        }

        if !members.is_empty() && page.page().entry_count() <= ENTRIES_MAX {
            // Without a readable log, these people appear as their keys.
            let _ = self.store.read(&page.page().id(), Cursor::START, &mut |record| {
                if Kind::from_tag(record.kind) == Some(Kind::Presence)
                    && let Ok(statement) = Statement::reopen(&record.bytes)
                    && let Some(presence) = statement.as_presence()
                    && let Some(member) = members.get_mut(&presence.participant)
                {
                    member.name = presence.name().map(str::to_owned);
                    member.machines = presence.machines();
                }
            });
        }

        members.into_values().collect()
    }
}
