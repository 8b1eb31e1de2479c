//! Set reconciliation of the open set with one peer (N3).
//!
//! The open set is a trie of ids. Parts of the peer's trie are requested from the root down, only where their hashes
//! differ from those here, until every id that is lacking here is found.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use imbl::ordmap::DiffItem;

use super::{
    context::PageContext,
    message::{OpenAnswer, Part, Parts, Request},
    peer_manager::{Charge, PeerManager},
    peer_state::PeerState,
    want_list::WantList,
};
use crate::{
    governance::{Governance, attestations::Attestations, forks::Forks, statement::Statement},
    id::Id,
    key::PublicKey,
    limits::*,
    page::{
        trie::{Fetch, Piece, Trie},
        trie_codec,
    },
    time::Tick,
};

/// The comparisons of one page's open set that are under way, by peer.
#[derive(Default)]
pub struct Reconciliation {
    comparisons: BTreeMap<PublicKey, Comparison>,
}

/// The comparison with one peer.
struct Comparison {
    root: Id,
    fetch: Fetch,
    /// When the answer is late; none: no request is under way.
    late_at: Option<Tick>,
    /// Whether the want list had space for all ids that were found so far.
    is_whole: bool,
}

impl Reconciliation {
    pub fn is_active(&self) -> bool {
        !self.comparisons.is_empty()
    }

    pub fn stop(&mut self) {
        self.comparisons.clear();
    }

    pub fn on_left(&mut self, peer: &PublicKey) {
        self.comparisons.remove(peer);
    }

    /// Continues the comparisons, and begins one if `may_begin` and no other peer is expected to answer soon.
    pub fn run(
        &mut self,
        may_begin: bool,
        page: &mut PageContext,
        want_list: &WantList,
        manager: &mut PeerManager,
    ) {
        let under_way: Vec<PublicKey> = self.comparisons.keys().copied().collect();
        under_way.iter().for_each(|peer| self.ask(peer, page, manager));
        let now = manager.now.tick();
        let late_at = self.comparisons.values().filter_map(|comparison| comparison.late_at).max();
        if self.comparisons.len() >= COMPARES_MAX || !may_begin {
            return;
        }
        match late_at.filter(|late_at| *late_at > now) {
            Some(late_at) => page.wake(late_at),
            None => self.begin(page, want_list, manager),
        }
    }

    /// Begins a comparison with the best of the peers whose open set differs.
    fn begin(&mut self, page: &mut PageContext, want_list: &WantList, manager: &mut PeerManager) {
        let Some(ours) = page.standing() else { return };
        let now = manager.now.tick();
        page.next_exchange(manager.now).into_iter().for_each(|at| page.wake(at));
        let differs = |state: &PeerState| {
            page.exchanges(state, manager.now)
                && state.standing.open != ours.open
                && state.compared != Some(state.standing.open)
        };
        let differing = page.peers.iter().filter(|(_, state)| differs(state));
        let differing: Vec<(PublicKey, Tick)> = differing
            .map(|(peer, state)| (*peer, state.compare_at.max(state.not_before)))
            .collect();
        let next = differing.iter().map(|(_, at)| *at).filter(|at| *at > now).min();
        next.into_iter().for_each(|at| page.wake(at));
        let ready = differing.into_iter().filter(|(_, at)| *at <= now);
        let mut peers: Vec<PublicKey> = ready.map(|(peer, _)| peer).collect();
        let full = want_list.full();
        peers.retain(|peer| !self.comparisons.contains_key(peer) && !full.contains(peer));
        let Some(peer) = manager.best(peers) else { return };
        let (Some(state), Some(local)) = (page.peers.get(&peer), &page.local) else { return };
        let root = state.standing.open;
        let fetch = Fetch::new(root, (*local.open).clone());
        self.comparisons.insert(peer, Comparison { root, fetch, late_at: None, is_whole: true });
        self.ask(&peer, page, manager);
    }

    /// Requests the next parts of a peer's open set, unless a request is under way.
    fn ask(&mut self, peer: &PublicKey, page: &mut PageContext, manager: &mut PeerManager) {
        let Some(comparison) = self.comparisons.get_mut(peer) else { return };
        if comparison.late_at.is_some() {
            return;
        }
        if let Some(at) = page.blocked_until(manager.now.tick()) {
            return page.wake(at);
        }
        let rows = page.rows_max(PART_BYTES_LEAST.into(), SUBTREES_ROWS_MAX);
        let wants = comparison.fetch.next(rows);
        if wants.is_empty() {
            return self.end(peer, page, manager);
        }
        let late_at = manager.late_at(peer);
        comparison.late_at = Some(late_at);
        let parts: Vec<Part> = wants
            .into_iter()
            .map(|want| Part {
                hash: want.hash,
                bytes_max: want.bytes_max.min(OPEN_PIECE_BYTES as u32),
                path: want.path,
            })
            .collect();
        let request = Request::Open(Parts { page: page.id, parts });
        match page.ask(peer, request, manager) {
            true => page.wake(late_at),
            false => {
                self.comparisons.remove(peer);
                page.wake(manager.now.tick() + Duration::from_secs(1));
            }
        }
    }

    /// Ends a comparison that has no parts left to request.
    fn end(&mut self, peer: &PublicKey, page: &mut PageContext, manager: &PeerManager) {
        let Some(comparison) = self.comparisons.remove(peer) else { return };
        if comparison.is_whole && comparison.fetch.is_complete() {
            if let Some(state) = page.peers.get_mut(peer) {
                state.compared = Some(comparison.root);
            }
        } else {
            page.wake(manager.now.tick() + Duration::from_secs(1));
        }
    }

    /// Notes that the want list had no space for all ids that were found: the comparison is repeated later.
    pub fn on_full(&mut self, peer: &PublicKey) {
        self.comparisons.get_mut(peer).into_iter().for_each(|compared| compared.is_whole = false);
    }

    /// Takes parts of a peer's open set; `answer` is none after a failure. Returns the ids in them.
    pub fn on_open(
        &mut self,
        peer: &PublicKey,
        asked: &Parts,
        answer: Option<OpenAnswer>,
        page: &mut PageContext,
        manager: &mut PeerManager,
    ) -> Vec<Id> {
        let Some(answer) = answer else {
            self.comparisons.remove(peer);
            page.timed_out(peer, manager);
            return Vec::new();
        };
        let Some(comparison) = self.comparisons.get_mut(peer) else { return Vec::new() };
        comparison.late_at = None;
        let has_moved = answer.root != comparison.root;
        let shown = answer.parts.iter().map(|part| &part.0[..]).chain(std::iter::repeat(&[][..]));
        let mut found = Vec::new();
        let mut fault = None;
        let mut came = 0;
        for (part, bytes) in asked.parts.iter().zip(shown) {
            let taken = if bytes.is_empty() {
                Err(None)
            } else {
                read(bytes).and_then(|piece| {
                    let taken = comparison.fetch.take(&part.path, piece);
                    taken.map_err(|why| Some(why.to_string()))
                })
            };
            match taken {
                Ok(leaves) => {
                    came += 1;
                    found.extend(leaves.into_iter().map(|(id, _)| id));
                }
                Err(why) => {
                    comparison.fetch.failed(&part.path);
                    fault = fault.or(why);
                }
            }
        }
        if let Some(why) = fault.filter(|_| !has_moved) {
            self.comparisons.remove(peer);
            manager.lied(
                peer,
                format!(
                    "its unsealed proposals and votes do not match \
                    the hash that it announced: {why}"
                ),
            );
            return Vec::new();
        }
        if has_moved {
            self.comparisons.remove(peer);
            if let Some(state) = page.peers.get_mut(peer) {
                state.standing.open = answer.root;
                state.compare_at = manager.after(SETTLE_TIME);
            }
        } else if came == 0 {
            self.comparisons.remove(peer);
            manager.charge(peer, Charge::Withheld);
            page.back_off(peer, manager);
        } else {
            page.reward(peer, manager);
        }
        found
    }
}

/// The open set of a page (N3), as a trie of ids: open operations and batches, the ballots that count,
/// presences that are not sealed, attestations, and evidence of every kind; of forks that on which no person
/// has decided here (T4), with the seals that are `held` of those heights.
pub fn open_set(
    page: &Governance,
    field: &Attestations,
    forks: &Forks,
    held: impl Iterator<Item = Id>,
) -> Trie {
    let said = page.open_set().into_iter().map(Statement::id);
    let attested = field.statements().keys().copied();
    let forks = forks.open().map(|record| record.seal.id());
    let ids: BTreeSet<Id> = said.chain(attested).chain(forks).chain(held).collect();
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

fn read(bytes: &[u8]) -> Result<Piece, Option<String>> {
    trie_codec::read(bytes, OPEN_ANSWER_BYTES_MAX).map_err(|why| Some(why.to_string()))
}
