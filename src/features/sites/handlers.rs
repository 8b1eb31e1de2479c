//! Responds to requests about sites, and adds the changed files to reports of proposals (W1).
//!
//! Each voter's machine computes the preview and the list of changed files itself, so a publisher cannot hide a change. Both need a
//! running daemon, and a peer that has the files.

pub(crate) mod undone_files;
pub mod versions;

use std::{
    sync::{Arc, mpsc},
    time::Duration,
};

use djdns_api::{
    change::{FileChanges, SiteChange, SiteExternalHosts},
    failure::Failure,
    features::sites::{MissingPart, SiteError},
    text::change::diff,
    totals::ChangeCounts,
};
use djdns_base::{id::Id, util::sort::CompactSort};
use djdns_daemon::handle::DaemonHandle;
use djdns_governance::{Governance, State, operation::Change};
use djdns_handlers::{Api, entry_version::find_records_at_version, registry::Handlers};
use djdns_page::{change::ChangeKind, rdata::SiteRecord};
use djdns_web::host;
use futures_util::future::{OptionFuture, join, join_all};
use tokio::time::timeout;

use super::{
    SiteIndex, SitePart,
    api::{Site, SiteCopyState, SiteList},
    built_in, calls, changes,
    daemon::{OpenSite, SiteManager},
    limits::{
        SITE_CHANGES_LISTED_MAX, SITE_MANIFEST_BYTES_MAX, SITE_REVIEW_REPEAT_TIMEOUT,
        SITE_REVIEW_TIMEOUT, SITE_REVIEWS_MAX, SITE_VERSIONS_MAX,
    },
    retention,
    retention::ListedVersion,
};
use crate::{
    daemon::find_site_manager,
    node::{
        add_site_part, begin_site_version, is_site_hidden, listed_sites, site_settings, site_store,
    },
};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ListSites| Ok(report_sites(cx.api)));
    handlers.add(|cx, calls::ReadSiteHostLimit| Ok(site_settings(cx.node).host_bytes_max()));
    handlers.add(|cx, calls::ListSiteVersions { name }| {
        cx.api.fetch_linked_pages(&name.to_string())?;
        versions::list_versions(cx.node, &name)
    });
    handlers.add(|cx, calls::ListSitePreviews { name }| {
        let versions = versions::list_versions(cx.node, &name)?.into_iter();
        Ok(versions
            .filter_map(|version| {
                Some((version.record.root, listed_preview_url(cx.api, version.record)?))
            })
            .collect())
    });
    handlers.add(|cx, calls::ReadSitePart { site, root, size, fetch }| {
        let is_valid = (1..=SITE_MANIFEST_BYTES_MAX).contains(&(size as usize));
        Ok(versions::read_part(cx.api, site, SitePart { root, size }, fetch && is_valid))
    });
    handlers.add(|cx, calls::BeginSiteVersion { page, owner, record, manifest }| {
        let record = SiteRecord::from_rdata(&record.0)
            .ok_or_else(|| Failure::refused("the SITE record is malformed"))?;
        begin_site_version(cx.node, page, owner, record, &manifest.0)
    });
    handlers.add(|cx, calls::StoreSitePart { bytes }| add_site_part(cx.node, &bytes.0));
}

fn report_sites(api: Api<'_>) -> SiteList {
    let mut listed = listed_sites(api.node);
    listed.retain(|version| {
        version.proposal.is_some() || !is_site_hidden(api.node, &version.page, &version.record)
    });

    let settings = site_settings(api.node);
    let hosted = retention::select_versions_to_prefetch(
        &listed,
        settings.host_bytes_max(),
        settings.subpage_bytes_max(),
    );
    let rows =
        listed.iter().take(SITE_VERSIONS_MAX).filter_map(|version| site_row(api, version, &hosted));
    let mut sites: Vec<Site> = rows.collect();
    sites.sort_compact_by_cached_key(|site| (site.name.to_string(), site.proposal));
    SiteList {
        sites,
        more: listed.len().saturating_sub(SITE_VERSIONS_MAX),
        stored_bytes: site_store(api.node).total_disk_bytes(),
        max_bytes: Some(settings.bytes_max()).filter(|max| *max < u64::MAX),
    }
}

fn site_row(api: Api<'_>, listed: &ListedVersion, hosted: &[SiteRecord]) -> Option<Site> {
    let ListedVersion { page, owner, record, proposal, is_hosted, is_of_subpage } = listed;
    let page = api.node.page(page)?.page().name().clone();
    let name = owner.at(&page).ok()?;
    let store = site_store(api.node);
    let manifest = store.read_manifest(record);
    let stored = manifest.iter().flat_map(|manifest| &manifest.data).filter(|part| store.has(part));
    let stored_bytes: u64 = stored.map(|part| u64::from(part.size)).sum();
    let is_built_in = built_in::has_version(record);
    let sites = api.daemon.and_then(find_site_manager);
    let error = SitePart::for_manifest(record).err().or_else(|| sites?.cached_refusal(record));
    let copy = match &manifest {
        _ if error.is_some() => SiteCopyState::Invalid,
        _ if is_built_in => SiteCopyState::Complete,
        Some(manifest) if manifest.parts().all(|part| store.has(part)) => SiteCopyState::Complete,
        _ if hosted.contains(record) => SiteCopyState::Fetching,
        _ if *is_hosted || *is_of_subpage => SiteCopyState::TooLarge,
        _ => SiteCopyState::OnDemand,
    };
    let url = match proposal {
        Some(_) => preview_url(api, *record),
        None => api
            .daemon
            .and_then(DaemonHandle::web_address)
            .and_then(|web| host::name_url(&name, web.port())),
    };
    Some(Site {
        name,
        page,
        version: record.root,
        files: record.files as usize,
        bytes: record.bytes,
        proposal: *proposal,
        is_complete: copy == SiteCopyState::Complete,
        stored_bytes: if is_built_in { record.bytes } else { stored_bytes },
        copy,
        error,
        url,
    })
}

/// The address of the preview of a proposed version. It works as soon as it is shown.
pub(crate) fn preview_url(api: Api<'_>, record: SiteRecord) -> Option<String> {
    let daemon = api.daemon?;
    find_site_manager(daemon)?.register_preview(record);
    Some(host::preview_url(&record.preview_label(), daemon.web_address()?.port()))
}

/// The same for a version in a list of versions, which needs no open proposal.
fn listed_preview_url(api: Api<'_>, record: SiteRecord) -> Option<String> {
    let daemon = api.daemon?;
    find_site_manager(daemon)?.register_listed_preview(record);
    Some(host::preview_url(&record.preview_label(), daemon.web_address()?.port()))
}

/// The address of the preview of an entry's site, if the change has a new version.
pub(crate) fn entry_preview_url(
    api: Api<'_>,
    entry: &djdns_api::change::EntryChange,
) -> Option<String> {
    preview_url(
        api,
        entry.after.site_record().filter(|new| entry.known_before().site_record() != Some(*new))?,
    )
}

/// The versions of a site before and after a proposal.
struct ProposedSiteVersions {
    before: Option<SiteRecord>,
    after: Option<SiteRecord>,
    is_open: bool,
}

/// Adds the changed files and the address of the preview to each of these proposals that changes a site of its page.
pub(crate) fn add_changed_files(
    api: Api<'_>,
    proposals: Vec<(&Governance, &mut djdns_api::proposal::Proposal)>,
) {
    let (sites, proposals): (Vec<_>, Vec<_>) = proposals
        .into_iter()
        .filter_map(|(page, proposal)| {
            Some((find_proposed_versions(page, &proposal.id)?, proposal))
        })
        .unzip();
    for (one, site) in
        proposals.into_iter().zip(compute_site_changes(api, &sites, SITE_REVIEW_TIMEOUT))
    {
        one.lines.extend(diff::describe_site_change(&site));
    }
}

/// `None` unless the operation is open or ratified, and changes a site.
fn find_proposed_versions(page: &Governance, id: &Id) -> Option<ProposedSiteVersions> {
    let proposal = page.proposal(id)?;
    let Change::SetEntry(set) = &proposal.operation().change else { return None };
    let before = find_records_at_version(page, &set.owner, set.parent).site_record();
    let after = proposal.sets()?.site_record();
    if before == after {
        return None;
    }
    let state = page.state(proposal);
    let is_open = matches!(state, State::Open | State::Outvoted(_)) && !page.is_abandoned(proposal);
    (is_open || state == State::Ratified).then_some(ProposedSiteVersions { before, after, is_open })
}

/// Adds the changed files to each of these changes that publishes or removes a site.
pub(crate) fn add_site_diffs(
    api: Api<'_>,
    page: &Governance,
    changes: &mut [djdns_api::change::ChangeDetails],
) {
    let diffs = changes.iter_mut().flat_map(|change| &mut change.diffs);
    let (sites, diffs): (Vec<_>, Vec<_>) =
        diffs.filter_map(|diff| Some((find_proposed_versions(page, &diff.id)?, diff))).unzip();
    let compared = compute_site_changes(api, &sites, SITE_REVIEW_REPEAT_TIMEOUT);
    diffs.into_iter().zip(compared).for_each(|(diff, site)| diff.site = Some(site));
}

/// The change of each site. Waits up to `time_limit` for missing indexes.
fn compute_site_changes(
    api: Api<'_>,
    proposed: &[ProposedSiteVersions],
    time_limit: Duration,
) -> Vec<SiteChange> {
    let mut compared = compare_files(api, proposed, time_limit).into_iter();
    let unknown =
        if api.daemon.is_some() { FileChanges::TooManySites } else { FileChanges::NoDaemon };
    let change = |site: &ProposedSiteVersions| {
        let Some(after) = site.after else { return SiteChange::Removed };
        let (changes, hosts) =
            compared.next().unwrap_or_else(|| (unknown.clone(), SiteExternalHosts::NotSearched));
        SiteChange::Published {
            files: after.files,
            bytes: after.bytes,
            changes,
            hosts,
            preview: site.is_open.then(|| preview_url(api, after)).flatten(),
        }
    };
    proposed.iter().map(change).collect()
}

/// The changed files of each site with a new version, up to a limit. An open proposal is also searched for other hosts.
fn compare_files(
    api: Api<'_>,
    proposed: &[ProposedSiteVersions],
    time_limit: Duration,
) -> Vec<(FileChanges, SiteExternalHosts)> {
    let pairs = proposed.iter().filter_map(|site| Some((site.before, site.after?, site.is_open)));
    let pairs: Vec<_> = pairs.take(SITE_REVIEWS_MAX).collect();
    let running =
        api.daemon.and_then(|daemon| Some((daemon.runtime(), find_site_manager(daemon)?.clone())));
    let Some((runtime, sites)) = running.filter(|_| !pairs.is_empty()) else { return Vec::new() };
    let (sender, opened) = mpsc::channel();
    runtime.spawn(async move {
        let mut opening = Vec::new();
        for (before, after, is_open) in pairs {
            let before = OptionFuture::from(
                before.map(|before| open_with_timeout(&sites, before, time_limit)),
            );
            opening.push(join(before, open_and_scan_hosts(&sites, after, is_open, time_limit)));
        }
        let _ = sender.send(join_all(opening).await);
    });
    let changes =
        |before: Option<OpenSiteResult>, after: OpenSiteResult| match (before.transpose(), after) {
            (_, Err(error)) => FileChanges::Unreadable(error),
            (Ok(before), Ok(after)) => {
                list_file_changes(before.as_deref().map(OpenSite::index), after.index(), false)
            }
            (Err(_), Ok(after)) => list_file_changes(None, after.index(), true),
        };
    let opened = opened.recv().unwrap_or_default().into_iter();
    opened.map(|(before, (after, hosts))| (changes(before, after), hosts)).collect()
}

type OpenSiteResult = Result<Arc<OpenSite>, SiteError>;

fn timeout_result() -> OpenSiteResult {
    Err(SiteError::Unavailable(MissingPart::Late))
}

async fn open_with_timeout(
    sites: &SiteManager,
    record: SiteRecord,
    time_limit: Duration,
) -> OpenSiteResult {
    timeout(time_limit, sites.open_version(&record)).await.unwrap_or_else(|_| timeout_result())
}

/// Both steps together wait up to `time_limit`.
async fn open_and_scan_hosts(
    sites: &SiteManager,
    record: SiteRecord,
    is_open: bool,
    time_limit: Duration,
) -> (OpenSiteResult, SiteExternalHosts) {
    let mut opened = timeout_result();
    let mut hosts = SiteExternalHosts::NotSearched;
    let steps = async {
        opened = sites.open_version(&record).await;
        if is_open && let Ok(site) = opened.clone() {
            hosts = SiteExternalHosts::Pending;
            if let Some(found) = site.mentioned_hosts().await {
                hosts = SiteExternalHosts::Found(Box::new(found));
            }
        }
    };
    let _ = timeout(time_limit, steps).await;
    (opened, hosts)
}

fn list_file_changes(
    before: Option<&SiteIndex>,
    after: &SiteIndex,
    is_old_unreadable: bool,
) -> FileChanges {
    let mut changes = changes::diff_versions(before, after);
    let count = |kind| changes.iter().filter(|change| change.kind == kind).count();
    let [added, changed, removed] =
        [ChangeKind::Added, ChangeKind::Changed, ChangeKind::Removed].map(count);
    // Changed files come first, so that many new files cannot hide them.
    changes.sort_compact_by_key(|change| change.kind != ChangeKind::Changed);
    let first = changes.iter().take(SITE_CHANGES_LISTED_MAX);
    let first = first.map(|change| (change.kind, change.path.to_owned(), change.size)).collect();
    FileChanges::Known {
        totals: ChangeCounts { added, changed, removed },
        first,
        is_old_unreadable,
    }
}
