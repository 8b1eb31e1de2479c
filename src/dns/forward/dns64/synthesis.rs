//! NAT64 prefixes (RFC 6052), and the records that are made with them (RFC 6147). Nothing here sends a query.

use std::{
    fmt,
    net::{Ipv4Addr, Ipv6Addr},
};

use djdns_page::{name::Name, record::RecordType};

use crate::{
    Answer, Rcode, Source,
    answer::{EDE_SYNTHESIZED, Part},
    forward::reply::KeptResponse,
    limits::{DNS64_PREFIXES_MAX, DNS64_TTL_MAX},
    packed_name::push_record,
    query_name::QueryName,
    special,
};

/// The addresses of `ipv4only.arpa` (RFC 7050 section 2.2).
const WELL_KNOWN_ADDRESSES: [Ipv4Addr; 2] =
    [Ipv4Addr::new(192, 0, 0, 170), Ipv4Addr::new(192, 0, 0, 171)];
/// The lengths that a prefix may have, in octets (RFC 6052 section 2.2).
const PREFIX_LENGTHS: [usize; 6] = [12, 8, 7, 6, 5, 4];
/// The octet of an address that stays zero (RFC 6052 section 2.2).
const RESERVED_OCTET: usize = 8;

/// The prefix of the IPv6 addresses that a NAT64 gateway translates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Nat64Prefix {
    /// Zero behind the prefix.
    octets: [u8; 16],
    len: usize,
}

impl Nat64Prefix {
    /// The prefixes in an answer for `ipv4only.arpa` (RFC 7050 section 3).
    pub(super) fn find_all_in_answer(kept: &KeptResponse) -> Vec<Nat64Prefix> {
        let records = kept.answer.iter().filter(|record| record.rtype == RecordType::AAAA);
        let addresses = records.filter_map(|record| parse_ipv6(&record.rdata));

        let mut prefixes: Vec<Nat64Prefix> =
            addresses.filter_map(Nat64Prefix::from_well_known_address).collect();
        prefixes.sort_unstable();
        prefixes.dedup();
        prefixes.truncate(DNS64_PREFIXES_MAX);
        prefixes
    }

    /// The prefix of an address of `ipv4only.arpa`. It must not lead to this machine, to its link or to a multicast group.
    fn from_well_known_address(address: Ipv6Addr) -> Option<Nat64Prefix> {
        let [first, second, ..] = address.segments();
        let is_global = first >> 13 == 1;
        let is_for_translation = first == 0x64 && second == 0xff9b;
        if !(is_global || is_for_translation || address.is_unique_local()) {
            return None;
        }

        let cut = |len: usize| {
            let mut octets = address.octets();
            octets[len..].fill(0);
            Nat64Prefix { octets, len }
        };
        let fits = |prefix: &Nat64Prefix| {
            WELL_KNOWN_ADDRESSES.iter().any(|ipv4| prefix.embed_ipv4(*ipv4) == address)
        };
        PREFIX_LENGTHS.into_iter().map(cut).find(fits)
    }

    /// The offsets of the four octets of an IPv4 address.
    fn ipv4_octet_offsets(self) -> impl Iterator<Item = usize> {
        (self.len..16).filter(|offset| *offset != RESERVED_OCTET).take(4)
    }

    fn embed_ipv4(self, ipv4: Ipv4Addr) -> Ipv6Addr {
        let mut octets = self.octets;
        for (offset, octet) in self.ipv4_octet_offsets().zip(ipv4.octets()) {
            octets[offset] = octet;
        }
        octets.into()
    }

    /// The IPv4 address for which this prefix makes `address`.
    fn extract_ipv4(self, address: Ipv6Addr) -> Option<Ipv4Addr> {
        let mut octets = [0; 4];
        for (octet, offset) in octets.iter_mut().zip(self.ipv4_octet_offsets()) {
            *octet = address.octets()[offset];
        }

        let ipv4 = Ipv4Addr::from(octets);
        (self.embed_ipv4(ipv4) == address && is_translatable(ipv4)).then_some(ipv4)
    }
}

impl fmt::Display for Nat64Prefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", Ipv6Addr::from(self.octets), self.len * 8)
    }
}

fn parse_ipv6(rdata: &[u8]) -> Option<Ipv6Addr> {
    <[u8; 16]>::try_from(rdata).ok().map(Ipv6Addr::from)
}

fn parse_ipv4(rdata: &[u8]) -> Option<Ipv4Addr> {
    <[u8; 4]>::try_from(rdata).ok().map(Ipv4Addr::from)
}

/// Whether a gateway leads to this address (RFC 6052 section 3.1). A private address may belong to a VPN, and 0.0.0.0 to a
/// blocked name.
fn is_translatable(address: Ipv4Addr) -> bool {
    let [first, ..] = address.octets();
    (1..224).contains(&first)
        && !address.is_loopback()
        && !special::is_private_address(address.into())
}

/// Whether an answer says that the name exists without an IPv6 address. IPv4-mapped addresses do not count (RFC 6147 section
/// 5.1.4).
pub(super) fn lacks_ipv6(answer: &Answer<'_>) -> bool {
    let sets = answer.answer.iter().filter(|part| part.rtype == RecordType::AAAA);
    let mut addresses = sets.flat_map(Part::iter).filter_map(|record| parse_ipv6(record.rdata));

    answer.rcode == Rcode::NOERROR && addresses.all(|address| address.to_ipv4_mapped().is_some())
}

/// Whether an answer has an IPv4 address that a gateway leads to.
pub(super) fn has_translatable_address(answer: &Answer<'_>) -> bool {
    let sets = answer.answer.iter().filter(|part| part.rtype == RecordType::A);
    sets.flat_map(Part::iter).filter_map(|record| parse_ipv4(record.rdata)).any(is_translatable)
}

/// Makes the answer for AAAA from the answer for A. `None` if that has no address to translate.
///
/// The result has no AD, because the prefix is not validated.
pub(super) fn synthesize_aaaa(
    denial: &Answer<'_>,
    mut answer: Answer<'static>,
    prefixes: &[Nat64Prefix],
) -> Option<Answer<'static>> {
    let soa = denial.authority.iter().filter(|part| part.rtype == RecordType::SOA);
    let ttl_max = soa.flat_map(Part::iter).map(|record| record.ttl).fold(DNS64_TTL_MAX, u32::min);

    let mut records = Vec::new();
    let mut count = 0_u16;
    let mut owner = None;
    for part in answer.answer.iter().filter(|part| part.rtype == RecordType::A) {
        owner.clone_from(&part.owner);
        for record in part.iter() {
            let Some(address) =
                parse_ipv4(record.rdata).filter(|address| is_translatable(*address))
            else {
                continue;
            };
            for prefix in prefixes {
                let made = prefix.embed_ipv4(address).octets();
                push_record(&mut records, RecordType::AAAA, record.ttl.min(ttl_max), &made);
                count += 1;
            }
        }
    }
    if count == 0 {
        return None;
    }

    // The aliases stay. The A records and their signatures are replaced.
    answer.answer.retain(|part| part.owner != owner);
    let rtype = RecordType::AAAA;
    answer.answer.push(Part { owner, rtype, count, records: records.into(), ttl_max: u32::MAX });
    answer.authority.clear();
    answer.authentic = false;
    answer
        .add_extended_error(EDE_SYNTHESIZED, "DNS64 has made these addresses from IPv4 addresses");
    Some(answer)
}

/// The address whose reverse name below `ip6.arpa` this is.
pub(super) fn parse_reverse_name(name: &QueryName) -> Option<Ipv6Addr> {
    const NIBBLES: usize = 32;
    if name.cut_at(b"\x03ip6\x04arpa\0") != Some(NIBBLES) {
        return None;
    }

    let mut bits = 0_u128;
    for label in (0..NIBBLES).rev() {
        let &[1, digit] = name.owner(label, label + 1) else { return None };
        bits = bits << 4 | u128::from(char::from(digit).to_digit(16)?);
    }
    Some(bits.into())
}

/// The alias from the reverse name of a made address to that of its IPv4 address (RFC 6147 section 5.3.1).
pub(super) fn synthesize_reverse_cname(
    address: Ipv6Addr,
    prefixes: &[Nat64Prefix],
) -> Option<Answer<'static>> {
    let [a, b, c, d] = prefixes.iter().find_map(|prefix| prefix.extract_ipv4(address))?.octets();
    let target = Name::parse(&format!("{d}.{c}.{b}.{a}.in-addr.arpa")).ok()?;

    let alias = Part::made(None, RecordType::CNAME, DNS64_TTL_MAX, target.wire());
    Some(Answer { answer: vec![alias], source: Source::Special, ..Answer::default() })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn prefix(address: &str) -> Option<Nat64Prefix> {
        Nat64Prefix::from_well_known_address(address.parse().unwrap())
    }

    fn well_known() -> [Nat64Prefix; 1] {
        [prefix("64:ff9b::192.0.0.170").unwrap()]
    }

    fn answer_with(parts: Vec<Part<'static>>) -> Answer<'static> {
        Answer { answer: parts, authentic: true, ..Answer::default() }
    }

    #[test]
    fn prefixes_of_all_lengths_are_found_and_applied() {
        let ipv4 = Ipv4Addr::new(192, 0, 2, 33);
        // The last column is the table of RFC 6052 section 2.4.
        for (discovered, shown, made) in [
            ("2001:db8:c000:aa::", "2001:db8::/32", "2001:db8:c000:221::"),
            ("2001:db8:1c0:0:aa::", "2001:db8:100::/40", "2001:db8:1c0:2:21::"),
            ("2001:db8:122:c000:0:aa00::", "2001:db8:122::/48", "2001:db8:122:c000:2:2100::"),
            ("2001:db8:122:3c0:0:ab::", "2001:db8:122:300::/56", "2001:db8:122:3c0:0:221::"),
            (
                "2001:db8:122:344:c0:0:aa00:0",
                "2001:db8:122:344::/64",
                "2001:db8:122:344:c0:2:2100:0",
            ),
            ("2001:db8:122:344::c000:aa", "2001:db8:122:344::/96", "2001:db8:122:344::c000:221"),
        ] {
            let prefix = prefix(discovered).unwrap();
            let made: Ipv6Addr = made.parse().unwrap();
            assert_eq!(prefix.to_string(), shown);
            assert_eq!(prefix.embed_ipv4(ipv4), made);
            assert_eq!(prefix.extract_ipv4(made), Some(ipv4));
        }
    }

    #[test]
    fn other_addresses_are_no_prefix() {
        for address in
            ["2001:db8::1", "::ffff:c000:aa", "::c000:aa", "fe80::c000:aa", "ff02::c000:aa"]
        {
            assert_eq!(prefix(address), None, "{address}");
        }
    }

    #[test]
    fn made_addresses_keep_aliases_and_lose_ad() {
        let target: &[u8] = b"\x03web\x07example\0";
        let found = answer_with(vec![
            Part::made(None, RecordType::CNAME, 300, target),
            Part::made(Some(target), RecordType::A, 300, &[192, 0, 2, 1]),
            Part::made(Some(target), RecordType::RRSIG, 300, &[0, 1]),
        ]);
        let soa = Part::made(None, RecordType::SOA, 40, &special::soa());
        let denial = Answer { authority: vec![soa], ..Answer::default() };

        let made = synthesize_aaaa(&denial, found, &well_known()).unwrap();
        let types: Vec<RecordType> = made.answer.iter().map(|part| part.rtype).collect();
        assert_eq!(types, [RecordType::CNAME, RecordType::AAAA]);
        assert!(!made.authentic);

        let record = made.answer[1].iter().next().unwrap();
        assert_eq!(made.answer[1].owner.as_deref(), Some(target));
        assert_eq!(parse_ipv6(record.rdata), "64:ff9b::192.0.2.1".parse().ok());
        assert_eq!(record.ttl, 40);
    }

    #[test]
    fn private_and_blocked_addresses_are_not_translated() {
        for address in
            [[0, 0, 0, 0], [127, 0, 0, 1], [10, 8, 0, 1], [169, 254, 0, 1], [224, 0, 0, 1]]
        {
            let found = answer_with(vec![Part::made(None, RecordType::A, 300, &address)]);
            assert!(
                synthesize_aaaa(&Answer::default(), found, &well_known()).is_none(),
                "{address:?}"
            );
        }
    }

    #[test]
    fn only_an_existing_name_lacks_ipv6() {
        let with = |address: &str| {
            let octets = address.parse::<Ipv6Addr>().unwrap().octets();
            answer_with(vec![Part::made(None, RecordType::AAAA, 300, &octets)])
        };

        assert!(lacks_ipv6(&Answer::default()));
        assert!(lacks_ipv6(&with("::ffff:192.0.2.1")));
        assert!(!lacks_ipv6(&with("2001:db8::1")));
        for rcode in [Rcode::NXDOMAIN, Rcode::SERVFAIL] {
            assert!(!lacks_ipv6(&Answer { rcode, ..Answer::default() }));
        }
    }

    #[test]
    fn reverse_names_lead_to_the_ipv4_address() {
        let read = |text: &str| parse_reverse_name(&QueryName::from(&Name::parse(text).unwrap()));
        let name = format!("1.0.2.0.0.0.0.c.{}b.9.f.f.4.6.0.0.ip6.arpa", "0.".repeat(16));
        assert_eq!(read(&name[2..]), None);
        assert_eq!(read(&name.replace('c', "x")), None);

        let alias = synthesize_reverse_cname(read(&name).unwrap(), &well_known()).unwrap();
        let target = Name::parse("1.2.0.192.in-addr.arpa").unwrap();
        assert_eq!(alias.answer[0].iter().next().unwrap().rdata, target.wire());
        assert!(
            synthesize_reverse_cname("2001:db8::c000:201".parse().unwrap(), &well_known())
                .is_none()
        );
    }
}
