//! Pages whose logs give no state at all: listed and reported, but not answered until they are
//! fetched again. Pages with a whole first part are in `repair`.
//!
//! A genesis proves itself, since its hash is the page id (P6). While it is readable, a damaged
//! page keeps its name; otherwise it has the name that it is trusted for.
//!
//! A page that is too large for this machine is kept in the same way, but is never fetched again.

mod page;

use std::{collections::BTreeMap, sync::Arc};

use djdns_api::{
    draft::PageSelector,
    memory::PageTooLargeError,
    page::PageDamage,
    problem::{LogDamage, Problem, ProblemKind},
};
use djdns_base::id::Id;
use djdns_dns::{MissingPage, Trouble};
use djdns_page::{genesis::Genesis, name::Name};
use djdns_store::{FaultKind, FileHeadFault, StoreError};

pub use self::page::DamagedPage;
pub(crate) use self::page::may_be_id_prefix;
use super::PageRecoveryState;
use crate::{Node, NodeNotice, ReopenError, log::replay::WholeRefusal};

/// The fault of a log and its place, in a few words that may follow "damaged".
pub(super) fn describe_fault(error: &ReopenError) -> String {
    match error {
        ReopenError::Store(StoreError::Damaged(fault)) => {
            format!("at byte {} (change {}): {}", fault.offset, fault.sequence, fault.what)
        }
        ReopenError::Whole(WholeRefusal::Seal(height, refusal)) => {
            format!("at the seal of height {height}: {refusal}")
        }
        error => error.to_string(),
    }
}

/// Whether a log with this fault may be replaced. It stays as it is if it may be sound, because it
/// cannot be read or a newer version wrote it, and if it is a demonstration, which no peer sends.
pub(super) fn is_repairable(error: &ReopenError, genesis: Option<&Genesis>) -> bool {
    let is_damage = match error {
        ReopenError::Store(StoreError::Damaged(fault)) => !matches!(
            fault.what,
            FaultKind::Unreadable(_)
                | FaultKind::OtherPage(_)
                | FaultKind::FileHead(FileHeadFault::Format(_))
        ),
        ReopenError::Whole(refusal) => !matches!(refusal, WholeRefusal::UnknownKind(_)),
        ReopenError::Store(_) | ReopenError::OtherPage(_) => false,
    };
    is_damage && genesis.is_none_or(|genesis| !genesis.raw().demonstration)
}

impl Node {
    /// Marks a stored page as damaged.
    pub(crate) fn mark_damaged(&self, id: &Id, error: &ReopenError) {
        let genesis = self.stored_genesis(id);
        let what = PageDamage::Unreadable { fault: describe_fault(error) };
        let is_repairable = is_repairable(error, genesis.as_ref());
        let (sentence, damage) = match error {
            ReopenError::Store(StoreError::Damaged(fault)) => {
                (fault.to_string(), LogDamage::Bytes(fault.clone()))
            }
            error => (
                format!("page {id} is not served: {error}"),
                LogDamage::Refused { cause: error.to_string() },
            ),
        };
        let name = self.find_damaged_page_name(id, genesis.as_ref());
        let notice = Problem::new(ProblemKind::PageDamaged {
            page: *id,
            name: name.clone(),
            is_trusted: false,
            damage,
        });
        let demonstration = genesis.is_some_and(|genesis| genesis.raw().demonstration);
        let damage = DamagedPage { page: *id, name, demonstration, is_repairable, what, sentence };
        self.store_damage(id, damage, notice);
    }

    /// Marks a stored page as too large. Its log stays as it is.
    pub(crate) fn mark_too_large(&self, id: &Id, refusal: &PageTooLargeError) {
        let name = self.find_damaged_page_name(id, self.stored_genesis(id).as_ref());
        let notice = Problem::new(ProblemKind::PageTooLarge {
            page: *id,
            name: name.clone(),
            limit: refusal.memory_limit(),
        });
        let what = PageDamage::TooLarge;
        let sentence = notice.to_string();
        self.store_damage(
            id,
            DamagedPage {
                page: *id,
                name,
                demonstration: false,
                is_repairable: false,
                what,
                sentence,
            },
            notice,
        );
    }

    /// The stored pages that are too large for this machine, each with the message about it.
    pub fn too_large_pages(&self) -> BTreeMap<Id, String> {
        let too_large =
            self.damaged().into_iter().filter(|damage| damage.what == PageDamage::TooLarge);
        too_large.map(|damage| (damage.page, damage.sentence)).collect()
    }

    /// The node's notices as problems. Each damaged page has a notice.
    pub fn damage_problems(&self) -> Vec<Problem> {
        let state = self.lock_state();
        let mut problems: Vec<Problem> =
            state.notices.iter().map(|notice| notice.problem.clone()).collect();
        for problem in &mut problems {
            if let ProblemKind::PageDamaged { page, is_trusted, .. } = &mut problem.kind {
                *is_trusted = state.anchors.values().any(|id| id == page);
            }
        }
        problems
    }

    fn find_damaged_page_name(&self, id: &Id, genesis: Option<&Genesis>) -> Option<Name> {
        genesis.map(|genesis| genesis.raw().name.clone()).or_else(|| self.find_anchor_name(id))
    }

    fn store_damage(&self, id: &Id, damage: DamagedPage, problem: Problem) {
        // A notice, not a log line: commands for other pages leave it out.
        let mut state = self.lock_state();
        state.notices.push(NodeNotice { page: Some(*id), problem });
        let page = state.entry_or_default(id);
        page.recovery.damage = Some(damage);
        page.image = None;
        if state.is_shown {
            let view = self.view.load().without_page(id).with_trouble(id, Trouble::Damaged);
            self.view.store(Arc::new(view));
        }
    }

    /// The name that this page is trusted for. Only a page bound to a name can be trusted for it.
    fn find_anchor_name(&self, id: &Id) -> Option<Name> {
        let state = self.lock_state();
        let mut trusted = state.anchors.iter().filter(|(_, page)| *page == id);
        trusted.next().map(|(name, _)| name.clone())
    }

    /// The name under which a held page links to this page. This reads every entry of every page.
    fn find_link_name(&self, id: &Id) -> Option<Name> {
        self.pages().iter().find_map(|above| {
            let mut entries = above.page().entries();
            let link =
                entries.find(|entry| entry.sets.page_link().is_some_and(|link| link.page == *id));
            link?.owner.at(above.page().name()).ok()
        })
    }

    /// The pages that have to be fetched again because no state is left of their damaged logs.
    pub fn pages_to_refetch(&self) -> Vec<MissingPage> {
        let ids: Vec<Id> = self.lock_state().pages.keys().copied().collect();
        let lost =
            ids.into_iter().filter(|id| self.has_salvaged_records(id) && self.page(id).is_none());
        let lacking = |page: Id| {
            let genesis = self.stored_genesis(&page);
            let name = self
                .find_damaged_page_name(&page, genesis.as_ref())
                .or_else(|| self.find_link_name(&page));
            Some(MissingPage { page, name: name? })
        };
        lost.filter_map(lacking).collect()
    }

    /// Whether the log of a page is damaged or being repaired, and has records that a repair needs.
    pub(crate) fn has_salvaged_records(&self, id: &Id) -> bool {
        self.lock_state().recovery(id).is_some_and(PageRecoveryState::has_salvaged_records)
    }

    /// Whether the log of a stored page is damaged.
    pub fn is_damaged(&self, page: &Id) -> bool {
        self.lock_state().recovery(page).is_some_and(PageRecoveryState::is_damaged)
    }

    /// The damaged pages, in the order of their ids.
    pub fn damaged(&self) -> Vec<DamagedPage> {
        self.lock_state().pages.values().filter_map(|page| page.recovery.damage.clone()).collect()
    }

    /// The damaged page that a selector names; none if it fits several.
    pub(crate) fn damaged_meant(&self, selector: &PageSelector) -> Option<DamagedPage> {
        let mut found = self.damaged();
        found.retain(|damage| damage.is_meant(selector));
        if found.len() == 1 { found.pop() } else { None }
    }
}
