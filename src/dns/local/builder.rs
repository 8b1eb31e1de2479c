//! Collects the records and choices of the settings and of the hosts file, and packs them into [`LocalNames`].
//!
//! A name's records come from one source: the settings, or else the hosts file. Reverse names follow from the addresses.

use std::{collections::HashMap, hash::BuildHasher, net::IpAddr};

use djdns_base::util::octets;
use djdns_page::{entry::Records, name::Name, record::RecordType};
use foldhash::quality::RandomState;

use super::names::{LocalNames, Marks, WILDCARD_LABEL};
use crate::{
    limits::{LOCAL_RECORDS_PER_SET_MAX, LOCAL_REVERSE_NAMES_MAX, OWN_NAME_TTL},
    packed_name::{self, PackedName, Record, push_record},
    query_name::{QueryName, name_len},
    suffix,
    table::NameTableBuilder,
};

/// Whether a name of the settings is answered although a page has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Precedence {
    OverPages,
    BelowPages,
}

/// Where a record comes from. Of the sources that have a name, the first counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    Settings,
    ReverseOfSettings,
    Hosts,
    ReverseOfHosts,
}

/// A name with at most one record.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Row {
    /// Of the name. Sorting by it brings the rows of a name together without comparing names.
    hash: u32,
    origin: Origin,
    /// Offset of the name in [`LocalNamesBuilder::octets`]. The prebuilt record follows it.
    start: usize,
    len: u32,
}

/// Makes [`LocalNames`]. The order of the calls matters only for the order of the records in a set.
#[derive(Default)]
pub struct LocalNamesBuilder {
    octets: Vec<u8>,
    rows: Vec<Row>,
    marks: HashMap<Box<[u8]>, Marks, RandomState>,
    /// The first few names of each address, in the settings (`true`) and in the hosts file.
    hosts_by_address: HashMap<(IpAddr, bool), Vec<Name>, RandomState>,
    hasher: RandomState,
}

impl LocalNamesBuilder {
    /// Adds a record of the settings, with the default TTL if it has none.
    pub fn add_record(
        &mut self,
        name: &Name,
        precedence: Precedence,
        rtype: RecordType,
        ttl: Option<u32>,
        rdata: &[u8],
    ) {
        let record = Record { rtype, ttl: ttl.unwrap_or(OWN_NAME_TTL), rdata };
        self.push_row(name.wire(), Origin::Settings, Some(record));

        let is_wildcard = self.mark_if_wildcard(name);
        let marks = self.marks_of(name.wire());
        marks.covers_names_below |= rtype == RecordType::DNAME;
        marks.wins_over_pages |=
            precedence == Precedence::OverPages && !is_wildcard && !is_built_in(name);

        if matches!(rtype, RecordType::A | RecordType::AAAA)
            && !is_wildcard
            && let Some(address) = octets::to_ip(rdata)
        {
            self.add_reverse_name(address, name, true);
        }
    }

    /// Adds an address of the settings.
    pub fn add_address(&mut self, name: &Name, precedence: Precedence, address: IpAddr) {
        self.add_record(name, precedence, address_type(address), None, &octets::from_ip(address));
    }

    /// Notes that a name of the settings has no records but its local ones.
    pub fn hide_other_types(&mut self, name: &Name) {
        self.push_row(name.wire(), Origin::Settings, None);
        self.mark_if_wildcard(name);
        self.marks_of(name.wire()).hides_other_types = true;
    }

    /// Adds an address of the hosts file. Only the first name of a line is found by a reverse lookup (hosts(5)).
    pub fn add_host(&mut self, name: &Name, address: IpAddr, is_first: bool) {
        let rdata = octets::from_ip(address);
        let record = Record { rtype: address_type(address), ttl: OWN_NAME_TTL, rdata: &rdata };
        self.push_row(name.wire(), Origin::Hosts, Some(record));
        if is_first {
            self.add_reverse_name(address, name, false);
        }
    }

    /// Notes that a name of the hosts file stands for this machine, so that its loopback address is no block.
    pub fn mark_machine_name(&mut self, name: &Name) {
        self.marks_of(name.wire()).is_machine_name = true;
    }

    /// Blocks a domain and the names below it.
    pub fn block(&mut self, domain: &Name) {
        self.marks_of(domain.wire()).is_blocked = true;
    }

    /// Adds an exception for a domain and the names below it.
    pub fn allow(&mut self, domain: &Name) {
        self.marks_of(domain.wire()).is_allowed = true;
    }

    /// Notes that a domain has a forwarding rule. A rule for the root chooses only the servers, and has no effect here.
    pub fn add_rule(&mut self, domain: &Name) {
        self.marks_of(domain.wire()).has_rule = true;
    }

    /// Keeps the lists from blocking a host that djdns itself needs.
    pub fn add_needed_host(&mut self, host: &Name) {
        self.marks_of(host.wire()).is_needed_host = true;
    }

    /// Packs all names.
    pub fn finish(mut self) -> LocalNames {
        for ((address, is_configured), hosts) in std::mem::take(&mut self.hosts_by_address) {
            let origin =
                if is_configured { Origin::ReverseOfSettings } else { Origin::ReverseOfHosts };
            let owner = reverse_name(address);
            for host in hosts {
                let record =
                    Record { rtype: RecordType::PTR, ttl: OWN_NAME_TTL, rdata: host.wire() };
                self.push_row(&owner, origin, Some(record));
            }
        }

        let LocalNamesBuilder { octets, mut rows, mut marks, .. } = self;
        let owner_of = |row: &Row| split_row(&octets, row).0;
        rows.sort_unstable_by(|a, b| {
            a.hash.cmp(&b.hash).then_with(|| owner_of(a).cmp(owner_of(b))).then_with(|| a.cmp(b))
        });

        let mut table = NameTableBuilder::new(rows.len());
        let mut hosts_name_count = 0;
        let mut records = NameRecords(Vec::new());
        for rows in rows.chunk_by(|a, b| a.hash == b.hash && owner_of(a) == owner_of(b)) {
            let owner = owner_of(&rows[0]);
            let origin = rows[0].origin;
            hosts_name_count += usize::from(rows.iter().any(|row| row.origin == Origin::Hosts));
            if origin != Origin::Hosts {
                let marks = marks.entry(owner.into()).or_default();
                marks.is_configured = origin <= Origin::ReverseOfSettings;
                marks.is_derived = origin != Origin::Settings;
            }

            let counted = rows.iter().take_while(|row| row.origin == origin);
            records.0.clear();
            records
                .0
                .extend(counted.flat_map(|row| packed_name::records(split_row(&octets, row).1)));
            records.0.sort_by_key(|record| record.rtype);
            table.push(owner, |bytes| PackedName::build_into(bytes, owner, 0, &records, u32::MAX));
        }
        LocalNames { records: table.finish(), marks, hosts_name_count }
    }

    fn push_row(&mut self, owner: &[u8], origin: Origin, record: Option<Record<'_>>) {
        let start = self.octets.len();
        self.octets.extend_from_slice(owner);
        if let Some(Record { rtype, ttl, rdata }) = record {
            push_record(&mut self.octets, rtype, ttl, rdata);
        }
        let len = (self.octets.len() - start) as u32;
        self.rows.push(Row { hash: self.hasher.hash_one(owner) as u32, origin, start, len });
    }

    fn marks_of(&mut self, name: &[u8]) -> &mut Marks {
        self.marks.entry(name.into()).or_default()
    }

    /// Marks the domain of a wildcard, and returns whether the name is one.
    fn mark_if_wildcard(&mut self, name: &Name) -> bool {
        let Some(domain) = name.wire().strip_prefix(WILDCARD_LABEL) else { return false };
        self.marks_of(domain).covers_names_below = true;
        true
    }

    /// A loopback address gets only its first name, and 0.0.0.0 none, because blocklists give them to millions.
    fn add_reverse_name(&mut self, address: IpAddr, host: &Name, is_configured: bool) {
        if address.is_unspecified() {
            return;
        }
        let most = if address.is_loopback() { 1 } else { LOCAL_REVERSE_NAMES_MAX };
        let hosts = self.hosts_by_address.entry((address, is_configured)).or_default();
        if hosts.len() < most && !hosts.contains(host) {
            hosts.push(host.clone());
        }
    }
}

/// The records of one name, sorted by type.
struct NameRecords<'r>(Vec<Record<'r>>);

impl Records for NameRecords<'_> {
    fn visit(
        &self,
        visit: &mut (dyn FnMut(RecordType, u32, &mut dyn Iterator<Item = &[u8]>) + '_),
    ) {
        for set in self.0.chunk_by(|a, b| a.rtype == b.rtype) {
            let mut distinct: Vec<&[u8]> = Vec::new();
            for record in set {
                if distinct.len() < LOCAL_RECORDS_PER_SET_MAX && !distinct.contains(&record.rdata) {
                    distinct.push(record.rdata);
                }
            }
            // The records of a set have one TTL (RFC 2181 section 5.2).
            let ttl = set.iter().map(|record| record.ttl).min().unwrap_or(OWN_NAME_TTL);
            visit(set[0].rtype, ttl, &mut distinct.into_iter());
        }
    }
}

/// The name of a row, and its prebuilt record.
fn split_row<'o>(octets: &'o [u8], row: &Row) -> (&'o [u8], &'o [u8]) {
    let row = &octets[row.start..][..row.len as usize];
    row.split_at(name_len(row).unwrap_or(row.len()))
}

fn address_type(address: IpAddr) -> RecordType {
    if address.is_ipv4() { RecordType::A } else { RecordType::AAAA }
}

/// Whether a name has a fixed meaning: it is below `localhost`, or below the suffix that always gives a page's answer.
fn is_built_in(name: &Name) -> bool {
    let name = QueryName::from(name);
    name.cut_at(b"\x09localhost\0").is_some() || suffix::strip(&name).is_some()
}

/// The reverse name of an address (RFC 1035 section 3.5, RFC 3596 section 2.5).
fn reverse_name(address: IpAddr) -> Box<[u8]> {
    let digit = |value: u8| b"0123456789abcdef"[usize::from(value)];
    let mut wire = Vec::with_capacity(74);
    match address {
        IpAddr::V4(ip) => {
            for octet in ip.octets().into_iter().rev() {
                let digits = [octet / 100, octet / 10 % 10, octet % 10].map(digit);
                let zeros = usize::from(octet < 100) + usize::from(octet < 10);
                wire.push(3 - zeros as u8);
                wire.extend_from_slice(&digits[zeros..]);
            }
            wire.extend_from_slice(b"\x07in-addr\x04arpa\0");
        }
        IpAddr::V6(ip) => {
            for octet in ip.octets().into_iter().rev() {
                wire.extend_from_slice(&[1, digit(octet & 0x0f), 1, digit(octet >> 4)]);
            }
            wire.extend_from_slice(b"\x03ip6\x04arpa\0");
        }
    }
    wire.into()
}
