//! Origins: ordinary https servers whose certificates are checked against TLSA records (W5, RFC 6698).

use std::net::IpAddr;

use sha2::{Digest, Sha256, Sha512};

/// An https server on port 443.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TlsaOrigin {
    /// The name's A and AAAA records. Never empty.
    pub addresses: Vec<IpAddr>,
    /// The records at `_443._tcp` below the name. Never empty.
    pub tlsa: Vec<Tlsa>,
}

/// The data of a TLSA record (RFC 6698 section 2.1).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Tlsa {
    usage: u8,
    selector: u8,
    matching: u8,
    data: Vec<u8>,
}

/// Which certificate a TLSA record names (RFC 7218).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsaUsage {
    /// DANE-TA: an issuer of the server's certificate.
    TrustAnchor,
    /// DANE-EE: the server's own certificate.
    EndEntity,
}

impl Tlsa {
    /// Reads record data. `None` when it is shorter than its three numbers.
    pub fn from_rdata(rdata: &[u8]) -> Option<Tlsa> {
        let (&[usage, selector, matching], data) = rdata.split_first_chunk()?;
        Some(Tlsa { usage, selector, matching, data: data.to_vec() })
    }

    /// `None` for a record that cannot be used: it has an unknown number or a hash of the wrong length, or it relies on
    /// public certificate authorities (usages 0 and 1), which do not sign names of pages.
    pub fn usage(&self) -> Option<TlsaUsage> {
        let is_whole = matches!((self.matching, self.data.len()), (0, 1..) | (1, 32) | (2, 64));
        match self.usage {
            _ if !is_whole || self.selector > 1 => None,
            2 => Some(TlsaUsage::TrustAnchor),
            3 => Some(TlsaUsage::EndEntity),
            _ => None,
        }
    }

    /// Whether the record names this certificate, whose SubjectPublicKeyInfo is `key`. Both are in DER.
    pub fn matches(&self, certificate: &[u8], key: &[u8]) -> bool {
        let selected = match self.selector {
            0 => certificate,
            1 => key,
            _ => return false,
        };
        match self.matching {
            0 => self.data == selected,
            1 => self.data[..] == Sha256::digest(selected)[..],
            2 => self.data[..] == Sha512::digest(selected)[..],
            _ => false,
        }
    }

    /// The certificate, if the record holds it in full.
    pub(crate) fn full_certificate(&self) -> Option<&[u8]> {
        (self.selector == 0 && self.matching == 0).then_some(&self.data)
    }

    /// The SubjectPublicKeyInfo, if the record holds it in full.
    pub(crate) fn full_public_key_info(&self) -> Option<&[u8]> {
        (self.selector == 1 && self.matching == 0).then_some(&self.data)
    }
}

/// Whether an address leads to this machine or its own link on every machine, or to no single server.
pub fn is_never_remote(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(ip) => {
            let is_this_network = ip.octets()[0] == 0;
            is_this_network
                || ip.is_loopback()
                || ip.is_link_local()
                || ip.is_multicast()
                || ip.is_broadcast()
        }
        // `to_ipv4` covers `::`, `::1` and the obsolete IPv4-compatible addresses.
        IpAddr::V6(ip) => ip.to_ipv4().is_some() || ip.is_unicast_link_local() || ip.is_multicast(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// W5 refuses: addresses that lead to the visitor's machine or link.
    #[test]
    fn local_addresses_are_never_remote() {
        let v4 = "127.0.0.1 127.9.9.9 0.0.0.0 0.1.2.3 169.254.7.7 224.0.0.1 255.255.255.255";
        let v6 = ":: ::1 ::ffff:127.0.0.1 ::ffff:169.254.7.7 ::127.0.0.1 fe80::1 ff02::1";
        for address in v4.split(' ').chain(v6.split(' ')) {
            assert!(is_never_remote(address.parse().unwrap()), "{address}");
        }
        for address in ["192.0.2.1", "192.168.1.9", "::ffff:192.0.2.1", "2001:db8::1", "fd00::1"] {
            assert!(!is_never_remote(address.parse().unwrap()), "{address}");
        }
    }
}
