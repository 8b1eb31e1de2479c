//! Converts the sealed entries of a page to the records of a zone transfer.
//!
//! Records that would make other software refuse the whole zone are left out, as in the zone file, where they
//! are comments. Records below a DNAME are left out too. Delegations without a reachable server stay, because
//! this server answers them as well. A subpage becomes a delegation to the synthetic name server, so that a
//! secondary of the parent page alone does not deny names in the subpage. The zone of a public domain has the
//! subpage's names instead.
//!
//! RRSIG and NSEC are among the omitted records, while DNSKEY, CDS and CDNSKEY are sent. The types of djdns are sent as unknown types
//! (RFC 3597).

use djdns_base::id::Id;
use djdns_page::{
    Page, apex,
    apex::Nameservers,
    entry::{Entry, Rdata, RecordSets},
    entry_key,
    name::{Name, Owner},
    record::RecordType,
    trie::Trie,
    zonefile,
};

use super::ixfr::ZoneHistory;

/// A record relative to the zone's name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TransferRecord {
    /// The labels before the zone's name, lower-case.
    pub owner: Box<[u8]>,
    pub rtype: RecordType,
    /// Seconds.
    pub ttl: u32,
    pub rdata: Box<[u8]>,
}

/// A state of a page, read as a zone.
pub(crate) struct PageAsZone<'z> {
    page: &'z Name,
    state: &'z Trie,
    /// Those of the zone, and of its subpages.
    servers: &'z Nameservers,
    /// Whether a DNAME at the apex hides everything below it.
    is_apex_alias: bool,
    has_subpages: bool,
}

/// Whether a record is a key or a key's digest. Zone files leave these out with the signatures, but they are valid in a zone
/// without signatures. A key of a private algorithm has more syntax, which pages do not check (RFC 4034 appendix A.1.1).
fn is_dnssec_key_record(rtype: RecordType, data: &[u8]) -> bool {
    match rtype {
        RecordType::DNSKEY | RecordType::CDNSKEY => !matches!(data.get(3), Some(253 | 254)),
        _ => rtype == RecordType::CDS,
    }
}

/// The SOA of a page with this serial (P8).
pub(crate) fn build_soa(servers: &Nameservers, zone: &Name, serial: u32) -> TransferRecord {
    synthesize_record(&[], RecordType::SOA, &servers.soa_rdata(zone, serial))
}

/// The NS records of a page or of a subpage.
pub(crate) fn build_ns_records(
    owner: &[u8],
    servers: &Nameservers,
) -> impl Iterator<Item = TransferRecord> {
    servers.ns_rdata().into_iter().map(|server| synthesize_record(owner, RecordType::NS, &server))
}

/// Builds a record that the page has without an entry.
fn synthesize_record(owner: &[u8], rtype: RecordType, rdata: &[u8]) -> TransferRecord {
    TransferRecord { owner: owner.into(), rtype, ttl: apex::MADE_TTL, rdata: rdata.into() }
}

/// Decodes the entry of a leaf.
fn decode_leaf_entry(value: &[u8]) -> Option<Entry> {
    Page::entry_of(value).map(Entry::decode_validated)
}

impl<'z> PageAsZone<'z> {
    pub(crate) fn new(
        zone: &'z ZoneHistory,
        state: &'z Trie,
        servers: &'z Nameservers,
    ) -> PageAsZone<'z> {
        let page = zone.name();
        let has_subpages = zone.has_subpages;
        let mut contents = PageAsZone { page, state, servers, is_apex_alias: false, has_subpages };
        contents.is_apex_alias = contents.is_alias(&Owner::apex());
        contents
    }

    /// Whether the entry affects names below it, which a DNAME does.
    pub(crate) fn affects_names_below(&self, key: &Id) -> bool {
        let entry = self.state.get(key).and_then(decode_leaf_entry);
        entry.is_some_and(|entry| entry.sets.get(RecordType::DNAME).is_some())
    }

    /// Owner and key of the synthetic name server, if it lies in the zone: in a root page without public nameservers.
    fn nameserver_entry_key(&self) -> Option<(Owner, Id)> {
        if !self.page.is_root() || self.servers.are_public() {
            return None;
        }
        let owner = Owner::from_wire(zonefile::server()).ok()?;
        let key = entry_key(&owner);
        Some((owner, key))
    }

    /// The addresses of the synthetic name server, if it lies in the zone.
    pub(crate) fn nameserver_addresses(&self) -> Vec<TransferRecord> {
        self.nameserver_entry_key().map_or_else(Vec::new, |(_, key)| self.records_at_key(&key))
    }

    /// Records of the next `count` entries after a key, and the key of the last.
    pub(crate) fn records_after_key(
        &self,
        key: Option<&Id>,
        count: usize,
    ) -> Option<(Vec<TransferRecord>, Id)> {
        let server = self.nameserver_entry_key();
        let mut items = Vec::new();
        let mut last = None;
        for (key, value) in self.state.after(key).take(count) {
            last = Some(*key);
            if server.as_ref().is_none_or(|(_, server)| server != key)
                && let Some(entry) = decode_leaf_entry(value)
            {
                self.push_records(&entry.owner, &entry.sets, &mut items);
            }
        }
        last.map(|last| (items, last))
    }

    /// The records of the entry with this key.
    pub(crate) fn records_at_key(&self, key: &Id) -> Vec<TransferRecord> {
        let mut items = Vec::new();
        let entry = self.state.get(key).and_then(decode_leaf_entry);
        if let Some(entry) = &entry {
            self.push_records(&entry.owner, &entry.sets, &mut items);
        }
        let server = self.nameserver_entry_key().filter(|(_, server)| server == key);
        if let Some((owner, _)) = server {
            self.push_nameserver_addresses(
                &owner,
                entry.as_ref().map(|entry| &entry.sets),
                &mut items,
            );
        }
        items
    }

    /// Adds the addresses of the synthetic name server. An RRset that an entry shares keeps the entry's TTL.
    fn push_nameserver_addresses(
        &self,
        owner: &Owner,
        sets: Option<&RecordSets>,
        items: &mut Vec<TransferRecord>,
    ) {
        for (rtype, rdata) in apex::server_addresses() {
            let set = sets.and_then(|sets| sets.get(rtype));
            let ttl = set.map_or(apex::MADE_TTL, |set| set.ttl);
            let item =
                TransferRecord { owner: owner.wire().into(), rtype, ttl, rdata: rdata.into() };
            if !items.contains(&item) {
                items.push(item);
            }
        }
    }

    fn push_records(&self, owner: &Owner, sets: &RecordSets, items: &mut Vec<TransferRecord>) {
        if self.is_below_dname(owner) {
            return;
        }
        if !self.has_subpages && sets.get(RecordType::PAGE).is_some() {
            items.extend(build_ns_records(owner.wire(), self.servers));
        }
        for set in sets.iter() {
            let taken = |data: &&Rdata| {
                is_dnssec_key_record(set.rtype, &data.0)
                    || !zonefile::refused_alone(self.page, owner, sets, set.rtype, data)
            };
            items.extend(set.rdata.iter().filter(taken).map(|data| TransferRecord {
                owner: owner.wire().into(),
                rtype: set.rtype,
                ttl: set.ttl,
                rdata: data.0.clone(),
            }));
        }
    }

    /// Whether an owner lies below a DNAME, where nothing resolves (RFC 6672 section 2.4).
    fn is_below_dname(&self, owner: &Owner) -> bool {
        if owner.is_apex() {
            return false;
        }
        let mut above = std::iter::successors(owner.parent(), Owner::parent);
        self.is_apex_alias || above.any(|above| !above.is_apex() && self.is_alias(&above))
    }

    fn is_alias(&self, owner: &Owner) -> bool {
        let entry = self.state.get(&entry_key(owner)).and_then(decode_leaf_entry);
        entry.is_some_and(|Entry { sets, .. }| {
            sets.get(RecordType::DNAME).is_some() && sets.get(RecordType::NS).is_none()
        })
    }
}
