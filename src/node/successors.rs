//! Tracks the endorsed successors of the user's pages, and the user's decisions about them (G16).
//!
//! A member endorses one successor at a time, and can switch again to a rival. Until the members agree, the members of rival pages can
//! still open each other's services. A user who has declined a successor is asked once more if most of the power endorses it. After
//! `--back`, this machine still signs for her on the successor until she runs `unhost` there.
//!
//! A switch accepts a successor of 256 MiB, or more if G16 allows that. `page join` accepts any size.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Mutex,
};

use djdns_api::failure::Failure;
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{mutex::lock, sort::CompactSort},
};
use djdns_governance::{
    Governance,
    operation::Register,
    successors::{
        comparison,
        comparison::{RecordDifference, TruncatedList},
    },
};
use djdns_page::Page;

use super::{Node, NodeState, pages_towards, retention::choice::PageChooser};

mod decisions;
mod interim_anchors;
mod readers;

/// The most successors of one page that are fetched and shown (choice: a dispute has two or three sides).
pub const SUCCESSORS_MAX: usize = 4;
/// The most successors of all pages that are fetched unasked (choice: a person is in a few clubs).
const FETCHED_MAX: usize = 16;
/// The bytes by which a successor may exceed twice the size of the old page (choice: a small club's growth in a year).
const SIZE_SLACK_BYTES: u64 = 1 << 20;
/// The bytes by which its log may exceed twice that limit (choice: as for a kept subpage).
const LOG_SLACK_BYTES: u64 = 32 << 20;

/// The state of a node for successors. Its locks may be taken while the node is locked, and nothing is locked after them.
#[derive(Default)]
pub(super) struct SuccessorState {
    /// The strongest successors of each page that the user chose.
    endorsed: Mutex<BTreeMap<Id, Vec<Id>>>,
    decisions: decisions::DecisionFile,
    readers: readers::ReaderState,
    /// The last count of missed changes for each old page. A count reads both pages.
    counted: Mutex<BTreeMap<Id, MissedChangeCount>>,
}

#[derive(Clone, Copy)]
struct MissedChangeCount {
    count: usize,
    old_contents: Id,
    /// With the number of open proposals.
    new_contents: (Id, usize),
}

impl Node {
    /// The pages that the user chose, and that have endorsed successors or were replaced here.
    pub fn pages_with_successors(&self) -> Vec<Governance> {
        let mut ids = self.pages_switched_from();
        ids.extend(self.endorsed_successors().into_keys());

        ids.iter().filter_map(|id| self.page(id)).collect()
    }

    /// The successors to fetch and keep, each after its old page. Every page gets a place before any page gets a second place.
    pub fn wanted_successors(&self) -> Vec<(Id, Id)> {
        let mut ranked = Vec::new();
        for (old, mut successors) in self.endorsed_successors() {
            let Some(page) = self.page(&old) else { continue };
            let unwanted = self.unwanted_successors(&page);
            successors.retain(|id| !unwanted.contains(id));

            let is_hosted = self.is_hosted(&page);
            for (rank, successor) in successors.into_iter().enumerate() {
                ranked.push(((rank, Reverse(is_hosted)), old, successor));
            }
        }
        ranked.sort_compact_by_key(|(rank, ..)| *rank);

        ranked.into_iter().take(FETCHED_MAX).map(|(_, old, successor)| (old, successor)).collect()
    }

    /// The successors of a page that are declined or oversized.
    fn unwanted_successors(&self, old: &Governance) -> Vec<Id> {
        let decision = self.successor_decision(&old.page().id());
        let total = old.page().roster().total();

        let mut endorsed =
            if decision.declined.is_empty() { Vec::new() } else { old.endorsed_successors() };
        endorsed.retain(|successor| decision.is_declined(&successor.page, successor.power, total));
        endorsed.into_iter().map(|successor| successor.page).chain(decision.oversized).collect()
    }

    /// Removes the unchosen successors that have outgrown their limit. The user has asked for the pages in `asked`.
    pub fn remove_oversized_successors(&self, asked: &BTreeSet<Id>) {
        let mut old_pages: BTreeMap<Id, Vec<Governance>> = BTreeMap::new();
        for (old, successors) in self.endorsed_successors() {
            for id in successors.into_iter().filter(|id| !asked.contains(id)) {
                old_pages.entry(id).or_default().extend(self.page(&old));
            }
        }

        for (id, old_pages) in old_pages {
            let Some(new) = self.page(&id).filter(|_| self.is_page_unused(&id)) else { continue };
            let log_bytes = self.store.bytes(&id).unwrap_or_default();
            let fits = |old: &Governance| {
                let limit = successor_size_limit(old.page());
                state_bytes(new.page()) <= limit
                    && log_bytes <= limit.saturating_mul(2).saturating_add(LOG_SLACK_BYTES)
            };
            if old_pages.iter().any(fits) {
                continue;
            }

            tracing::info!(page = %id.short(), "removed a successor that has outgrown its limit");
            self.remove_unused_comparison_page(&id);
            for old in old_pages {
                if let Err(failure) = self.update_successor_decision(old.page().id(), |decision| {
                    decision.record_oversized(id);
                }) {
                    tracing::warn!("an oversized successor may be fetched again: {failure}");
                }
            }
        }
    }

    /// The pages that are stored only to be compared with the pages that they would replace.
    pub fn unchosen_successors(&self) -> BTreeSet<Id> {
        let endorsed = self.endorsed_successors().into_values().flatten();
        endorsed.filter(|id| self.is_page_unused(id)).collect()
    }

    /// Any participant can make this node fetch a page by endorsing it, so such a page must not say who a person is.
    pub fn pages_without_unchosen_successors(&self) -> Vec<Governance> {
        let mut pages = self.pages();
        let unchosen = self.unchosen_successors();

        pages.retain(|page| !unchosen.contains(&page.page().id()));
        pages
    }

    /// Reads the endorsements of the pages that have changed since the last call.
    fn endorsed_successors(&self) -> BTreeMap<Id, Vec<Id>> {
        let state = self.lock_state();
        let is_chosen = |page: &&Governance| {
            !page.page().is_demonstration()
                && self.who_chose_page_locked(&state, &page.page().id()) == PageChooser::User
        };

        for id in self.watchlists.successors.take_pending_pages(&state) {
            let endorsed =
                state.page(&id).filter(is_chosen).map_or_default(Governance::endorsed_successors);
            let strongest: Vec<Id> =
                endorsed.iter().take(SUCCESSORS_MAX).map(|successor| successor.page).collect();

            let mut all = lock(&self.successors.endorsed);
            if strongest.is_empty() {
                all.remove(&id);
            } else {
                all.insert(id, strongest);
            }
        }
        lock(&self.successors.endorsed).clone()
    }

    /// The successor that the user has switched to. A user who trusts the old page again in its place has switched back.
    pub fn chosen_successor(&self, old: &Page) -> Option<Id> {
        self.chosen_successor_locked(&self.lock_state(), old)
    }

    pub(super) fn chosen_successor_locked(&self, state: &NodeState, old: &Page) -> Option<Id> {
        let id = self.successor_decision(&old.id()).switched_to?;
        let is_namesake = state.page_name(&id).is_none_or(|name| name == old.name());
        let is_back = is_namesake && pages_towards(state, old.name()).last() == Some(&old.id());

        (!is_back).then_some(id)
    }

    /// The stored page that the user has left for this page.
    pub fn predecessor(&self, new: &Id) -> Option<Governance> {
        let pages = self.pages_switched_from().into_iter().filter_map(|id| self.page(&id));
        let left = pages.filter(|old| self.chosen_successor(old.page()) == Some(*new));

        // A rival that the user had switched to first has no endorsements of this page.
        left.max_by_key(|old| {
            old.endorsed_successors().iter().any(|endorsed| endorsed.page == *new)
        })
    }

    /// Trusts a stored successor for its name, and records that it replaces the old page.
    ///
    /// # Errors
    /// If the disk fails. The call can be repeated.
    pub fn switch_to_successor(&self, old: &Page, new: &Page) -> Result<(), Failure> {
        // The anchor may be all that keeps the old page, whose history stays readable.
        self.record_page_imported(&mut self.lock_state(), &old.id())?;
        let rival = self.chosen_successor(old).filter(|id| *id != new.id());
        let is_interim = self.needs_interim_anchor(old.name(), new.name());
        self.join(new.name(), &new.id())?;
        if old.name() == new.name() {
            self.inherit_reported_parent(&old.id(), new.id());
        }

        if let Some(rival) = rival {
            self.update_successor_decision(rival, |decision| {
                decision.switched_to = Some(new.id());
            })?;
        }
        if self.successor_decision(&new.id()).switched_to.is_some_and(|id| Some(id) == rival) {
            self.update_successor_decision(new.id(), |decision| decision.switched_to = None)?;
        }

        self.update_successor_decision(old.id(), |decision| {
            decision.switched_to = Some(new.id());
            decision.has_interim_anchor |= is_interim;
            decision.declined.retain(|(page, _)| *page != new.id());
        })
    }

    /// Returns from a successor to the old page. A successor with another name stays trusted for that name.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn switch_back_to_old_page(&self, old: &Page) -> Result<(), Failure> {
        if !self.is_linked(old) {
            self.join(old.name(), &old.id())?;
        }
        self.update_successor_decision(old.id(), |decision| decision.switched_to = None)
    }

    /// Stops offering a successor, whose endorsers have this power now.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn decline_successor(&self, old: Id, successor: Id, power: u64) -> Result<(), Failure> {
        self.update_successor_decision(old, |decision| decision.decline(successor, power))
    }

    /// Whether the user has declined a successor whose endorsers have this power now.
    pub fn is_successor_declined(&self, old: &Page, successor: &Id, power: u64) -> bool {
        self.successor_decision(&old.id()).is_declined(successor, power, old.roster().total())
    }

    /// The changes of a replaced page that its successor lacks. `None` if there are none, or the user has dismissed them.
    pub fn missed_changes(
        &self,
        old: &Governance,
        limit: usize,
    ) -> Option<TruncatedList<RecordDifference>> {
        let id = old.page().id();
        let new = self.page(&self.chosen_successor(old.page())?)?;

        let old_contents = contents_fingerprint(old, &new.page().id());
        if self.successor_decision(&id).dismissed == Some(old_contents) {
            return None;
        }

        // A change is missed again once its proposal on the successor has expired.
        let new_contents = (contents_fingerprint(&new, &id), new.operation_count());
        let known = lock(&self.successors.counted).get(&id).copied();
        let is_current = |missed: &MissedChangeCount| {
            missed.old_contents == old_contents && missed.new_contents == new_contents
        };
        match known.filter(is_current) {
            Some(MissedChangeCount { count: 0, .. }) => return None,
            Some(known) if limit == 0 => {
                return Some(TruncatedList { first: Vec::new(), count: known.count });
            }
            _ => {}
        }

        let changes = comparison::missed_changes(old, &new, limit);
        lock(&self.successors.counted)
            .insert(id, MissedChangeCount { count: changes.count, old_contents, new_contents });
        Some(changes).filter(|changes| changes.count > 0)
    }

    /// The members whom a replaced page has lost, and its successor still has. Empty if the user has dismissed the changes.
    pub fn missed_removals(&self, old: &Governance) -> Vec<PublicKey> {
        let new = self.chosen_successor(old.page()).and_then(|id| self.page(&id));
        let Some(new) = new else { return Vec::new() };

        let members = comparison::missed_removals(old, &new);
        let is_dismissed = !members.is_empty()
            && self.successor_decision(&old.page().id()).dismissed
                == Some(contents_fingerprint(old, &new.page().id()));
        if is_dismissed { Vec::new() } else { members }
    }

    /// Stops offering the changes that a replaced page has now.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn dismiss_missed_changes(&self, old: &Governance) -> Result<(), Failure> {
        self.update_successor_decision(old.page().id(), |decision| {
            decision.dismissed = decision.switched_to.map(|new| contents_fingerprint(old, &new));
        })
    }

    /// Whether all seats of this node endorse a sealed successor that has most of the power. The node then signs no more seals, or
    /// returning members could make changes final for the readers of the old page.
    pub(super) fn has_stopped_signing(&self, state: &NodeState, page: &Governance) -> bool {
        let Some(id) = page.endorsed_by_seats_of(&self.key()) else { return false };
        let half = page.page().roster().total() / 2;

        state.page(&id).is_some_and(|new| new.page().height() > 0)
            && page
                .endorsed_successors()
                .iter()
                .any(|successor| successor.page == id && successor.power > half)
    }

    /// Whether this node has left a page for a successor that has a seal. It then no longer attests the page (T6).
    pub(super) fn has_left_for_successor(&self, state: &NodeState, page: &Governance) -> bool {
        let chosen = self.chosen_successor_locked(state, page.page());
        // At the start, the old page may be read first. One attestation would keep it fresh for a day.
        if chosen.is_some_and(|id| state.page(&id).is_none() && self.store.has(&id)) {
            return true;
        }

        let successor = chosen.or_else(|| page.endorsed_by_seats_of(&self.key()));
        successor.and_then(|id| state.page(&id)).is_some_and(|new| new.page().height() > 0)
    }
}

/// The largest successor that is fetched and kept unasked.
pub fn successor_size_limit(old: &Page) -> u64 {
    state_bytes(old).saturating_mul(2).saturating_add(SIZE_SLACK_BYTES)
}

/// The size of a page, as a download counts it.
fn state_bytes(page: &Page) -> u64 {
    let state = page.state();
    (state.bytes() + state.len() * size_of::<Id>()) as u64
}

/// Identifies the ratified contents of a page, for the comparison with one successor.
fn contents_fingerprint(page: &Governance, successor: &Id) -> Id {
    let sealed = Id::hash(&[successor.as_bytes(), page.page().seal().as_bytes()]);
    let versions = page.soft_owners().map(|owner| page.version(&Register::Entry(owner.clone())));

    versions.fold(sealed, |hash, version| Id::hash(&[hash.as_bytes(), version.as_bytes()]))
}
