//! Keeps enough copies of the content of chosen pages (C2).
//!
//! When a machine has been offline for five minutes, the other keepers make new copies of its files.

pub(crate) mod share;

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    net::SocketAddr,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use djdns_base::{
    id::Id,
    key::PublicKey,
    time::Tick,
    util::{backoff::Backoff, mutex::lock, sort::CompactSort},
};
use djdns_content::{
    claims,
    claims::{ClaimsResponse, FileClaim},
    limits::*,
    message::{Inventory, InventoryOf, Request},
    pieces::Pieces,
    replicas::share::{COPIES_PER_CHECK, ReplicaHolder},
};
use djdns_network::PeerLook;
use djdns_os::{clock, runtime::spawn_blocking};
use djdns_page::{codec, entry::Rdata, rdata::Track};
use djdns_peers::{PeersContext, PeersService, content::download::DownloadHandle, limits::*};
use djdns_store::content::Pin;
use futures_util::{StreamExt, stream};
use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};

use crate::{
    library::Shelf,
    limits::*,
    node::{
        copies::{PageMusicReplicas, all_pages_with_music, plan_copies, replication_state},
        hosted_pages_with_music, load_shelf,
    },
};

/// The peers that are asked for their claims at a time (choice: the hosts of a large club).
const CONCURRENT_QUERIES_MAX: usize = 16;

/// The copies that are fetched at a time (choice: small files need several to fill a line).
const CONCURRENT_COPIES_MAX: usize = 4;

/// The content of a page that the peers had when they were asked last.
#[derive(Default)]
struct PeerInventoryCache {
    /// Each peer, with the time of its last response.
    peers: BTreeMap<PublicKey, (Tick, ReplicaHolder)>,
    /// The files whose download has failed.
    failed: BTreeSet<Id>,
    /// The number of all copies at the last check, and the pause since then.
    copies: usize,
    pause: Duration,
}

/// The connected peers, their addresses, and how many of these tracks each has. A peer is asked only about the pages that it knows.
pub(crate) async fn available(
    service: &PeersService,
    tracks: Vec<Track>,
) -> Vec<(PublicKey, SocketAddr, usize)> {
    let node = service.shared.node.clone();
    let pages = spawn_blocking(move || all_pages_with_music(&node)).await.unwrap_or_default();
    let peers = service.shared.connected_peers();
    let wanted: BTreeSet<Id> = tracks.iter().map(|track| track.root).collect();
    let mut asking = JoinSet::new();
    for PeerLook { key, address, .. } in peers {
        let shared = service.shared.clone();
        let known = pages.iter().filter(|music| shared.may_know_any(&key, &[music.page]));
        let roots = known.flat_map(|music| &music.files).map(|file| file.root);
        let roots: Vec<Id> = roots.filter(|root| wanted.contains(root)).collect();
        // The runtime of the peers drives their connections.
        asking.spawn_on(
            async move {
                let asked = timeout(CONTENT_ASKED_EVERY, count_peer_files(&shared, key, &roots));
                (key, address, asked.await.ok().flatten().unwrap_or(0))
            },
            &service.shared.runtime,
        );
    }
    let mut all = asking.join_all().await;
    all.sort_compact();
    all
}

/// Asks the peers that know one of these pages which of these files they keep, and waits a few seconds for their responses.
pub(crate) fn query_file_keepers(
    peers: &PeersService,
    roots: &[Id],
    pages: &[Id],
) -> Vec<ReplicaHolder> {
    peers.shared.runtime.block_on(collect_copy_claims(
        &peers.shared,
        peers.shared.content_peers(pages),
        Id::ZERO,
        roots,
        CONTENT_ASKED_EVERY,
    ))
}

/// Checks at intervals whether enough copies exist, and fetches this node's share.
pub(crate) async fn run_music_replication(peers: Arc<PeersContext>) {
    let mut known: BTreeMap<Id, PeerInventoryCache> = BTreeMap::new();
    loop {
        let revision = replication_state(&peers.node).revision.load(Ordering::Relaxed);
        let node = peers.node.clone();
        let Ok((shelf, plan)) =
            spawn_blocking(move || (load_shelf(&node), plan_copies(&node))).await
        else {
            return;
        };
        known.retain(|page, _| plan.iter().any(|music| music.page == *page));
        lock(&replication_state(&peers.node).coverage).retain(|page, _| known.contains_key(page));

        let mut pause = IDLE_POLL_INTERVAL;
        for music in plan {
            let known = known.entry(music.page).or_default();
            pause = pause.min(replicate_page_music(&peers, music, known, revision).await);
        }

        tokio::select! {
            () = sleep(pause) => {}
            // A peer that came or left changes which copies are needed.
            () = peers.transfers.copies.notified() => sleep(CONTENT_COPIES_REST).await,
            () = wait_for_music_change(&peers, &shelf, &known) => {}
        }
    }
}

/// Waits until the pages list other music, or this node hosts another page with music.
async fn wait_for_music_change(
    peers: &PeersContext,
    before: &Arc<Shelf>,
    known: &BTreeMap<Id, PeerInventoryCache>,
) {
    loop {
        replication_state(&peers.node).page_changed.notified().await;
        sleep(CONTENT_COPIES_REST).await;

        let node = peers.node.clone();
        let Ok((shelf, hosted)) =
            spawn_blocking(move || (load_shelf(&node), hosted_pages_with_music(&node))).await
        else {
            return;
        };
        if !Arc::ptr_eq(before, &shelf) || hosted.iter().any(|page| !known.contains_key(page)) {
            return;
        }
    }
}

/// Whether the user has changed what this node keeps since a plan was made.
fn is_copy_plan_outdated(peers: &PeersContext, revision: usize) -> bool {
    replication_state(&peers.node).revision.load(Ordering::Relaxed) != revision
}

/// Returns the time until the page needs another check.
async fn replicate_page_music(
    shared: &Arc<PeersContext>,
    music: PageMusicReplicas,
    known: &mut PeerInventoryCache,
    revision: usize,
) -> Duration {
    let begun = clock::monotonic_now();
    let roots: Vec<Id> = music.files.iter().map(|file| file.root).collect();
    known.peers.retain(|_, (at, _)| begun < *at + CONTENT_GONE);
    known.peers.values_mut().for_each(|(_, peer)| peer.is_online = false);
    let peers = shared.content_peers(&[music.page]);
    for peer in collect_copy_claims(shared, peers, music.page, &roots, CONTENT_PATIENCE).await {
        known.peers.insert(peer.key, (begun, peer));
    }
    if is_copy_plan_outdated(shared, revision) {
        return CONTENT_COPIES_REST;
    }

    let node = shared.node.clone();
    let peers: Vec<ReplicaHolder> = known.peers.values().map(|(_, peer)| peer.clone()).collect();
    let Ok(Some(share)) =
        spawn_blocking(move || share::apply_replication_rule(&node, &music, peers)).await
    else {
        return CONTENT_COPIES_EVERY;
    };
    if fetch_copies(shared, share.files, &mut known.failed, revision).await {
        return CONTENT_COPIES_REST;
    }

    // The checks become rare while nothing changes, and stay frequent while a peer is away.
    if mem::replace(&mut known.copies, share.copies) != share.copies {
        known.pause = Duration::ZERO;
    }
    let has_all_peers = known.peers.values().all(|(_, peer)| peer.is_online);
    let pause_max = if has_all_peers { CONTENT_GONE / 2 } else { CONTENT_COPIES_EVERY };
    known.pause = Backoff::new(CONTENT_ASKED_EVERY, pause_max).next_delay(known.pause);
    known.pause
}

/// Fetches some of the files, and returns whether any has arrived. The files that failed before come last.
async fn fetch_copies(
    peers: &Arc<PeersContext>,
    mut files: Vec<Track>,
    failed: &mut BTreeSet<Id>,
    revision: usize,
) -> bool {
    let wanted: BTreeSet<Id> = files.iter().map(|file| file.content).collect();
    failed.retain(|content| wanted.contains(content));
    files.sort_compact_by_key(|file| failed.contains(&file.content));
    files.truncate(COPIES_PER_CHECK);

    let mut has_fetched = false;
    for batch in files.chunks(CONCURRENT_COPIES_MAX) {
        if is_copy_plan_outdated(peers, revision) {
            break;
        }
        let downloads: Vec<DownloadHandle> =
            batch.iter().map(|file| peers.start_or_join_download(file, Pin::Copy)).collect();
        for download in downloads {
            match download.wait_until_stored(CONTENT_ASKED_EVERY).await {
                Ok(()) => has_fetched = true,
                Err(_) => _ = failed.insert(download.transfer.track.content),
            }
        }
    }
    has_fetched
}

/// The claims of the peers that respond within `time_limit`.
async fn collect_copy_claims(
    context: &Arc<PeersContext>,
    peers: Vec<PublicKey>,
    page: Id,
    roots: &[Id],
    time_limit: Duration,
) -> Vec<ReplicaHolder> {
    let roots: Arc<[Id]> = roots.into();
    let shared = context.clone();
    let ask = move |peer: PublicKey| {
        let asker = shared.clone();
        let roots = roots.clone();
        shared.runtime.spawn(async move {
            let asked = request_copy_claims(&asker, peer, page, &roots);
            timeout(time_limit, asked).await.ok().flatten()
        })
    };

    let mut responses = stream::iter(peers).map(ask).buffer_unordered(CONCURRENT_QUERIES_MAX);
    let mut keepers = Vec::new();
    while let Some(response) = responses.next().await {
        keepers.extend(response.ok().flatten());
    }
    keepers
}

/// Asks a peer which of these files it keeps. `None` without a valid response.
async fn request_copy_claims(
    peers: &PeersContext,
    peer: PublicKey,
    page: Id,
    roots: &[Id],
) -> Option<ReplicaHolder> {
    let mut keeper = ReplicaHolder::new(peer, 0);
    for part in roots.chunks(CONTENT_INVENTORY_MAX) {
        let request = claims::encode_request(inventory_request(page, part));
        let most = claims::RESPONSE_BYTES_MAX;
        let bytes = peers.ask_peer(&peer, request, most, CONTENT_PATIENCE).await?;
        let response: ClaimsResponse = codec::decode(&bytes, most).ok()?;
        if response.claims.0.len() != part.len() {
            return None;
        }

        keeper.copies = response.copies as usize;
        keeper.room = response.room;
        let all = part.iter().zip(&response.claims.0);
        let all = all.map(|(root, octet)| (*root, FileClaim::from_octet(*octet)));
        keeper.claims.extend(all.filter(|(_, claim)| *claim != FileClaim::Absent));
    }
    Some(keeper)
}

/// Asks a peer how many of these files it has, whether it keeps them or not.
async fn count_peer_files(peers: &PeersContext, peer: PublicKey, roots: &[Id]) -> Option<usize> {
    let mut count = 0;
    for part in roots.chunks(CONTENT_INVENTORY_MAX) {
        let request = Request::Inventory(inventory_request(Id::ZERO, part));
        let answer = peers.send_content_request(&peer, &request).await?;
        let answer: Inventory = codec::decode(&answer, request.answer_bytes_max()).ok()?;
        let held = Pieces::read(&answer.held.0, part.len() as u32)?;
        count += (0..part.len() as u32).filter(|position| held.has(*position)).count();
    }
    Some(count)
}

fn inventory_request(page: Id, roots: &[Id]) -> InventoryOf {
    InventoryOf { page, roots: Rdata(roots.iter().flat_map(claims::root_prefix).collect()) }
}
