//! The table of local names: the records of the settings and of the hosts file, and the user's choices about domains.
//!
//! The records are packed like those of a page, with whole names as their owners, so a hosts file may have millions of them.

use std::{collections::HashMap, fmt, net::IpAddr};

use djdns_base::util::octets;
use djdns_diagnostics::local_entry::{LocalEntry, LocalRecord};
use djdns_page::{limits::NAME_BYTES_MAX, name::Name, record::RecordType};
use foldhash::quality::RandomState;

use crate::{
    packed_name::{PackedName, Record},
    query_name::QueryName,
    table::PackedNameTable,
};

/// The first label of a wildcard, in wire form.
pub(super) const WILDCARD_LABEL: &[u8] = b"\x01*";

/// The local names of this machine. [`LocalNamesBuilder`](super::LocalNamesBuilder) makes them.
#[derive(Default)]
pub struct LocalNames {
    pub(super) records: PackedNameTable,
    /// By name in wire form. Most names of the hosts file have none.
    pub(super) marks: HashMap<Box<[u8]>, Marks, RandomState>,
    pub(super) hosts_name_count: usize,
}

/// What is known about a name besides its records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Marks {
    /// Its records are from the settings.
    pub is_configured: bool,
    /// It is a reverse name whose records follow from the addresses of other names.
    pub is_derived: bool,
    pub wins_over_pages: bool,
    pub hides_other_types: bool,
    /// The hosts file has it as a name of this machine.
    pub is_machine_name: bool,
    /// It has a wildcard right below it, or a DNAME.
    pub covers_names_below: bool,
    pub is_allowed: bool,
    pub is_blocked: bool,
    pub has_rule: bool,
    pub is_needed_host: bool,
}

/// The records that cover a name: its own, or those of a wildcard or a DNAME above it.
#[derive(Clone, Copy)]
pub(crate) struct Entry<'v> {
    pub node: PackedName<'v>,
    /// The label of the queried name at which the owner of a DNAME begins.
    pub dname_at: Option<usize>,
    marks: Marks,
}

impl LocalNames {
    /// All entries of the settings and of the hosts file, unordered.
    pub fn entries(&self) -> impl Iterator<Item = LocalEntry> {
        self.iter().map(Entry::to_report)
    }

    /// The number of names that the hosts file has.
    pub fn hosts_name_count(&self) -> usize {
        self.hosts_name_count
    }

    /// The addresses of exactly this name.
    pub fn addresses(&self, name: &Name) -> Vec<IpAddr> {
        let records = self.records.get(name.wire()).into_iter().flat_map(address_records);
        records.filter_map(|record| octets::to_ip(record.rdata)).collect()
    }

    /// The owners that a page's name would hide.
    pub(crate) fn owners_below_pages(&self) -> impl Iterator<Item = &[u8]> {
        self.iter().filter(|entry| !entry.wins_over_pages()).map(|entry| entry.node.owner())
    }

    pub(super) fn has_page_names(&self) -> bool {
        self.marks.values().any(|marks| marks.wins_over_pages)
    }

    #[inline(never)]
    pub(super) fn wins_over_pages(&self, name: &QueryName) -> bool {
        self.marks(name.wire()).wins_over_pages
    }

    pub(super) fn marks(&self, name: &[u8]) -> Marks {
        self.marks.get(name).copied().unwrap_or_default()
    }

    /// The entry with which the domain at this label covers the name. `marks` are those of that domain.
    pub(super) fn find_entry(
        &self,
        name: &QueryName,
        label: usize,
        marks: Marks,
    ) -> Option<Entry<'_>> {
        let domain = name.suffix(label);
        if label == 0 {
            return Some(Entry { node: self.records.get(domain)?, dname_at: None, marks });
        }
        if !marks.covers_names_below {
            return None;
        }

        if let Some(node) = self.records.get(domain).filter(|node| node.is_subtree_alias()) {
            let marks = Marks { wins_over_pages: false, ..marks };
            return Some(Entry { node, dname_at: Some(label), marks });
        }

        // The wildcard's label is no longer than the one that it replaces.
        let mut buffer = [0; NAME_BYTES_MAX];
        let wildcard = &mut buffer[..WILDCARD_LABEL.len() + domain.len()];
        let (first, rest) = wildcard.split_at_mut(WILDCARD_LABEL.len());
        first.copy_from_slice(WILDCARD_LABEL);
        rest.copy_from_slice(domain);
        Some(Entry {
            node: self.records.get(wildcard)?,
            dname_at: None,
            marks: self.marks(wildcard),
        })
    }

    fn iter(&self) -> impl Iterator<Item = Entry<'_>> {
        let all = self.records.iter();
        let all = all.map(|node| Entry { node, dname_at: None, marks: self.marks(node.owner()) });
        all.filter(|entry| !entry.marks.is_derived)
    }
}

impl Entry<'_> {
    /// Whether the entry has the answer for a type, even an empty one. Other types are looked up elsewhere.
    ///
    /// An address hides the types from which a client would learn the name's other addresses.
    pub(crate) fn decides(self, qtype: RecordType) -> bool {
        use RecordType as Type;
        let leads_to_address =
            matches!(qtype, Type::A | Type::AAAA | Type::CNAME | Type::HTTPS | Type::SVCB);

        qtype == Type::ANY
            || self.dname_at.is_some()
            || self.node.is_alias()
            || self.marks.hides_other_types
            || self.node.get(qtype).is_some()
            || leads_to_address && self.has_address()
    }

    pub(crate) fn has_address(self) -> bool {
        address_records(self.node).next().is_some()
    }

    pub(crate) fn is_from_hosts_file(self) -> bool {
        !self.marks.is_configured
    }

    pub(super) fn is_block(self) -> bool {
        let is_unspecified = |record: Record<'_>| record.rdata.iter().all(|octet| *octet == 0);
        self.dname_at.is_none() && address_records(self.node).any(is_unspecified)
    }

    /// Whether it is a block for this machine, or for another one.
    pub(super) fn blocks(self, is_other_machine: bool) -> bool {
        self.is_block()
            || is_other_machine && self.has_only_loopback_of_hosts() && !self.is_machine_name()
    }

    pub(super) fn wins_over_pages(self) -> bool {
        self.marks.wins_over_pages
    }

    pub(super) fn has_only_loopback_of_hosts(self) -> bool {
        self.is_from_hosts_file()
            && self.has_address()
            && address_records(self.node).all(|record| is_loopback_record(&record))
    }

    pub(super) fn is_machine_name(self) -> bool {
        self.marks.is_machine_name
    }

    pub(super) fn to_report(self) -> LocalEntry {
        let records = self.node.sets().flat_map(|set| set.iter());
        let copy = |Record { rtype, ttl, rdata }| LocalRecord { rtype, ttl, rdata: rdata.to_vec() };
        LocalEntry {
            owner: Name::from_wire(self.node.owner()).unwrap_or_else(|_| Name::root()),
            is_configured: self.marks.is_configured,
            wins_over_pages: self.wins_over_pages(),
            is_block: self.is_block(),
            records: records.map(copy).collect(),
        }
    }
}

fn is_address_type(rtype: RecordType) -> bool {
    matches!(rtype, RecordType::A | RecordType::AAAA)
}

fn address_records(node: PackedName<'_>) -> impl Iterator<Item = Record<'_>> {
    node.sets().filter(|set| is_address_type(set.rtype)).flat_map(|set| set.iter())
}

/// Whether a record is an address that leads each machine to itself.
pub(crate) fn is_loopback_record(record: &Record<'_>) -> bool {
    is_address_type(record.rtype)
        && octets::to_ip(record.rdata).is_some_and(|ip| ip.to_canonical().is_loopback())
}

impl PartialEq for LocalNames {
    fn eq(&self, other: &LocalNames) -> bool {
        self.marks == other.marks
            && self.records.len() == other.records.len()
            && self.records.iter().all(|node| other.records.get(node.owner()) == Some(node))
    }
}

impl Eq for LocalNames {}

impl fmt::Debug for LocalNames {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LocalNames({} names)", self.records.len())
    }
}
