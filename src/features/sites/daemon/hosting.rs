//! Follows the pages: frees the disk space of old versions, and fetches the sites of hosted pages in advance (W1).
//!
//! Both tasks wait for events. Only a site that is still incomplete is retried by a timer.

use std::{
    collections::{BTreeSet, HashMap},
    future::pending,
    sync::Arc,
    time::Duration,
};

use djdns_api::{
    features::sites::{MissingPart, SiteError},
    problem::{Problem, ProblemKind},
};
use djdns_base::{
    id::Id,
    util::{backoff::Backoff, mutex::lock, sort::CompactSort},
};
use djdns_content::scheduler::Urgency;
use djdns_os::{
    clock,
    runtime::{Spawner, spawn_blocking},
};
use djdns_page::rdata::SiteRecord;
use djdns_peers::limits::*;
use futures_util::{StreamExt, stream};
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};

use super::SiteManager;
use crate::{
    SitePart,
    limits::{
        SITE_CLEANUP_INTERVAL_MAX, SITE_CLEANUP_INTERVAL_MIN, SITE_CONCURRENT_VERSIONS_MAX,
        SITE_PARTS_AHEAD, SITE_RETRY_DELAY_MAX, SITE_VERSIONS_MAX,
    },
    node::{
        listed_sites, site_store, update_site_retention, wait_for_site_change, wait_for_site_damage,
    },
    peers::wait_for_new_peer,
    retention::ListedVersion,
};

/// Starts both tasks.
pub(super) fn start_hosting_tasks(runtime: &Spawner, sites: &Arc<SiteManager>) {
    let (sender, hosted) = watch::channel(Vec::new());
    runtime.spawn(watch_page_changes(sites.clone(), sender));
    runtime.spawn(prefetch_hosted_sites(sites.clone(), hosted));
}

/// The served sites that this node hosts, and could not fetch completely.
pub(crate) fn collect_problems(sites: &SiteManager) -> Vec<Problem> {
    let node = &sites.parts.node;
    let failures = lock(&sites.failures).clone();
    // Listing the sites searches the pages.
    if failures.is_empty() {
        return Vec::new();
    }
    let store = site_store(node);
    let is_complete = |record: &SiteRecord| {
        store
            .read_manifest(record)
            .is_some_and(|manifest| manifest.parts().all(|part| store.has(part)))
    };
    let problem = |listed: &ListedVersion| {
        let error = failures.get(&listed.record)?.clone();
        let site = listed.owner.at(node.page(&listed.page)?.page().name()).ok()?;
        Some(match error {
            // Publishing the same folder again completes a site before the next attempt.
            SiteError::Unavailable(_) if is_complete(&listed.record) => return None,
            SiteError::Unavailable(reason) => {
                Problem::new(ProblemKind::SiteIncomplete { site, reason })
            }
            SiteError::Invalid(reason) => Problem::new(ProblemKind::SiteInvalid { site, reason }),
        })
    };
    let listed = listed_sites(node);
    listed
        .iter()
        .filter(|version| version.is_hosted && version.proposal.is_none())
        .filter_map(problem)
        .collect()
}

async fn watch_page_changes(sites: Arc<SiteManager>, hosted: watch::Sender<Vec<SiteRecord>>) {
    let node = &sites.parts.node;
    loop {
        let earlier = lock(&sites.previews).proposed_labels();
        let tidying = node.clone();
        let begun = clock::monotonic_now();
        let planned = spawn_blocking(move || {
            let plan = update_site_retention(&tidying);
            let proposed = plan.proposed.iter().take(SITE_VERSIONS_MAX);
            let proposed: HashMap<_, _> =
                proposed.map(|record| (record.preview_label(), *record)).collect();
            (plan, proposed)
        });
        let Ok((plan, open)) = planned.await else { return };
        lock(&sites.previews).replace_proposed(&earlier, open);
        hosted.send_if_modified(|hosted| {
            let is_new = *hosted != plan.hosted;
            *hosted = plan.hosted;
            is_new
        });
        // A page with very many open proposals must not keep a processor busy.
        let rest = (clock::monotonic_now().since(begun) * 4)
            .clamp(SITE_CLEANUP_INTERVAL_MIN, SITE_CLEANUP_INTERVAL_MAX);
        let rested = sleep(rest);
        let changed = wait_for_site_change(node);
        match plan.next_expiry.map(|at| at.since(node.timestamp())) {
            Some(left) => _ = timeout(left, changed).await,
            None => changed.await,
        }
        rested.await;
    }
}

async fn prefetch_hosted_sites(
    sites: Arc<SiteManager>,
    mut hosted: watch::Receiver<Vec<SiteRecord>>,
) {
    let mut done = BTreeSet::new();
    let mut pause = Duration::ZERO;
    loop {
        let wanted = hosted.borrow_and_update().clone();
        done.retain(|record| wanted.contains(record));
        lock(&sites.failures).retain(|record, _| wanted.contains(record));
        let round = async {
            match fetch_missing_versions(&sites, &wanted, &mut done, !pause.is_zero()).await {
                true => pending().await,
                false => wait_for_retry(&sites, &mut pause).await,
            }
        };
        tokio::select! {
            () = Box::pin(round) => {}
            changed = hosted.changed() => match changed {
                Ok(()) => pause = Duration::ZERO,
                Err(_) => return,
            },
            () = wait_for_site_damage(&sites.parts.node) => done.clear(),
        }
    }
}

/// Fetches the versions that are not `done`. Returns whether all are done.
async fn fetch_missing_versions(
    sites: &SiteManager,
    wanted: &[SiteRecord],
    done: &mut BTreeSet<SiteRecord>,
    is_retry: bool,
) -> bool {
    let open: Vec<SiteRecord> =
        wanted.iter().filter(|record| !done.contains(record)).copied().collect();
    let fetch = |record: SiteRecord| async move { (record, fetch_version(sites, record).await) };
    // A version that no peer has must not delay the next one for long.
    let mut results = stream::iter(open).map(fetch).buffer_unordered(SITE_CONCURRENT_VERSIONS_MAX);
    while let Some((record, result)) = results.next().await {
        let version = record.root.short();
        match &result {
            Ok(()) => tracing::debug!(%version, "a site is complete"),
            Err(error) if is_retry => tracing::debug!(%version, "a site was not fetched: {error}"),
            Err(error) => tracing::info!(%version, "a site was not fetched: {error}"),
        }
        if !matches!(result, Err(SiteError::Unavailable(_))) {
            done.insert(record);
        }
        match result {
            Ok(()) => lock(&sites.failures).remove(&record),
            Err(error) => lock(&sites.failures).insert(record, error),
        };
    }
    done.len() == wanted.len()
}

/// Waits for a new peer, or for a pause that doubles.
async fn wait_for_retry(sites: &SiteManager, pause: &mut Duration) {
    *pause = Backoff::new(CONTENT_ASKED_EVERY, SITE_RETRY_DELAY_MAX).next_delay(*pause);
    match sites.parts.peers.get() {
        Some(peers) => _ = timeout(*pause, wait_for_new_peer(peers)).await,
        None => sleep(*pause).await,
    }
}

/// Stores all parts of a version. The index comes first, so that no data of an invalid version is fetched.
async fn fetch_version(sites: &SiteManager, record: SiteRecord) -> Result<(), SiteError> {
    let manifest = sites.fetch_manifest(&record).await?;
    let node = sites.parts.node.clone();
    let first = SitePart::for_manifest(&record)?;
    let missing = spawn_blocking(move || {
        let store = site_store(&node);
        store.mark_version_needed(&record, &manifest);
        let all = [&first].into_iter().chain(manifest.parts());
        let mut missing: Vec<SitePart> = all.filter(|part| !store.has(part)).copied().collect();
        // Each host has its own order, so that the hosts get different parts from the author, and exchange them.
        missing.sort_compact_by_cached_key(|part| {
            Id::hash(&[&node.key().raw().0, part.root.as_bytes()])
        });
        missing
    });
    let missing = missing.await.map_err(|_| SiteError::shutting_down())?;
    if missing.is_empty() {
        return Ok(());
    }
    sites.open_version(&record).await?;
    let fetch = |part: SitePart| async move {
        sites.parts.fetch_whole(record.root, part, Urgency::Shared).await?;
        match site_store(&sites.parts.node).has(&part) {
            true => Ok(()),
            false => Err(SiteError::Unavailable(MissingPart::NoSpace)),
        }
    };
    let mut results = stream::iter(missing).map(fetch).buffer_unordered(SITE_PARTS_AHEAD);
    while let Some(result) = results.next().await {
        result?;
    }
    Ok(())
}
