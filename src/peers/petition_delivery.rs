//! Delivers petitions to the hosts of their pages, and fetches the results (G13).
//!
//! The outbox ([`djdns_node::petitions::outbox`]) decides what is due and what an answer means.
//! This module connects to the hosts and sends the requests. Requests to one host are sent in
//! order, up to the first that gets no answer. The host is tried again later.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    future::{Future, pending},
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_base::{id::Id, key::PublicKey};
use djdns_beacon::Beacon;
use djdns_governance::petition::inbox::Source;
use djdns_network::AskError;
use djdns_node::petitions::{early, inbox, outbox, outbox::Delivery};
use djdns_os::{clock, runtime::spawn_blocking};
use djdns_sync::{Input, limits::*, outbox::Errand};
use tokio::{
    sync::{Notify, Semaphore},
    task::{self, JoinSet},
    time::{sleep, timeout},
};

use super::{PeersContext, lock};
use crate::limits::*;

/// All requests that are due for one host.
#[derive(Default)]
struct HostRequests {
    beacon: Option<Beacon>,
    errands: Vec<Errand>,
}

/// The pages that have changed, and may have new hosts.
#[derive(Default)]
pub(super) struct ChangedPages {
    pages: Mutex<BTreeSet<Id>>,
    wake: Notify,
}

impl ChangedPages {
    pub(super) fn record_change(&self, page: Id) {
        lock(&self.pages).insert(page);
        self.wake.notify_one();
    }
}

/// The hosts that are being asked, with a limit for how many at a time.
pub struct HostTasks {
    tasks: JoinSet<()>,
    hosts: HashMap<task::Id, PublicKey>,
    at_once: Arc<Semaphore>,
}

impl HostTasks {
    /// No tasks, and at most this many at a time.
    pub fn new(at_once: usize) -> HostTasks {
        let at_once = Arc::new(Semaphore::new(at_once));
        HostTasks { tasks: JoinSet::new(), hosts: HashMap::new(), at_once }
    }

    /// Starts a task for a host, unless one is running. Returns whether it did.
    pub fn spawn_unless_running(
        &mut self,
        host: PublicKey,
        asking: impl Future<Output = ()> + Send + 'static,
    ) -> bool {
        if self.hosts.values().any(|asked| *asked == host) {
            return false;
        }
        let at_once = self.at_once.clone();
        let task = self.tasks.spawn(async move {
            let _place = at_once.acquire_owned().await;
            asking.await;
        });
        self.hosts.insert(task.id(), host);
        true
    }

    /// Waits until a task ends. Never returns while none is running.
    pub async fn wait_for_any_task(&mut self) {
        match self.tasks.join_next_with_id().await {
            Some(Ok((id, ()))) => drop(self.hosts.remove(&id)),
            Some(Err(failed)) => drop(self.hosts.remove(&failed.id())),
            None => pending().await,
        }
    }

    /// The hosts with a running task.
    pub fn busy_hosts(&self) -> Vec<PublicKey> {
        self.hosts.values().copied().collect()
    }

    /// The shortest pause before the outbox is checked again. Requests to a busy host stay due, and
    /// must not cause a busy loop.
    fn min_poll_delay(&self) -> Duration {
        if self.hosts.is_empty() { Duration::ZERO } else { PETITIONS_ASKING_REST }
    }
}

impl PeersContext {
    /// Sends due petitions and requests at intervals. A slow host does not delay others.
    pub(crate) async fn deliver_petitions(self: Arc<Self>) {
        let mut tasks = HostTasks::new(PETITION_HOSTS_MAX);
        loop {
            let looking = self.clone();
            let busy = tasks.busy_hosts();
            let due = move || {
                early::move_ready_to_outboxes(&looking.node, looking.node.timestamp());
                outbox::due(&looking.node, &busy, looking.node.now())
            };
            let due = spawn_blocking(due).await.unwrap_or_default();
            self.start_delivery_tasks(due, &mut tasks);
            let looking = self.clone();
            let pause = spawn_blocking(move || looking.time_until_next_delivery()).await;
            let pause = pause.unwrap_or(PETITIONS_LOOKED_EVERY).max(tasks.min_poll_delay());
            // New petitions and questions about them wake this task at once.
            let woken = timeout(pause, self.node.outboxes.woken());
            tokio::select! {
                _ = woken => {}
                () = tasks.wait_for_any_task() => {}
                () = self.wait_for_new_hosts() => {}
            }
        }
    }

    /// Returns when a page with an undecided petition of this node has changed. A petition may be made while its page is
    /// still being fetched, before all hosts are known.
    async fn wait_for_new_hosts(self: &Arc<Self>) {
        loop {
            self.changed_pages.wake.notified().await;
            sleep(PETITIONS_ASKING_REST).await;
            // Hosts that are named later are asked about waiting petitions too.
            self.node.outboxes.undecided.notify_one();
            let shared = self.clone();
            let pages = std::mem::take(&mut *lock(&self.changed_pages.pages));
            let has_any = move || {
                early::move_ready_to_outboxes(&shared.node, shared.node.timestamp())
                    || pages.iter().any(|page| shared.has_own_petition(page))
            };
            if spawn_blocking(has_any).await.unwrap_or(true) {
                return;
            }
        }
    }

    /// Whether a petition of this node to a page is undecided. It is in the inbox while the page has no other host.
    fn has_own_petition(&self, page: &Id) -> bool {
        let node = &self.node;
        let now = self.node.timestamp();
        let sent = || outbox::list_rows(node, page, false, now).unwrap_or_default();
        let received = || inbox::list_rows(node, page, false, now).unwrap_or_default();
        node.page(page).is_some()
            && (!sent().is_empty() || received().iter().any(|row| row.source == Source::Local))
    }

    /// The time until the next request is due.
    fn time_until_next_delivery(&self) -> Duration {
        let now = self.node.now();
        let due = outbox::next(&self.node, now).map(|due| due.saturating_sub(now));
        let due = due
            .map_or(clock::time_until_next_multiple(PETITIONS_LOOKED_EVERY), Duration::from_secs);
        due.clamp(PETITIONS_REST, PETITIONS_LOOKED_EVERY)
    }

    /// Starts a task for each host that has none.
    fn start_delivery_tasks(self: &Arc<Self>, deliveries: Vec<Delivery>, tasks: &mut HostTasks) {
        for (host, requests) in group_by_host(deliveries) {
            tasks.spawn_unless_running(host, self.clone().deliver_to_host(host, requests));
        }
    }

    async fn deliver_to_host(self: Arc<Self>, host: PublicKey, requests: HostRequests) {
        if self.clone().try_connect_in_background(host, requests.beacon).await {
            self.send_petition_requests(requests.errands).await;
        }
    }

    /// Sends requests to a connected host, one after the other. Returns whether it could be reached throughout.
    pub(super) async fn send_petition_requests(self: &Arc<Self>, errands: Vec<Errand>) -> bool {
        let Some(network) = self.network().cloned() else { return false };
        for errand in errands {
            let bytes = errand.request.encode();
            let most = errand.request.answer_bytes_max();
            let answer = network.ask(&errand.host, bytes, most, PETITION_ANSWER_PATIENCE).await;
            let is_there = !is_unreachable(&answer);
            let shared = self.clone();
            let handle = move || shared.handle_petition_response(&errand, answer.ok().as_deref());
            if spawn_blocking(handle).await.is_err() || !is_there {
                return false;
            }
        }
        true
    }

    /// Passes an answer to the outbox. An invalid one counts as misbehaviour of the host.
    fn handle_petition_response(&self, errand: &Errand, answer: Option<&[u8]>) {
        if let Err(what) = outbox::told(&self.node, errand, answer, self.node.now()) {
            self.queue.push_input(Input::Misbehaved { peer: errand.host, what });
        }
    }
}

fn group_by_host(deliveries: Vec<Delivery>) -> BTreeMap<PublicKey, HostRequests> {
    let mut hosts: BTreeMap<PublicKey, HostRequests> = BTreeMap::new();
    for Delivery { errand, beacon } in deliveries {
        let requests = hosts.entry(errand.host).or_default();
        requests.beacon = beacon.or(requests.beacon.take());
        requests.errands.push(errand);
    }
    hosts
}

/// Whether further requests to the host would fail as well.
fn is_unreachable(answer: &Result<Vec<u8>, AskError>) -> bool {
    matches!(
        answer,
        Err(AskError::NotConnected | AskError::Left(_) | AskError::TimedOut(_) | AskError::Busy)
    )
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    #[tokio::test]
    async fn a_slow_host_does_not_delay_others() {
        let [slow, quick] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]).public());
        let mut tasks = HostTasks::new(PETITION_HOSTS_MAX);
        assert_eq!(tasks.min_poll_delay(), Duration::ZERO);
        assert!(tasks.spawn_unless_running(slow, pending()));
        for _ in 0..3 {
            assert!(tasks.spawn_unless_running(quick, async {}));
            assert!(!tasks.spawn_unless_running(slow, pending()), "it is being asked");
            assert!(tasks.busy_hosts().contains(&slow));
            assert_eq!(tasks.min_poll_delay(), PETITIONS_ASKING_REST);
            tasks.wait_for_any_task().await;
        }
        assert!(tasks.spawn_unless_running(quick, async { panic!("a fault of this program") }));
        tasks.wait_for_any_task().await;
        assert!(tasks.spawn_unless_running(quick, async {}));
    }
}
