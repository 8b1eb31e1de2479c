//! Special names, which are answered at once and never looked up in the public DNS (RFC 6761).
//!
//! They are used only if no page has the name. `localhost.` is not in this list, because no page may replace
//! it: [`super::View`] answers it. An operator whose network uses such a zone, for example `local.`, can
//! except it; the name is then forwarded like any other.

use std::{collections::HashMap, net::IpAddr, sync::LazyLock};

use djdns_page::{
    apex,
    name::{Name, parse_labels},
    record::RecordType,
};
use foldhash::quality::RandomState;

use super::{answer::Rcode, query_name::QueryName};

/// The special names, without the excepted ones.
#[derive(Clone, Debug, Default)]
pub struct Special {
    excepted: Vec<Name>,
}

/// The answer for a special name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Local {
    /// Index of the label at which the special zone begins.
    pub zone: usize,
    pub rcode: Rcode,
    /// The record, if the name has one.
    pub record: Option<(RecordType, Vec<u8>)>,
    /// Text of the extended error.
    pub why: &'static str,
}

/// Which names a special zone has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SpecialZoneKind {
    /// None: even the zone's own name does not exist.
    Absent,
    /// Nothing but the zone's SOA and NS (RFC 6303 section 3).
    Empty,
    /// As [`SpecialZoneKind::Empty`], but a DS query is forwarded to the parent zone.
    Unsigned,
    /// Every name exists, without records.
    Bare,
}

impl Special {
    /// All special names but `names` and the names below them.
    pub fn except(names: impl IntoIterator<Item = Name>) -> Special {
        Special { excepted: names.into_iter().collect() }
    }

    pub(super) fn is_excepted(&self, name: &QueryName) -> bool {
        self.excepted.iter().any(|excepted| name.cut_at(excepted.wire()).is_some())
    }

    /// The answer for this name and type. `None` when the name is not special.
    pub fn look_up(&self, name: &QueryName, qtype: RecordType) -> Option<Local> {
        let find = |label| Some((label, ZONES.get(name.suffix(label))?));
        let (zone, (rule, why)) = (0..name.labels()).find_map(find)?;
        // There may be thousands of exceptions, so only special names are compared with them.
        if self.is_excepted(name) {
            return None;
        }
        // The parent zone arpa. has to prove that home.arpa. is unsigned (RFC 8375 section 4).
        if *rule == SpecialZoneKind::Unsigned && zone == 0 && qtype == RecordType::DS {
            return None;
        }
        let record = special_record_at(name, zone == 0 && *rule != SpecialZoneKind::Absent, qtype);
        let exists = match rule {
            SpecialZoneKind::Absent => false,
            SpecialZoneKind::Empty | SpecialZoneKind::Unsigned => {
                zone == 0 || is_loopback_reverse_name(name)
            }
            SpecialZoneKind::Bare => true,
        };
        let rcode = if exists { Rcode::NOERROR } else { Rcode::NXDOMAIN };
        Some(Local { zone, rcode, record, why })
    }
}

/// The top-level domains that routers and companies use (RFC 6762 appendix G, and ICANN's reservation of `internal`).
pub(super) const HOME_DOMAINS: [&str; 5] = ["corp", "home", "internal", "lan", "localdomain"];

/// The special zones that the resolver of a home or company network answers itself: `home.arpa.` and the reverse zones
/// of private, shared and link-local addresses.
pub(crate) fn local_network_zones() -> impl Iterator<Item = Name> {
    let zones = ZONES.keys().filter(|zone| {
        LOCAL_NETWORK_SUFFIXES.iter().any(|above| zone.ends_with(&name_to_wire(above)))
    });
    zones.filter_map(|zone| Name::from_wire(zone).ok())
}

/// Whether an address belongs to a home or company network: private (RFC 1918, RFC 4193), shared (RFC 6598) or
/// link-local. Loopback addresses do not.
pub fn is_private_address(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(ip) => {
            let [first, second, ..] = ip.octets();
            let is_shared = first == 100 && second & 0xc0 == 64;
            ip.is_private() || ip.is_link_local() || is_shared
        }
        IpAddr::V6(ip) => ip.is_unique_local() || ip.is_unicast_link_local(),
    }
}

/// Whether an address is private, or on this machine.
pub(crate) fn is_nearby_address(address: IpAddr) -> bool {
    is_private_address(address) || address.to_canonical().is_loopback()
}

/// Data of the SOA in a negative answer (RFC 2308 section 3). Special zones never change.
pub(crate) fn soa() -> Vec<u8> {
    apex::soa_rdata(1).to_vec()
}

/// The record at this name, if there is one.
fn special_record_at(
    name: &QueryName,
    is_apex: bool,
    qtype: RecordType,
) -> Option<(RecordType, Vec<u8>)> {
    let is = |wanted: RecordType| qtype == wanted || qtype == RecordType::ANY;
    if LOOPBACK_REVERSE_NAMES.iter().any(|loopback| **loopback == *name.wire())
        && is(RecordType::PTR)
    {
        Some((RecordType::PTR, apex::SERVER.to_vec()))
    } else if is_apex && is(RecordType::SOA) {
        Some((RecordType::SOA, soa()))
    } else if is_apex && is(RecordType::NS) {
        Some((RecordType::NS, apex::ns_rdata()))
    } else {
        None
    }
}

/// Whether this is the reverse name of a loopback address, or an empty non-terminal above one (RFC 8020).
fn is_loopback_reverse_name(name: &QueryName) -> bool {
    LOOPBACK_REVERSE_NAMES.iter().any(|loopback| loopback.ends_with(name.wire()))
}

/// Reverse names of 127.0.0.1 and ::1 (RFC 1912 section 4.1, RFC 6303 section 4.4).
static LOOPBACK_REVERSE_NAMES: LazyLock<[Box<[u8]>; 2]> =
    LazyLock::new(|| ["1.0.0.127.in-addr.arpa", IP6_LOOPBACK].map(name_to_wire));

const IP6_LOOPBACK: &str =
    "1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.ip6.arpa";
const IP6_UNSPECIFIED: &str =
    "0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.ip6.arpa";

const LOCAL_REASON: &str = "names below local. belong to multicast DNS (RFC 6762 section 22.1)";
const ONION_REASON: &str = "names below onion. exist only in Tor (RFC 7686 section 2)";
const INVALID_REASON: &str = "names below invalid. never exist (RFC 6761 section 6.4)";
const TEST_REASON: &str = "names below test. are not in the public DNS (RFC 6761 section 6.2)";
const ALT_REASON: &str = "names below alt. are not in the DNS (RFC 9476 section 2)";
const HOME_ARPA_REASON: &str = "names below home.arpa. belong to the local home network (RFC 8375)";
const SERVICE_ARPA_REASON: &str =
    "names below service.arpa. belong to the local network (RFC 9665)";
const RESOLVER_ARPA_REASON: &str =
    "this server advertises no encrypted DNS resolver (RFC 9462 section 4)";
const CANARY_REASON: &str =
    "this name is blocked so that browsers use djdns, not their own secure DNS";
const PRIVATE_ADDRESS_REASON: &str =
    "private or reserved address: no public reverse name (RFC 6303)";
const CGNAT_ADDRESS_REASON: &str = "carrier-grade NAT address: no public reverse name (RFC 7793)";

/// Special zones with a rule of their own.
const NAMED_ZONES: [(&str, SpecialZoneKind, &str); 9] = [
    ("local", SpecialZoneKind::Absent, LOCAL_REASON),
    ("onion", SpecialZoneKind::Absent, ONION_REASON),
    ("invalid", SpecialZoneKind::Absent, INVALID_REASON),
    ("test", SpecialZoneKind::Absent, TEST_REASON),
    ("alt", SpecialZoneKind::Absent, ALT_REASON),
    ("home.arpa", SpecialZoneKind::Unsigned, HOME_ARPA_REASON),
    ("service.arpa", SpecialZoneKind::Unsigned, SERVICE_ARPA_REASON),
    ("resolver.arpa", SpecialZoneKind::Bare, RESOLVER_ARPA_REASON),
    // Canary domain of Firefox. NXDOMAIN keeps the browser from using its own DNS over HTTPS resolver.
    ("use-application-dns.net", SpecialZoneKind::Absent, CANARY_REASON),
];

/// Reverse zones of RFC 6303 sections 4.1 to 4.6, without the ranges that [`ZONES`] generates.
const REVERSE_ZONES: [&str; 17] = [
    "10.in-addr.arpa",
    "168.192.in-addr.arpa",
    "0.in-addr.arpa",
    "127.in-addr.arpa",
    "254.169.in-addr.arpa",
    "2.0.192.in-addr.arpa",
    "100.51.198.in-addr.arpa",
    "113.0.203.in-addr.arpa",
    "255.255.255.255.in-addr.arpa",
    IP6_UNSPECIFIED,
    IP6_LOOPBACK,
    "d.f.ip6.arpa",
    "8.e.f.ip6.arpa",
    "9.e.f.ip6.arpa",
    "a.e.f.ip6.arpa",
    "b.e.f.ip6.arpa",
    "8.b.d.0.1.0.0.2.ip6.arpa",
];

/// Names at or above the zones of [`local_network_zones`] among the special zones.
const LOCAL_NETWORK_SUFFIXES: [&str; 10] = [
    "home.arpa",
    "10.in-addr.arpa",
    "172.in-addr.arpa",
    "168.192.in-addr.arpa",
    "100.in-addr.arpa",
    "254.169.in-addr.arpa",
    "d.f.ip6.arpa",
    "8.e.f.ip6.arpa",
    "9.e.f.ip6.arpa",
    "a.e.f.ip6.arpa",
];

/// The rule of a zone, and the text of the extended error.
type ZoneKindAndReason = (SpecialZoneKind, &'static str);

/// All special zones by their names in wire form.
static ZONES: LazyLock<HashMap<Box<[u8]>, ZoneKindAndReason, RandomState>> = LazyLock::new(|| {
    let named = NAMED_ZONES.into_iter().map(|(zone, rule, why)| (name_to_wire(zone), (rule, why)));
    let reverse = REVERSE_ZONES
        .into_iter()
        .map(|zone| (name_to_wire(zone), (SpecialZoneKind::Empty, PRIVATE_ADDRESS_REASON)));
    let counted = |range: std::ops::RangeInclusive<u8>, above: &'static str, why| {
        range.map(move |n| {
            (name_to_wire(&format!("{n}.{above}.in-addr.arpa")), (SpecialZoneKind::Empty, why))
        })
    };
    let rfc1918 = counted(16..=31, "172", PRIVATE_ADDRESS_REASON);
    let shared = counted(64..=127, "100", CGNAT_ADDRESS_REASON);
    named.chain(reverse).chain(rfc1918).chain(shared).collect()
});

fn name_to_wire(name: &str) -> Box<[u8]> {
    let labels = parse_labels(name).expect("the names in this file are valid");
    [&labels[..], &[0]].concat().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn look_up(special: &Special, name: &str, qtype: RecordType) -> Option<Local> {
        special.look_up(&QueryName::from(&Name::parse(name).unwrap()), qtype)
    }

    /// `tests/dns/special.replay` tests each zone.
    #[test]
    fn an_excepted_zone_is_not_special_any_more() {
        let special =
            Special::except(["local", "10.in-addr.arpa"].map(|name| Name::parse(name).unwrap()));
        let is_special = |name| look_up(&special, name, RecordType::A).is_some();
        assert!(!is_special("printer.local."));
        assert!(!is_special("local."));
        assert!(!is_special("1.2.3.10.in-addr.arpa."));
        assert!(is_special("20.172.in-addr.arpa."));
        assert!(is_special("x.onion."));
    }

    #[test]
    fn private_reverse_ranges_have_the_right_bounds() {
        let check = |name, expect| {
            let said = look_up(&Special::default(), name, RecordType::PTR);
            assert_eq!(said.is_some(), expect, "{name}");
        };
        check("1.15.172.in-addr.arpa.", false);
        check("1.16.172.in-addr.arpa.", true);
        check("1.31.172.in-addr.arpa.", true);
        check("1.32.172.in-addr.arpa.", false);
        check("1.63.100.in-addr.arpa.", false);
        check("1.64.100.in-addr.arpa.", true);
        check("1.127.100.in-addr.arpa.", true);
        check("1.128.100.in-addr.arpa.", false);
        check("c.e.f.ip6.arpa.", false);
        check("arpa.", false);
        check(".", false);
    }
}
