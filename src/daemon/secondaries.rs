//! Provides sealed pages to secondaries, the DNS servers that copy them by zone transfer.
//!
//! The pages are read on the shared runtime, so that queries do not wait. Each name has one zone: the page that the user
//! means, or a public domain with its subpages ([`PublicDomains`]). [`Notifier`] sends NOTIFY for new serials.
//!
//! A page's serial is the height of its newest seal, plus an offset that keeps it rising when a successor replaces the page. A public
//! domain has a serial of its own, which only signed queries and transfers show. Other queries and `djdns page export` show the height.

use std::{
    collections::{BTreeMap, BTreeSet},
    iter::successors,
    net::SocketAddr,
    sync::{Arc, Mutex},
};

use djdns_base::{
    id::Id,
    util::{backoff::Backoff, mutex::lock},
};
use djdns_dns::{
    Fetch, Transfers,
    limits::NOTIFY_FIRST_WAIT,
    transfer::{Rules, SealedZone},
};
use djdns_governance::Governance;
use djdns_node::{Node, transferred::IntendedPage};
use djdns_os::runtime::{Spawner, spawn_blocking};
use djdns_page::name::Name;
use tokio::{sync::Notify, time::timeout};

use crate::limits::PUBLIC_SUBPAGE_RETRY_MAX;

mod domains;
mod notifier;

use domains::PublicDomains;
pub(crate) use notifier::Notifier;

/// Zone transfers and NOTIFY for this node's pages.
pub struct TransferService {
    node: Arc<Node>,
    pub notifier: Arc<Notifier>,
    pending: Arc<PendingZoneWork>,
}

/// Work for the task that reads the pages.
#[derive(Default)]
struct PendingZoneWork {
    changed: Mutex<PageChanges>,
    woken: Notify,
}

/// What has changed since the last look.
#[derive(Default)]
struct PageChanges {
    pages: BTreeSet<Id>,
    all: bool,
    /// Serials that secondaries have, and that are higher than the zone's.
    higher_serials: Vec<(Name, u32)>,
}

/// The state of the task that reads the pages.
#[derive(Default)]
struct ZoneReaderState {
    /// The name of each stored page, which is still needed when the page is gone.
    names: BTreeMap<Id, Name>,
    /// The page that was offered last under each name that is no public domain.
    offered: BTreeMap<Name, Id>,
    domains: PublicDomains,
}

impl PendingZoneWork {
    fn record_change(&self, change: impl FnOnce(&mut PageChanges)) {
        change(&mut lock(&self.changed));
        self.woken.notify_one();
    }
}

impl TransferService {
    /// Starts without rules: no secondary may transfer anything.
    pub fn new(node: &Arc<Node>) -> Arc<TransferService> {
        let pending = Arc::<PendingZoneWork>::default();
        let notifier = Notifier::new(pending.clone());
        Arc::new(TransferService { node: node.clone(), notifier, pending })
    }

    /// Sets the rules of transfers, and the addresses that get NOTIFY.
    pub fn configure(&self, rules: Option<Rules>, secondaries: Vec<SocketAddr>) {
        self.notifier.apply(rules, secondaries);
        self.pending.record_change(|changed| changed.all = true);
    }

    /// Follows the pages on `runtime`, and runs the notifier on the current runtime. `fetch` gets missing subpages.
    pub(crate) fn spawn_tasks(self: Arc<Self>, runtime: &Spawner, fetch: Arc<dyn Fetch>) {
        let pending = self.pending.clone();
        let listener =
            move |page: &Id| pending.record_change(|changed| changed.pages.extend([*page]));
        self.node.on_change_for_secondaries(Box::new(listener));
        tokio::spawn(self.notifier.clone().run());
        runtime.spawn(self.watch_page_changes(fetch));
    }

    async fn watch_page_changes(self: Arc<Self>, fetch: Arc<dyn Fetch>) {
        let mut zones = ZoneReaderState::default();
        let mut pause = NOTIFY_FIRST_WAIT;
        loop {
            let woken = self.pending.woken.notified();
            if !zones.domains.awaits_missing_page() {
                pause = NOTIFY_FIRST_WAIT;
                woken.await;
            } else if timeout(pause, woken).await.is_err() {
                pause = Backoff::new(NOTIFY_FIRST_WAIT, PUBLIC_SUBPAGE_RETRY_MAX).next_delay(pause);
            }
            let changed = std::mem::take(&mut *lock(&self.pending.changed));
            let Some(rules) = self.notifier.transfers.rules() else {
                // Without rules no state is kept for transfers.
                self.notifier.forget(&self.notifier.transfers.keep(|_| false));
                self.notifier.set_domain_problems(Vec::new());
                zones = ZoneReaderState::default();
                continue;
            };
            let service = self.clone();
            let read = move || {
                service.refresh_zones(&mut zones, &rules, &changed);
                zones
            };
            zones = spawn_blocking(read).await.unwrap_or_default();
            zones.domains.request_missing_subpages(&*fetch);
        }
    }

    fn refresh_zones(&self, zones: &mut ZoneReaderState, rules: &Rules, changed: &PageChanges) {
        let touched = self.touched_names(&mut zones.names, changed);
        zones.domains.update(&self.node, &self.notifier, rules, &touched, changed);
        // A link or an anchor decides which page a name below it means.
        let is_below = |name: &&Name| {
            successors(name.parent(), Name::parent).any(|above| touched.contains(&above))
        };
        let names: BTreeSet<&Name> =
            zones.names.values().filter(is_below).chain(&touched).collect();
        for name in names.into_iter().filter(|name| !rules.is_public_domain(name)) {
            let page = match rules.allows_page(name).then(|| self.node.find_intended_page(name)) {
                Some(IntendedPage::Page(id)) => self.node.page(&id),
                _ => None,
            };
            match page.filter(|page| page.page().name() == name) {
                Some(page) => {
                    let id = page.page().id();
                    if let Some(before) = zones.offered.insert(name.clone(), id) {
                        self.continue_serials(before, id);
                    }
                    self.offer_page(&page);
                }
                None => self.notifier.withdraw_zone(name),
            }
        }
        zones.offered.retain(|_, page| zones.names.contains_key(page));
    }

    /// Lets the serials of a renewed page continue above the old page's serials, even if only a link has changed.
    fn continue_serials(&self, old: Id, new: Id) {
        if self.node.is_renewal(&old, &new)
            && let Err(failure) = self.node.record_predecessor(old, new, false)
        {
            tracing::warn!("secondaries may ignore the renewed page: {failure}");
        }
    }

    /// The names of the changed pages. Brings `names` up to date.
    fn touched_names(
        &self,
        names: &mut BTreeMap<Id, Name>,
        changed: &PageChanges,
    ) -> BTreeSet<Name> {
        let mut touched = BTreeSet::new();
        let pages: Vec<Governance> = if changed.all {
            touched.extend(std::mem::take(names).into_values());
            self.node.pages()
        } else {
            touched.extend(changed.pages.iter().filter_map(|id| names.remove(id)));
            changed.pages.iter().filter_map(|id| self.node.page(id)).collect()
        };
        for page in pages.iter().map(Governance::page) {
            names.insert(page.id(), page.name().clone());
            touched.insert(page.name().clone());
        }
        touched
    }

    /// Offers a page that is no public domain.
    fn offer_page(&self, page: &Governance) {
        let page = page.page();
        let transfers = &self.notifier.transfers;
        // A zone's serial has 32 bits and wraps around (RFC 1982).
        let offset = self.node.serial_offset(&page.id());
        let serial_of = |height: u64| offset.wrapping_add(height as u32);
        let serial = serial_of(page.height());
        let stood = self.node.decisions(&page.id()).into_iter().map(|decision| decision.stood);
        let other = stood.max().filter(|stood| *stood > 0).map(serial_of);
        let sealed = SealedZone { serial, state: page.state().clone() };
        if transfers.put(Transfers::zone_key(page.name()), page.name(), sealed, other) {
            self.notifier.begin(page.name(), serial);
        }
    }
}
