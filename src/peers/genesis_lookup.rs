//! Asks peers for the genesis of a page, to check a link without downloading the page (P6).
//!
//! The page id is the hash of the genesis, so any peer's answer is a proof.

use std::{
    collections::VecDeque,
    sync::{Arc, mpsc},
    time::Duration,
};

use djdns_base::{id::Id, key::PublicKey, time::Tick};
use djdns_beacon::{Beacon, beacons_of_link};
use djdns_network::PeerLook;
use djdns_os::clock;
use djdns_page::{genesis::Genesis, name::Name, record::PageLink};
use djdns_sync::message::Request;
use tokio::{task::JoinSet, time::timeout};

use super::{PeersContext, PeersService, lock};

/// The longest lookup (choice: a person waits).
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a list waits for new lookups (choice: a few round trips).
const LIST_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause before a list looks for the same page again (choice).
const RETRY_INTERVAL: Duration = Duration::from_secs(60);
/// The lookups that one call starts (choice).
const LOOKUPS_MAX: usize = 8;
/// The connected peers that one lookup asks, besides the nodes that the link names (choice).
const PEERS_MAX: usize = 32;
/// The largest genesis that is read (choice: about 6,000 founders).
const GENESIS_BYTES_MAX: usize = 256 * 1024;
/// The lookups that are remembered (choice).
const REMEMBERED_LOOKUPS_MAX: usize = 1024;

/// Why a page is looked up.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum LookupPurpose {
    /// The user is about to sign the link.
    Signing,
    /// A participant's proposal is shown.
    Proposal,
    /// A stranger's request is shown. That is no reason to connect to its addresses.
    Request,
}

/// The recent lookups, oldest first.
#[derive(Default)]
pub(super) struct GenesisLookups(VecDeque<GenesisLookup>);

struct GenesisLookup {
    page: Id,
    started: Tick,
    name: Option<Name>,
}

impl GenesisLookups {
    fn find(&mut self, page: &Id) -> Option<&mut GenesisLookup> {
        self.0.iter_mut().find(|lookup| lookup.page == *page)
    }

    /// Records a new lookup, unless the name is known or the last lookup is too recent.
    fn try_start_lookup(&mut self, page: Id, purpose: LookupPurpose, now: Tick) -> bool {
        if let Some(last) = self.find(&page) {
            let is_due =
                purpose == LookupPurpose::Signing || now.since(last.started) >= RETRY_INTERVAL;
            if last.name.is_some() || !is_due {
                return false;
            }

            last.started = now;
            return true;
        }

        if self.0.len() == REMEMBERED_LOOKUPS_MAX {
            self.0.pop_front();
        }
        self.0.push_back(GenesisLookup { page, started: now, name: None });
        true
    }
}

impl PeersService {
    /// The name of a real page, if [`PeersService::look_up_page_names`] has found it.
    pub fn cached_page_name(&self, page: &Id) -> Option<Name> {
        lock(&self.shared.genesis_lookups).find(page)?.name.clone()
    }

    /// Looks up the names of the first linked pages, and waits a moment for the results.
    pub fn look_up_page_names(&self, links: Vec<PageLink>, purpose: LookupPurpose) {
        let now = clock::monotonic_now();
        let is_due = |link: &PageLink| {
            lock(&self.shared.genesis_lookups).try_start_lookup(link.page, purpose, now)
        };
        // The channel closes when the last lookup ends.
        let (running, ended) = mpsc::channel::<()>();

        for link in links.into_iter().filter(is_due).take(LOOKUPS_MAX) {
            let hosts = beacons_of_link(&link, &mut self.shared.node.verified_beacons());
            let lookup = self.shared.clone().look_up_page_name(link.page, hosts, purpose);
            let running = running.clone();
            self.shared.runtime.spawn(async move {
                let _ = timeout(LOOKUP_TIMEOUT, lookup).await;
                drop(running);
            });
        }

        drop(running);
        let wait = if purpose == LookupPurpose::Signing { LOOKUP_TIMEOUT } else { LIST_TIMEOUT };
        let _ = ended.recv_timeout(wait);
    }
}

impl PeersContext {
    async fn look_up_page_name(
        self: Arc<Self>,
        page: Id,
        hosts: Vec<Beacon>,
        purpose: LookupPurpose,
    ) {
        let mut requests = JoinSet::new();

        let connected = self.connected_peers().into_iter();
        let others = connected.filter(|peer| hosts.iter().all(|host| host.key() != peer.key));
        for peer in others.take(PEERS_MAX) {
            let shared = self.clone();
            requests.spawn(async move {
                if !shared.find_out_if_known(&peer.key, page, LOOKUP_TIMEOUT).await {
                    return None;
                }
                shared.request_page_name(peer.key, page).await
            });
        }

        // The link names these nodes, so they may get its id (N21).
        for host in hosts {
            let shared = self.clone();
            requests.spawn(async move {
                let key = host.key();
                if purpose != LookupPurpose::Request {
                    // A host behind a router may call back instead.
                    tokio::select! {
                        true = shared.clone().try_connect_in_background(key, Some(host)) => {}
                        _ = shared.wait_for_peer(|peer: &PeerLook| peer.key == key, LOOKUP_TIMEOUT) => {}
                    }
                }
                shared.request_page_name(key, page).await
            });
        }

        while let Some(result) = requests.join_next().await {
            if let Ok(Some(name)) = result
                && let Some(lookup) = lock(&self.genesis_lookups).find(&page)
            {
                lookup.name = Some(name);
                return;
            }
        }
    }

    async fn request_page_name(self: Arc<Self>, peer: PublicKey, page: Id) -> Option<Name> {
        let request = Request::Genesis(page);
        let answer =
            self.network()?.ask(&peer, request.encode(), GENESIS_BYTES_MAX, LOOKUP_TIMEOUT).await;

        let item = request.read_items(&answer.ok()?).ok()?.pop()?;
        let genesis = Genesis::decode(&item.0).ok()?;
        if genesis.id() != page || genesis.raw().demonstration {
            return None;
        }

        Some(genesis.raw().name.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::{LookupPurpose::*, *};

    #[test]
    fn lists_repeat_a_lookup_once_a_minute() {
        let mut lookups = GenesisLookups::default();

        assert!(lookups.try_start_lookup(Id::ZERO, Request, Tick(0)));
        assert!(!lookups.try_start_lookup(Id::ZERO, Proposal, Tick(1)));
        assert!(lookups.try_start_lookup(Id::ZERO, Signing, Tick(2)));
        assert!(lookups.try_start_lookup(Id::ZERO, Request, Tick(2) + RETRY_INTERVAL));
    }

    #[test]
    fn old_lookups_are_forgotten() {
        let mut lookups = GenesisLookups::default();
        for number in 0..=REMEMBERED_LOOKUPS_MAX {
            lookups.try_start_lookup(Id::hash(&[number.to_string().as_bytes()]), Request, Tick(0));
        }

        assert_eq!(lookups.0.len(), REMEMBERED_LOOKUPS_MAX);
    }
}
