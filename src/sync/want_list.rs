//! Statements that peers announced and this node lacks (N4).
//!
//! Each is requested from one of the peers that announced it, and from another one if that fails.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Replica,
    context::PageContext,
    deferred::Deferred,
    delta_codec::statement_id,
    message::{Request, StatementsRequest},
    peer_manager::{Charge, PeerManager},
    seals::operations_of,
};
use crate::{id::Id, key::PublicKey, limits::*, page::entry::Rdata, time::Tick};

/// The statements that one page lacks, and the peers that have them.
#[derive(Default)]
pub struct WantList {
    rows: BTreeMap<Id, Row>,
    /// How many of them each peer was the first to announce.
    shares: BTreeMap<PublicKey, usize>,
    /// Statements that were refused for now, and are not wanted until later.
    pub deferred: Deferred,
}

struct Row {
    /// Peers that announced it, at most [`ANNOUNCERS_MAX`].
    from: Vec<PublicKey>,
    /// The peer that was asked, and when its answer is late.
    asked: Option<(PublicKey, Tick)>,
    /// Whether a second peer was asked, because the first one was late.
    is_hedged: bool,
    /// Whether its announcers may have dropped it: a seal lists it, or they moved to a higher one (N5).
    may_be_gone: bool,
}

impl WantList {
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether this statement is wanted.
    pub fn has(&self, id: &Id) -> bool {
        self.rows.contains_key(id)
    }

    /// Counts a row for another peer than before; none: there is no row.
    fn count(&mut self, before: Option<PublicKey>, after: Option<PublicKey>) {
        if before == after {
            return;
        }
        if let Some(peer) = after {
            *self.shares.entry(peer).or_default() += 1;
        }
        let share = before.and_then(|peer| self.shares.get_mut(&peer));
        if let Some(share) = share {
            *share -= 1;
        }
        if let Some(peer) = before.filter(|peer| self.shares.get(peer) == Some(&0)) {
            self.shares.remove(&peer);
        }
    }

    /// Peers whose share of the list is used up.
    pub fn full(&self) -> BTreeSet<PublicKey> {
        let shares = self.shares.iter().filter(|(_, count)| **count >= DUE_PER_PEER_MAX);
        shares.map(|(peer, _)| *peer).collect()
    }

    /// Frees a slot for one more statement of a peer, if its share allows one. In a full list the peer with the
    /// largest share loses a row, so that peers which invent ids take no space from others.
    fn free_slot(&mut self, peer: &PublicKey) -> bool {
        let own = self.shares.get(peer).copied().unwrap_or_default();
        if own >= DUE_PER_PEER_MAX || self.rows.len() < DUE_MAX {
            return own < DUE_PER_PEER_MAX;
        }
        let largest = self.shares.iter().max_by_key(|(_, count)| **count);
        let Some(largest) = largest.filter(|(_, count)| **count > own + 1).map(|(peer, _)| *peer)
        else {
            return false;
        };
        let is_its = |row: &Row| row.from.first() == Some(&largest);
        let evicted = self.rows.iter().rev().find(|(_, row)| is_its(row)).map(|(id, _)| *id);
        let is_evicted = evicted.is_some_and(|id| self.rows.remove(&id).is_some());
        self.count(Some(largest).filter(|_| is_evicted), None);
        is_evicted
    }

    /// Adds a statement that a peer has. Returns whether there was space.
    fn insert(&mut self, id: Id, peer: &PublicKey) -> bool {
        if let Some(row) = self.rows.get_mut(&id) {
            if row.from.len() < ANNOUNCERS_MAX && !row.from.contains(peer) {
                row.from.push(*peer);
            }
            return true;
        }
        if !self.free_slot(peer) {
            return false;
        }
        let from = vec![*peer];
        self.rows.insert(id, Row { from, asked: None, is_hedged: false, may_be_gone: false });
        self.count(None, Some(*peer));
        true
    }

    /// Whether a statement is neither open, nor deferred, nor stored here.
    fn is_lacking(&self, id: &Id, page: &PageContext, replica: &dyn Replica) -> bool {
        let is_open = page.local.as_ref().is_some_and(|local| local.open.get(id).is_some());
        !is_open && !self.deferred.contains(id) && replica.stored(&page.id, id).is_none()
    }

    /// Adds what a peer announced as news, as far as there is space.
    pub fn on_news(
        &mut self,
        peer: &PublicKey,
        ids: &[Id],
        page: &PageContext,
        replica: &dyn Replica,
    ) {
        if page.local.is_none() {
            return;
        }
        for id in ids {
            if self.is_lacking(id, page, replica) && !self.insert(*id, peer) {
                break;
            }
        }
    }

    /// Adds what a seal of a peer lists, which the peer may have dropped since. Returns whether there was space
    /// for all of it.
    pub fn on_sealed<'a>(
        &mut self,
        peer: &PublicKey,
        mut ids: impl Iterator<Item = &'a Id>,
        page: &PageContext,
        replica: &dyn Replica,
    ) -> bool {
        ids.all(|id| {
            if !self.is_lacking(id, page, replica) {
                return true;
            }
            let has_capacity = self.insert(*id, peer);
            self.rows.get_mut(id).into_iter().for_each(|row| row.may_be_gone = true);
            has_capacity
        })
    }

    /// Adds what was found in the open set of a peer. Returns whether there was space for all of it.
    pub fn on_found(
        &mut self,
        peer: &PublicKey,
        ids: Vec<Id>,
        page: &PageContext,
        replica: &dyn Replica,
    ) -> bool {
        // At another seal the peer has statements open that are sealed here.
        let theirs = page.peers.get(peer).map(|state| state.standing.seal);
        let is_other_seal = page.standing().is_some_and(|ours| theirs != Some(ours.seal));
        let mut is_whole = true;
        for id in ids {
            let is_open = page.local.as_ref().is_some_and(|local| local.open.get(&id).is_some());
            let is_known = self.deferred.contains(&id)
                || is_open
                || is_other_seal && replica.stored(&page.id, &id).is_some();
            if !is_known {
                is_whole &= self.insert(id, peer);
            }
        }
        is_whole
    }

    /// Notes that a peer moved to a higher seal. If it took over the state there, it has dropped what it
    /// announced before (N5).
    pub fn on_moved(&mut self, peer: &PublicKey) {
        let announced = self.rows.values_mut().filter(|row| row.from.contains(peer));
        announced.for_each(|row| row.may_be_gone = true);
    }

    /// Removes a peer, and the statements that only it has.
    pub fn on_left(&mut self, peer: &PublicKey) {
        self.shares.clear();
        for row in self.rows.values_mut() {
            row.from.retain(|from| from != peer);
            row.asked = row.asked.filter(|(asked, _)| asked != peer);
            let first = row.from.first();
            first.into_iter().for_each(|first| *self.shares.entry(*first).or_default() += 1);
        }
        self.rows.retain(|_, row| !row.from.is_empty());
    }

    /// Those of these statements that are still lacking, and that their announcers must have.
    fn owed(&self, ids: &[Id]) -> Vec<Id> {
        let is_owed = |id: &Id| self.rows.get(id).is_some_and(|row| !row.may_be_gone);
        ids.iter().copied().filter(is_owed).collect()
    }

    /// The statements that can be requested now, by peer: new ones, and those whose answer is late.
    fn requestable(&self, now: Tick) -> BTreeMap<PublicKey, Vec<Id>> {
        let mut by_peer: BTreeMap<PublicKey, Vec<Id>> = BTreeMap::new();
        for (id, row) in &self.rows {
            let asked = match row.asked {
                Some((_, late_at)) if row.is_hedged || late_at > now => continue,
                asked => asked.map(|(peer, _)| peer),
            };
            let others = row.from.iter().filter(|peer| asked != Some(**peer));
            others.for_each(|peer| by_peer.entry(*peer).or_default().push(*id));
        }
        by_peer
    }

    /// When the next answer is late that another peer could give as well.
    fn late_at(&self) -> Option<Tick> {
        let waits = self.rows.values().filter(|row| !row.is_hedged && row.from.len() > 1);
        waits.filter_map(|row| row.asked.map(|(_, late_at)| late_at)).min()
    }

    /// Requests what is lacking, each from the best of its announcers.
    pub fn fetch(&mut self, page: &mut PageContext, manager: &mut PeerManager) {
        loop {
            let now = manager.now.tick();
            let requestable = self.requestable(now);
            let not_before = |peer| page.peers.get(peer).map(|state| state.not_before);
            let ready =
                requestable.keys().filter(|peer| not_before(*peer).is_none_or(|at| at <= now));
            let ready: Vec<PublicKey> = ready.copied().collect();
            if ready.is_empty() {
                let next = requestable.keys().filter_map(not_before).min();
                let late = self.late_at().filter(|at| *at > now);
                next.into_iter().chain(late).for_each(|at| page.wake(at));
                return;
            }
            let Some(peer) = manager.best(ready) else { return };
            if let Some(at) = page.blocked_until(now) {
                return page.wake(at);
            }
            let mut ids = requestable.get(&peer).cloned().unwrap_or_default();
            ids.truncate(page.rows_max(STATEMENT_BYTES_LIKELY, STATEMENTS_IDS_MAX));
            let request =
                Request::Statements(StatementsRequest { page: page.id, ids: ids.clone() });
            if !page.ask(&peer, request, manager) {
                return;
            }
            let late_at = manager.late_at(&peer);
            for id in ids {
                if let Some(row) = self.rows.get_mut(&id) {
                    row.is_hedged = row.asked.is_some();
                    row.asked = Some((peer, late_at));
                }
            }
        }
    }

    /// Takes the answer to a request for statements; `items` is none after a failure. Returns the statements that
    /// were asked for, with their ids.
    pub fn on_statements(
        &mut self,
        peer: &PublicKey,
        asked: &StatementsRequest,
        items: Option<Vec<Rdata>>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) -> Vec<(Id, Vec<u8>)> {
        let is_answer = items.is_some();
        let mut came = Vec::new();
        for item in items.unwrap_or_default() {
            let Some(id) = statement_id(&item.0) else {
                manager.lied(peer, "its response has an item that is not a signed proposal, vote or other statement");
                break;
            };
            came.push((id, item.0.to_vec()));
        }
        let was_named = |id: &Id| asked.ids.binary_search(id).is_ok();
        // A batch comes with its operations.
        let batches = came.iter().filter(|(id, _)| was_named(id));
        let listed: BTreeSet<Id> =
            batches.filter_map(|(_, bytes)| operations_of(bytes)).flatten().collect();
        let was_asked = |id: &Id| was_named(id) || listed.contains(id);
        if let Some((id, _)) = came.iter().find(|(id, _)| !was_asked(id)) {
            manager.lied(
                peer,
                format!("it sent the proposal or vote {}, which was not requested", id.short()),
            );
            came.retain(|(id, _)| was_asked(id));
        }
        let ids: BTreeSet<Id> = came.iter().map(|(id, _)| *id).collect();
        // The rest of a truncated answer is requested again; an empty answer denies all of it.
        let is_denied = is_answer && ids.is_empty();
        if is_denied && manager.peers.contains_key(peer) {
            let owed = self.owed(&asked.ids);
            let state = page.peers.get_mut(peer);
            // An attestation may have been replaced while news of it was under way (N5).
            if !owed.is_empty() && state.is_none_or(|state| state.denies(&owed)) {
                manager.charge(peer, Charge::Withheld);
            }
            // Its open set is compared again, so that other peers can be asked for what it shows.
            page.peers.get_mut(peer).into_iter().for_each(|state| state.compared = None);
            page.back_off(peer, manager);
        }
        self.settle(peer, &asked.ids, &ids, is_denied);
        came
    }

    /// Ends a request: removes what came, and releases the rest for other requests.
    fn settle(&mut self, peer: &PublicKey, asked: &[Id], came: &BTreeSet<Id>, is_denied: bool) {
        for id in asked {
            let Some(row) = self.rows.get_mut(id) else { continue };
            let before = row.from.first().copied();
            if row.asked.is_some_and(|(asked, _)| asked == *peer) {
                (row.asked, row.is_hedged) = (None, false);
            }
            if is_denied && !came.contains(id) {
                row.from.retain(|from| from != peer);
            }
            let after = row.from.first().copied().filter(|_| !came.contains(id));
            if after.is_none() {
                self.rows.remove(id);
            }
            self.count(before, after);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    /// N4 accepts: the announcements of a new peer, while others have filled the list.
    /// N4 refuses: more rows for one peer than its share.
    #[test]
    fn invented_ids_take_no_space_from_others() {
        let peer = |n: u8| SecretKey::from_seed(&[n; 32]).public();
        let mut want_list = WantList::default();
        let mut next = 0u32;
        let mut announce = |want_list: &mut WantList, from: u8, count: usize| {
            let kept = (0..count).filter(|_| {
                next += 1;
                want_list.insert(Id::hash(&[&next.to_be_bytes()]), &peer(from))
            });
            kept.count()
        };
        let liars = (DUE_MAX / DUE_PER_PEER_MAX) as u8 + 1;
        for from in 1..=liars {
            let kept = announce(&mut want_list, from, DUE_PER_PEER_MAX + 1);
            assert!(kept <= DUE_PER_PEER_MAX, "{kept}");
            assert!(want_list.len() <= DUE_MAX);
        }
        assert_eq!(want_list.len(), DUE_MAX);
        assert_eq!(announce(&mut want_list, 100, 300), 300);
        assert_eq!((want_list.len(), want_list.shares[&peer(100)]), (DUE_MAX, 300));
        let shares = want_list.shares.values().copied().filter(|share| *share > 300);
        let shares: Vec<usize> = shares.collect();
        assert!(shares.iter().max().unwrap() - shares.iter().min().unwrap() <= 1, "{shares:?}");
    }
}
