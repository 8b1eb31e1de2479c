//! Keeps enough copies of the content of chosen pages (C2).

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::Arc,
};

use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};

use crate::{
    clock,
    content::{
        message::{Inventory, InventoryOf, Request},
        pieces::Pieces,
        replicas::{self, Item, Keep},
    },
    id::Id,
    key::PublicKey,
    limits::*,
    network::PeerLook,
    page::{codec, entry::Rdata, rdata::Track},
    peers::{Peers, Shared, ability::Family},
    runtime::spawn_blocking,
    store::content::Pin,
    time::Tick,
    util::{collect::CollectTree as _, sort::Order as _},
};

/// The content of a page that the peers had when they were asked last.
#[derive(Default)]
struct Known {
    peers: BTreeMap<PublicKey, Had>,
}

struct Had {
    at: Tick,
    keeps: bool,
    roots: BTreeSet<Id>,
}

impl Peers {
    /// The connected peers, their addresses, and how many of these tracks each has.
    pub async fn available(&self, tracks: Vec<Track>) -> Vec<(PublicKey, SocketAddr, usize)> {
        let peers = self.shared.connected_peers();
        let (able, tracks) = (self.shared.able_peers(Family::Content), Arc::new(tracks));
        let mut asking = JoinSet::new();
        for PeerLook { key, address, .. } in peers {
            let (shared, tracks, is_able) =
                (self.shared.clone(), tracks.clone(), able.contains(&key));
            // The runtime of the peers drives their connections.
            asking.spawn_on(
                async move {
                    let asked =
                        timeout(CONTENT_ASKED_EVERY, shared.ask_inventory(&key, Id::ZERO, &tracks));
                    let had = if is_able { asked.await.ok().flatten() } else { None };
                    (key, address, had.map_or(0, |had| had.roots.len()))
                },
                &self.shared.runtime,
            );
        }
        let mut all = asking.join_all().await;
        all.order();
        all
    }
}

impl Shared {
    /// Looks at intervals whether enough copies exist, and fetches those that this node should have.
    pub(crate) async fn keep_copies(self: Arc<Self>) {
        let mut known: BTreeMap<Id, Known> = BTreeMap::new();
        loop {
            let keeps = self.node.keeps();
            let is_idle = keeps.as_ref().is_ok_and(BTreeMap::is_empty);
            let keeps = keeps.unwrap_or_default();
            known.retain(|page, _| keeps.contains_key(page));
            for (page, keep) in keeps {
                self.keep_page(page, keep, known.entry(page).or_default()).await;
            }
            // A new peer may have copies, or need some.
            let pause = if is_idle { IDLE_LOOK_INTERVAL } else { CONTENT_COPIES_EVERY };
            let _ = timeout(pause, self.transfers.copies.notified()).await;
            sleep(CONTENT_COPIES_REST).await;
        }
    }

    async fn keep_page(self: &Arc<Self>, page: Id, keep: Keep, known: &mut Known) {
        let shared = self.clone();
        let listed = spawn_blocking(move || {
            let name = shared.node.page(&page)?.page().name().clone();
            // The first call reads the folder of the store.
            let _ = shared.node.content();
            let shelf = shared.node.shelf();
            let of_page = shelf.all().iter().filter(|listed| listed.page == name);
            Some(of_page.map(|listed| listed.track.clone()).collect::<Vec<Track>>())
        });
        let Ok(Some(tracks)) = listed.await else { return };
        for peer in self.able_peers(Family::Content) {
            if let Some(had) = self.ask_inventory(&peer, page, &tracks).await {
                known.peers.insert(peer, had);
            }
        }
        let now = clock::tick();
        known.peers.retain(|_, had| now < had.at + CONTENT_GONE);
        let keepers =
            known.peers.iter().filter(|(_, had)| had.keeps).map(|(key, _)| *key).collect_tree();
        let Ok(store) = self.node.content() else { return };
        let items = tracks.iter().map(|track| Item {
            root: track.root,
            size: track.size,
            holders: known
                .peers
                .iter()
                .filter(|(_, had)| had.roots.contains(&track.root))
                .map(|(key, _)| *key)
                .collect_tree(),
            is_here: store.get(&track.content).is_some(),
        });
        let items: Vec<Item> = items.collect();
        let missing = replicas::missing(&self.node.key(), keep, &items, &keepers);
        let missing: BTreeSet<Id> = missing.iter().map(|item| item.root).collect_tree();
        for track in tracks.iter().filter(|track| missing.contains(&track.root)) {
            self.fetch_content(track, Pin::Copy);
        }
    }

    /// Asks a peer which of these contents it has.
    async fn ask_inventory(&self, peer: &PublicKey, page: Id, tracks: &[Track]) -> Option<Had> {
        let mut had = Had { at: clock::tick(), keeps: false, roots: BTreeSet::new() };
        for part in tracks.chunks(CONTENT_INVENTORY_MAX) {
            let roots = part.iter().flat_map(|track| track.root.as_bytes()[..8].to_vec()).collect();
            let request = Request::Inventory(InventoryOf { page, roots: Rdata(roots) });
            let answer = self.ask_content(peer, &request).await?;
            let answer: Inventory = codec::decode(&answer, request.answer_bytes_max()).ok()?;
            let held = Pieces::read(&answer.held.0, part.len() as u32)?;
            had.keeps = answer.keeps;
            let here = part.iter().enumerate().filter(|(n, _)| held.has(*n as u32));
            had.roots.extend(here.map(|(_, track)| track.root));
        }
        Some(had)
    }
}
