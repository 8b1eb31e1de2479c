//! Set reconciliation of the open set with one peer (N3).
//!
//! The open set is a trie of ids. This node requests the parts of the peer's trie from the root down, wherever their
//! hashes differ from its own, until it has found every missing id.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use djdns_base::{id::Id, key::PublicKey, time::Tick};
use djdns_governance::{
    Governance, attestations::Attestations, forks::Forks, statement::Statement,
};
use djdns_page::{
    trie::{Fetch, Trie},
    trie_codec,
};
use imbl::ordmap::DiffItem;

use super::{
    context::PageContext,
    message::{OpenAnswer, Part, Parts, Request},
    peer_manager::{PeerManager, Penalty},
    peer_state::PeerState,
    want_list::WantList,
};
use crate::limits::*;

/// The comparisons of one page's open set that are under way, by peer.
#[derive(Default)]
pub(crate) struct Reconciliation {
    comparisons: BTreeMap<PublicKey, OpenSetComparison>,
}

/// The comparison with one peer.
struct OpenSetComparison {
    root: Id,
    fetch: Fetch,
    /// When the response becomes late. `None` if no request is in flight.
    late_at: Option<Tick>,
    /// Whether the want list had space for all ids that were found so far.
    all_ids_fit: bool,
}

/// The contents of one response.
#[derive(Default)]
struct ReceivedParts {
    ids: Vec<Id>,
    valid_parts: usize,
    /// Why the first invalid part is invalid.
    error: Option<String>,
}

impl Reconciliation {
    pub(crate) fn is_active(&self) -> bool {
        !self.comparisons.is_empty()
    }

    pub(crate) fn is_comparing(&self, peer: &PublicKey) -> bool {
        self.comparisons.contains_key(peer)
    }

    pub(crate) fn stop(&mut self) {
        self.comparisons.clear();
    }

    pub(crate) fn on_peer_left(&mut self, peer: &PublicKey) {
        self.comparisons.remove(peer);
    }

    /// Continues the comparisons, and begins one if `may_begin` and no other peer is expected to answer soon.
    pub(crate) fn run(
        &mut self,
        may_begin: bool,
        page: &mut PageContext,
        want_list: &WantList,
        manager: &mut PeerManager,
    ) {
        let peers: Vec<PublicKey> = self.comparisons.keys().copied().collect();
        for peer in &peers {
            self.request_parts(peer, page, manager);
        }

        if !may_begin {
            return;
        }

        // A response may trickle for long, and then takes no place.
        let now = manager.now.tick();
        let overdue_at = |comparison: &OpenSetComparison| {
            comparison.late_at.map_or(Tick::NEVER, |late_at| late_at + ASK_PATIENCE)
        };
        let running: Vec<Tick> =
            self.comparisons.values().map(overdue_at).filter(|at| *at > now).collect();
        if running.len() >= COMPARES_MAX {
            return running.into_iter().for_each(|at| page.schedule_wakeup(at));
        }

        let late_at = self.comparisons.values().filter_map(|comparison| comparison.late_at).max();
        match late_at {
            Some(late_at) if late_at > now => page.schedule_wakeup(late_at),
            _ => self.begin_comparison(page, want_list, manager),
        }
    }

    /// Begins a comparison with the best of the peers whose open set differs.
    fn begin_comparison(
        &mut self,
        page: &mut PageContext,
        want_list: &WantList,
        manager: &mut PeerManager,
    ) {
        let Some(ours) = page.local_standing() else { return };
        let now = manager.now.tick();
        if let Some(at) = page.next_exchange_at(manager.now) {
            page.schedule_wakeup(at);
        }

        let differs = |state: &PeerState| {
            page.exchanges_statements_with(state, manager.now)
                && state.standing.open != ours.open
                && state.compared != Some(state.standing.open)
        };
        let differing: Vec<(PublicKey, Tick)> = page
            .peers
            .iter()
            .filter(|(_, state)| differs(state))
            .map(|(peer, state)| (*peer, state.compare_at.max(state.ready_at())))
            .collect();

        let full = want_list.peers_at_quota();
        let mut ready = Vec::new();
        for (peer, ready_at) in differing {
            if ready_at > now {
                page.schedule_wakeup(ready_at);
            } else if !self.comparisons.contains_key(&peer) && !full.contains(&peer) {
                ready.push(peer);
            }
        }

        let Some(peer) = manager.choose_best_peer(ready) else { return };
        let Some(state) = page.peers.get(&peer) else { return };
        let Some(local) = &page.local else { return };

        let root = state.standing.open;
        let fetch = Fetch::new(root, (*local.open).clone());
        self.comparisons
            .insert(peer, OpenSetComparison { root, fetch, late_at: None, all_ids_fit: true });
        self.request_parts(&peer, page, manager);
    }

    /// Requests the next parts of a peer's open set, unless a request is in flight.
    fn request_parts(
        &mut self,
        peer: &PublicKey,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) {
        let Some(comparison) = self.comparisons.get_mut(peer) else { return };
        if comparison.late_at.is_some() {
            return;
        }
        if let Some(at) = page.rate_limited_until(manager.now.tick()) {
            return page.schedule_wakeup(at);
        }

        let rows = page.rows_max(PART_BYTES_LEAST.into(), SUBTREES_ROWS_MAX);
        let wants = comparison.fetch.next(rows);
        if wants.is_empty() {
            return self.end_comparison(peer, page, manager);
        }

        let parts: Vec<Part> = wants
            .into_iter()
            .map(|want| Part {
                hash: want.hash,
                bytes_max: want.bytes_max.min(OPEN_PIECE_BYTES as u32),
                path: want.path,
            })
            .collect();
        let request = Request::Open(Parts { page: page.id, parts });

        let late_at = manager.late_at(peer);
        comparison.late_at = Some(late_at);
        if page.send_request(peer, request, manager) {
            page.schedule_wakeup(late_at);
        } else {
            self.comparisons.remove(peer);
            page.schedule_wakeup(manager.now.tick() + Duration::from_secs(1));
        }
    }

    /// Ends a comparison that has no parts left to request.
    fn end_comparison(&mut self, peer: &PublicKey, page: &mut PageContext, manager: &PeerManager) {
        let Some(comparison) = self.comparisons.remove(peer) else { return };
        if comparison.all_ids_fit && comparison.fetch.is_complete() {
            if let Some(state) = page.peers.get_mut(peer) {
                state.compared = Some(comparison.root);
            }
        } else {
            page.schedule_wakeup(manager.now.tick() + Duration::from_secs(1));
        }
    }

    /// Notes that the want list had no space for all ids that were found, so that the comparison is repeated later.
    pub(crate) fn on_want_list_full(&mut self, peer: &PublicKey) {
        if let Some(comparison) = self.comparisons.get_mut(peer) {
            comparison.all_ids_fit = false;
        }
    }

    /// Handles a response with parts of a peer's open set, and returns the ids in them. `answer` is `None` if the
    /// request failed.
    pub(crate) fn on_open_set_response(
        &mut self,
        peer: &PublicKey,
        asked: &Parts,
        answer: Option<OpenAnswer>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) -> Vec<Id> {
        let Some(answer) = answer else {
            self.comparisons.remove(peer);
            page.on_peer_timeout(peer, manager);
            return Vec::new();
        };
        let Some(comparison) = self.comparisons.get_mut(peer) else { return Vec::new() };

        comparison.late_at = None;
        let received = comparison.add_parts(asked, &answer);

        // If the peer's open set has changed meanwhile, parts that do not match are not its fault.
        if answer.root != comparison.root {
            self.comparisons.remove(peer);
            if let Some(state) = page.peers.get_mut(peer) {
                state.standing.open = answer.root;
                state.compare_at = manager.jittered_deadline(SETTLE_TIME);
            }
            return received.ids;
        }

        if let Some(why) = received.error {
            self.comparisons.remove(peer);
            let what = format!(
                "its unsealed proposals and votes do not match the hash that it announced: {why}"
            );
            manager.ban_for_false_data(peer, what);
            return Vec::new();
        }

        if received.valid_parts == 0 {
            self.comparisons.remove(peer);
            manager.penalize(peer, Penalty::Withheld);
            page.back_off_peer(peer, manager);
        } else {
            page.reward_peer(peer, manager);
        }
        received.ids
    }
}

impl OpenSetComparison {
    /// Adds the parts of a response to the fetch. Empty, missing and invalid parts count as failed.
    fn add_parts(&mut self, asked: &Parts, answer: &OpenAnswer) -> ReceivedParts {
        let mut received = ReceivedParts::default();
        for (n, part) in asked.parts.iter().enumerate() {
            let bytes = answer.parts.get(n).map_or(&[][..], |bytes| &bytes.0[..]);
            if bytes.is_empty() {
                self.fetch.failed(&part.path);
                continue;
            }

            match self.add_part(part, bytes) {
                Ok(ids) => {
                    received.valid_parts += 1;
                    received.ids.extend(ids);
                }
                Err(why) => {
                    self.fetch.failed(&part.path);
                    received.error.get_or_insert(why);
                }
            }
        }
        received
    }

    /// Decodes and verifies one part. Returns the ids in it.
    fn add_part(&mut self, part: &Part, bytes: &[u8]) -> Result<Vec<Id>, String> {
        let piece =
            trie_codec::read(bytes, OPEN_ANSWER_BYTES_MAX).map_err(|why| why.to_string())?;
        let leaves = self.fetch.take(&part.path, piece).map_err(|why| why.to_string())?;
        Ok(leaves.into_iter().map(|(id, _)| id).collect())
    }
}

/// The open set of a page (N3), as a trie of ids: open operations and batches, the ballots that count,
/// presences that are not sealed, attestations, and evidence of every kind. It has only the forks on which no person
/// has decided here (T4), together with the `held` seals at their heights.
pub fn open_set(
    page: &Governance,
    field: &Attestations,
    forks: &Forks,
    held: impl Iterator<Item = Id>,
) -> Trie {
    let statements = page.open_set().into_iter().map(Statement::id);
    let attested = field.statements().keys().copied();
    let forks = forks.open().map(|record| record.seal.id());
    let ids: BTreeSet<Id> = statements.chain(attested).chain(forks).chain(held).collect();
    Trie::from_pairs(ids.into_iter().map(|id| (id, Box::default())))
}

/// The open set of a page of which only the field has changed.
pub fn open_set_with(open: &Trie, before: &Attestations, after: &Attestations) -> Trie {
    let mut open = open.clone();
    for item in before.statements().diff(after.statements()) {
        match item {
            DiffItem::Add(id, _) => open.insert(*id, []),
            DiffItem::Remove(id, _) => drop(open.remove(id)),
            DiffItem::Update { .. } => {}
        }
    }
    open
}
