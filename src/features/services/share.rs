//! What a machine shares under one name, and the file that stores it (W4).
//!
//! [`Share`] is the only declaration of a share. Requests, the file, remedies and the client all carry it. A new option is a
//! field with `#[serde(default, skip_serializing_if = …)]`, so that a share without it keeps the bytes of version 0.3.

use std::collections::BTreeMap;

use data_encoding::BASE64;
use serde::{Deserialize, Serialize};

use crate::{
    id::Id,
    page::{codec::reader::from_named_slice, name::Name},
};

/// A service that this machine shares under one name of one page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Share {
    /// The name under which it is shared.
    pub name: Name,
    /// The page that has the name, and whose participants are admitted. The node fills it in.
    pub page: Id,
    /// The TCP port on the loopback address.
    pub port: u16,
    /// Whether every node is admitted, and not only the nodes of the page's participants.
    pub is_public: bool,
}

impl Share {
    /// A TCP port of the loopback address, for the page's participants.
    pub fn of_port(name: Name, port: u16) -> Share {
        Share { name, page: Id::ZERO, port, is_public: false }
    }

    /// Whether version 0.3 knows all options of this share. It would ignore the other options in a request.
    pub(crate) fn is_plain(&self) -> bool {
        let bare = Share::of_port(self.name.clone(), self.port);
        *self == Share { page: self.page, is_public: self.is_public, ..bare }
    }
}

/// The first word of a line that has a whole [`Share`]. It is no page id, so version 0.3 skips the line.
const ENCODED: &str = "share ";

/// One line for each share. A plain share has its page id, port, `public` or `participants`, and name.
pub(crate) fn write(shares: &BTreeMap<Name, Share>) -> Vec<u8> {
    let line = |share: &Share| {
        if share.is_plain() {
            let admitted = if share.is_public { "public" } else { "participants" };
            return format!("{} {} {admitted} {}\n", share.page, share.port, share.name);
        }
        let bytes = rmp_serde::to_vec_named(share).expect("a share has only plain data");
        format!("{ENCODED}{}\n", BASE64.encode(&bytes))
    };
    shares.values().map(line).collect::<String>().into_bytes()
}

pub(crate) fn parse(text: &[u8]) -> BTreeMap<Name, Share> {
    let line = |line: &str| -> Option<Share> {
        if let Some(encoded) = line.strip_prefix(ENCODED) {
            return from_named_slice(&BASE64.decode(encoded.as_bytes()).ok()?).ok();
        }
        let mut words = line.splitn(4, ' ');
        let (page, port) = (Id::from_hex(words.next()?)?, words.next()?.parse().ok()?);
        let (is_public, name) = (words.next()? == "public", Name::parse(words.next()?).ok()?);
        Some(Share { page, is_public, ..Share::of_port(name, port) })
    };
    let text = String::from_utf8_lossy(text);
    text.lines().filter_map(line).map(|share| (share.name.clone(), share)).collect()
}
