//! Keeps enough copies of the content of chosen pages (C2).

mod share;

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    net::SocketAddr,
    sync::Arc,
    time::Duration,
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
    },
    features::music::{library::Shelf, node::copies::KeptMusic},
    id::Id,
    key::PublicKey,
    limits::*,
    network::PeerLook,
    page::{codec, entry::Rdata, rdata::Track},
    peers::{Peers, Shared, ability::Family, content::download::Download},
    runtime::spawn_blocking,
    store::content::Pin,
    time::Tick,
    util::{backoff::Backoff, collect::CollectTree as _, mutex::lock, sort::Order as _},
};

/// The files that are fetched before the peers are asked again (choice: a few albums).
const COPIES_PER_CHECK: usize = 64;

/// The content of a page that the peers had when they were asked last.
#[derive(Default)]
struct Known {
    peers: BTreeMap<PublicKey, Had>,
    /// The files whose download has failed.
    failed: BTreeSet<Id>,
    /// The number of all copies at the last check, and the pause since then.
    copies: usize,
    pause: Duration,
}

#[derive(Clone)]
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
    /// Checks at intervals whether enough copies exist, and fetches this node's share.
    pub(crate) async fn keep_copies(self: Arc<Self>) {
        let mut known: BTreeMap<Id, Known> = BTreeMap::new();
        loop {
            let node = self.node.clone();
            let Ok((shelf, plan)) =
                spawn_blocking(move || (node.shelf(), node.plan_copies())).await
            else {
                return;
            };
            known.retain(|page, _| plan.iter().any(|music| music.page == *page));
            lock(&self.node.copy_state().coverage).retain(|page, _| known.contains_key(page));

            let mut pause = IDLE_LOOK_INTERVAL;
            for music in plan {
                let known = known.entry(music.page).or_default();
                pause = pause.min(self.keep_page(music, known).await);
            }

            tokio::select! {
                () = sleep(pause) => {}
                // A new peer may have copies, or need some.
                () = self.transfers.copies.notified() => sleep(CONTENT_COPIES_REST).await,
                () = self.next_music_change(&shelf, &known) => {}
            }
        }
    }

    /// Waits until the pages list other music, or this node hosts another page with music.
    async fn next_music_change(&self, before: &Arc<Shelf>, known: &BTreeMap<Id, Known>) {
        loop {
            self.node.copy_state().page_changed.notified().await;
            sleep(CONTENT_COPIES_REST).await;

            let node = self.node.clone();
            let Ok((shelf, hosted)) =
                spawn_blocking(move || (node.shelf(), node.hosted_with_music())).await
            else {
                return;
            };
            if !Arc::ptr_eq(before, &shelf) || hosted.iter().any(|page| !known.contains_key(page)) {
                return;
            }
        }
    }

    /// Returns the time until the page needs another check.
    async fn keep_page(self: &Arc<Self>, music: KeptMusic, known: &mut Known) -> Duration {
        let begun = clock::tick();
        for peer in self.able_peers(Family::Content) {
            if let Some(had) = self.ask_inventory(&peer, music.page, &music.files).await {
                known.peers.insert(peer, had);
            }
        }
        known.peers.retain(|_, had| begun < had.at + CONTENT_GONE);

        let node = self.node.clone();
        let peers = known.peers.clone();
        let Ok(Some(share)) = spawn_blocking(move || share::compute(&node, &music, &peers)).await
        else {
            return CONTENT_COPIES_EVERY;
        };

        let mut missing = share.missing;
        missing.retain(|file| {
            known.peers.values().any(|had| had.at >= begun && had.roots.contains(&file.root))
        });
        if self.fetch_copies(missing, &mut known.failed).await {
            return CONTENT_COPIES_REST;
        }

        // The checks become rare while nothing changes, and stay frequent while a peer is away.
        if mem::replace(&mut known.copies, share.copies) != share.copies {
            known.pause = Duration::ZERO;
        }
        let has_all_peers = known.peers.values().all(|had| had.at >= begun);
        let pause_max = if has_all_peers { CONTENT_GONE / 2 } else { CONTENT_COPIES_EVERY };
        known.pause = Backoff::new(CONTENT_ASKED_EVERY, pause_max).after(known.pause);
        known.pause
    }

    /// Fetches some of the files, and returns whether any has arrived. The files that failed before come last.
    async fn fetch_copies(
        self: &Arc<Self>,
        mut files: Vec<Track>,
        failed: &mut BTreeSet<Id>,
    ) -> bool {
        let wanted: BTreeSet<Id> = files.iter().map(|file| file.content).collect_tree();
        failed.retain(|content| wanted.contains(content));
        files.sort_by_key(|file| failed.contains(&file.content));
        files.truncate(COPIES_PER_CHECK);

        let mut has_fetched = false;
        // The other places stay free for players.
        for batch in files.chunks(CONTENT_FETCHES_MAX / 2) {
            let downloads: Vec<Download> =
                batch.iter().map(|file| self.download(file, Pin::Copy)).collect();
            for download in downloads {
                match download.wait(CONTENT_ASKED_EVERY).await {
                    Ok(()) => has_fetched = true,
                    Err(_) => _ = failed.insert(download.transfer.track.content),
                }
            }
        }
        has_fetched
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
