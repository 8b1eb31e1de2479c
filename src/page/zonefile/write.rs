//! Writes a page as a zone file that other DNS software reads.

use std::{borrow::Borrow, fmt::Write};

use super::{
    foreign::{COMMENTED_RECORD_PREFIX, Neighbours, is_refused_given_ns, server, servers_of},
    order,
};
use crate::{
    apex,
    apex::Nameservers,
    entry::{RecordSet, RecordSets},
    name::{Name, Owner},
    rdata,
    rdata::Style,
    record::RecordType,
};

/// The first line of an export has these texts around the page's name. They are part of the format.
const EXPORT_HEADER_PREFIX: &str = "; The page";
const EXPORT_HEADER_SUFFIX: &str = "as djdns wrote it.";

/// Whether a zone file began as an export, and so speaks for all records of its page.
pub fn is_export(text: &[u8]) -> bool {
    let Ok(text) = djdns_base::util::text_file::decode(text) else { return false };
    let first =
        String::from_utf8_lossy(text.split(|octet| *octet == b'\n').next().unwrap_or_default());
    first.starts_with(EXPORT_HEADER_PREFIX) && first.contains(EXPORT_HEADER_SUFFIX)
}

/// Appends a whole zone file: the generated SOA and NS, then the entries in canonical order. djdns'
/// own types are written as octets (RFC 3597). Records for which other software would refuse the
/// zone are written as comments that `zonefile::read` understands. The same page always gives the
/// same text.
pub fn write<S: Borrow<RecordSets>>(
    page: &Name,
    serial: u32,
    entries: impl Iterator<Item = (Owner, S)>,
    out: &mut String,
) {
    let types = |sets: &RecordSets| sets.iter().map(|set| set.rtype).collect::<Vec<_>>();
    let entries = entries.map(|(owner, sets)| (owner, types(sets.borrow()), sets));
    let neighbours = Neighbours::new(page, entries, &|sets: &S| servers_of(sets.borrow()));
    let mut writer = Writer::begin(page, &Nameservers::default(), serial, out);
    for index in 0..neighbours.name_count() {
        let Some((owner, sets)) = neighbours.get(index) else { break };
        let refuse = |rtype, nth| neighbours.refuse(index, rtype, nth);
        writer.entry(owner, sets.borrow().as_slice(), &refuse, out);
    }
    writer.end(out);
}

/// Writes a zone file entry by entry.
pub struct Writer {
    page: Name,
    /// The generated name server, until its addresses are written. In the root page its NS lies within the
    /// zone, so it needs them there.
    server: Option<Owner>,
}

impl Writer {
    /// Writes the head of the file, with SOA and NS.
    pub fn begin(page: &Name, servers: &Nameservers, serial: u32, out: &mut String) -> Writer {
        let mut origin = String::new();
        rdata::write_name(page.wire(), &mut origin);
        // Writing into a String cannot fail.
        let _ = write!(
            out,
            "{EXPORT_HEADER_PREFIX} {origin} {EXPORT_HEADER_SUFFIX} {}\n\
             ; Lines that start with `{COMMENTED_RECORD_PREFIX}` are records that other software would refuse.\n\
             $ORIGIN {origin}\n$TTL {}\n",
            match servers.are_public() {
                true => "SOA and NS name its public nameservers.",
                false => "SOA and NS are generated: every copy has its own.",
            },
            apex::MADE_TTL
        );
        write_record("@", apex::MADE_TTL, RecordType::SOA, &servers.soa_rdata(page, serial), out);
        for server in servers.ns_rdata() {
            write_record("@", apex::MADE_TTL, RecordType::NS, &server, out);
        }
        let server = page.is_root().then(|| Owner::from_wire(server()).unwrap_or_default());
        Writer { page: page.clone(), server }
    }

    /// Writes an entry. Entries come in canonical order. `refuse` says of a type and the number of its record
    /// whether other software would refuse it because of other entries.
    pub fn entry(
        &mut self,
        owner: &Owner,
        sets: &[RecordSet],
        refuse: &dyn Fn(RecordType, usize) -> bool,
        out: &mut String,
    ) {
        if let Some(server) = &self.server
            && order::compare_owners(owner, server).is_ge()
        {
            let sets = if owner == server { sets } else { &[] };
            self.write_nameserver_addresses(sets, out);
        }
        let mut name = String::new();
        rdata::write_owner(owner, &mut name);
        let has_ns = sets.iter().any(|set| set.rtype == RecordType::NS);
        for set in sets {
            for (nth, data) in set.rdata.iter().enumerate() {
                if is_refused_given_ns(&self.page, owner, has_ns, set.rtype, data)
                    || refuse(set.rtype, nth)
                {
                    out.push_str(COMMENTED_RECORD_PREFIX);
                }
                write_record(&name, set.ttl, set.rtype, &data.0, out);
            }
        }
    }

    /// Writes what no entry gave an occasion for.
    pub fn end(mut self, out: &mut String) {
        if self.server.is_some() {
            self.write_nameserver_addresses(&[], out);
        }
    }

    /// Writes the addresses of the generated name server. If its entry has such addresses too, their set keeps one
    /// TTL.
    fn write_nameserver_addresses(&mut self, sets: &[RecordSet], out: &mut String) {
        for (rtype, data) in apex::server_addresses() {
            let set = sets.iter().find(|set| set.rtype == rtype);
            write_record("localhost", set.map_or(apex::MADE_TTL, |set| set.ttl), rtype, &data, out);
        }
        self.server = None;
    }
}

fn write_record(owner: &str, ttl: u32, rtype: RecordType, data: &[u8], out: &mut String) {
    // Writing into a String cannot fail.
    let _ = match rdata::is_widely_known(rtype) {
        true => write!(out, "{owner}\t{ttl}\tIN\t{rtype}\t"),
        false => write!(out, "{owner}\t{ttl}\tIN\tTYPE{}\t", rtype.0),
    };
    rdata::write_text(rtype, data, Style::GenericPrivate, out);
    out.push('\n');
}
