//! Finds the last presence of people who have left a page, so that their names and machines are still known.

use std::collections::BTreeMap;

use djdns_api::failure::Failure;
use djdns_base::key::PublicKey;
use djdns_governance::{
    Governance, operation::RosterChange, presence::Presence, statement::Statement,
};

use crate::{Node, state::FormerMember};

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

    /// Looks them up once for each roster.
    fn removed_members(&self, page: &Governance) -> Vec<FormerMember> {
        let id = page.page().id();
        let roster = page.page().roster_version();
        let known = self.lock_state().pages.get(&id).and_then(|held| held.former_members.clone());
        if let Some((_, members)) = known.filter(|(version, _)| *version == roster) {
            return members;
        }

        let mut members = self.list_removed_keys(page);
        match self.add_last_presences(page, &mut members) {
            Ok(()) => {
                let known = Some((roster, members.clone()));
                self.lock_state().update_page(&id, |held| held.former_members = known);
            }
            // These people then appear as their keys.
            Err(error) => tracing::debug!(page = %id, "cannot read former members: {error}"),
        }
        members
    }

    fn list_removed_keys(&self, page: &Governance) -> Vec<FormerMember> {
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
        members.into_values().collect()
    }

    fn add_last_presences(
        &self,
        page: &Governance,
        members: &mut [FormerMember],
    ) -> Result<(), Failure> {
        if members.is_empty() {
            return Ok(());
        }

        let records = self.records(&page.page().id())?;
        for member in members {
            let last = records.presences_of(&member.key).next().transpose()?;
            if let Some(presence) = last.as_ref().and_then(|last| last.statement.as_presence()) {
                member.name = presence.name().map(str::to_owned);
                member.machines = presence.machines();
            }
        }
        Ok(())
    }
}
