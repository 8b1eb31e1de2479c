//! Parses the text fields of the node's reports. A malformed field is [`ClientError::UnexpectedResponse`].

use std::net::SocketAddr;

use super::error::{ClientError, Result};
use crate::{id::Id, key::PublicKey, page::name::Name};

pub(crate) fn key(text: &str) -> Result<PublicKey> {
    PublicKey::parse(text).map_err(|_| ClientError::UnexpectedResponse)
}

pub(crate) fn id(text: &str) -> Result<Id> {
    Id::from_hex(text).ok_or(ClientError::UnexpectedResponse)
}

pub(super) fn name(text: &str) -> Result<Name> {
    Name::parse(text).map_err(|_| ClientError::UnexpectedResponse)
}

/// The socket addresses among these texts.
pub(super) fn addresses(texts: &[String]) -> Vec<SocketAddr> {
    texts.iter().filter_map(|text| text.parse().ok()).collect()
}
