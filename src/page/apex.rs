//! The SOA and NS records at the top of every page, which are generated and never stored (P8).
//!
//! Answers, zone transfers and zone files all take them from here, so they agree. They name this
//! machine: every copy of a page is its own primary. Callers choose the serial for a seal.

use std::net::{Ipv4Addr, Ipv6Addr};

use super::{name::Name, record::RecordType};
use crate::limits::NEGATIVE_TTL;

/// Seconds for which the generated records may be cached (choice: an hour, as they never change).
pub const MADE_TTL: u32 = 3600;

/// The name of the server in SOA and NS, in wire form (RFC 6761 section 6.3).
pub const SERVER: &[u8] = b"\x09localhost\x00";
/// The mailbox of a page, which accepts no mail (RFC 2606 section 2), in wire form.
const SOA_MAILBOX: &[u8] = b"\x06nobody\x07invalid\x00";
/// SOA REFRESH, RETRY and EXPIRE, seconds (choice: within RIPE-203's ranges for small zones).
const SOA_TIMERS: [u32; 3] = [3600, 600, 604_800];

/// Octets of a page's SOA data.
pub(crate) const SOA_BYTES: usize = SERVER.len() + SOA_MAILBOX.len() + 20;

/// The data of a page's SOA (RFC 1035 section 3.3.13); MINIMUM is [`NEGATIVE_TTL`].
#[inline]
pub fn soa_rdata(serial: u32) -> [u8; SOA_BYTES] {
    let mut rdata = [0; SOA_BYTES];
    let (names, numbers) = rdata.split_at_mut(SERVER.len() + SOA_MAILBOX.len());
    names[..SERVER.len()].copy_from_slice(SERVER);
    names[SERVER.len()..].copy_from_slice(SOA_MAILBOX);
    let minimum = NEGATIVE_TTL.as_secs() as u32;
    let [refresh, retry, expire] = SOA_TIMERS;
    let all = [serial, refresh, retry, expire, minimum];
    for (place, number) in numbers.as_chunks_mut::<4>().0.iter_mut().zip(all) {
        place.copy_from_slice(&number.to_be_bytes());
    }
    rdata
}

/// The data of a page's one NS.
pub fn ns_rdata() -> Vec<u8> {
    SERVER.to_vec()
}

/// The nameservers of a zone that is made of a page: this machine, or public ones that copy it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Nameservers(Vec<Name>, SoaFields);

/// The fields of a public domain's SOA that the operator may set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SoaFields {
    /// `None`: `hostmaster` below the zone (RFC 2142 section 7).
    pub mailbox: Option<Name>,
    /// REFRESH, RETRY, EXPIRE and MINIMUM, in seconds.
    pub timers: [u32; 4],
}

impl Default for SoaFields {
    fn default() -> SoaFields {
        let [refresh, retry, expire] = SOA_TIMERS;
        SoaFields { mailbox: None, timers: [refresh, retry, expire, NEGATIVE_TTL.as_secs() as u32] }
    }
}

impl Nameservers {
    /// These servers. Without any, every copy of the page is its own server.
    pub fn new(servers: Vec<Name>) -> Nameservers {
        Nameservers(servers, SoaFields::default())
    }

    /// Sets the mailbox and the timers, which count only for public servers.
    #[must_use]
    pub fn with_soa(self, fields: SoaFields) -> Nameservers {
        Nameservers(self.0, fields)
    }

    /// Whether they are public.
    pub fn are_public(&self) -> bool {
        !self.0.is_empty()
    }

    /// The data of the zone's SOA. The first server is its primary.
    pub fn soa_rdata(&self, zone: &Name, serial: u32) -> Vec<u8> {
        let Some(first) = self.0.first() else { return soa_rdata(serial).to_vec() };
        let SoaFields { mailbox, timers } = &self.1;
        let hostmaster = || [b"\x0ahostmaster", zone.wire()].concat();
        let mailbox = mailbox.as_ref().map_or_else(hostmaster, |name| name.wire().to_vec());
        let timers = timers.map(u32::to_be_bytes);
        [first.wire(), &mailbox, &serial.to_be_bytes(), timers.as_flattened()].concat()
    }

    /// The data of each NS.
    pub fn ns_rdata(&self) -> Vec<Vec<u8>> {
        match self.are_public() {
            true => self.0.iter().map(|server| server.wire().to_vec()).collect(),
            false => vec![ns_rdata()],
        }
    }
}

/// The addresses of [`SERVER`]. In the root page they are records of its own: there the server's
/// name lies within the zone, and other software asks for its addresses.
pub fn server_addresses() -> [(RecordType, Vec<u8>); 2] {
    [
        (RecordType::A, Ipv4Addr::LOCALHOST.octets().to_vec()),
        (RecordType::AAAA, Ipv6Addr::LOCALHOST.octets().to_vec()),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rdata;

    #[test]
    fn a_public_zone_has_its_own_servers() {
        let name = |text: &str| Name::parse(text).unwrap();
        let zone = name("example.org");
        let public = Nameservers::new(vec![name("ns1.example.net"), name("ns2.example.net")]);
        let mut text = String::new();
        let soa = public.soa_rdata(&zone, 7);
        rdata::write_text(RecordType::SOA, &soa, rdata::Style::Mnemonic, &mut text);
        assert_eq!(text, "ns1.example.net. hostmaster.example.org. 7 3600 600 604800 60");
        assert_eq!(public.ns_rdata().len(), 2);
        let own = Nameservers::default();
        assert_eq!(own.soa_rdata(&zone, 7), soa_rdata(7));
        assert_eq!(own.ns_rdata(), [ns_rdata()]);
    }

    #[test]
    fn what_is_made_is_valid_and_says_what_it_should() {
        let mut text = String::new();
        rdata::write_text(RecordType::SOA, &soa_rdata(7), rdata::Style::Mnemonic, &mut text);
        assert_eq!(text, "localhost. nobody.invalid. 7 3600 600 604800 60");
        assert_eq!(rdata::check(RecordType::NS, &ns_rdata()), Ok(()));
        assert_eq!(ns_rdata(), SERVER);
        for (rtype, data) in server_addresses() {
            assert_eq!(rdata::check(rtype, &data), Ok(()));
        }
    }
}
