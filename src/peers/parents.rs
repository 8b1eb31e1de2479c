//! Follows the pages above the hosted pages (D11), and reports them to the other hosts (N15).

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
};

use djdns_api::links::ParentPage;
use djdns_base::{id::Id, key::PublicKey, util::backoff::Backoff};
use djdns_dns::MissingPage;
use djdns_node::select::{parent_page, stored_name};
use djdns_page::{codec, name::Name};
use djdns_sync::{
    limits::ASK_PATIENCE,
    parent_report::{ParentReport, RESPONSE_BYTES_MAX},
};
use tokio::{task::AbortHandle, time::sleep};

use super::{PeersContext, lock};
use crate::limits::{PARENT_REPORT_RETRY, PARENT_REPORT_RETRY_MAX};

/// The reports to the connected peers.
#[derive(Default)]
pub(super) struct ParentReports {
    /// The task that sends the newest report, by peer and page.
    sent: Mutex<BTreeMap<(PublicKey, Id), (Id, AbortHandle)>>,
    /// Whether a hosted page has a trusted parent, so that a new peer may need a report.
    has_parent: AtomicBool,
}

impl PeersContext {
    /// Reports the stored parents of the hosted pages, and returns the missing pages above them.
    pub(super) fn report_parents_and_list_missing(self: &Arc<Self>) -> Vec<MissingPage> {
        let mut missing = Vec::new();
        let mut reports = Vec::new();

        for (above, pages) in self.node.hosted_pages_by_parent_name() {
            let Some(name) = pages.first().and_then(|page| stored_name(&self.node, page)) else {
                continue;
            };
            match parent_page(&self.node, &name) {
                ParentPage::Stored { page: parent, .. } => {
                    reports.extend(pages.into_iter().map(|page| ParentReport { page, parent }));
                }
                ParentPage::Unavailable => missing.extend(self.node.missing_link(&above)),
                ParentPage::None => missing.extend(
                    pages.iter().filter_map(|page| self.missing_reported_parent(page, &above)),
                ),
            }
        }

        self.parent_reports.has_parent.store(!reports.is_empty(), Ordering::Relaxed);
        self.update_linking_pages(&reports);
        let peers = self.connected_keys();
        for report in reports {
            self.request_parent_link_bucket(report);
            self.report_parent(report, &peers);
        }

        missing.retain(|lacking| !self.node.is_damaged(&lacking.page));
        missing
    }

    /// A link may come or go while its page stays the same. The engine names the page to the parent's peers only with a link (N21).
    fn update_linking_pages(&self, reports: &[ParentReport]) {
        let find_link = |page: Id| self.node.parent_of(&stored_name(&self.node, &page)?, &page);
        let links: Vec<(Id, Option<Id>)> =
            reports.iter().map(|report| (report.page, find_link(report.page))).collect();

        if !links.is_empty() {
            self.queue.try_push_closure(move |engine| {
                for (page, parent) in links {
                    engine.set_parent_page(&page, parent);
                }
            });
        }
    }

    fn missing_reported_parent(&self, page: &Id, name: &Name) -> Option<MissingPage> {
        let parent = self.node.reported_parent(page)?;
        self.request_parent_link_bucket(ParentReport { page: *page, parent });

        stored_name(&self.node, &parent)
            .is_none()
            .then(|| MissingPage { page: parent, name: name.clone() })
    }

    /// A light copy of the parent shows the link only with its bucket (N12).
    fn request_parent_link_bucket(&self, ParentReport { page, parent }: ParentReport) {
        if self.view.load().is_light_copy(&parent)
            && let Some(name) = stored_name(&self.node, &page)
        {
            self.request_bucket(&MissingPage { page: parent, name });
        }
    }

    fn report_parent(self: &Arc<Self>, report: ParentReport, peers: &[PublicKey]) {
        let seating = self.node.lock_state().page(&report.page).map(|page| page.seating().clone());
        let hosts = peers
            .iter()
            .filter(|peer| seating.as_ref().is_some_and(|seating| seating.includes_node(peer)));

        let mut sent = lock(&self.parent_reports.sent);
        for peer in hosts {
            let key = (*peer, report.page);
            if sent.get(&key).is_some_and(|(parent, _)| *parent == report.parent) {
                continue;
            }

            let task =
                self.runtime.spawn(self.clone().send_parent_report(*peer, report)).abort_handle();
            if let Some((_, earlier)) = sent.insert(key, (report.parent, task)) {
                earlier.abort();
            }
        }
    }

    /// Repeats a report until the peer takes it.
    async fn send_parent_report(self: Arc<Self>, peer: PublicKey, report: ParentReport) {
        let mut pause = PARENT_REPORT_RETRY;
        while self.is_connected_with(&peer) {
            let response = self.ask_peer(&peer, report.encode(), RESPONSE_BYTES_MAX, ASK_PATIENCE);
            if response.await == Some(codec::encode(&true)) {
                return;
            }

            sleep(pause).await;
            pause = Backoff::new(PARENT_REPORT_RETRY, PARENT_REPORT_RETRY_MAX).next_delay(pause);
        }
    }

    /// Notes that a connection has begun or ended. Each connection gets the reports again.
    pub(super) fn reset_parent_reports(&self, peer: &PublicKey) {
        for (_, (_, task)) in
            lock(&self.parent_reports.sent).extract_if(.., |(to, _), _| to == peer)
        {
            task.abort();
        }

        if self.parent_reports.has_parent.load(Ordering::Relaxed) {
            self.selection_due.notify_one();
        }
    }

    pub(super) fn answer_parent_report(&self, peer: &PublicKey, report: ParentReport) -> Vec<u8> {
        let is_taken = self.node.accept_parent_report(peer, report);
        if is_taken {
            self.selection_due.notify_one();
        }
        codec::encode(&is_taken)
    }
}
