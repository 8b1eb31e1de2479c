//! Connects to nodes that may have a content which no connected peer sends (C3).
//!
//! These are the hosts of the pages that list the content, and the nodes that follow those pages according to the peers. Without
//! this search a node with enough peers would never call them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use djdns_base::{id::Id, key::PublicKey, util::backoff::Backoff};
use djdns_beacon::Beacon;
use djdns_node::petitions::hosts::hosts;
use djdns_os::{clock, runtime::spawn_blocking};
use djdns_sync::{Replica, limits::*, message::Request};
use tokio::{task::JoinSet, time::sleep};

use super::{PeersContext, hooks, lock};
use crate::limits::*;

/// Nodes that may have a content, with their beacons.
type ContentHolders = Vec<(PublicKey, Option<Beacon>)>;

impl PeersContext {
    /// Calls more nodes whenever a transfer has not advanced. `advance`: the pieces that are here, once a peer has the content.
    pub async fn dial_holders_while_stalled(
        self: &Arc<Self>,
        content: Id,
        advance: impl Fn() -> Option<u32>,
    ) -> std::convert::Infallible {
        let mut before = None;
        let mut called = BTreeSet::new();
        let mut pause = Duration::ZERO;
        sleep(INTRODUCTION_AFTER).await;
        loop {
            let now = advance();
            if now != std::mem::replace(&mut before, now) {
                pause = Duration::ZERO;
            } else if !self.dial_more_holders(content, &mut called).await {
                // All have been called. The next round begins later.
                called.clear();
                pause =
                    Backoff::new(CONTENT_ASKED_EVERY, HOLDER_SEARCH_PAUSE_MAX).next_delay(pause);
                sleep(pause).await;
            }
            sleep(CONTENT_ASKED_EVERY).await;
        }
    }

    /// Calls some nodes that were not `called` yet. False: there are none.
    async fn dial_more_holders(
        self: &Arc<Self>,
        content: Id,
        called: &mut BTreeSet<PublicKey>,
    ) -> bool {
        let shared = self.clone();
        let (mut holders, sources) =
            spawn_blocking(move || shared.hosts_for_content(&content)).await.unwrap_or_default();
        holders.extend(self.request_page_followers(sources).await);
        let connected = self.connected_peers();
        let is_worth = |key: &PublicKey| {
            *key != self.node.key()
                && connected.iter().all(|look| look.key != *key)
                && !lock(&self.liars).contains(key)
        };
        let count = called.len();
        let new = holders.into_iter().filter(|(key, _)| is_worth(key) && called.insert(*key));
        for (key, beacon) in new.take(HOLDER_PARALLEL_CALLS) {
            self.runtime.spawn(self.clone().connect_by_key(key, beacon, 0));
        }
        called.len() > count && called.len() < BOOK_HEARD_MAX
    }

    /// The hosts of the pages that list a content or the manifest of a site, and some peers that follow each of these pages.
    fn hosts_for_content(&self, content: &Id) -> (ContentHolders, Vec<(PublicKey, Id)>) {
        let pages = hooks::pages_listing_content(&self.node, content);
        let reports = self.query_engine(PEERS_LOOK_PATIENCE, |engine| engine.peers());
        let mut holders = Vec::new();
        let mut sources = Vec::new();
        for held in pages.iter().take(HOLDER_SEARCH_SOURCES) {
            let id = held.page().id();
            let beacons = Replica::beacons(&*self.node, &id).into_iter();
            let mut beacons: BTreeMap<_, _> =
                beacons.map(|beacon| (beacon.key(), beacon)).collect();
            holders.extend(hosts(held).into_iter().map(|key| (key, beacons.remove(&key))));
            let following = reports.iter().flatten().filter(|report| report.pages.contains(&id));
            sources.extend(following.take(HOLDER_SEARCH_SOURCES).map(|report| (report.key, id)));
        }
        (holders, sources)
    }

    /// Asks each of these peers for the nodes that follow a page (D5).
    async fn request_page_followers(&self, sources: Vec<(PublicKey, Id)>) -> ContentHolders {
        let Some(network) = self.network() else { return Vec::new() };
        let mut asking = JoinSet::new();
        for (peer, page) in sources {
            let network = network.clone();
            let request = Request::Peers(page);
            asking.spawn(async move {
                let bytes = request.encode();
                let most = request.answer_bytes_max();
                let answer = network.ask(&peer, bytes, most, INTRODUCTION_PATIENCE).await.ok()?;
                request.read_items(&answer).ok()
            });
        }
        let items = asking.join_all().await.into_iter().flatten().flatten();
        let beacons = items.filter_map(|item| Beacon::admit(&item.0).ok());
        let valid = beacons.filter(|beacon| !beacon.is_expired(clock::now()));
        valid.map(|beacon| (beacon.key(), Some(beacon))).collect()
    }
}
