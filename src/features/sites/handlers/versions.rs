//! Lists the versions of a site that can be copied, and reads their parts (W1).
//!
//! The two previous versions are found in this machine's history of the page. An older version is listed only while this machine keeps
//! it.

use djdns_api::failure::Failure;
use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::{
    Governance,
    operation::{Change, Register},
};
use djdns_handlers::{Api, plan::locate_record};
use djdns_node::Node;
use djdns_page::{
    entry::Rdata,
    name::{Name, Owner},
    rdata::SiteRecord,
    record::RecordType,
};

use crate::{
    SitePart,
    api::{SiteVersion, VersionState},
    built_in,
    limits::{SITE_HISTORY_STEPS_MAX, SITE_PREVIOUS_VERSIONS_MAX},
    node::{listed_sites, read_site_part, retained_site_versions, site_store},
};

/// The served version of a name, the previous versions from the newest on, and the versions that were never served.
pub(super) fn list_versions(node: &Node, name: &Name) -> Result<Vec<SiteVersion>, Failure> {
    let place = locate_record(node, name, RecordType::SITE)?;
    let page = node.select(&place.page.to_string())?;
    let published = published_versions(node, &page, &place.owner);
    let mut found: Vec<(SiteRecord, VersionState, Option<Timestamp>)> = Vec::new();
    found.extend(
        page.ratified(&place.owner)
            .0
            .site_record()
            .map(|record| (record, VersionState::Served, None)),
    );
    let kept = retained_site_versions(node, place.page, &place.owner);
    let since =
        |record: SiteRecord| kept.iter().find(|version| version.record == record)?.unused_since();
    // Other machines keep these versions, even if this machine never had them.
    let recent = published.iter().map(|(record, _)| *record).take(1 + SITE_PREVIOUS_VERSIONS_MAX);
    let served = kept.iter().filter(|version| version.was_served).map(|version| version.record);
    found
        .extend(recent.chain(served).map(|record| (record, VersionState::Previous, since(record))));
    let listed = listed_sites(node);
    let open =
        listed.iter().filter(|version| version.page == place.page && version.owner == place.owner);
    found.extend(open.clone().map(|version| (version.record, VersionState::Proposed, None)));
    found.extend(kept.iter().map(|version| (version.record, VersionState::NeverServed, None)));

    let author = |record: SiteRecord| {
        let proposal = open
            .clone()
            .find(|version| version.record == record)
            .and_then(|version| version.proposal);
        let proposer = proposal.and_then(|id| Some(page.proposal(&id)?.statement().author()));
        published
            .iter()
            .find(|(published_record, _)| *published_record == record)
            .map(|(_, key)| *key)
            .or(proposer)
    };
    let mut versions: Vec<SiteVersion> = Vec::new();
    for (record, state, replaced) in found {
        if versions.iter().all(|version| version.record != record) {
            let author = author(record);
            let is_complete = has_all_parts(node, &record);
            versions.push(SiteVersion { record, state, replaced, author, is_complete });
        }
    }
    Ok(versions)
}

/// Whether this machine has all parts of a version.
pub fn has_all_parts(node: &Node, record: &SiteRecord) -> bool {
    if built_in::has_version(record) {
        return true;
    }

    let store = site_store(node);
    store.read_manifest(record).is_some_and(|manifest| manifest.parts().all(|part| store.has(part)))
}

/// The versions in the history of a name, newest first, each with the member who published it first.
fn published_versions(
    node: &Node,
    page: &Governance,
    owner: &Owner,
) -> Vec<(SiteRecord, PublicKey)> {
    let mut versions: Vec<(SiteRecord, PublicKey)> = Vec::new();
    let mut id = page.version(&Register::Entry(owner.clone()));
    for _ in 0..SITE_HISTORY_STEPS_MAX {
        let Some(statement) = node.stored_statement(&page.page().id(), &id) else { break };
        let Some(Change::SetEntry(set)) =
            statement.as_operation().map(|operation| &operation.change)
        else {
            break;
        };
        let site = set.sets.iter().find(|set| set.rtype == RecordType::SITE);
        if let Some(record) = site.and_then(|set| SiteRecord::from_rdata(&set.rdata.first()?.0)) {
            match versions.iter_mut().find(|(known, _)| *known == record) {
                Some((_, author)) => *author = statement.author(),
                None => versions.push((record, statement.author())),
            }
        }
        id = set.parent;
    }
    versions
}

/// The verified bytes of a part of the version `site`. With `fetch`, a running daemon requests a missing part from peers.
pub(super) fn read_part(api: Api<'_>, site: Id, part: SitePart, fetch: bool) -> Option<Rdata> {
    let bytes = match api
        .daemon
        .zip(api.daemon.and_then(crate::daemon::find_site_manager))
        .filter(|_| fetch)
    {
        Some((daemon, sites)) => {
            daemon.runtime().block_on(sites.fetch_part(site, part)).ok()?.to_vec()
        }
        None => read_site_part(api.node, &part)
            .or_else(|| built_in::find_part(&part).map(<[u8]>::to_vec))?,
    };
    Some(Rdata(bytes.into()))
}
