//! The sites that pages list, and the versions of them that this node keeps (W1).

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    mem,
    sync::{Mutex, MutexGuard, OnceLock},
};

use djdns_api::failure::Failure;
use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::mutex::lock};
use djdns_config::sites::SiteSettings;
use djdns_content::budget::RetentionPriority;
use djdns_governance::{Governance, State, operation::Register};
use djdns_node::{Node, page_index::PageEntryIndex, sentence};
use djdns_page::{Page, codec, name::Owner, rdata::SiteRecord, record::RecordType};
use djdns_store::files::SITE_VERSIONS;
use tokio::sync::Notify;

use super::{
    Manifest, SitePart, audience,
    audience::VersionAudience,
    built_in, retention,
    retention::{ListedVersion, RetainedVersion},
    store::{PartStore, SiteStoreError, decode_versions},
};

/// What sites need to know of a later feature that serves them to the public.
pub trait PublicServer: Sync {
    /// Whether the node serves a page to the public. Its sites then have to be here while their publishers are away.
    fn serves_publicly(&self, _node: &Node, _page: &Page) -> bool {
        false
    }
}

/// A node's state of sites.
#[derive(Default)]
pub(crate) struct SiteState {
    /// Opened at the first use: most commands never need it.
    store: OnceLock<PartStore>,
    settings: Mutex<SiteSettings>,
    /// Pages that have changed since they were last searched. Lock nothing else while this is locked.
    changed: Mutex<BTreeSet<Id>>,
    pages: Mutex<SitesByPage>,
    /// Read at the first use. Lock it before `pages`.
    kept: Mutex<Option<RetainedSites>>,
    /// The sorted roots of the parts of kept versions, as far as requests of peers have needed them. Lock it after `kept`.
    part_roots: Mutex<HashMap<SiteRecord, Box<[Id]>>>,
    /// Notified when a page or the settings have changed.
    wake: Notify,
    /// Notified when a stored part turned out to be damaged.
    damage: Notify,
}

#[derive(Default)]
struct SitesByPage {
    all: BTreeMap<Id, PageSites>,
    with_sites: BTreeSet<Id>,
}

struct PageSites {
    listing: PageEntryIndex,
    listed: Vec<ListedVersion>,
}

struct RetainedSites {
    versions: Vec<RetainedVersion>,
    /// The priorities that the store was given last.
    priorities: Option<Vec<(SiteRecord, RetentionPriority)>>,
}

/// The result of [`update_site_retention`].
pub(crate) struct SiteHostingPlan {
    /// The versions to fetch in advance.
    pub hosted: Vec<SiteRecord>,
    /// The versions of open proposals.
    pub proposed: Vec<SiteRecord>,
    /// When the next unused version expires.
    pub next_expiry: Option<Timestamp>,
}

/// The stored parts.
pub(crate) fn site_store(node: &Node) -> &PartStore {
    site_state(node).store.get_or_init(|| PartStore::open(&node.data_dir))
}

pub fn site_settings(node: &Node) -> SiteSettings {
    *lock(&site_state(node).settings)
}

/// Applies the settings. Returns whether they have changed.
pub fn set_site_settings(node: &Node, settings: SiteSettings) -> bool {
    let before = mem::replace(&mut *lock(&site_state(node).settings), settings);
    site_state(node).wake.notify_one();
    before != settings
}

/// Notes that a page was added, changed or removed. The node may be locked.
pub(crate) fn mark_page_sites_changed(node: &Node, page: Id) {
    lock(&site_state(node).changed).insert(page);
    site_state(node).wake.notify_one();
}

/// Waits until [`update_site_retention`] may have work.
pub(crate) async fn wait_for_site_change(node: &Node) {
    site_state(node).wake.notified().await;
}

/// Waits until a stored part turns out to be damaged.
pub(crate) async fn wait_for_site_damage(node: &Node) {
    site_state(node).damage.notified().await;
}

/// Reads and verifies a stored part.
pub(crate) fn read_site_part(node: &Node, part: &SitePart) -> Option<Vec<u8>> {
    let was_stored = site_store(node).has(part);
    let bytes = site_store(node).read(part);
    if was_stored && !site_store(node).has(part) {
        tracing::warn!(part = %part.root.short(), "a damaged part of a site was removed");
        site_state(node).damage.notify_one();
    }
    bytes
}

/// Stores the verified bytes of a downloaded part.
pub(crate) fn write_fetched_site_part(
    node: &Node,
    part: SitePart,
    bytes: &[u8],
) -> Result<(), SiteStoreError> {
    // An earlier version of a site gives way only within the limit for sites.
    let highest = site_store(node).priority(&part.root).min(RetentionPriority::Spare);
    let _space = node.make_space(bytes.len() as u64, highest)?;
    write_site_part(node, part, bytes)
}

/// Stores the verified bytes of a part.
fn write_site_part(node: &Node, part: SitePart, bytes: &[u8]) -> Result<(), SiteStoreError> {
    node.store.check_same_dir()?;
    site_store(node).write(part, bytes, site_settings(node).bytes_max())
}

/// The served and the proposed versions of all pages.
pub fn listed_sites(node: &Node) -> Vec<ListedVersion> {
    let SitesByPage { all: pages, with_sites } = &mut *lock(&site_state(node).pages);
    let changed = mem::take(&mut *lock(&site_state(node).changed));
    for id in changed {
        with_sites.remove(&id);
        let Some(page) = node.page(&id) else {
            pages.remove(&id);
            continue;
        };
        let sites = pages.entry(id).or_insert_with(|| PageSites {
            listing: PageEntryIndex::new(page.page().name(), &[RecordType::SITE]),
            listed: Vec::new(),
        });
        sites.listing.update(&page);
        sites.listed = list_page_versions(&page, &sites.listing);
        with_sites.extend((!sites.listed.is_empty()).then_some(id));
    }
    let listing = node.pages_for_features_among(with_sites);
    let mut all = Vec::new();
    for page in &listing {
        // The user's choice can change while the page stays the same.
        let is_hosted = node.is_hosted(page)
            || node
                .feature_list()
                .parts::<dyn PublicServer>()
                .any(|feature| feature.serves_publicly(node, page.page()));
        let listed = pages.get(&page.page().id()).into_iter().flat_map(|sites| &sites.listed);
        let is_subpage = !is_hosted && node.is_retained_subpage(&page.page().id());
        all.extend(listed.map(|version| {
            let is_of_subpage = is_subpage && version.proposal.is_none();
            ListedVersion { is_hosted, is_of_subpage, ..version.clone() }
        }));
    }
    all
}

/// Whether lists of sites leave out a version. The demonstration's site is listed only until the node has a real page.
pub fn is_site_hidden(node: &Node, page: &Id, record: &SiteRecord) -> bool {
    is_demonstration_site(page, record)
        && node.pages().iter().any(|held| !held.page().is_demonstration())
}

fn lock_retained_sites(node: &Node) -> MutexGuard<'_, Option<RetainedSites>> {
    let mut kept = lock(&site_state(node).kept);
    let versions = || decode_versions(&node.store.load(SITE_VERSIONS));
    kept.get_or_insert_with(|| RetainedSites { versions: versions(), priorities: None });
    kept
}

/// The versions of a name that this node keeps, newest first.
pub(crate) fn retained_site_versions(node: &Node, page: Id, owner: &Owner) -> Vec<RetainedVersion> {
    let kept = lock_retained_sites(node);
    let versions = kept.iter().flat_map(|kept| &kept.versions);
    versions.filter(|version| version.page == page && version.owner == *owner).cloned().collect()
}

/// Whether a peer may have a part: it has to belong to a kept version whose audience includes the peer. May block.
pub(crate) fn may_send_site_part(node: &Node, peer: &PublicKey, root: &Id) -> bool {
    let now = node.timestamp();
    let is_for_peer = |version: &RetainedVersion| {
        let page = node.page(&version.page);
        let is_current = page.as_ref().is_some_and(|page| is_current_version(page, version));
        match VersionAudience::for_version(version, is_current, now) {
            VersionAudience::AnyPeer => true,
            // The keys of a demonstration are public, and prove nothing.
            VersionAudience::Members => page.is_some_and(|page| {
                !page.page().is_demonstration() && page.is_members_machine(peer)
            }),
        }
    };
    let (open, closed): (Vec<_>, Vec<_>) =
        find_versions_with_part(node, root).into_iter().partition(is_for_peer);
    let is_member = |id: &Id| {
        let page = node.page(id).filter(|page| !page.page().is_demonstration());
        page.is_some_and(|page| page.is_members_machine(&node.key()))
    };
    audience::is_part_open(&open, &closed, is_member)
}

/// Whether a version is the site of its name, as ratified or as sealed.
fn is_current_version(page: &Governance, version: &RetainedVersion) -> bool {
    let sealed = page.page().entry(&version.owner).and_then(|entry| entry.sets.site_record());
    [sealed, page.ratified(&version.owner).0.site_record()].contains(&Some(version.record))
}

/// The kept versions that have a part, or whose manifest it is.
fn find_versions_with_part(node: &Node, root: &Id) -> Vec<RetainedVersion> {
    let kept = lock_retained_sites(node);
    let mut part_roots = lock(&site_state(node).part_roots);
    let has_part = |version: &&RetainedVersion| {
        let record = &version.record;
        // A reader fetches a manifest only with its first visit, so a missing manifest is looked for again.
        if !part_roots.contains_key(record)
            && let Some(manifest) = site_store(node).read_manifest(record)
        {
            let roots: BTreeSet<Id> = manifest.parts().map(|part| part.root).collect();
            part_roots.insert(*record, roots.into_iter().collect());
        }
        record.root == *root
            || part_roots.get(record).is_some_and(|roots| roots.binary_search(root).is_ok())
    };
    kept.iter().flat_map(|kept| &kept.versions).filter(has_part).cloned().collect()
}

/// Whether a page has versions that were published here.
pub(crate) fn has_own_sites(node: &Node, page: &Id) -> bool {
    let kept = lock_retained_sites(node);
    kept.iter()
        .flat_map(|kept| &kept.versions)
        .any(|version| version.page == *page && version.is_own)
}

/// Lets the versions that were published here belong to a page's successor, so that they stay in backups.
pub(crate) fn move_sites_to_successor(node: &Node, old: &Id, new: Id) -> Result<(), Failure> {
    let mut guard = lock_retained_sites(node);
    let Some(kept) = &mut *guard else { return Ok(()) };
    let (own, mut versions): (Vec<RetainedVersion>, Vec<RetainedVersion>) =
        kept.versions.iter().cloned().partition(|version| version.page == *old && version.is_own);
    if own.is_empty() {
        return Ok(());
    }

    for version in own {
        let is_same = |other: &&mut RetainedVersion| {
            (other.page, &other.owner, other.record) == (new, &version.owner, version.record)
        };
        match versions.iter_mut().find(is_same) {
            Some(same) => same.is_own = true,
            None => versions.push(RetainedVersion { page: new, ..version }),
        }
    }

    save_site_versions(node, &versions)?;
    *kept = RetainedSites { versions, priorities: None };
    mark_page_sites_changed(node, new);
    Ok(())
}

fn save_site_versions(node: &Node, versions: &[RetainedVersion]) -> Result<(), Failure> {
    node.store.save(SITE_VERSIONS, &codec::encode(&versions)).map_err(sentence)
}

/// Follows the pages: updates the list of kept versions, and removes the parts of all other versions.
pub(crate) fn update_site_retention(node: &Node) -> SiteHostingPlan {
    // A page that is still loading would look as if it had no sites.
    node.wait_until_loaded();
    // Without these files it is unknown which sites the user wants.
    let keeps_all = node.store.is_file_lost(SITE_VERSIONS) || !node.are_page_choices_known();
    let mut kept = lock_retained_sites(node);
    let mut listed = listed_sites(node);
    // The program has these files, and a restore replaces only a data directory without sites.
    listed.retain(|version| {
        version.proposal.is_some() || !is_demonstration_site(&version.page, &version.record)
    });
    let now = node.time_for_expiry();
    let settings = site_settings(node);
    let hosted = retention::select_versions_to_prefetch(
        &listed,
        settings.host_bytes_max(),
        settings.subpage_bytes_max(),
    );
    let mut next_expiry = None;
    if let Some(kept) = &mut *kept {
        // It is unknown which sites a page lists that is not loaded, so its versions stay.
        let (unloaded, loaded): (Vec<RetainedVersion>, Vec<RetainedVersion>) =
            kept.versions.iter().cloned().partition(|version| node.is_damaged(&version.page));
        let mut versions = retention::update_retained_versions(&loaded, &listed, now);
        versions.extend(unloaded.into_iter().filter(|version| version.unused_since().is_none()));
        if versions != kept.versions
            && let Err(error) = save_site_versions(node, &versions)
        {
            tracing::warn!("{error}");
        }
        let priority = |version: &RetainedVersion| {
            if node.is_damaged(&version.page) {
                RetentionPriority::Needed
            } else {
                version.priority(&hosted, now)
            }
        };
        let priorities: Vec<_> =
            versions.iter().map(|version| (version.record, priority(version))).collect();
        if kept.priorities.as_ref() != Some(&priorities) && node.store.check_same_dir().is_ok() {
            site_store(node).retain_versions(&priorities, keeps_all);
        }
        if kept.priorities.as_ref() != Some(&priorities) {
            let records: BTreeSet<&SiteRecord> =
                priorities.iter().map(|(record, _)| record).collect();
            lock(&site_state(node).part_roots).retain(|record, _| records.contains(record));
        }
        let expiries =
            versions.iter().filter_map(RetainedVersion::expires_at).filter(|at| *at > now);
        next_expiry = expiries.min().map(|at| at + node.timestamp().since(now));
        *kept = RetainedSites { versions, priorities: Some(priorities) };
    }
    let proposed =
        listed.iter().filter(|version| version.proposal.is_some()).map(|version| version.record);
    SiteHostingPlan { hosted, proposed: proposed.collect(), next_expiry }
}

/// Begins to store a version that is published here. Returns the roots of the parts that are missing or damaged.
pub(crate) fn begin_site_version(
    node: &Node,
    page: Id,
    owner: Owner,
    record: SiteRecord,
    manifest_bytes: &[u8],
) -> Result<Vec<Id>, Failure> {
    let invalid = |refusal| Failure::refused(format!("the site is invalid: {refusal}"));
    let part = SitePart::for_manifest(&record).map_err(invalid)?;
    if !part.matches_bytes(manifest_bytes) {
        return Err(Failure::refused("the site's manifest does not match its record"));
    }
    let manifest = Manifest::decode_and_check(&record, manifest_bytes).map_err(invalid)?;
    // Without a daemon, nothing else frees the space of old versions.
    update_site_retention(node);
    site_store(node)
        .check_space(&manifest, site_settings(node).bytes_max())
        .map_err(Failure::refused)?;
    if let Some(RetainedSites { versions, priorities }) = &mut *lock_retained_sites(node) {
        let is_same = |version: &RetainedVersion| {
            (version.page, &version.owner, version.record) == (page, &owner, record)
        };
        let old = versions.iter().position(is_same).map(|at| versions.remove(at));
        let was_served = old.is_some_and(|old| old.was_served);
        let unused_since = node.time_for_expiry();
        let is_own = true;
        versions
            .insert(0, RetainedVersion { page, owner, record, is_own, was_served, unused_since });
        *priorities = None;
        save_site_versions(node, versions)?;
        site_store(node).mark_version_needed(&record, &manifest);
        site_store(node).read(&part);
        write_site_part(node, part, manifest_bytes).map_err(Failure::refused)?;
    }
    site_state(node).wake.notify_one();
    let missing = manifest.parts().filter(|part| site_store(node).read(part).is_none());
    Ok(missing.map(|part| part.root).collect())
}

/// Stores a part of a version that [`begin_site_version`] has announced.
pub(crate) fn add_site_part(node: &Node, bytes: &[u8]) -> Result<(), Failure> {
    let part = SitePart::from_bytes(bytes).filter(|part| site_store(node).is_retained(&part.root));
    let part = part.ok_or_else(|| Failure::refused("the data is no part of a known site"))?;
    node.restore_disk_reserve();
    write_site_part(node, part, bytes).map_err(Failure::refused)
}

/// Whether this is the site that the demonstration's root has from the start.
fn is_demonstration_site(page: &Id, record: &SiteRecord) -> bool {
    djdns_demo::is_root(page) && built_in::has_version(record)
}

/// The served and the proposed versions of a page.
fn list_page_versions(page: &Governance, listing: &PageEntryIndex) -> Vec<ListedVersion> {
    let listed = |owner: &Owner, record, proposal| ListedVersion {
        page: page.page().id(),
        owner: owner.clone(),
        record,
        proposal,
        is_hosted: false,
        is_of_subpage: false,
    };
    let served = listing
        .entries()
        .filter_map(|(_, owner, sets)| Some(listed(owner, sets.site_record()?, None)));
    let proposed = page.proposals().filter_map(|proposal| {
        let record = proposal.sets()?.site_record()?;
        let Register::Entry(owner) = proposal.register() else { return None };
        let is_new = page.ratified(&owner).0.site_record() != Some(record);
        let is_open = || matches!(page.state(proposal), State::Open | State::Outvoted(_));
        (is_new && is_open() && !proposal.is_taken_back())
            .then(|| listed(&owner, record, Some(proposal.statement().id())))
    });
    served.chain(proposed).collect()
}

pub(crate) fn site_state(node: &Node) -> &SiteState {
    node.extensions.get_or_default()
}
