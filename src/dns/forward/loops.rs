//! Detects upstreams that send their queries back to djdns.
//!
//! Each default upstream is asked once for a unique name of 128 random bits below [`ZONE`]. If that name arrives at
//! the own listeners, the upstream leads back here, whatever is in between. The name reveals nothing about
//! the machine or its users. This module sends nothing.
//!
//! `example.` is registered to no one, and resolvers should not treat it specially (RFC 6761 section 6.5), so
//! forwarders pass these names on. `test.`, which dnsmasq uses for this purpose, is answered locally by many
//! servers, including djdns, which would hide a loop through two of them. Pages cannot contain these names,
//! so another djdns in the loop passes them on as well.
//!
//! A rule's server gets no name outside its rule, and may well pass such names to djdns. `circles` looks at its single queries.

use crate::query_name::QueryName;

/// The domain of all probes, in wire form.
pub(crate) const ZONE: &[u8] = b"\x0adjdns-loop\x07example\0";
/// Hexadecimal digits of 128 bits.
const PROBE_HEX_DIGITS: usize = 32;

/// The probe names, in the order of the upstreams. Only those of the default upstreams are sent.
#[derive(Debug)]
pub(crate) struct Probes(Vec<Box<[u8]>>);

impl Probes {
    /// Creates one name per upstream from unpredictable bits.
    pub(crate) fn new(upstreams: usize, random: impl Fn() -> [u64; 5]) -> Probes {
        Probes((0..upstreams).map(|_| probe_below(ZONE, random())).collect())
    }

    /// The names in wire form.
    pub(crate) fn names(&self) -> impl Iterator<Item = &[u8]> {
        self.0.iter().map(|name| &**name)
    }

    /// Index of the upstream that was asked for this name, if it is one of these probes.
    pub(crate) fn asked_of(&self, name: &QueryName) -> Option<usize> {
        if !is_probe(name) {
            return None;
        }
        self.0.iter().position(|probe| **probe == *name.wire())
    }
}

/// A name of unpredictable bits below a domain, both in wire form. It may be too long for a name.
pub(super) fn probe_below(domain: &[u8], [high, low, ..]: [u64; 5]) -> Box<[u8]> {
    let digits = format!("{high:016x}{low:016x}");
    [&[PROBE_HEX_DIGITS as u8][..], digits.as_bytes(), domain].concat().into()
}

/// Whether the first label is as long as that of [`probe_below`].
#[inline]
pub(super) fn has_probe_label(name: &QueryName) -> bool {
    usize::from(name.wire()[0]) == PROBE_HEX_DIGITS
}

/// Whether a name is a probe of any djdns.
#[inline]
pub(crate) fn is_probe(name: &QueryName) -> bool {
    name.labels() == 3 && name.suffix(1) == ZONE && has_probe_label(name)
}

#[cfg(test)]
mod tests {
    use djdns_page::name::Name;

    use super::*;

    fn path(name: &str) -> QueryName {
        QueryName::from(&Name::parse(name).unwrap())
    }

    #[test]
    fn probe_identifies_its_upstream() {
        let drawn = std::cell::Cell::new(0);
        let probes = Probes::new(3, || {
            drawn.set(drawn.get() + 1);
            [0xab << 56, drawn.get(), 0, 0, 0]
        });
        let name = |n: u64| format!("ab{n:030x}.djdns-loop.example");
        let check = |name: &str, expect: Option<usize>| {
            assert_eq!(probes.asked_of(&path(name)), expect, "{name}");
        };
        check(&name(1), Some(0));
        check(&name(3).to_uppercase(), Some(2));
        check(&name(4), None);
        check("djdns-loop.example", None);
        assert!(is_probe(&path(&name(4))));
        assert!(!is_probe(&path("www.djdns-loop.example")));
        assert!(!is_probe(&path(&format!("x.{}", name(1)))));
        assert_eq!(probes.names().count(), 3);
    }
}
