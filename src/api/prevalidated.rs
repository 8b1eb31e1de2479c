//! Serde attributes for the keys in the daemon's long lists, which are read without a check of their points.
//!
//! The node has checked these keys, and checking a hundred thousand again would take a second.

use djdns_base::key::{PublicKey, RawKey};
use serde::{Deserialize, Deserializer};

pub(super) fn key<'de, D: Deserializer<'de>>(deserializer: D) -> Result<PublicKey, D::Error> {
    RawKey::deserialize(deserializer).map(PublicKey::from_prevalidated)
}

pub(super) fn optional_key<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<PublicKey>, D::Error> {
    Ok(Option::deserialize(deserializer)?.map(PublicKey::from_prevalidated))
}

pub(super) fn named_keys<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<(PublicKey, String)>, D::Error> {
    let rows = Vec::<(RawKey, String)>::deserialize(deserializer)?;
    Ok(rows.into_iter().map(|(key, name)| (PublicKey::from_prevalidated(key), name)).collect())
}
