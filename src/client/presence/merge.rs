//! Restores the changes of a presence that another machine of the same key has replaced without knowing them (G6).
//!
//! Only the newest presence counts, and only the user's key can sign a merged presence. So the file `presences` in the key
//! directory has the settings that this machine knows, for each page and key. It is a cache of signed statements: without the
//! file, the newest presence stays as it is.
//!
//! A key with a passphrase signs no merge by itself. Its user runs `djdns machines` on the machine with the earlier change.

use std::collections::BTreeSet;

use djdns_api::{control::calls, draft::Draft, user_files::UserFile};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{machines::MachineList, presence::Presence};
use djdns_page::{codec, name::Name};
use serde::{Deserialize, Serialize};

use super::update::{assign_sealing_node, drop_departed_delegates, update_sealing_node};
use crate::{Client, Result, gone_machines, keys::ring::Keyring, signing};

/// The most presences that are remembered (choice: people are in a few clubs).
const PRESENCES_MAX: usize = 32;

/// The settings of a participant, as one node knows them.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
struct RememberedPresence {
    page: Id,
    node: Option<RawKey>,
    presence: Presence,
}

impl RememberedPresence {
    fn matches(&self, draft: &Draft, presence: &Presence) -> bool {
        (self.page, self.node, self.presence.participant)
            == (draft.page, draft.node, presence.participant)
    }
}

impl Client {
    /// Signs the user's settings again where another machine of the user has replaced them without knowing them: the list of
    /// machines, the sealing node, the name and the lent vote. It also takes a lent seat back after the end of its loan, and
    /// takes the place of a lost machine in the pages that still list it.
    pub fn merge_machines(&mut self, may_ask: bool) -> Result<Vec<Name>> {
        gone_machines::replace_gone_machines(self, may_ask)?;

        let rows = self.known_presences();
        if rows.is_empty() {
            return Ok(Vec::new());
        }
        let authors = rows.iter().map(|row| (row.page.to_string(), row.presence.participant));
        let drafts = self.call(calls::PrepareDrafts { authors: authors.collect() })?;

        let mut locked = Vec::new();
        for (row, draft) in rows.into_iter().zip(drafts) {
            let Ok(member) = PublicKey::admit(row.presence.participant) else { continue };
            let page = row.page.to_string();
            // The page may have been forgotten, or belong to another data directory.
            let Ok(draft) = draft else { continue };
            let Some(newest) = &draft.presence else { continue };
            if !draft.takes_part || !row.matches(&draft, newest) {
                continue;
            }
            if self.merged_presence(&draft, newest)?.has_same_settings(newest) {
                self.remember_presence(&draft, newest);
                self.reclaim_seat_if_loan_ended(&draft, member)?;
                continue;
            }
            let Some(stored) = Keyring::open(self)?.find_by_public_key(&member)? else { continue };
            if stored.file.secret().is_none() && !may_ask {
                locked.push(draft.name);
                continue;
            }
            let key = signing::unlock_signer(self, Some(&stored.name))?;
            update_sealing_node(self, &page, &key, &mut |_, _| Ok(()))?;
        }
        Ok(locked)
    }

    /// [`Client::merge_machines`] beside another action: only with a running daemon, without a question, and without an error.
    pub fn merge_machines_silently(&mut self) -> Vec<Name> {
        let is_idle = self.known_presences().is_empty() && self.retired_keys().gone.is_empty();
        if is_idle || !self.daemon_runs().unwrap_or(false) {
            return Vec::new();
        }
        self.merge_machines(false).unwrap_or_else(|error| {
            tracing::debug!(%error, "the settings of the user's machines cannot be merged yet");
            Vec::new()
        })
    }

    /// The pages in which the user had lent a seat when this machine last looked.
    pub(super) fn pages_with_lent_seat(&self) -> BTreeSet<Id> {
        let rows = self.known_presences().into_iter();
        rows.filter(|row| row.presence.is_seat_lent()).map(|row| row.page).collect()
    }

    /// The newest presence with all changes of this machine that can be signed now.
    pub(super) fn merged_presence(&mut self, draft: &Draft, newest: &Presence) -> Result<Presence> {
        let rows = self.known_presences();
        let known = rows.iter().find(|row| row.matches(draft, newest));
        let mut merged = merge_presences(known.map(|row| &row.presence), newest);
        defer_unsafe_node_change(draft, newest, &mut merged);
        if merged.away != newest.away {
            let mut gone = Vec::new();
            for (delegate, _) in &merged.away {
                let Ok(key) = PublicKey::admit(*delegate) else { continue };
                if !signing::fetch_draft_unchecked(
                    self,
                    &draft.page.to_string(),
                    &key,
                    Vec::new(),
                    0,
                )?
                .takes_part
                {
                    gone.push(*delegate);
                }
            }
            drop_departed_delegates(&mut merged, &gone);
        }
        Ok(merged)
    }

    /// Adds the newest presence to what this machine knows.
    pub(super) fn remember_presence(&self, draft: &Draft, newest: &Presence) {
        // Most calls change nothing, and need no lock.
        if self.encode_presences_with(draft, newest).is_some()
            && let Some(_lock) = self.try_to_lock_user_files()
            && let Some(bytes) = self.encode_presences_with(draft, newest)
        {
            self.try_to_write_user_file(UserFile::Presences, &bytes);
        }
    }

    /// The file with this presence, or `None` if it adds nothing.
    fn encode_presences_with(&self, draft: &Draft, newest: &Presence) -> Option<Vec<u8>> {
        let mut rows = self.known_presences();
        let at = rows.iter().position(|row| row.matches(draft, newest));
        let known = at.map(|at| rows.remove(at).presence);
        // A node that is behind gets the known presence from its peers.
        if known.as_ref().is_some_and(|known| known.sequence > newest.sequence) {
            return None;
        }
        let presence = merge_presences(known.as_ref(), newest);
        if known.as_ref() == Some(&presence) {
            return None;
        }
        rows.insert(0, RememberedPresence { page: draft.page, node: draft.node, presence });
        rows.truncate(PRESENCES_MAX);
        Some(codec::encode(&rows))
    }

    /// The rows of the file, newest first. A damaged file has none.
    fn known_presences(&self) -> Vec<RememberedPresence> {
        let bytes = self.read_user_file(UserFile::Presences);
        let mut rows: Vec<RememberedPresence> =
            codec::reader::from_slice(&bytes).unwrap_or_default();
        rows.retain(|row| row.presence.check().is_ok());
        rows
    }
}

/// Whether the bytes are a whole file.
pub(crate) fn is_file_intact(bytes: &[u8]) -> bool {
    codec::reader::from_slice::<Vec<RememberedPresence>>(bytes).is_ok()
}

/// Merges the known presence into the newest. A participant that has joined again starts afresh.
fn merge_presences(known: Option<&Presence>, newest: &Presence) -> Presence {
    let known = known
        .filter(|known| known.sequence <= newest.sequence && known.joined_by == newest.joined_by);
    known.map_or_else(|| newest.clone(), |known| newest.merge_with_older(known))
}

/// Postpones a merged change of the sealing node while two nodes might vote for the participant (S2).
fn defer_unsafe_node_change(draft: &Draft, newest: &Presence, merged: &mut Presence) {
    if merged.node == newest.node {
        return;
    }
    let voters = [draft.sealed_node, draft.unsealed_node];
    let is_safe = match merged.node.first().copied() {
        None => voters.contains(&None),
        Some(node) => {
            let list = MachineList::from_presence(merged);
            let mut replaced = voters.into_iter().flatten().filter(|old| *old != node).peekable();
            // The user has called only the removed machines lost.
            let is_lost = merged.replaces_lost_node()
                && replaced.peek().is_some()
                && replaced.all(|old| list.is_removed(&old));
            assign_sealing_node(draft, merged, node, is_lost).is_ok()
        }
    };
    if !is_safe {
        merged.copy_sealing_node_from(newest);
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;
    use crate::machine_list::remove_machine;

    /// S2: a merge lets no second node vote, unless the user has called the first node lost.
    #[test]
    fn a_merged_sealing_node_waits_for_the_seal() {
        let key = |n: u8| SecretKey::from_seed(&[n; 32]).public().raw();
        // The newest presence names node 1. The merge names node 2, in place of a lost node.
        let check = |sealed: Option<u8>, unsealed: Option<u8>, lost: u8, expect: (u8, bool)| {
            let [sealed_node, unsealed_node] = [sealed, unsealed].map(|node| node.map(key));
            let draft = Draft { sealed_node, unsealed_node, ..signing::tests::draft(1) };
            let newest = Presence { node: vec![key(1)], ..Presence::new(key(0), 9) };
            let mut merged = Presence { node: vec![key(2)], ..newest.clone() };
            merged.set_old_node_lost(true);
            remove_machine(&mut merged, &key(lost));
            defer_unsafe_node_change(&draft, &newest, &mut merged);
            assert_eq!((merged.node[0], merged.replaces_lost_node()), (key(expect.0), expect.1));
        };
        check(Some(1), None, 1, (2, true));
        check(Some(1), None, 3, (2, false));
        check(Some(2), None, 1, (2, false));
        check(None, Some(1), 1, (2, true));
        check(None, Some(1), 3, (1, false));
    }
}
