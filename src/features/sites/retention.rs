//! Decides which versions of sites a node keeps, and which it fetches in advance (W1).

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::features::sites::{SITE_INDEX_BYTES_MAX, SITE_PATH_BYTES_MAX};
use djdns_base::{id::Id, time::Timestamp, util::sort::CompactSort};
use djdns_content::budget::RetentionPriority;
use djdns_page::{name::Owner, rdata::SiteRecord};
use serde::{Deserialize, Serialize};

use super::limits::{
    SITE_DRAFT_PROTECTION_PERIOD, SITE_PREVIOUS_VERSIONS_MAX, SITE_UNUSED_RETENTION,
    SITE_VERSIONS_MAX,
};

/// A version that a page serves or that an open proposal names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedVersion {
    pub page: Id,
    pub owner: Owner,
    pub record: SiteRecord,
    /// The open proposal. `None` if the version is served.
    pub proposal: Option<Id>,
    /// Whether this node hosts the page.
    pub is_hosted: bool,
    /// Whether this is a served version of a subpage that this node keeps for a hosted page, such as a claimed name (U1).
    pub is_of_subpage: bool,
}

/// A version whose parts a node keeps, as far as it has them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RetainedVersion {
    pub page: Id,
    pub owner: Owner,
    pub record: SiteRecord,
    /// Whether it was published on this node.
    pub is_own: bool,
    /// Whether it is or was the site of its name.
    pub was_served: bool,
    /// Since when no page lists it, or [`STILL_LISTED_MARKER`].
    pub unused_since: Timestamp,
}

/// The stored value of [`RetainedVersion::unused_since`] while a page lists the version.
const STILL_LISTED_MARKER: Timestamp = Timestamp(0);

impl RetainedVersion {
    /// Since when no page lists it.
    pub(crate) fn unused_since(&self) -> Option<Timestamp> {
        Some(self.unused_since).filter(|since| *since != STILL_LISTED_MARKER)
    }

    /// The priority of its parts. `hosted` is the result of [`select_versions_to_prefetch`].
    pub(crate) fn priority(&self, hosted: &[SiteRecord], now: Timestamp) -> RetentionPriority {
        let is_recent = !self.was_served && now < self.unused_since + SITE_DRAFT_PROTECTION_PERIOD;
        let is_previous = self.unused_since().is_some() && !is_recent;
        match self.is_own || hosted.contains(&self.record) {
            _ if is_previous => RetentionPriority::Previous,
            true => RetentionPriority::Needed,
            false => RetentionPriority::Cached,
        }
    }

    /// When an unused version is removed, unless it is the last one before the served version.
    pub(crate) fn expires_at(&self) -> Option<Timestamp> {
        self.unused_since().map(|since| since + SITE_UNUSED_RETENTION)
    }
}

/// The versions to keep: the listed versions, then the unused versions that stay, newest first.
///
/// A name keeps its last [`SITE_PREVIOUS_VERSIONS_MAX`] served versions, and as many that were published here and never served.
/// They expire after [`SITE_UNUSED_RETENTION`], except the version before the served one.
pub(crate) fn update_retained_versions(
    known: &[RetainedVersion],
    listed: &[ListedVersion],
    now: Timestamp,
) -> Vec<RetainedVersion> {
    let mut rest: BTreeMap<_, _> = known
        .iter()
        .map(|version| ((version.page, &version.owner, version.record), version))
        .collect();
    let mut listed: Vec<&ListedVersion> = listed.iter().collect();
    let is_own = |version: &ListedVersion| {
        rest.get(&(version.page, &version.owner, version.record)).map(|v| v.is_own)
    };
    // If there are too many, the versions that other nodes rely on stay.
    listed.sort_compact_by_cached_key(|version| {
        (
            is_own(version) != Some(true),
            !version.is_hosted,
            !version.is_of_subpage,
            version.proposal.is_some(),
        )
    });
    let mut versions = Vec::new();
    let mut seen = BTreeSet::new();
    let mut served = BTreeSet::new();
    for ListedVersion { page, owner, record, proposal, .. } in listed {
        if proposal.is_none() {
            served.insert((*page, owner));
        }
        let old = rest.remove(&(*page, owner, *record));
        if seen.insert((*page, owner, *record)) && versions.len() < SITE_VERSIONS_MAX / 2 {
            versions.push(RetainedVersion {
                page: *page,
                owner: owner.clone(),
                record: *record,
                is_own: old.is_some_and(|old| old.is_own),
                was_served: proposal.is_none() || old.is_some_and(|old| old.was_served),
                unused_since: STILL_LISTED_MARKER,
            });
        }
    }
    let mut counts: BTreeMap<_, usize> = BTreeMap::new();
    for old in known
        .iter()
        .filter(|version| rest.contains_key(&(version.page, &version.owner, version.record)))
    {
        // A time in the future comes from a wrong clock.
        let since = old.unused_since().map_or(now, |since| since.min(now));
        let version = RetainedVersion { unused_since: since.max(Timestamp(1)), ..old.clone() };
        let newer = counts.entry((old.page, &old.owner, old.was_served)).or_default();
        let is_last = old.was_served && *newer == 0 && served.contains(&(old.page, &old.owner));
        let is_young = version.expires_at().is_some_and(|expires| now < expires);
        if (old.was_served || old.is_own)
            && *newer < SITE_PREVIOUS_VERSIONS_MAX
            && (is_last || is_young)
        {
            *newer += 1;
            versions.push(version);
        }
    }
    versions.truncate(SITE_VERSIONS_MAX);
    versions
}

/// The versions that a host fetches in advance: served versions first, and small versions before large ones.
///
/// The served versions of a page may have `bytes_max` together, and so may its proposed versions. The sites of kept
/// subpages come last, and all of them share `subpage_bytes_max`, because anyone may get a name in a registry.
pub(crate) fn select_versions_to_prefetch(
    listed: &[ListedVersion],
    bytes_max: u64,
    subpage_bytes_max: u64,
) -> Vec<SiteRecord> {
    let mut hosted: Vec<&ListedVersion> =
        listed.iter().filter(|version| version.is_hosted).collect();
    hosted.sort_compact_by_key(|version| (version.proposal.is_some(), version.record.bytes));
    let mut used = BTreeMap::new();
    let mut seen = BTreeSet::new();
    let mut chosen = Vec::new();
    for one in hosted {
        let used: &mut u64 = used.entry((one.page, one.proposal.is_some())).or_default();
        if one.record.bytes <= bytes_max - *used && seen.insert(one.record) {
            *used += one.record.bytes;
            chosen.push(one.record);
        }
    }

    let mut of_subpages: Vec<SiteRecord> = listed
        .iter()
        .filter(|version| version.is_of_subpage)
        .map(|version| version.record)
        .collect();
    of_subpages.sort_compact_by_key(version_bytes_max);
    let mut free = subpage_bytes_max;
    for record in of_subpages {
        if version_bytes_max(&record) <= free && seen.insert(record) {
            free -= version_bytes_max(&record);
            chosen.push(record);
        }
    }

    chosen.truncate(SITE_VERSIONS_MAX / 2);
    chosen
}

/// The most bytes that a version can have, with its manifest and its index.
fn version_bytes_max(record: &SiteRecord) -> u64 {
    // A row of the index has a path, a size and a hash.
    let row = SITE_PATH_BYTES_MAX as u64 + 64;
    let index = u64::from(record.files).saturating_mul(row).min(SITE_INDEX_BYTES_MAX as u64);

    record.bytes.saturating_add(u64::from(record.manifest_bytes)).saturating_add(index)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(number: u64) -> Timestamp {
        Timestamp(number * 86_400)
    }

    /// A version is identified by its number of bytes.
    fn listed(bytes: u64, is_proposed: bool) -> ListedVersion {
        let record = SiteRecord { root: Id::ZERO, manifest_bytes: 1, files: 1, bytes };
        let proposal = is_proposed.then_some(Id::ZERO);
        ListedVersion {
            page: Id::ZERO,
            owner: Owner::apex(),
            record,
            proposal,
            is_hosted: true,
            is_of_subpage: false,
        }
    }

    fn numbers(versions: &[RetainedVersion]) -> Vec<u64> {
        versions.iter().map(|version| version.record.bytes).collect()
    }

    #[test]
    fn a_name_keeps_two_previous_versions() {
        let mut known = Vec::new();
        for version in 1..=4 {
            known = update_retained_versions(&known, &[listed(version, false)], day(1));
        }
        assert_eq!(numbers(&known), [4, 3, 2]);
        assert_eq!(update_retained_versions(&known, &[listed(4, false)], day(30)), known);
        assert_eq!(known[1].priority(&[], day(1)), RetentionPriority::Previous);
        assert_eq!(
            numbers(&update_retained_versions(&known, &[listed(3, false)], day(2))),
            [3, 4, 2]
        );
        known = update_retained_versions(&known, &[listed(4, false)], day(400));
        assert_eq!(numbers(&known), [4, 3]);
        known = update_retained_versions(&known, &[], day(401));
        assert_eq!(numbers(&known), [4]);
        assert_eq!(update_retained_versions(&known, &[], day(431)), []);
    }

    #[test]
    fn only_its_publisher_keeps_a_rejected_version() {
        let mut known = update_retained_versions(&[], &[listed(2, true), listed(1, false)], day(1));
        assert_eq!(numbers(&update_retained_versions(&known, &[listed(1, false)], day(1))), [1]);
        known[1].is_own = true;
        known = update_retained_versions(&known, &[listed(1, false)], day(1));
        assert_eq!(
            (numbers(&known), known[1].priority(&[], day(1))),
            (vec![1, 2], RetentionPriority::Needed)
        );
        assert_eq!(known[1].priority(&[], day(2)), RetentionPriority::Previous);
        assert_eq!(numbers(&update_retained_versions(&known, &[listed(1, false)], day(31))), [1]);
    }

    #[test]
    fn hosts_fetch_what_fits_their_limit() {
        let followed = ListedVersion { is_hosted: false, ..listed(1, false) };
        let huge = listed(u64::MAX, false);
        let all = [listed(90, true), listed(70, false), listed(40, false), followed, huge];
        let fetched = |max| {
            select_versions_to_prefetch(&all, max, 0)
                .iter()
                .map(|record| record.bytes)
                .collect::<Vec<_>>()
        };
        assert_eq!(fetched(100), [40, 90]);
        assert_eq!(fetched(110), [40, 70, 90]);
        assert_eq!(fetched(39), [0; 0]);
    }

    #[test]
    fn subpages_share_a_limit_of_their_own() {
        let claimed = |bytes: u64| ListedVersion {
            page: Id::hash(&[&bytes.to_be_bytes()]),
            is_hosted: false,
            is_of_subpage: true,
            ..listed(bytes, false)
        };
        let all = [claimed(30_000), claimed(10_000), claimed(u64::MAX), listed(50_000, false)];
        let fetched = |max| {
            select_versions_to_prefetch(&all, 50_000, max)
                .iter()
                .map(|record| record.bytes)
                .collect::<Vec<_>>()
        };

        assert_eq!(fetched(45_000), [50_000, 10_000, 30_000]);
        assert_eq!(fetched(40_000), [50_000, 10_000], "indexes count too");
        assert_eq!(fetched(0), [50_000]);
    }
}
