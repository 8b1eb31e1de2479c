//! Reads the responses of a delegated server, which count only at or below its zone.

use std::sync::Mutex;

use djdns_base::util::mutex::lock;
use djdns_page::{name::Name, record::RecordType};

use super::reply::{
    self, Fault, KeptResponse, Record, Response, SentQuestion, UncheckedSections, is_below,
};
use crate::{
    Rcode,
    limits::{ZONE_ADDRESSES_MAX, ZONE_SERVERS_MAX},
    query_name::QueryName,
};

/// The zone that a server is asked about.
#[derive(Debug)]
pub(super) struct Bailiwick {
    zone: Name,
    /// The last name outside the zone that the server has answered for.
    foreign: Mutex<Option<Name>>,
}

impl Bailiwick {
    pub(crate) fn new(zone: Name) -> Bailiwick {
        Bailiwick { zone, foreign: Mutex::default() }
    }

    pub(crate) fn out_of_zone_name(&self) -> Option<Name> {
        lock(&self.foreign).clone()
    }

    /// [`reply::read`] without records outside the zone. [`Fault::Referral`] is a referral that does not lead down to
    /// the name.
    pub(crate) fn parse_response(
        &self,
        message: &mut [u8],
        asked: &SentQuestion,
    ) -> Result<Response, Fault> {
        let answer = match reply::read_with_referrals(message, asked) {
            Ok(Response::Whole(kept)) => Some(kept),
            Err(Fault::Referral) => None,
            other => return other,
        };
        let sections = UncheckedSections::parse(message, asked).ok_or(Fault::Malformed)?;

        if let Some(record) = sections.answer.iter().find(|record| !self.contains(&record.owner)) {
            *lock(&self.foreign) = Name::from_wire(&record.owner).ok();
        }

        match answer {
            Some(kept) => self.remove_out_of_zone_records(kept).map(Response::Whole),
            None => self.extract_referral(sections, asked).map(Response::Whole),
        }
    }

    fn contains(&self, name: &[u8]) -> bool {
        name == self.zone.wire() || is_below(name, self.zone.wire())
    }

    fn remove_out_of_zone_records(&self, mut kept: KeptResponse) -> Result<KeptResponse, Fault> {
        let counts = |record: &Record| self.contains(&record.owner);
        let had_records = !kept.answer.is_empty();
        kept.authentic = false;
        kept.error_options = Box::default();
        kept.answer = kept.answer.into_iter().filter(counts).collect();
        kept.authority = kept.authority.into_iter().filter(counts).collect();
        if had_records && kept.answer.is_empty() {
            return Err(Fault::BesideTheQuestion);
        }

        // An alias into another zone is this server's whole answer, and is cached for its own TTL.
        let has_alias = kept.answer.iter().any(|record| record.rtype == RecordType::CNAME);
        let has_soa = kept.authority.iter().any(|record| record.rtype == RecordType::SOA);
        if has_alias && !has_soa && [Rcode::NOERROR, Rcode::NXDOMAIN].contains(&kept.rcode) {
            kept.rcode = Rcode::NOERROR;
            kept.negative = false;
        }
        Ok(kept)
    }

    /// Keeps the NS records of one zone between this zone and the name, and their glue.
    fn extract_referral(
        &self,
        sections: UncheckedSections,
        asked: &SentQuestion,
    ) -> Result<KeptResponse, Fault> {
        let name = QueryName::read(&asked.question).ok_or(Fault::Malformed)?;
        let is_ds =
            asked.question[name.wire().len()..].starts_with(&RecordType::DS.0.to_be_bytes());
        let no_data = KeptResponse { negative: true, ..KeptResponse::default() };

        let mut servers = sections.servers;
        servers
            .retain(|ns| is_below(&ns.owner, self.zone.wire()) && name.cut_at(&ns.owner).is_some());
        let Some(cut) = servers.first().map(|ns| ns.owner.clone()) else {
            // Old servers deny a type with their NS records instead of the SOA (RFC 2308 section 2.2.1).
            return if sections.is_authoritative { Ok(no_data) } else { Err(Fault::Referral) };
        };
        // A DS belongs above the cut, which a server without DNSSEC does not know.
        if is_ds && *cut == *name.wire() {
            return Ok(no_data);
        }
        servers.retain(|ns| ns.owner == cut);
        // One more than are used shows that there were too many.
        servers.truncate(ZONE_SERVERS_MAX + 1);

        let mut glue = sections.addresses;
        glue.retain(|address| self.contains(&address.owner));
        glue.retain(|address| {
            servers.iter().any(|ns| ns.rdata.eq_ignore_ascii_case(&address.owner))
        });
        glue.truncate(ZONE_ADDRESSES_MAX);

        Ok(KeptResponse { authority: servers.into_iter().chain(glue).collect(), ..no_data })
    }
}

#[doc(hidden)]
pub mod fuzz {
    use super::*;

    const FUZZ_QUESTION: &[u8] = b"\x03www\x03sub\x03lab\0\0\x01\0\x01";

    pub fn run(bytes: &[u8]) {
        let bailiwick = Bailiwick::new(Name::parse("lab").expect("a valid name"));
        let asked = SentQuestion { id: 7, question: FUZZ_QUESTION.to_vec() };

        if let Ok(Response::Whole(kept)) = bailiwick.parse_response(&mut bytes.to_vec(), &asked) {
            let mut records = kept.answer.iter().chain(&kept.authority);
            assert!(records.all(|record| record.owner.ends_with(b"\x03lab\0")));
        }
    }

    /// An answer, and a referral with glue.
    pub fn seeds() -> Vec<Vec<u8>> {
        let address = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 192, 0, 2, 1];
        let server = [0xc0, 16, 0, 2, 0, 1, 0, 0, 0, 60, 0, 2, 0xc0, 12];
        vec![
            [&[0, 7, 0x84, 0, 0, 1, 0, 1, 0, 0, 0, 0], FUZZ_QUESTION, &address].concat(),
            [&[0, 7, 0x80, 0, 0, 1, 0, 0, 0, 1, 0, 1], FUZZ_QUESTION, &server, &address].concat(),
        ]
    }
}
