//! Statements that peers announced and this node lacks (N4).
//!
//! Each is requested from one of the peers that announced it, and from another one if that fails.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{id::Id, key::PublicKey, time::Tick};
use djdns_governance::{limits::*, statement::Statement};
use djdns_page::entry::Rdata;

use super::{
    Replica,
    context::PageContext,
    deferred::DeferredStatements,
    delta_codec::statement_id,
    message::{Request, StatementsRequest},
    peer_manager::{PeerManager, Penalty},
    peer_state::PeerState,
    seals::batch_operations,
};
use crate::limits::*;

/// The statements in a response from which the list may have been too short (choice: more than a club's votes).
const LARGE_RESPONSE_STATEMENTS: usize = 32;

/// The statements that one page lacks, and the peers that have them.
#[derive(Default)]
pub(crate) struct WantList {
    rows: BTreeMap<Id, WantedStatement>,
    /// How many of them each peer was the first to announce.
    shares: BTreeMap<PublicKey, usize>,
    /// Statements that were refused for now, and are not wanted until later.
    pub deferred: DeferredStatements,
}

struct WantedStatement {
    /// Peers that announced it, at most [`ANNOUNCERS_MAX`].
    announcers: Vec<PublicKey>,
    /// The peers that were asked and have not responded yet.
    asked: Vec<PublicKey>,
    /// When one more peer is asked, while there are such peers.
    hedge_at: Tick,
    /// Whether its announcers may have dropped it: a seal lists it, or they moved to a higher one (N5).
    may_be_gone: bool,
}

impl WantedStatement {
    /// Notes that a peer owes no response any more. If it was asked last, the earlier ones are late.
    fn end_request(&mut self, peer: &PublicKey) {
        if self.asked.last() == Some(peer) {
            self.hedge_at = Tick::START;
        }
        self.asked.retain(|asked| asked != peer);
    }
}

impl WantList {
    pub(crate) fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether this statement is wanted.
    pub(crate) fn contains(&self, id: &Id) -> bool {
        self.rows.contains_key(id)
    }

    /// The peers that have announced open statements that are still missing.
    pub(crate) fn announcers(&self) -> BTreeSet<PublicKey> {
        let open = self.rows.values().filter(|row| !row.may_be_gone);
        open.flat_map(|row| &row.announcers).copied().collect()
    }

    /// Moves a row from one peer's share to another's. `None` means that the row is new, or removed.
    fn transfer_quota(&mut self, before: Option<PublicKey>, after: Option<PublicKey>) {
        if before == after {
            return;
        }

        if let Some(peer) = after {
            *self.shares.entry(peer).or_default() += 1;
        }
        if let Some(peer) = before
            && let Some(share) = self.shares.get_mut(&peer)
        {
            *share -= 1;
            if *share == 0 {
                self.shares.remove(&peer);
            }
        }
    }

    /// Peers whose share of the list is used up.
    pub(crate) fn peers_at_quota(&self) -> BTreeSet<PublicKey> {
        let shares = self.shares.iter().filter(|(_, count)| **count >= DUE_PER_PEER_MAX);
        shares.map(|(peer, _)| *peer).collect()
    }

    /// Frees a slot for one more statement of a peer, if its share allows one. In a full list the peer with the
    /// largest share loses a row, so that peers which invent ids take no space from others.
    fn make_room_for_peer(&mut self, peer: &PublicKey) -> bool {
        let share = self.shares.get(peer).copied().unwrap_or_default();
        if share >= DUE_PER_PEER_MAX {
            return false;
        }
        if self.rows.len() < DUE_MAX {
            return true;
        }

        let largest = self.shares.iter().max_by_key(|(_, count)| **count);
        let Some((&largest_peer, &largest_share)) = largest else { return false };
        if largest_share <= share + 1 {
            return false;
        }

        let is_in_share = |row: &WantedStatement| row.announcers.first() == Some(&largest_peer);
        let evicted = self.rows.iter().rev().find(|(_, row)| is_in_share(row));
        let Some((&id, _)) = evicted else { return false };
        self.rows.remove(&id);
        self.transfer_quota(Some(largest_peer), None);
        true
    }

    /// Adds a statement that a peer has. Returns whether there was space.
    fn insert(&mut self, id: Id, peer: &PublicKey) -> bool {
        if let Some(row) = self.rows.get_mut(&id) {
            if row.announcers.len() < ANNOUNCERS_MAX && !row.announcers.contains(peer) {
                row.announcers.push(*peer);
            }
            return true;
        }

        if !self.make_room_for_peer(peer) {
            return false;
        }

        let announcers = vec![*peer];
        let row = WantedStatement {
            announcers,
            asked: Vec::new(),
            hedge_at: Tick::START,
            may_be_gone: false,
        };
        self.rows.insert(id, row);
        self.transfer_quota(None, Some(*peer));
        true
    }

    /// Whether a statement is neither open, nor deferred, nor stored here.
    fn is_missing(&self, id: &Id, page: &PageContext, replica: &dyn Replica) -> bool {
        let is_open = page.local.as_ref().is_some_and(|local| local.open.get(id).is_some());
        !is_open && !self.deferred.contains(id) && replica.stored(&page.id, id).is_none()
    }

    /// Adds what a peer announced as news, as far as there is space.
    pub(crate) fn on_news(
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
            if self.is_missing(id, page, replica) && !self.insert(*id, peer) {
                break;
            }
        }
    }

    /// Adds what a seal or a ballot of a peer names, which the peer may have dropped since. Returns whether there was space
    /// for all of it.
    pub(crate) fn add_referenced_ids<'a>(
        &mut self,
        peer: &PublicKey,
        ids: impl Iterator<Item = &'a Id>,
        page: &PageContext,
        replica: &dyn Replica,
    ) -> bool {
        for id in ids {
            if !self.is_missing(id, page, replica) {
                continue;
            }
            if !self.insert(*id, peer) {
                return false;
            }
            if let Some(row) = self.rows.get_mut(id) {
                row.may_be_gone = true;
            }
        }
        true
    }

    /// Adds what was found in the open set of a peer. Returns whether there was space for all of it.
    pub(crate) fn add_reconciled_ids(
        &mut self,
        peer: &PublicKey,
        ids: Vec<Id>,
        page: &PageContext,
        replica: &dyn Replica,
    ) -> bool {
        // At another seal the peer has statements open that are sealed here.
        let theirs = page.peers.get(peer).map(|state| state.standing.seal);
        let is_other_seal = page.local_standing().is_some_and(|ours| theirs != Some(ours.seal));

        let mut all_fit = true;
        for id in ids {
            let is_open = page.local.as_ref().is_some_and(|local| local.open.get(&id).is_some());
            let is_known = self.deferred.contains(&id)
                || is_open
                || (is_other_seal && replica.stored(&page.id, &id).is_some());
            if !is_known {
                all_fit &= self.insert(id, peer);
            }
        }
        all_fit
    }

    /// Notes that a peer moved to a higher seal. If it took over the state there, it has dropped what it
    /// announced before (N5).
    pub(crate) fn on_peer_advanced(&mut self, peer: &PublicKey) {
        for row in self.rows.values_mut() {
            if row.announcers.contains(peer) {
                row.may_be_gone = true;
            }
        }
    }

    /// Removes a peer, and the statements that only it has.
    pub(crate) fn on_peer_left(&mut self, peer: &PublicKey) {
        self.shares.clear();
        for row in self.rows.values_mut() {
            row.announcers.retain(|from| from != peer);
            row.end_request(peer);
            if let Some(first) = row.announcers.first() {
                *self.shares.entry(*first).or_default() += 1;
            }
        }
        self.rows.retain(|_, row| !row.announcers.is_empty());
    }

    /// The statements among `ids` that are still missing, and that their announcers must have.
    fn filter_owed_by_announcers(&self, ids: &[Id]) -> Vec<Id> {
        let is_owed = |id: &Id| self.rows.get(id).is_some_and(|row| !row.may_be_gone);
        ids.iter().copied().filter(is_owed).collect()
    }

    /// The statements that can be requested now, by peer: new ones, and those whose answer is late.
    fn requestable_by_peer(&self, now: Tick) -> BTreeMap<PublicKey, Vec<Id>> {
        let mut by_peer: BTreeMap<PublicKey, Vec<Id>> = BTreeMap::new();
        for (id, row) in &self.rows {
            if row.hedge_at > now {
                continue;
            }
            for peer in row.announcers.iter().filter(|peer| !row.asked.contains(peer)) {
                by_peer.entry(*peer).or_default().push(*id);
            }
        }
        by_peer
    }

    /// When the next response becomes late, among the responses that another peer could also give.
    fn late_at(&self, now: Tick) -> Option<Tick> {
        let waits = self.rows.values().filter(|row| row.announcers.len() > row.asked.len());
        waits.map(|row| row.hedge_at).filter(|at| *at > now).min()
    }

    /// Requests each missing statement from the best of its announcers.
    pub(crate) fn request_missing(&mut self, page: &mut PageContext, manager: &mut PeerManager) {
        loop {
            let now = manager.now.tick();
            let requestable = self.requestable_by_peer(now);
            let ready_at = |peer: &PublicKey| page.peers.get(peer).map(PeerState::ready_at);
            let ready: Vec<PublicKey> = requestable
                .keys()
                .filter(|peer| ready_at(peer).is_none_or(|at| at <= now))
                .copied()
                .collect();

            if ready.is_empty() {
                if let Some(at) = requestable.keys().filter_map(ready_at).min() {
                    page.schedule_wakeup(at);
                }
                if let Some(at) = self.late_at(now) {
                    page.schedule_wakeup(at);
                }
                return;
            }

            let Some(peer) = manager.choose_best_peer(ready) else { return };
            if let Some(at) = page.rate_limited_until(now) {
                return page.schedule_wakeup(at);
            }

            let mut ids = requestable.get(&peer).cloned().unwrap_or_default();
            ids.truncate(page.rows_max(STATEMENT_BYTES_LIKELY, STATEMENTS_IDS_MAX));
            let request =
                Request::Statements(StatementsRequest { page: page.id, ids: ids.clone() });
            if !page.send_request(&peer, request, manager) {
                return;
            }

            let late_at = manager.late_at(&peer);
            for id in ids {
                if let Some(row) = self.rows.get_mut(&id) {
                    // Two late peers suggest that the fault is here, so a third one is asked much later.
                    row.hedge_at = if row.asked.is_empty() { late_at } else { now + ASK_PATIENCE };
                    row.asked.push(peer);
                }
            }
        }
    }

    /// Handles the response to a request for statements. Returns the requested statements in it, with their ids.
    /// `items` is `None` if the request failed.
    pub(crate) fn on_statements(
        &mut self,
        peer: &PublicKey,
        asked: &StatementsRequest,
        items: Option<Vec<Rdata>>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) -> Vec<(Id, Vec<u8>)> {
        let is_answer = items.is_some();
        let received = read_statements(peer, asked, items.unwrap_or_default(), manager);
        let ids: BTreeSet<Id> = received.iter().map(|(id, _)| *id).collect();

        // The rest of a truncated response is requested again. An empty response denies all statements.
        let is_denied = is_answer && ids.is_empty();
        if is_denied && manager.peers.contains_key(peer) {
            let owed = self.filter_owed_by_announcers(&asked.ids);
            let state = page.peers.get_mut(peer);
            // An attestation may have been replaced while its announcement was in transit (N5).
            if !owed.is_empty() && state.is_none_or(|state| state.record_undelivered(&owed)) {
                manager.penalize(peer, Penalty::Withheld);
            }

            // The peer's open set is compared again, so that other peers can be asked for the statements in it.
            if let Some(state) = page.peers.get_mut(peer) {
                state.compared = None;
            }
            page.back_off_peer(peer, manager);
        }

        self.remove(ids.iter());
        self.end_request(peer, &asked.ids, is_denied);
        received
    }

    /// Removes statements that have arrived, also with their batch or their seal.
    pub(crate) fn remove<'a>(&mut self, ids: impl Iterator<Item = &'a Id>) {
        for id in ids {
            if let Some(row) = self.rows.remove(id) {
                self.transfer_quota(row.announcers.first().copied(), None);
            }
        }
    }

    /// Ends a request, and releases its missing statements for other requests.
    fn end_request(&mut self, peer: &PublicKey, asked: &[Id], is_denied: bool) {
        for id in asked {
            let Some(row) = self.rows.get_mut(id) else { continue };
            let before = row.announcers.first().copied();

            row.end_request(peer);
            if is_denied {
                row.announcers.retain(|from| from != peer);
            }

            let after = row.announcers.first().copied();
            if after.is_none() {
                self.rows.remove(id);
            }
            self.transfer_quota(before, after);
        }
    }
}

/// The operations and batches that the ballots in a large response name.
///
/// Ballots count only once their operation is here. Thousands of ballots fill the list in every comparison, so that the
/// operation itself may never get a row.
pub(crate) fn ballot_targets(statements: &[(Id, Vec<u8>)]) -> BTreeSet<Id> {
    let mut targets = BTreeSet::new();
    if statements.len() < LARGE_RESPONSE_STATEMENTS {
        return targets;
    }

    for statement in statements.iter().filter_map(|(_, bytes)| Statement::reopen(bytes).ok()) {
        let rows = statement.as_ballot().into_iter().flat_map(|ballot| &ballot.rows);
        targets.extend(rows.map(|(target, _)| *target));
    }
    targets
}

/// The requested statements in a response, with their ids. Any other item counts as a lie of the peer.
fn read_statements(
    peer: &PublicKey,
    asked: &StatementsRequest,
    items: Vec<Rdata>,
    manager: &mut PeerManager,
) -> Vec<(Id, Vec<u8>)> {
    let mut received = Vec::new();
    for item in items {
        let Some(id) = statement_id(&item.0) else {
            let what =
                "its response has an item that is not a signed proposal, vote or other statement";
            manager.ban_for_false_data(peer, what);
            break;
        };
        received.push((id, item.0.to_vec()));
    }

    // A batch comes with its operations.
    let was_named = |id: &Id| asked.ids.binary_search(id).is_ok();
    let in_batches: BTreeSet<Id> = received
        .iter()
        .filter(|(id, _)| was_named(id))
        .filter_map(|(_, bytes)| batch_operations(bytes))
        .flatten()
        .collect();

    let was_requested = |id: &Id| was_named(id) || in_batches.contains(id);
    if let Some((id, _)) = received.iter().find(|(id, _)| !was_requested(id)) {
        let what = format!("it sent the proposal or vote {}, which was not requested", id.short());
        manager.ban_for_false_data(peer, what);
        received.retain(|(id, _)| was_requested(id));
    }
    received
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn peer(n: u8) -> PublicKey {
        SecretKey::from_seed(&[n; 32]).public()
    }

    /// N4 accepts: a statement from a later announcer, if the first one leaves or denies it.
    /// N4 refuses: to remember more announcers than the limit.
    #[test]
    fn further_announcers_take_over() {
        let id = Id::hash(&[b"a statement"]);
        let last = ANNOUNCERS_MAX as u8;
        let mut want_list = WantList::default();
        for announcer in (1..=last + 1).flat_map(|n| [peer(n); 2]) {
            assert!(want_list.insert(id, &announcer));
        }
        assert_eq!(want_list.rows[&id].announcers.len(), ANNOUNCERS_MAX);

        want_list.on_peer_left(&peer(1));
        want_list.end_request(&peer(2), &[id], true);
        let remaining: BTreeMap<PublicKey, Vec<Id>> =
            (3..=last).map(|n| (peer(n), vec![id])).collect();
        assert_eq!(want_list.requestable_by_peer(Tick::START), remaining);
        assert_eq!(want_list.shares, BTreeMap::from([(peer(3), 1)]));
    }

    /// N4 accepts: the announcements of a new peer, while others have filled the list.
    /// N4 refuses: more rows for one peer than its share.
    #[test]
    fn invented_ids_take_no_space_from_others() {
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
