//! Remembers the parent of a hosted page, as another member's machine has reported it (N15).
//!
//! A member who trusts only her own page learns from that parent what happens to the link. No name resolves from it.

use std::{collections::BTreeMap, sync::Mutex};

use djdns_api::links::ParentPage;
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    util::mutex::lock,
};
use djdns_governance::Governance;
use djdns_page::{Page, codec};
use djdns_store::files;
use djdns_sync::parent_report::ParentReport;
use serde::{Deserialize, Serialize};

use super::{Node, name_path::next_link_towards, select::parent_page};

/// The report for each page, once the file is read. The node's state may be locked before.
#[derive(Default)]
pub(super) struct ReportedParents(Mutex<Option<BTreeMap<Id, ReportedParent>>>);

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct ReportedParent {
    parent: Id,
    by: RawKey,
}

/// Whether a node's report counts. Members under different roots do not replace each other's reports.
fn may_report(sender: RawKey, earlier: Option<RawKey>, is_host: impl Fn(RawKey) -> bool) -> bool {
    is_host(sender) && earlier.is_none_or(|earlier| earlier == sender || !is_host(earlier))
}

impl Node {
    /// Takes a peer's report. False: it may count later, once the peer is known as a host.
    pub fn accept_parent_report(&self, peer: &PublicKey, report: ParentReport) -> bool {
        let is_shared = |page: &Governance| page.is_members_machine(peer) && self.is_hosted(page);
        let Some(page) = self.page(&report.page).filter(is_shared) else { return false };
        let name = page.page().name();
        if name.is_root() || parent_page(self, name) != ParentPage::None {
            return true;
        }

        let new = ReportedParent { parent: report.parent, by: peer.raw() };
        let is_host = |key| PublicKey::admit(key).is_ok_and(|key| page.is_members_machine(&key));
        self.with_reported_parents(|rows| {
            let earlier = rows.get(&report.page).copied();
            if earlier == Some(new) || !may_report(new.by, earlier.map(|row| row.by), is_host) {
                return;
            }

            self.store_parent_report(rows, report.page, new);
        });
        true
    }

    /// Gives a renewed page the parent of the old page. The member who has reported that parent may be among the lost members.
    pub(super) fn inherit_reported_parent(&self, old: &Id, new: Id) {
        self.with_reported_parents(|rows| {
            if let Some(reported) = rows.get(old).copied().filter(|_| !rows.contains_key(&new)) {
                self.store_parent_report(rows, new, reported);
            }
        });
    }

    fn store_parent_report(
        &self,
        rows: &mut BTreeMap<Id, ReportedParent>,
        page: Id,
        reported: ReportedParent,
    ) {
        rows.retain(|page, _| self.store.has(page));
        rows.insert(page, reported);

        let bytes = codec::encode(&Vec::from_iter(rows.iter()));
        if self.store.save(files::PARENTS, &bytes).is_err() {
            self.store.save_later(files::PARENTS, &bytes);
        }
    }

    pub fn reported_parent(&self, page: &Id) -> Option<Id> {
        self.with_reported_parents(|rows| Some(rows.get(page)?.parent))
    }

    /// The trusted page above a page, or else the reported page.
    pub fn trusted_or_reported_parent(&self, page: &Page) -> ParentPage {
        let trusted = parent_page(self, page.name());
        let Some(parent) = self.reported_parent(&page.id()).filter(|_| trusted == ParentPage::None)
        else {
            return trusted;
        };

        let state = self.lock_state();
        if state.page_name(&parent) != page.name().parent().as_ref() {
            return ParentPage::Unavailable;
        }
        ParentPage::Stored {
            page: parent,
            linked: next_link_towards(&state, &parent, page.name()).map(|link| link.page),
        }
    }

    fn with_reported_parents<T>(
        &self,
        action: impl FnOnce(&mut BTreeMap<Id, ReportedParent>) -> T,
    ) -> T {
        let load = || {
            let bytes = self.store.load(files::PARENTS);
            let rows: Vec<(Id, ReportedParent)> =
                codec::decode(&bytes, bytes.len()).unwrap_or_default();
            rows.into_iter().collect()
        };
        action(lock(&self.reported_parents.0).get_or_insert_with(load))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// N15 accepts: the report of a host, also in place of its own report or that of a former host.
    /// N15 refuses: the report of a stranger, and a report in place of another host's.
    #[test]
    fn only_one_host_reports_the_parent() {
        let [host, other_host, stranger] = [1, 2, 3].map(|n| RawKey([n; 32]));
        let counts = |sender, earlier| may_report(sender, earlier, |key| key != stranger);

        assert!(counts(host, None) && counts(host, Some(host)) && counts(host, Some(stranger)));
        assert!(!counts(stranger, None) && !counts(other_host, Some(host)));
    }
}
