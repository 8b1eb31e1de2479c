//! Access list of the DNS server: prefixes of client addresses that may send queries.
//!
//! Loopback clients are always allowed. A listener that other machines can reach needs a list, so that an
//! operator does not run an open resolver by mistake (RFC 5358).

use std::{
    net::{IpAddr, SocketAddr},
    str::FromStr,
};

use ipnet::IpNet;
use serde::Deserialize;

/// An address prefix: `192.0.2.0/24`, `2001:db8::/32`, or one address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Prefix(IpNet);

/// Why a text is not an address prefix.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum PrefixError {
    #[error(
        "`{0}` is not an address prefix. Write one like 192.0.2.0/24, 2001:db8::/32 or 192.0.2.1"
    )]
    NotAPrefix(String),
    #[error(
        "`{given}` has bits set after the first {bits}\nWrite {meant} for the prefix, or {host} for one address"
    )]
    TooLong { given: String, bits: u8, meant: Prefix, host: IpAddr },
}

impl Prefix {
    /// Whether the address has this prefix.
    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.contains(&address.to_canonical())
    }

    /// Whether the prefix has more public addresses than an organisation has: more than a /8, or in IPv6 a /16.
    pub fn is_too_broad(&self) -> bool {
        let bits = self.0.prefix_len();
        match self.0.addr() {
            IpAddr::V4(_) => bits < 8,
            // Public addresses are in 2000::/3.
            IpAddr::V6(first) => {
                bits < 3 && first.is_unspecified() || bits < 16 && first.segments()[0] >> 13 == 1
            }
        }
    }
}

impl FromStr for Prefix {
    type Err = PrefixError;

    fn from_str(text: &str) -> Result<Prefix, PrefixError> {
        let not = || PrefixError::NotAPrefix(text.to_owned());
        // The parser of ipnet takes `010` for ten, which other programs read as eight.
        let (address, bits) = match text.split_once('/') {
            Some((address, bits)) => (address, Some(bits.parse::<u8>().map_err(|_| not())?)),
            None => (text, None),
        };
        let address: IpAddr = address.parse().map_err(|_| not())?;
        let bits = bits.unwrap_or(if address.is_ipv4() { 32 } else { 128 });
        let first = IpNet::new(address, bits).map_err(|_| not())?.network();
        // IPv4 clients of an IPv6 socket are compared by their IPv4 address.
        let mapping_bits = if first.to_canonical() == first { 0 } else { 96 };
        let meant =
            Prefix(IpNet::new(first.to_canonical(), bits - mapping_bits).map_err(|_| not())?);
        if first == address {
            Ok(meant)
        } else {
            Err(PrefixError::TooLong { given: text.to_owned(), bits, meant, host: address })
        }
    }
}

impl TryFrom<String> for Prefix {
    type Error = PrefixError;

    fn try_from(text: String) -> Result<Prefix, PrefixError> {
        text.parse()
    }
}

impl std::fmt::Display for Prefix {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.0)
    }
}

/// The clients that are answered: loopback, and these prefixes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Access {
    prefixes: Vec<Prefix>,
}

impl Access {
    /// Allows loopback and the addresses with one of these prefixes.
    pub fn new(prefixes: Vec<Prefix>) -> Access {
        Access { prefixes }
    }

    /// Whether this client is answered.
    #[inline]
    pub fn allows(&self, client: IpAddr) -> bool {
        let client = client.to_canonical();
        client.is_loopback() || self.prefixes.iter().any(|prefix| prefix.contains(client))
    }

    /// Whether a listener on this address has an access list, or needs none because it is on loopback.
    pub fn covers(&self, listener: SocketAddr) -> bool {
        listener.ip().to_canonical().is_loopback() || !self.prefixes.is_empty()
    }

    /// Refuses listeners that other machines can reach while the access list is empty.
    ///
    /// # Errors
    /// [`NoAccessList`], for the first such address.
    pub fn check(&self, listeners: &[SocketAddr]) -> Result<(), NoAccessList> {
        match listeners.iter().find(|listener| !self.covers(**listener)) {
            Some(listener) => Err(NoAccessList(*listener)),
            None => Ok(()),
        }
    }
}

/// A listener that other machines can reach, without an access list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{0} can be reached from other machines, but no client is allowed to query it\n\
     List the clients in the configuration, as in `allow = [\"192.0.2.0/24\"]`\n\
     Or listen on 127.0.0.1 or [::1]"
)]
pub struct NoAccessList(pub SocketAddr);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_contains_its_addresses_only() {
        let check = |prefix: &str, inside: &[&str], outside: &[&str]| {
            let prefix: Prefix = prefix.parse().unwrap();
            for (addresses, expect) in [(inside, true), (outside, false)] {
                for address in addresses {
                    assert_eq!(prefix.contains(address.parse().unwrap()), expect, "{address}");
                }
            }
        };
        check(
            "192.0.2.0/24",
            &["192.0.2.0", "192.0.2.255", "::ffff:192.0.2.7"],
            &["192.0.3.0", "192.0.1.255", "::c000:207", "::1"],
        );
        check("192.0.2.7", &["192.0.2.7"], &["192.0.2.6", "192.0.2.8"]);
        check("::ffff:192.0.2.0/120", &["192.0.2.7", "::ffff:192.0.2.7"], &["192.0.3.7"]);
        check("0.0.0.0/0", &["255.1.2.3"], &["2001:db8::1"]);
        check("::/0", &["2001:db8::1"], &["192.0.2.1"]);
        check("2001:db8::/33", &["2001:db8:7fff::1"], &["2001:db8:8000::1"]);
        check("2001:db8::1", &["2001:db8::1"], &["2001:db8::"]);
    }

    #[test]
    fn a_wrong_prefix_is_refused_with_a_suggestion() {
        let check = |text: &str, expect: &str| {
            let said = text.parse::<Prefix>().unwrap_err().to_string();
            assert!(said.contains(expect), "{said}");
        };
        check("192.0.2.1/24", "Write 192.0.2.0/24 for the prefix, or 192.0.2.1 for one address");
        for text in
            ["", "x", "192.0.2.0/33", "::/129", "192.0.2.0/", "192.0.2.0/-1", "/8", "010.0.0.0/8"]
        {
            check(text, "is not an address prefix");
        }
    }

    #[test]
    fn loopback_is_allowed_and_other_clients_by_list() {
        let access = Access::new(vec!["192.0.2.0/24".parse().unwrap()]);
        for (client, by_list) in
            [("127.0.0.9", true), ("::1", true), ("192.0.2.9", true), ("198.51.100.1", false)]
        {
            let client: IpAddr = client.parse().unwrap();
            assert_eq!(access.allows(client), by_list, "{client}");
            assert_eq!(Access::default().allows(client), client.is_loopback(), "{client}");
        }
        assert!(Access::default().covers("[::1]:53".parse().unwrap()));
        assert!(!Access::default().covers("0.0.0.0:53".parse().unwrap()));
        assert!(access.covers("0.0.0.0:53".parse().unwrap()));
    }
}
