//! The data that queries are answered from: an immutable snapshot of all pages held here.
//!
//! An update makes a new view, which shares everything with the old one except the path to the change. Its
//! cost does not depend on the number of names, and readers never wait. Views know names, records and links.
//! They do not know governance, storage or DNS messages.

use std::{
    collections::BTreeSet,
    hash::{BuildHasherDefault, Hasher},
    net::IpAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use foldhash::quality::RandomState;
use imbl::{GenericHashMap, shared_ptr::DefaultSharedPtr};

mod arriving;
mod authentic;
mod child_counts;
mod group;
mod image;
mod nameservers;
mod root_names;
mod search_domains;

pub use authentic::PageProvenance;
use authentic::PageTrustState;
pub(super) use authentic::UNTRUSTED_PATH_TTL;
use child_counts::{ChildCounts, count_at_parent};
use djdns_base::id::Id;
use djdns_page::{
    apex::Nameservers,
    entry::{EntryRef, RecordSets},
    name::{Name, Owner},
    owner_key,
    record::RecordType,
    trie::partial::StoredBuckets,
};
pub(super) use group::BatchLookup;
pub use root_names::ReverseConsent;
pub use search_domains::SearchDomains;

use super::{
    icann,
    local::LocalPolicy,
    packed_name::PackedName,
    query_name::QueryName,
    special::Special,
    suffix,
    table::{self, PackedNameTable},
};
use crate::limits::STALE_TTL;

/// Names come from other people, so each process hashes them with a random seed.
type HashMap<K, V> = GenericHashMap<K, V, RandomState, DefaultSharedPtr>;
/// Ids are hashes already.
type IdMap<V> = GenericHashMap<Id, V, BuildHasherDefault<IdPrefixHasher>, DefaultSharedPtr>;

/// Uses the first octets of an id as its hash.
#[derive(Clone, Default)]
struct IdPrefixHasher(u64);

impl Hasher for IdPrefixHasher {
    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        if let Some(first) = bytes.first_chunk() {
            self.0 = u64::from_le_bytes(*first);
        }
    }

    fn write_usize(&mut self, _: usize) {}

    #[inline]
    fn finish(&self) -> u64 {
        self.0
    }
}

/// All pages held here, and the anchors where lookups begin.
#[derive(Clone)]
pub struct View {
    /// Anchors by name in wire form. Usually there is only the root. The deepest anchor at or above a name
    /// takes precedence over links from above (T2).
    anchors: HashMap<Arc<[u8]>, Id>,
    /// The same for the root, which is looked up most.
    root: Option<Id>,
    /// One bit for each number of labels that an anchor has or had. Other depths are skipped.
    anchor_depths: u128,
    pages: IdMap<Arc<PageView>>,
    /// Pages with a problem.
    troubles: IdMap<Trouble>,
    /// Pages whose open statements have not arrived yet.
    arriving: IdMap<()>,
    /// `localhost.` and everything below it, which no page may replace (RFC 6761 section 6.3).
    localhost: Arc<PageView>,
    /// Answers for special names that no page has.
    special: Arc<Special>,
    /// Zones about which the resolver of this network is asked.
    network_zones: Arc<[Name]>,
    /// The domains that clients may append to a page's name.
    search_domains: Arc<SearchDomains>,
    /// Local names, blocks and lists.
    local: LocalPolicy,
    /// Whether the list of trusted pages is lost, so that any name without a public top-level domain may be a page's.
    has_lost_anchors: bool,
    /// Names that the operator allows to be served from pages although the public DNS has them too.
    allowed: Arc<[Name]>,
    /// The nameservers of the pages in `[public]`.
    nameservers: Arc<[(Name, Nameservers)]>,
    reverse: Option<Arc<ReverseConsent>>,
    /// The gateway's address, and the labels whose web names get it (W5).
    gateway: Option<(IpAddr, Arc<[Name]>)>,
    /// Whether web names that have addresses keep them, because the answers reach other machines too (W5).
    keeps_addresses: bool,
}

/// A problem with a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// The page is held here, but its log is damaged: it is served as of an older seal, or not at all.
    Damaged,
    /// There are two contradicting seals of this height (T4).
    Forked(u64),
}

/// Properties of a page, apart from its names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PageMeta {
    pub name: Name,
    pub id: Id,
    /// SOA serial: the height of the seal that is served (P8).
    pub serial: u32,
    /// Whether enough power attests that this is the newest seal (T6).
    pub fresh: bool,
    /// Maximum TTL of negative answers, in seconds: a soft change may add or delete a name at any time (G1
    /// `soft_ttl_max`, G9).
    pub absence_ttl: u32,
}

/// One page: its names with their prebuilt records.
#[derive(Clone)]
pub struct PageView {
    meta: PageMeta,
    /// Every existing name, except an apex without records, which always exists.
    nodes: PackedNameTable,
    /// Whether a query used this page since the flag was last cleared. All versions of a page share it.
    asked: Arc<AtomicBool>,
    /// The buckets of a light copy, whose names are `nodes` (N12). None for a whole page.
    buckets: Option<Arc<StoredBuckets>>,
    /// Whether a light copy leaves the names of wildcards to the whole page.
    withholds_wildcards: bool,
    trust: PageTrustState,
}

/// Result of a walk from the anchor down to a name.
pub enum Authority<'v> {
    /// This page is authoritative.
    Page(AuthoritativePage<'v>),
    /// The authoritative page is not held, is damaged, or has another name than its link (P6). Its name
    /// begins at this label.
    Missing(usize, Id, Option<Trouble>),
    /// No anchor is at or above the name, or the name is hidden by the public DNS ([`View::collides`]).
    Nowhere,
}

/// The page that is authoritative for a name.
pub struct AuthoritativePage<'v> {
    pub page: &'v PageView,
    /// Index of the label at which the page's name begins.
    pub cut: usize,
    /// Maximum TTL in seconds. It is lower when the page may be outdated (T6), or when a link on the way is
    /// soft and may still be replaced (G9).
    pub ttl_max: u32,
    /// Result of the lookup of the last label before the page's name, if the walk made it.
    pub first: Option<Option<PackedName<'v>>>,
}

impl View {
    /// A view without pages. Only `localhost.` is known.
    pub fn new() -> View {
        View {
            anchors: HashMap::default(),
            root: None,
            anchor_depths: 0,
            pages: IdMap::default(),
            troubles: IdMap::default(),
            arriving: IdMap::default(),
            localhost: Arc::new(PageView::localhost()),
            special: Arc::default(),
            network_zones: Arc::default(),
            search_domains: Arc::default(),
            local: LocalPolicy::default(),
            has_lost_anchors: false,
            allowed: Arc::default(),
            reverse: None,
            nameservers: Arc::default(),
            gateway: None,
            keeps_addresses: false,
        }
    }

    /// Sets the special names, which are answered immediately if no page has them.
    #[must_use]
    pub fn with_special(&self, special: Special) -> View {
        View { special: Arc::new(special), ..self.clone() }
    }

    /// Sets the zones that the resolver of this network knows best. Their names are forwarded even if they are special.
    #[must_use]
    pub fn with_network_zones(&self, zones: Arc<[Name]>) -> View {
        View { network_zones: zones, ..self.clone() }
    }

    /// Changes the local names, the lists or the pause.
    #[must_use]
    pub fn with_local(&self, change: &dyn Fn(&mut LocalPolicy)) -> View {
        let mut view = self.clone();
        change(&mut view.local);
        view
    }

    /// Answers this machine's programs with the gateway's address for web names at or below these labels (W5).
    /// Replaces the labels that were set before.
    #[must_use]
    pub fn with_gateway(&self, address: IpAddr, labels: &[Name]) -> View {
        View { gateway: (!labels.is_empty()).then(|| (address, labels.into())), ..self.clone() }
    }

    /// Sets whether only web names without an address get the gateway's address.
    #[must_use]
    pub fn with_web_addresses_kept(self, keeps_addresses: bool) -> View {
        View { keeps_addresses, ..self }
    }

    pub fn keeps_web_addresses(&self) -> bool {
        self.keeps_addresses
    }

    /// The gateway's address and the enabled labels, if there are any.
    #[inline]
    pub fn gateway(&self) -> Option<(IpAddr, &[Name])> {
        self.gateway.as_ref().map(|(address, labels)| (*address, &labels[..]))
    }

    /// Whether a program of this machine asks for an address below a label of the gateway. Runs for every query.
    #[inline]
    pub fn may_answer_with_gateway(
        &self,
        name: &QueryName,
        qtype: RecordType,
        client: IpAddr,
    ) -> bool {
        self.gateway()
            .is_some_and(|(_, labels)| is_local_address_query(labels, name, qtype, client))
    }

    /// Serves these names, and those below them, from the root page although the public DNS has their
    /// top-level domain too. Replaces the names that were allowed before.
    #[must_use]
    pub fn allowing(&self, names: impl IntoIterator<Item = Name>) -> View {
        View { allowed: names.into_iter().collect(), ..self.clone() }
    }

    /// Whether the public DNS hides this name of the root page: ICANN delegates its top-level domain, and the
    /// operator did not allow the name. The name is then answered as if no page had it, and the page's
    /// records are served below [`SUFFIX`](super::suffix::SUFFIX).
    ///
    /// A page that was joined under its own name (`page join NAME PAGE-ID`) is never hidden, because the
    /// operator chose that name.
    pub fn collides(&self, name: &Name) -> bool {
        let path = QueryName::from(name);
        self.find_deepest_anchor(&path)
            .is_some_and(|(label, _)| self.is_hidden_by_public_dns(&path, label))
    }

    /// Adds an anchor: trusts `page` for `name` and everything below it (T2).
    #[must_use]
    pub fn with_anchor(&self, name: &Name, page: Id) -> View {
        let mut view = self.clone();
        view.anchors.insert(name.wire().into(), page);
        view.root = if name.is_root() { Some(page) } else { view.root };
        view.anchor_depths |= 1 << QueryName::from(name).labels();
        view
    }

    /// Removes an anchor.
    #[must_use]
    pub fn without_anchor(&self, name: &Name) -> View {
        let mut view = self.clone();
        view.anchors.remove(name.wire());
        view.root = view.root.filter(|_| !name.is_root());
        view
    }

    /// Adds or replaces a page. Later entries with the same owner replace earlier ones.
    #[must_use]
    pub fn with_page(
        &self,
        meta: PageMeta,
        entries: impl IntoIterator<Item = (Owner, RecordSets)>,
    ) -> View {
        self.with_built(PageView::build(meta, entries))
    }

    /// Does the same as [`View::with_page`] with a page that is built already. Building a million names takes
    /// a while, which need not delay the new view.
    #[must_use]
    pub fn with_built(&self, mut page: PageView) -> View {
        let mut view = self.clone();
        if let Some(before) = view.pages.get(&page.meta.id) {
            page.asked = before.asked.clone();
        }
        view.pages.insert(page.meta.id, Arc::new(page));
        view
    }

    /// Replaces the records of owners; empty sets delete the name. An entry's TTLs may be capped, which keeps soft answers
    /// short (G9). Does nothing for a page that is not held.
    #[must_use]
    pub fn with_entries<'e>(
        &self,
        page: &Id,
        entries: impl IntoIterator<Item = (&'e Owner, &'e RecordSets, Option<u32>)>,
    ) -> View {
        self.with_page_modified(page, |page| {
            for (owner, sets, ttl_cap) in entries {
                page.put_entry(owner.wire(), sets, ttl_cap.unwrap_or(u32::MAX));
            }
        })
    }

    /// Adds a light copy, or updates it with the entries that have changed (N12). Empty sets delete a name.
    #[must_use]
    pub fn with_light_copy(
        &self,
        meta: PageMeta,
        buckets: Arc<StoredBuckets>,
        withholds_wildcards: bool,
        entries: &[(Owner, RecordSets)],
    ) -> View {
        let mut page = match self.page(&meta.id).filter(|page| page.is_light_copy()) {
            Some(before) => PageView { meta, ..before.clone() },
            None => PageView::new(meta, PackedNameTable::new()),
        };
        // A demonstration is never fetched (P6).
        (page.buckets, page.trust.kind) = (Some(buckets), PageProvenance::Real);
        page.withholds_wildcards = withholds_wildcards;
        for (owner, sets) in entries {
            page.put_entry(owner.wire(), sets, u32::MAX);
        }
        self.with_built(page)
    }

    /// Whether a page is a light copy.
    pub fn is_light_copy(&self, page: &Id) -> bool {
        self.page(page).is_some_and(PageView::is_light_copy)
    }

    /// Updates a page to a new seal: its SOA serial, and the maximum TTL of negative answers, which a seal
    /// may change (G4).
    #[must_use]
    pub fn with_seal(&self, page: &Id, serial: u32, absence_ttl: u32) -> View {
        self.with_page_modified(page, |page| {
            page.meta.serial = serial;
            page.meta.absence_ttl = absence_ttl;
        })
    }

    /// Marks the page as fresh or as possibly outdated (T6).
    #[must_use]
    pub fn with_fresh(&self, page: &Id, fresh: bool) -> View {
        self.with_page_modified(page, |page| page.meta.fresh = fresh)
    }

    /// Records a problem with a page, whether it is held or not.
    #[must_use]
    pub fn with_trouble(&self, page: &Id, trouble: Trouble) -> View {
        let mut view = self.clone();
        view.troubles.insert(*page, trouble);
        view
    }

    /// Clears the problem of a page.
    #[must_use]
    pub fn without_trouble(&self, page: &Id) -> View {
        let mut view = self.clone();
        view.troubles.remove(page);
        view
    }

    /// The problem with a page, if there is one.
    pub fn trouble(&self, page: &Id) -> Option<Trouble> {
        self.troubles.get(page).copied()
    }

    /// Removes a page.
    #[must_use]
    pub fn without_page(&self, page: &Id) -> View {
        let mut view = self.clone();
        view.pages.remove(page);
        view.troubles.remove(page);
        view
    }

    /// The page with this id, if it is held.
    #[inline]
    pub fn page(&self, id: &Id) -> Option<&PageView> {
        self.pages.get(id).map(Arc::as_ref)
    }

    /// All pages, unordered.
    pub fn pages(&self) -> impl Iterator<Item = &PageView> {
        self.pages.values().map(Arc::as_ref)
    }

    /// The pages on the way to `name`, beginning at the anchor. The last one is authoritative for the name,
    /// unless a page on the way is missing.
    pub fn walk(&self, name: &Name) -> Vec<&PageView> {
        let mut pages = Vec::new();
        self.walk_to_authority(&QueryName::from(name), RecordType::A, |page| pages.push(page));
        pages
    }

    /// Finds the page that is authoritative for `qtype` at `path`, and marks all pages on the way as used.
    /// Labels are counted in `path`, including the suffix.
    pub fn find_authority(&self, path: &QueryName, qtype: RecordType) -> Authority<'_> {
        let place = self.walk_to_authority(path, qtype, PageView::mark_queried);
        if self.arriving.is_empty() { place } else { self.treat_held_page_as_missing(place) }
    }

    /// The pages that queries used since the last call.
    pub fn take_asked(&self) -> BTreeSet<Id> {
        let asked = self.pages.values().filter(|page| page.asked.swap(false, Ordering::Relaxed));
        asked.map(|page| page.meta.id).collect()
    }

    /// Local names, blocks and lists.
    #[inline]
    pub fn local(&self) -> &LocalPolicy {
        &self.local
    }

    pub fn with_lost_anchors(&self, has_lost_anchors: bool) -> View {
        View { has_lost_anchors, ..self.clone() }
    }

    /// Whether a name is kept from upstream resolvers because it may belong to a page of the lost anchors.
    pub(super) fn may_be_private(&self, name: &QueryName) -> bool {
        let top = || &name.suffix(name.labels() - 1)[1..];
        self.has_lost_anchors
            && name.labels() > 0
            && !icann::is_delegated(top().strip_suffix(&[0]).unwrap_or_default())
    }

    pub(super) fn is_in_network_zone(&self, name: &QueryName) -> bool {
        self.network_zones.iter().any(|zone| name.cut_at(zone.wire()).is_some())
    }

    pub(super) fn special_names(&self) -> &Special {
        &self.special
    }

    /// Whether a name is hidden, and the root page has its top-level domain. Only then an answer needs an
    /// explanation.
    pub fn hides_root_page_name(&self, path: &QueryName) -> bool {
        let Some((label, id)) = self.find_deepest_anchor(path) else { return false };
        let known = |page: &PageView| page.node(path.owner(label - 1, label)).is_some();
        self.is_hidden_by_public_dns(path, label) && self.page(&id).is_some_and(known)
    }

    /// Whether the public DNS would win against a root page that has this name.
    pub fn hides_root_name(&self, name: &Name) -> bool {
        let path = QueryName::from(name);
        self.is_hidden_by_public_dns(&path, path.labels())
    }

    /// The deepest anchor at or above the name, and the label at which its name begins.
    #[inline]
    fn find_deepest_anchor(&self, path: &QueryName) -> Option<(usize, Id)> {
        let labels = path.labels();

        // The closures of an iterator are not always inlined, and then cost 4 % of an answer.
        for label in 0..labels {
            if self.anchor_depths >> (labels - label) & 1 == 1
                && let Some(id) = self.anchors.get(path.suffix(label))
            {
                return Some((label, *id));
            }
        }

        Some((labels, self.root?))
    }

    /// Whether the public DNS hides the name; `label` is that of the anchor.
    #[inline]
    fn is_hidden_by_public_dns(&self, path: &QueryName, label: usize) -> bool {
        if label == 0 || label != path.labels() {
            return false;
        }
        let tld = path.owner(label - 1, label);
        icann::is_delegated(&tld[1..]) && !self.is_answered_by_root_page(path)
    }

    fn walk_to_authority<'v>(
        &'v self,
        path: &QueryName,
        qtype: RecordType,
        mut passing: impl FnMut(&'v PageView),
    ) -> Authority<'v> {
        let real = suffix::strip(path);
        let path = real.as_ref().unwrap_or(path);
        if let Some(label) = path.cut_at(self.localhost.meta.name.wire()) {
            passing(&self.localhost);
            let page = &self.localhost;
            return Authority::Page(AuthoritativePage {
                page,
                cut: label,
                ttl_max: u32::MAX,
                first: None,
            });
        }
        let Some((mut label, mut id)) = self.find_deepest_anchor(path) else {
            return Authority::Nowhere;
        };
        if real.is_none() && self.is_hidden_by_public_dns(path, label) {
            self.page(&id).into_iter().for_each(passing);
            return Authority::Nowhere;
        }
        let mut above = None;
        let mut soft_ttl = u32::MAX;
        loop {
            let page = self.page(&id).filter(|page| page.meta.name.wire() == path.suffix(label));
            if let Some((above, ttl_max)) = above
                && label == 0
                && is_answered_by_parent(qtype, page)
            {
                return Authority::Page(AuthoritativePage {
                    page: above,
                    cut: 1,
                    ttl_max,
                    first: None,
                });
            }
            let Some(page) = page else {
                return Authority::Missing(label, id, self.trouble(&id));
            };
            passing(page);
            let ttl_max = soft_ttl.min(page.ttl_max());
            let first = label.checked_sub(1).map(|below| page.node(path.owner(below, label)));
            let Some(link) = first.flatten().and_then(PackedName::link) else {
                return Authority::Page(AuthoritativePage { page, cut: label, ttl_max, first });
            };
            // A light copy keeps the bucket of a link that is in use.
            page.has_data_for_owner(path.owner(label - 1, label));
            let of_page = if page.is_trusted() { u32::MAX } else { UNTRUSTED_PATH_TTL };
            soft_ttl = soft_ttl.min(link.soft_ttl).min(of_page);
            (above, id, label) = (Some((page, ttl_max)), link.page, label - 1);
        }
    }

    fn with_page_modified(&self, page: &Id, change: impl FnOnce(&mut PageView)) -> View {
        let mut view = self.clone();
        if let Some(page) = view.pages.get_mut(page) {
            change(Arc::make_mut(page));
        }
        view
    }
}

/// Whether this type is answered by the page that has the link, and not by the page below it.
///
/// PAGE records exist only above the zone cut, as DS does (RFC 4035 section 3.1.4.1). A BEACON may exist on
/// both sides. The one in the page below is newer, so the record next to the link is used only where the other is
/// missing.
fn is_answered_by_parent(qtype: RecordType, below: Option<&PageView>) -> bool {
    match qtype {
        RecordType::PAGE | RecordType::DS => true,
        RecordType::BEACON => {
            below.is_none_or(|page| page.has_data_for_owner(b""))
                && below.and_then(|page| page.node(b"")?.get(RecordType::BEACON)).is_none()
        }
        _ => false,
    }
}

impl Default for View {
    fn default() -> View {
        View::new()
    }
}

impl PageView {
    fn new(meta: PageMeta, nodes: PackedNameTable) -> PageView {
        PageView {
            meta,
            nodes,
            asked: Arc::default(),
            buckets: None,
            withholds_wildcards: false,
            trust: PageTrustState::default(),
        }
    }

    /// Builds a page. Later entries with the same owner replace earlier ones.
    pub fn build(
        meta: PageMeta,
        entries: impl IntoIterator<Item = (Owner, RecordSets)>,
    ) -> PageView {
        // Children are counted separately, since looking up each name and its parent before inserting it
        // takes longer than inserting.
        let mut counts = ChildCounts::default();
        let present = entries.into_iter().filter(|(_, sets)| !sets.is_empty());
        let nodes = PackedNameTable::from_packed_names(present.map(|(owner, sets)| {
            count_at_parent(&mut counts, owner.wire());
            PackedName::build(owner.wire(), 0, &sets, u32::MAX)
        }));
        let mut page = PageView::new(meta, nodes);
        page.store_child_counts(counts);
        page
    }

    /// Builds a page of about this many encoded entries, which were checked before.
    pub fn build_encoded<'e>(
        meta: PageMeta,
        names: usize,
        entries: impl Iterator<Item = EntryRef<'e>>,
    ) -> PageView {
        let mut counts = ChildCounts::default();
        let mut nodes = table::NameTableBuilder::new(names);
        for entry in entries.filter(|entry| !entry.is_empty()) {
            count_at_parent(&mut counts, entry.owner);
            nodes.push(entry.owner, |octets| {
                PackedName::build_into(octets, entry.owner, 0, &entry, u32::MAX);
            });
        }
        let mut page = PageView::new(meta, nodes.finish());
        page.store_child_counts(counts);
        page
    }

    /// Written only if it changes, because other processors read the same cache line.
    fn mark_queried(&self) {
        if !self.asked.load(Ordering::Relaxed) {
            self.asked.store(true, Ordering::Relaxed);
        }
    }

    /// The name, id, serial and freshness.
    pub fn meta(&self) -> &PageMeta {
        &self.meta
    }

    /// The buckets of a light copy; none for a whole page.
    #[inline]
    pub fn buckets(&self) -> Option<&StoredBuckets> {
        self.buckets.as_deref()
    }

    #[inline]
    pub fn is_light_copy(&self) -> bool {
        self.buckets.is_some()
    }

    pub(super) fn withholds_wildcards(&self) -> bool {
        self.withholds_wildcards
    }

    /// Whether the page knows if this owner has an entry. A light copy marks the owner's bucket as used.
    #[inline]
    pub(super) fn has_data_for_owner(&self, owner: &[u8]) -> bool {
        self.buckets().is_none_or(|buckets| buckets.use_key(&owner_key(owner)))
    }

    /// Maximum TTL of answers from this page, in seconds (T6).
    fn ttl_max(&self) -> u32 {
        if self.meta.fresh { u32::MAX } else { STALE_TTL.as_secs() as u32 }
    }

    /// The name with this owner (lower-case wire form), if it exists.
    pub fn node(&self, owner: &[u8]) -> Option<PackedName<'_>> {
        self.nodes.get(owner)
    }

    /// Number of existing names.
    pub fn name_count(&self) -> usize {
        self.nodes.len()
    }

    /// All existing names, unordered.
    pub fn nodes(&self) -> impl Iterator<Item = PackedName<'_>> {
        self.nodes.iter()
    }

    fn put_entry(&mut self, owner: &[u8], sets: &RecordSets, ttl_cap: u32) {
        self.trust.mark_unsealed(owner, ttl_cap < u32::MAX);
        let children = self.node(owner).map(PackedName::children);
        if !sets.is_empty() || children.is_some_and(|count| count > 0) {
            self.nodes.insert(&PackedName::build(owner, children.unwrap_or(0), sets, ttl_cap));
            if children.is_none() {
                self.add_to_parent_count(owner);
            }
        } else if children.is_some() {
            self.nodes.remove(owner);
            self.remove_from_parent_count(owner);
        }
    }

    fn localhost() -> PageView {
        let name = Name::parse("localhost").expect("a valid name");
        let ttl = super::LOCALHOST_TTL;
        let mut v6 = vec![0; 16];
        v6[15] = 1;
        let records = [(RecordType::A, ttl, vec![127, 0, 0, 1]), (RecordType::AAAA, ttl, v6)];
        let meta = PageMeta { name, id: Id::ZERO, serial: 0, fresh: true, absence_ttl: u32::MAX };
        let mut page = PageView::new(meta, PackedNameTable::new());
        for owner in ["@", "*"] {
            let owner = Owner::parse(owner, &page.meta.name).expect("a valid owner");
            let sets = RecordSets::gather(records.clone(), &owner, &page.meta.name)
                .expect("addresses are valid at any owner");
            page.put_entry(owner.wire(), &sets, u32::MAX);
        }
        page
    }
}

#[inline(never)]
fn is_local_address_query(
    labels: &[Name],
    name: &QueryName,
    qtype: RecordType,
    client: IpAddr,
) -> bool {
    matches!(qtype, RecordType::A | RecordType::AAAA | RecordType::HTTPS)
        && client.to_canonical().is_loopback()
        && labels.iter().any(|label| name.cut_at(label.wire()).is_some())
}
