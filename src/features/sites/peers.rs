//! Fetches the parts of sites from peers (W1). A part is a content of one piece, so it is requested as in C3.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, atomic::Ordering},
    time::Duration,
};

use djdns_api::features::sites::MissingPart;
use djdns_base::{id::Id, key::PublicKey, time::Tick, util::mutex::lock};
use djdns_content::{
    limits::*,
    message::{HeldPieces, HoldingOf, PieceAnswer, PieceOf, Request},
};
use djdns_os::{
    clock,
    runtime::{AbortOnDropTask, spawn_blocking},
};
use djdns_page::codec;
use djdns_peers::{PeersContext, PeersService};
use futures_util::{
    StreamExt,
    stream::{self, FuturesUnordered},
};
use tokio::time::{sleep, timeout};

use super::{
    SitePart,
    limits::{
        SITE_CONCURRENT_SOURCES_MAX, SITE_SOURCE_RETRY_DELAY, SITE_SOURCE_REUSE_WINDOW,
        SITE_SOURCE_TIMEOUT,
    },
};
use crate::node::listed_sites;

/// The state that the fetches of parts share.
#[derive(Default)]
pub(crate) struct PartSources {
    /// The peer that sent the last part, and when.
    last: Mutex<Option<(PublicKey, Tick)>>,
    /// The sites for which hosts are being called, by the roots of their manifests.
    sought: Mutex<BTreeSet<Id>>,
}

/// Fetches and verifies a part of the site whose manifest has the root `site`. Works on any runtime.
///
/// # Errors
/// Why no peer sent it within [`SITE_SOURCE_TIMEOUT`].
pub(crate) async fn fetch_site_part(
    peers: &PeersService,
    site: Id,
    part: SitePart,
) -> Result<Vec<u8>, MissingPart> {
    let mut fetch = AbortOnDropTask(peers.shared.runtime.spawn(search_site_part(
        peers.shared.clone(),
        site,
        part,
    )));
    (&mut fetch.0).await.unwrap_or(Err(MissingPart::Stopping))
}

/// Waits until a node connects.
pub(crate) async fn wait_for_new_peer(peers: &PeersService) {
    peers.shared.introductions.wait_for_next_connection().await;
}

async fn search_site_part(
    peers: Arc<PeersContext>,
    site: Id,
    part: SitePart,
) -> Result<Vec<u8>, MissingPart> {
    let wait = peers.transfers.download_throttle_delay(part.size.into(), clock::monotonic_now());
    if !wait.is_zero() {
        sleep(wait).await;
    }

    // A response may trickle for long, so a further attempt joins it from time to time.
    let excluded = Mutex::default();
    let node = peers.node.clone();
    let versions = spawn_blocking(move || listed_sites(&node)).await.unwrap_or_default();
    let versions = versions.iter().filter(|version| version.record.root == site);
    let listing: Vec<Id> = versions.map(|version| version.page).collect();
    let mut attempts = FuturesUnordered::new();
    attempts.push(try_peers_for_part(&peers, site, &listing, part, &excluded));
    loop {
        match timeout(CONTENT_PATIENCE, attempts.next()).await {
            Ok(Some(result)) if result.is_ok() || attempts.is_empty() => return result,
            Ok(_) => {}
            Err(_) => attempts.push(try_peers_for_part(&peers, site, &listing, part, &excluded)),
        }
    }
}

/// Fetches a part from one peer after the other. `excluded` has the peers that are sending it, or have sent false bytes.
async fn try_peers_for_part(
    shared: &Arc<PeersContext>,
    site: Id,
    listing: &[Id],
    part: SitePart,
    excluded: &Mutex<BTreeSet<PublicKey>>,
) -> Result<Vec<u8>, MissingPart> {
    let last = lock(&shared.extensions.get_or_default::<PartSources>().last)
        .filter(|(_, at)| clock::monotonic_now().since(*at) < SITE_SOURCE_REUSE_WINDOW);
    if let Some((peer, _)) = last
        && shared.may_request_content(&peer, listing)
        && let Some(bytes) = fetch_part_from_peer(shared, peer, part, excluded).await
    {
        return Ok(bytes);
    }
    let begun = clock::monotonic_now();
    loop {
        let mut sources = shared.transfers.sources.subscribe();
        let mut peers = shared.content_peers(listing);
        let connected = peers.len();
        peers.retain(|peer| !lock(excluded).contains(peer));
        if let Some(bytes) = fetch_part_from_any_peer(shared, peers, part, excluded).await {
            return Ok(bytes);
        }
        if clock::monotonic_now().since(begun) >= SITE_SOURCE_TIMEOUT {
            return Err(MissingPart::NoSource { connected });
        }
        dial_site_hosts(shared, site);
        // A new peer may have it, or a peer may be fetching it too.
        let _ = timeout(SITE_SOURCE_RETRY_DELAY, sources.changed()).await;
    }
}

/// Asks peers whether they have a part, and fetches it from the first peer that does.
async fn fetch_part_from_any_peer(
    context: &Arc<PeersContext>,
    peers: Vec<PublicKey>,
    part: SitePart,
    excluded: &Mutex<BTreeSet<PublicKey>>,
) -> Option<Vec<u8>> {
    // Each request has a task, so that a peer can say that it does not understand it.
    let ask = |peer: PublicKey| {
        let shared = context.clone();
        context.runtime.spawn(async move {
            let request = Request::Holding(HoldingOf { root: part.root, hashes: false });
            let bytes = shared.send_content_request(&peer, &request).await?;
            let holding: HeldPieces = codec::decode(&bytes, bytes.len()).ok()?;
            (holding.size == u64::from(part.size) && holding.pieces()?.has(0)).then_some(peer)
        })
    };
    let mut responses = stream::iter(peers).map(ask).buffer_unordered(SITE_CONCURRENT_SOURCES_MAX);
    let begun = clock::monotonic_now();
    while let Ok(Some(response)) =
        timeout(CONTENT_LATE.saturating_sub(clock::monotonic_now().since(begun)), responses.next())
            .await
    {
        if let Ok(Some(peer)) = response
            && let Some(bytes) = fetch_part_from_peer(context, peer, part, excluded).await
        {
            return Some(bytes);
        }
    }
    None
}

/// Requests a part from one peer, which is excluded meanwhile. A peer that sends false bytes stays excluded.
async fn fetch_part_from_peer(
    peers: &PeersContext,
    peer: PublicKey,
    part: SitePart,
    excluded: &Mutex<BTreeSet<PublicKey>>,
) -> Option<Vec<u8>> {
    if !lock(excluded).insert(peer) {
        return None;
    }
    let Some(bytes) = request_part(peers, &peer, part).await else {
        lock(excluded).remove(&peer);
        return None;
    };

    peers.transfers.counts.downloaded.fetch_add(bytes.len() as u64, Ordering::Relaxed);
    let verified =
        spawn_blocking(move || part.matches_bytes(&bytes).then_some(bytes)).await.ok()?;
    *lock(&peers.extensions.get_or_default::<PartSources>().last) =
        verified.is_some().then(|| (peer, clock::monotonic_now()));
    if verified.is_none() {
        tracing::warn!(%peer, part = %part.root.short(), "a peer sent an invalid part of a site");
    }
    verified
}

/// The unverified bytes of a part. A busy peer is asked again.
async fn request_part(peers: &PeersContext, peer: &PublicKey, part: SitePart) -> Option<Vec<u8>> {
    let request = Request::Piece(PieceOf { root: part.root, piece: 0, count: 1 });
    let begun = clock::monotonic_now();
    loop {
        match PieceAnswer::decode(peers.send_content_request(peer, &request).await?)? {
            PieceAnswer::Bytes(bytes) => return Some(bytes),
            PieceAnswer::Later(wait) if clock::monotonic_now().since(begun) < CONTENT_PATIENCE => {
                sleep(Duration::from_millis(wait.into()).clamp(CONTENT_FAST, CONTENT_REST)).await;
            }
            _ => return None,
        }
    }
}

/// Connects to nodes that may have a site for a while, unless that is being done.
fn dial_site_hosts(peers: &Arc<PeersContext>, site: Id) {
    if lock(&peers.extensions.get_or_default::<PartSources>().sought).insert(site) {
        let shared = peers.clone();
        peers.runtime.spawn(async move {
            let _ = timeout(SITE_SOURCE_TIMEOUT, shared.dial_holders_while_stalled(site, || None))
                .await;
            lock(&shared.extensions.get_or_default::<PartSources>().sought).remove(&site);
        });
    }
}
