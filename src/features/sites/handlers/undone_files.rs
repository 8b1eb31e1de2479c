//! Finds the files that an older folder takes back to an earlier version, or in which it lacks later changes (W1).

use std::{
    sync::{Arc, mpsc},
    time::Duration,
};

use djdns_api::timeline::ProposedEntry;
use djdns_base::id::Id;
use djdns_handlers::{Api, hooks::EarlierChange};
use djdns_node::Node;
use djdns_page::{delta::find_record_set, entry::RecordSet, rdata::SiteRecord, record::RecordType};

use crate::{
    SiteIndex, SitePart, changes,
    daemon::{OpenSite, find_site_manager},
    limits::{SITE_PREVIOUS_VERSIONS_MAX, SITE_REVIEW_REPEAT_TIMEOUT, SITE_REVIEW_TIMEOUT},
    node::{read_site_part, site_store},
};

/// For each change of the site whose work is undone, its number and the files. `history` has the newest change first.
///
/// The search ends at the first version whose list of files this machine cannot get.
pub(crate) fn find_reverted_files(
    api: Api<'_>,
    history: &[EarlierChange],
    entry: &ProposedEntry,
) -> Vec<(usize, Vec<String>)> {
    let mut undone = Vec::new();
    let Some(proposed) = find_site_record(&entry.sets) else { return undone };
    let Some(present) = history.first().and_then(|change| find_site_record(&change.after)) else {
        return undone;
    };
    if proposed == present {
        return undone;
    }

    // The publisher asks once, and needs the answer. A voter's review has just waited for these two versions.
    let (time_limit, earlier_patience) = match entry.files {
        Some(_) => (SITE_REVIEW_TIMEOUT, SITE_REVIEW_TIMEOUT),
        None => (Duration::ZERO, SITE_REVIEW_REPEAT_TIMEOUT),
    };
    let open = |record, time_limit| {
        SiteVersionIndex::from_disk(api.node, record)
            .or_else(|| SiteVersionIndex::fetch(api, record, time_limit))
    };
    let Some(served) = open(present, time_limit) else { return undone };
    let listed = if entry.files.is_some() { None } else { open(proposed, time_limit) };
    if entry.files.is_none() && listed.is_none() {
        return undone;
    }
    let proposed_hash = |path: &str| match &entry.files {
        Some(files) => {
            let at = files.binary_search_by(|(other, _)| other.as_str().cmp(path)).ok()?;
            Some(files[at].1)
        }
        None => listed.as_ref()?.file_hash(path),
    };

    // The changes since the folder's newest version that was served.
    let is_folders = |sets: &[RecordSet]| {
        find_site_record(sets).is_some_and(|record| entry.folder_versions.contains(&record.root))
    };
    let unseen = match history.iter().position(|change| is_folders(&change.after)) {
        Some(nth) => nth,
        None if history.last().and_then(|it| it.before.as_deref()).is_some_and(is_folders) => {
            history.len()
        }
        None => 0,
    };

    let mut later = None;
    let mut versions = 0;
    for (nth, change) in history.iter().enumerate() {
        let Some(before) = change.before.as_deref().and_then(find_site_record) else { break };
        if Some(before) == find_site_record(&change.after) {
            continue;
        }

        // Other machines keep only the newest versions, so it is no use to wait for an older version.
        versions += 1;
        let earlier = match versions <= SITE_PREVIOUS_VERSIONS_MAX {
            true => open(before, earlier_patience),
            false => SiteVersionIndex::from_disk(api.node, before),
        };
        let Some(earlier) = earlier else { break };

        let after: &SiteVersionIndex = later.as_ref().unwrap_or(&served);
        let mut files = Vec::new();
        for file in changes::diff_versions(Some(earlier.index()), after.index()) {
            let wanted = proposed_hash(file.path);
            let lacks_change = nth < unseen || wanted == earlier.file_hash(file.path);
            if lacks_change && wanted != served.file_hash(file.path) {
                files.push(file.path.to_owned());
            }
        }
        if !files.is_empty() {
            undone.push((nth, files));
        }
        later = Some(earlier);
    }
    undone
}

fn find_site_record(sets: &[RecordSet]) -> Option<SiteRecord> {
    SiteRecord::from_rdata(&find_record_set(sets, RecordType::SITE)?.rdata.first()?.0)
}

/// The list of files of a version.
enum SiteVersionIndex {
    Stored(SiteIndex),
    Fetched(Arc<OpenSite>),
}

impl SiteVersionIndex {
    fn from_disk(node: &Node, record: SiteRecord) -> Option<SiteVersionIndex> {
        let manifest = site_store(node).read_manifest(&record)?;
        let read = |part: &SitePart| read_site_part(node, part);
        let parts: Vec<Vec<u8>> = manifest.index.iter().map(read).collect::<Option<_>>()?;

        let parts: Vec<&[u8]> = parts.iter().map(Vec::as_slice).collect();
        SiteIndex::decode_and_check(&record, &manifest, &parts).ok().map(SiteVersionIndex::Stored)
    }

    fn fetch(api: Api<'_>, record: SiteRecord, time_limit: Duration) -> Option<SiteVersionIndex> {
        let daemon = api.daemon?;
        let sites = find_site_manager(daemon)?.clone();

        let (sender, opened) = mpsc::channel();
        daemon.runtime().spawn(async move {
            let _ = sender.send(super::open_with_timeout(&sites, record, time_limit).await);
        });
        opened.recv().ok()?.ok().map(SiteVersionIndex::Fetched)
    }

    fn index(&self) -> &SiteIndex {
        match self {
            SiteVersionIndex::Stored(index) => index,
            SiteVersionIndex::Fetched(site) => site.index(),
        }
    }

    fn file_hash(&self, path: &str) -> Option<Id> {
        self.index().find(path).map(|file| file.hash)
    }
}
