//! Collects the facts for the DHT's agenda, and carries out its tasks (D3, D4).

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use djdns_api::report::StorageReason;
use djdns_base::{id::Id, key::PublicKey};
use djdns_beacon::{Beacon, PeerSource, Short, limits::*};
use djdns_discovery::dht::{
    Dht, JobPriority,
    agenda::{Facts, PageFacts, Task},
    topic::Topic,
};
use djdns_network::{Network, Peer};
use djdns_os::{clock, random};
use djdns_sync::{Input, LookupTerms, Replica, limits::*};
use futures_util::future::join_all;
use tokio::{sync::Semaphore, task::JoinSet, time::timeout};

use crate::{PeersContext, doorbell::DialTarget, limits::*, lock, reachability::is_global};

impl PeersContext {
    /// The facts on which the agenda decides, and the number of peers of each page. It asks the sync engine, so it may block.
    pub(super) fn collect_agenda_inputs(&self) -> Option<(Facts, BTreeMap<Id, usize>)> {
        let (peers, sources, wants_helpers) = self.query_engine(PEERS_LOOK_PATIENCE, |engine| {
            let sources = engine
                .sources()
                .into_iter()
                .map(|(page, terms, count)| (page, terms, count, engine.seeks_hosts(&page)));
            (engine.peers(), sources.collect::<Vec<_>>(), engine.wants_relay_peers())
        })?;
        let connected: BTreeSet<PublicKey> = peers.iter().map(|peer| peer.key).collect();
        let kept = self.node.all_kept();
        let inviters = self.dht.state().inviters;
        let mut pages = Vec::new();
        let mut counts = BTreeMap::new();
        let mut announced = Vec::new();
        let mut sought = Vec::new();
        for (page, terms, count, seeks_hosts) in sources {
            // The parents' hosts lead to the pages of a tree, which may be thousands (N14).
            if !is_page_in_use(terms.as_ref(), kept.get(&page).copied())
                || self.node.is_chosen_only_by_tree(&page)
            {
                continue;
            }
            let held = self.node.page(&page);
            let name = held.as_ref().map(|held| held.page().name().to_string());
            let is_announced = held.is_some() && self.node.is_announced(&page);
            if is_announced {
                announced.extend(name.clone());
            }
            let mut nodes = BTreeSet::new();
            if seeks_hosts {
                nodes.extend(held.iter().flat_map(|held| held.seats().map(|(_, node)| node)));
                nodes.extend(Replica::beacons(&*self.node, &page).iter().map(Beacon::key));
                let invited = inviters.iter().filter(|(to, _)| *to == page && count == 0);
                nodes.extend(invited.map(|(_, inviter)| *inviter));
            }
            let is_away = |node: &PublicKey| *node != self.node.key() && !connected.contains(node);
            let nodes: Vec<_> =
                nodes.into_iter().filter(is_away).take(BEACONS_OF_PAGE_MAX).collect();
            // Two groups of friends that have not met would otherwise stay apart.
            let lacks_peers = count == 0 || !nodes.is_empty();
            if lacks_peers {
                sought.push(name.unwrap_or_else(|| format!("the page {}", page.short())));
            }
            counts.insert(page, count);
            pages.push(PageFacts { page, is_announced, lacks_peers, nodes });
        }
        {
            let mut state = lock(&self.dht.state);
            (state.announced, state.sought) = (announced, sought);
            // Any peer can claim any address, so only peers with a page in common count.
            let members =
                peers.iter().filter(|peer| peer.pages.iter().any(|page| counts.contains_key(page)));
            let first = members
                .filter_map(|peer| Some((*peer.beacon.as_ref()?.addresses().first()?, peer.key)));
            state.peer_addresses = first.filter(|(address, _)| is_global(address)).collect();
            state.is_findable = pages.iter().all(|page| {
                page.is_announced
                    || !page.lacks_peers
                    || kept.get(&page.page) == Some(&StorageReason::Way)
            });
            state.is_isolated = counts.values().any(|count| *count == 0);
        }
        let facts = Facts {
            port: self.public_port(),
            beacon: self.own_beacon().map(|beacon| beacon.expires()),
            lacks_peers: wants_helpers
                && self.introducers().len() < INTRODUCERS_WANTED
                && peers.iter().filter(|peer| peer.outbound).count() < OUTBOUND_WANTED,
            pages,
        };
        Some((facts, counts))
    }

    /// Carries out a task. Returns it if it is an announcement that has failed.
    pub(super) async fn execute_dht_task(self: Arc<Self>, dht: Dht, task: Task) -> Option<Task> {
        let done = timeout(DHT_TASK_TIME, async {
            match task {
                Task::Announce(topic, port) => return dht.announce(topic, port).await,
                Task::Publish => {
                    if let Some(beacon) = self.own_beacon() {
                        dht.publish(&self.node.key, &beacon, clock::now()).await?;
                        self.publish_introducers(&dht).await?;
                    }
                }
                Task::Find(Topic::Page(page)) => self.find_page_peers(&dht, page).await,
                Task::Find(topic) => self.find_reachable_nodes(&dht, topic).await,
                Task::FindBeacon(key) => {
                    if let Some(beacon) = dht.beacon_of(&key, clock::now()).await {
                        self.queue.push_input(Input::Found { beacon, how: PeerSource::Dht });
                    }
                }
            }
            Ok(())
        });
        let outcome = done.await.unwrap_or_else(|_| Err("it took too long".to_owned()));
        tracing::debug!(?task, ?outcome, "the DHT was used");
        (outcome.is_err() && matches!(task, Task::Announce(..) | Task::Publish)).then_some(task)
    }

    /// Searches once for a page and for the newest beacons of its nodes, if this node uses the DHT (D11).
    pub(crate) fn search_dht_for_page(self: &Arc<Self>, page: Id, nodes: &[Beacon]) {
        let Some(dht) = self.dht.joined_dht() else { return };

        let beacons = nodes.iter().map(|beacon| Task::FindBeacon(beacon.key()));
        for task in beacons.chain([Task::Find(Topic::Page(page))]) {
            self.runtime.spawn(self.clone().execute_dht_task(dht.clone(), task));
        }
    }

    /// Offers the nodes that announced a page to the sync engine.
    async fn find_page_peers(&self, dht: &Dht, page: Id) {
        let mut found = 0;
        dht.find(Topic::Page(page), |address| {
            let may_try = found < DHT_TRIED_MAX
                && !self.doorbell.is_backing_off(address, clock::monotonic_now());
            if may_try && self.is_new_address(&address.into()) {
                found += 1;
                self.queue.try_push_closure(move |engine| {
                    engine.on_dht_announcement(&page, address.into());
                });
            }
        })
        .await;
    }

    /// Connects to nodes in a slot that answer a probe. Anyone can announce there, and a probe costs less than a call.
    pub(super) async fn find_reachable_nodes(&self, dht: &Dht, topic: Topic) {
        let mut found = Vec::new();
        let now = clock::monotonic_now();
        dht.find_peers_under_key(topic.key(), JobPriority::Routine, |address| {
            let silent_until = lock(&self.dht.silent).peek(&address).copied();
            let is_new =
                silent_until.is_none_or(|until| until <= now) && self.is_new_address(&address);
            if is_new && found.len() < DHT_TRIED_MAX {
                found.push(address);
            }
        })
        .await;
        let Some(network) = self.network() else { return };
        let answered = &AtomicUsize::new(0);
        let try_one = |address| async move {
            if network.probe_reachability(address, random::bytes()).await {
                // Each connection costs keep-alives, so a few are enough.
                if answered.fetch_add(1, Ordering::Relaxed) < INTRODUCERS_WANTED {
                    self.offer_address_to_engine(address);
                }
            } else {
                lock(&self.dht.silent).put(address, now + DHT_SILENT_ADDRESS_BACKOFF);
            }
        };
        join_all(found.into_iter().map(try_one)).await;
    }

    /// Lets the sync engine connect to an address that the DHT named. False: this node or a peer is there.
    pub(crate) fn offer_address_to_engine(&self, address: SocketAddr) -> bool {
        let is_new = self.is_new_address(&address);
        if is_new {
            self.queue.push_input(Input::FoundAt { address, how: PeerSource::Dht });
        }
        is_new
    }

    /// Whether a peer is connected at an address, or names it as its public address.
    pub(crate) fn has_peer_at(&self, address: &SocketAddr) -> bool {
        let peers = self.network().map(Network::peers);
        let named = self.dht.peer_at(address);
        peers.iter().flatten().any(|peer| peer.address == *address || Some(peer.key) == named)
    }

    fn is_new_address(&self, address: &SocketAddr) -> bool {
        let is_own = self.own_beacon().is_some_and(|own| own.addresses().contains(address));
        !is_own && address.port() >= INTRODUCTION_PORT_MIN && !self.has_peer_at(address)
    }

    /// Connects to the node that a short beacon means, if it is announced in the DHT. TLS proves its key.
    ///
    /// # Errors
    /// An address that is announced and where it does not answer, if there is one.
    pub(crate) async fn connect_by_dht(&self, short: &Short) -> Result<Peer, Option<SocketAddr>> {
        let (Some(dht), Some(me)) = (self.dht.joined_dht(), self.me.upgrade()) else {
            return Err(None);
        };
        let mut calls = JoinSet::new();
        let mut silent = None;
        // Many may claim one id, and only TLS shows which of them has the key.
        let places = Arc::new(Semaphore::new(DHT_TRIED_MAX));
        let short = *short;
        let found = dht.find(Topic::Node(short.id()), |address| {
            silent.get_or_insert(address.into());
            if calls.len() < SHORT_BEACON_DOORBELLS_MAX {
                self.start_rendezvous(DialTarget::from_address(address.into()), true);
            }
            if calls.len() < DHT_CLAIMS_MAX {
                let shared = me.clone();
                let places = places.clone();
                calls.spawn(async move {
                    let _place = places.acquire_owned().await;
                    shared.connect_if_key_matches(address.into(), &short).await
                });
            }
        });
        let _ = timeout(DHT_TASK_TIME, found).await;
        while let Some(called) = calls.join_next().await {
            if let Ok(Some(peer)) = called {
                return Ok(peer);
            }
        }
        let silent = silent.ok_or(None)?;
        self.wait_for_peer(|peer| short.matches(&peer.key), MEETING_CALLBACK_TIMEOUT)
            .await
            .ok_or(Some(silent))
    }

    async fn connect_if_key_matches(&self, address: SocketAddr, short: &Short) -> Option<Peer> {
        let was_there = self.is_connected_at(&address);
        let peer = self.dial(&[address], None, 0).await.ok()?;
        let is_meant = short.matches(&peer.key);
        if !is_meant && !was_there {
            self.network()?.close(&peer.key, "the request was meant for another node");
        }
        is_meant.then_some(peer)
    }

    fn is_connected_at(&self, address: &SocketAddr) -> bool {
        self.connected_peers().iter().any(|peer| peer.address == *address)
    }
}

/// Whether a person uses a page: it is wanted on these terms, or kept for this reason.
fn is_page_in_use(wanted: Option<&LookupTerms>, kept: Option<StorageReason>) -> bool {
    match wanted {
        Some(terms) => terms.is_lasting,
        None => !matches!(
            kept,
            None | Some(
                StorageReason::Asked | StorageReason::Hosted | StorageReason::Demonstration
            )
        ),
    }
}

#[cfg(test)]
mod tests {
    use djdns_page::name::Name;

    use super::*;

    /// D3 refuses: pages that only DNS queries want, and demonstrations.
    #[test]
    fn only_pages_that_a_person_uses_are_looked_for() {
        let chosen = LookupTerms::for_chosen_page(Name::root());
        let queried = LookupTerms::for_query(Name::root());
        assert!(is_page_in_use(Some(&chosen), None));
        assert!(!is_page_in_use(Some(&queried), None) && !is_page_in_use(None, None));
        for (kept, expect) in [
            (StorageReason::Trusted, true),
            (StorageReason::Way, true),
            (StorageReason::Hosted, false),
            (StorageReason::Asked, false),
            (StorageReason::Demonstration, false),
        ] {
            assert_eq!(is_page_in_use(None, Some(kept)), expect, "{kept:?}");
        }
    }
}
