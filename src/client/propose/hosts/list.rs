//! What a list of names says, in the terms that hosts files, dnsmasq and Unbound share, and the records that give the same answers.
//!
//! A rule for a domain holds for every name below it, also beside other names. A wildcard of DNS ends at each name that exists
//! (RFC 4592). So [`NameList::resolve`] repeats the rule's records at these names, and below them.

use std::{
    collections::{BTreeMap, BTreeSet},
    iter::successors,
    net::IpAddr,
};

use djdns_base::util::{sort::CompactSort, text_file};
use djdns_page::{name::Name, record::RecordType, zonefile};

use super::omissions::{OmissionReason, Omissions};
use crate::propose::typed;

/// A record, with its names as the file has them.
#[derive(Clone)]
pub(super) struct ListRecord {
    pub line: usize,
    pub ttl: Option<u32>,
    pub rtype: RecordType,
    pub data: Vec<RdataField>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RdataField {
    Address(IpAddr),
    /// As in a zone file.
    Text(String),
    Name(Name),
}

/// The names for which a rule holds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reach {
    Name,
    Below,
    NameAndBelow,
}

struct Rule {
    line: usize,
    reach: Reach,
    /// `None` if the rule keeps the rules of higher domains from its names.
    record: Option<ListRecord>,
}

/// Why a line was refused.
#[derive(Debug, thiserror::Error)]
pub(super) enum LineFault {
    #[error("expected an IP address and its names, such as `192.168.1.20 nas`")]
    Host,
    #[error(
        "this is a record of a zone file, but the other lines are a hosts file\nImport them as two files"
    )]
    Record,
    #[error("expected an alias and its target, such as `cname=films,nas`")]
    Alias,
    #[error("expected names and an IP address, such as `address=/nas.lan/192.168.1.20`")]
    Address,
    #[error("expected names and IP addresses, such as `host-record=nas,192.168.1.20`")]
    HostRecord,
    #[error("expected a record in quotes, such as `local-data: \"nas.lan A 192.168.1.20\"`")]
    LocalData,
    #[error("`{0}` is not an IP address")]
    NoAddress(String),
    #[error("the TOML is invalid: {0}")]
    Toml(String),
    #[error("{0}")]
    LookAlike(text_file::LookAlike),
    #[error("{0}")]
    Zone(zonefile::ZoneFault),
    #[error("{0}")]
    Name(String),
}

#[derive(Debug, thiserror::Error)]
#[error("line {line}: {fault}")]
pub(super) struct LineError {
    line: usize,
    fault: LineFault,
}

/// The rules of a list.
#[derive(Default)]
pub(super) struct NameList {
    rules: BTreeMap<Name, Vec<Rule>>,
    pub omissions: Omissions,
    /// The names that the list blocks, each with its line.
    pub blocked: Vec<(Name, usize)>,
    /// The number of the line that is being read.
    pub line: usize,
}

/// The answers of a list.
#[derive(Default)]
pub(super) struct ListAnswers {
    /// The names and wildcards that have records.
    pub records: BTreeMap<Name, Vec<ListRecord>>,
    /// The lines that give a name an address which means another machine for each reader.
    pub unshareable: Vec<(Name, usize)>,
    /// The names that the list blocks, each with its line.
    pub blocked: Vec<(Name, usize)>,
    /// The lines that keep a name from the records of its domain, although its wildcard answers for that name.
    pub exceptions: Vec<(Name, usize)>,
    /// The names that the list has rules for, and all names above them.
    pub known: BTreeSet<Name>,
    pub omissions: Omissions,
}

impl NameList {
    /// Reads a text with the function for its format.
    pub(super) fn read(
        text: &str,
        read_format: impl FnOnce(&mut NameList) -> Result<(), LineFault>,
    ) -> Result<NameList, LineError> {
        let is_marker = |line: &str| {
            let word = line.split_whitespace().next().unwrap_or_default();
            zonefile::is_conflict_marker(word.as_bytes())
        };
        if let Some(index) = text.lines().position(is_marker) {
            let fault = LineFault::Zone(zonefile::ZoneFault::ConflictMarker);
            return Err(LineError { line: index + 1, fault });
        }

        let mut list = NameList::default();
        read_format(&mut list).map_err(|fault| LineError { line: list.line, fault })?;
        Ok(list)
    }

    /// Notes that the current line is left out.
    pub(super) fn omit(&mut self, reason: OmissionReason) {
        self.omissions.add(reason, self.line);
    }

    /// Gives a name a record of the current line.
    pub(super) fn add_record(
        &mut self,
        name: &str,
        reach: Reach,
        record: ListRecord,
    ) -> Result<(), LineFault> {
        if name.contains('*') {
            self.omit(OmissionReason::Asterisk);
            return Ok(());
        }
        match parse_name(name) {
            Ok(name) => self.add_rule(name, reach, Some(record)),
            // Public blocklists have odd names.
            Err(_) if record.address().is_some_and(|address| !is_shareable(address)) => {}
            Err(fault) => return Err(fault),
        }
        Ok(())
    }

    pub(super) fn add_rule(&mut self, name: Name, reach: Reach, record: Option<ListRecord>) {
        let line = record.as_ref().map_or(self.line, |record| record.line);
        if record.as_ref().and_then(ListRecord::address).is_some_and(|ip| ip.is_unspecified()) {
            self.blocked.push((name.clone(), line));
        }
        self.rules.entry(name).or_default().push(Rule { line, reach, record });
    }

    /// The records that give each name the answer of the list's program.
    pub(super) fn resolve(mut self) -> ListAnswers {
        let mut answers = ListAnswers::default();
        for name in self.rules.keys() {
            for name in with_ancestors(name) {
                if !answers.known.insert(name) {
                    break;
                }
            }
        }

        for name in answers.known.clone() {
            answers.add(name.clone(), self.look_up(&name, false));
            if let Some(wildcard) = wildcard_below(&name) {
                answers.add(wildcard, self.look_up(&name, true));
            }
        }

        // A name without records exists only if a name below it has some. Otherwise the wildcard above it answers.
        let existing: BTreeSet<Name> = answers.records.keys().flat_map(with_ancestors).collect();
        for (name, rules) in self.rules.iter().filter(|(name, _)| !existing.contains(name)) {
            let closest = with_ancestors(name).find(|above| existing.contains(above));
            let wildcard = closest.and_then(|closest| wildcard_below(&closest));
            if wildcard.is_some_and(|wildcard| answers.records.contains_key(&wildcard)) {
                answers.exceptions.extend(rules.iter().map(|rule| (name.clone(), rule.line)));
            }
        }
        answers.omissions = std::mem::take(&mut self.omissions);
        answers.blocked = std::mem::take(&mut self.blocked);
        answers
    }

    /// The records of a name, or of a name below it that has no rule. For each type, the closest rules count.
    fn look_up(&self, name: &Name, is_below: bool) -> Vec<ListRecord> {
        let rules_at = |name: &Name, reach: Reach| -> Vec<&Rule> {
            let rules = self.rules.get(name).into_iter().flatten();
            rules.filter(|rule| rule.reach == reach).collect()
        };
        let mut levels = Vec::new();
        if !is_below {
            levels.push(rules_at(name, Reach::Name));
            levels.push(rules_at(name, Reach::NameAndBelow));
        }
        for domain in with_ancestors(name).skip(usize::from(!is_below)) {
            levels.push(rules_at(&domain, Reach::Below));
            levels.push(rules_at(&domain, Reach::NameAndBelow));
        }

        let mut found: Vec<ListRecord> = Vec::new();
        for rules in levels {
            let closer: BTreeSet<RecordType> = found.iter().map(|record| record.rtype).collect();
            let records = rules.iter().filter_map(|rule| rule.record.as_ref());
            found.extend(records.filter(|record| !closer.contains(&record.rtype)).cloned());

            let is_alias = found.iter().any(|record| record.rtype == RecordType::CNAME);
            if is_alias || rules.iter().any(|rule| rule.record.is_none()) {
                break;
            }
        }
        found
    }
}

impl ListAnswers {
    fn add(&mut self, name: Name, mut records: Vec<ListRecord>) {
        records.retain(|record| {
            let Some(address) = record.address().filter(|address| !is_shareable(*address)) else {
                return true;
            };
            // A blocked name has no address, and has none in the page either.
            if !address.is_unspecified() {
                self.unshareable.push((name.clone(), record.line));
            }
            false
        });
        if !records.is_empty() {
            self.records.insert(name, records);
        }
    }

    /// The names that have records, in the order of the file.
    pub(super) fn names(&self) -> Vec<&Name> {
        let mut names: Vec<&Name> = self.records.keys().collect();
        names.sort_compact_by_key(|name| (self.records[*name][0].line, name.labels().count()));
        names
    }
}

impl ListRecord {
    pub(super) fn for_address(line: usize, ttl: Option<u32>, address: IpAddr) -> ListRecord {
        let rtype = if address.is_ipv4() { RecordType::A } else { RecordType::AAAA };
        ListRecord { line, ttl, rtype, data: vec![RdataField::Address(address)] }
    }

    pub(super) fn address(&self) -> Option<IpAddr> {
        match self.data[..] {
            [RdataField::Address(address)] => Some(address),
            _ => None,
        }
    }
}

/// A name, and each name above it.
pub(super) fn with_ancestors(name: &Name) -> impl Iterator<Item = Name> + use<> {
    successors(Some(name.clone()), Name::parent)
}

/// `None` if the name is too long to have names below it.
pub(super) fn wildcard_below(name: &Name) -> Option<Name> {
    Name::from_wire(&[b"\x01*", name.wire()].concat()).ok()
}

pub(super) fn parse_name(text: &str) -> Result<Name, LineFault> {
    let ascii = typed::to_ascii_host_name(text, false).map_err(LineFault::Name)?;
    Name::parse(&ascii).map_err(|refusal| LineFault::Name(typed::explain_name_error(refusal)))
}

/// Whether an address means the same machine for every reader. The system's own lines and blocked names have other addresses.
pub(super) fn is_shareable(address: IpAddr) -> bool {
    let is_special = match address {
        IpAddr::V4(address) => address.is_broadcast(),
        IpAddr::V6(address) => address.segments()[0] >= 0xfe00,
    };
    !(is_special || address.is_loopback() || address.is_unspecified())
}
