//! The data of SITE and SERVICE records, by which a name leads to a site (W1) or to a service (W4).
//!
//! Both are character-strings (RFC 1035 section 3.3). Nodes accept any octets for these types, so malformed
//! data is valid and means nothing. Additional strings are ignored.

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use serde::{Deserialize, Serialize};

/// The data of a SITE record: one version of a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SiteRecord {
    /// The root (C1) of the manifest, which lists the parts of this version.
    pub root: Id,
    /// Bytes of the manifest.
    pub manifest_bytes: u32,
    /// The number of files.
    pub files: u32,
    /// Bytes of all files.
    pub bytes: u64,
}

/// The data of a SERVICE record: the node that serves a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceRecord {
    pub node: RawKey,
}

impl SiteRecord {
    /// Reads the data of a SITE record. `None` if it is malformed.
    pub fn from_rdata(rdata: &[u8]) -> Option<SiteRecord> {
        let [root, manifest_bytes, files, bytes, ..] = read_strings(rdata)?[..] else {
            return None;
        };
        Some(SiteRecord {
            root: Id::from_hex(root)?,
            manifest_bytes: manifest_bytes.parse().ok()?,
            files: files.parse().ok()?,
            bytes: bytes.parse().ok()?,
        })
    }

    /// The record's data.
    pub fn to_rdata(self) -> Vec<u8> {
        let SiteRecord { root, manifest_bytes, files, bytes } = self;
        write_strings(&[
            root.to_string(),
            manifest_bytes.to_string(),
            files.to_string(),
            bytes.to_string(),
        ])
    }

    /// A DNS label that only this version has: the first label of its preview's address.
    pub fn preview_label(self) -> String {
        let mut label = Id::hash(&[b"djdns/1/site/", &self.to_rdata()]).to_string();
        label.truncate(32);
        label
    }
}

impl ServiceRecord {
    /// Reads the data of a SERVICE record. `None` if it is malformed.
    pub fn from_rdata(rdata: &[u8]) -> Option<ServiceRecord> {
        let strings = read_strings(rdata)?;
        let node = PublicKey::parse(strings.first()?).ok()?.raw();
        Some(ServiceRecord { node })
    }

    /// The record's data.
    pub fn to_rdata(&self) -> Vec<u8> {
        let node = PublicKey::admit(self.node).map_or_default(|key| key.to_string());
        write_strings(&[node])
    }
}

pub(super) fn read_strings(mut rdata: &[u8]) -> Option<Vec<&str>> {
    let mut strings = Vec::new();
    while let Some((length, rest)) = rdata.split_first() {
        let (string, rest) = rest.split_at_checked(usize::from(*length))?;
        strings.push(str::from_utf8(string).ok()?);
        rdata = rest;
    }
    Some(strings)
}

/// Each string must have at most 255 octets.
pub(super) fn write_strings(strings: &[String]) -> Vec<u8> {
    let mut rdata = Vec::new();
    for string in strings {
        rdata.push(string.len() as u8);
        rdata.extend(string.as_bytes());
    }
    rdata
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;
    use crate::{name::Name, rdata, rdata::Style, record::RecordType};

    #[test]
    fn site_and_service_records_round_trip() {
        let site = SiteRecord { root: Id::hash(&[b"a"]), manifest_bytes: 80, files: 2, bytes: 9 };
        let node = SecretKey::from_seed(&[1; 32]).public().raw();
        let service = ServiceRecord { node };
        assert_eq!(SiteRecord::from_rdata(&site.to_rdata()), Some(site));
        assert_eq!(
            SiteRecord::from_rdata(&[&site.to_rdata()[..], b"\x03new"].concat()),
            Some(site)
        );
        assert_eq!(ServiceRecord::from_rdata(&service.to_rdata()).as_ref(), Some(&service));
        for (rtype, data) in
            [(RecordType::SITE, site.to_rdata()), (RecordType::SERVICE, service.to_rdata())]
        {
            let mut text = String::new();
            rdata::write_text(rtype, &data, Style::Mnemonic, &mut text);
            assert_eq!(rdata::parse_text(rtype, &text, &Name::root()), Ok(data), "{text}");
        }
    }

    #[test]
    fn malformed_site_and_service_data_is_valid() {
        for data in [&b""[..], b"\x09x", b"\x01a\x01b\x01c\x01d"] {
            assert_eq!(rdata::check(RecordType::SITE, data), Ok(()));
            assert_eq!(rdata::check(RecordType::SERVICE, data), Ok(()));
            assert_eq!(
                (SiteRecord::from_rdata(data), ServiceRecord::from_rdata(data)),
                (None, None)
            );
        }
    }
}
