//! Parses the text fields of the node's reports. A malformed field is [`ClientError::UnexpectedResponse`].

use std::net::SocketAddr;

use super::error::{ClientError, Result};
use crate::{id::Id, key::PublicKey, page::name::Name};

pub(crate) fn parse_key(text: &str) -> Result<PublicKey> {
    PublicKey::parse(text).map_err(|_| ClientError::UnexpectedResponse)
}

pub(crate) fn parse_id(text: &str) -> Result<Id> {
    Id::from_hex(text).ok_or(ClientError::UnexpectedResponse)
}

pub(super) fn parse_name(text: &str) -> Result<Name> {
    Name::parse(text).map_err(|_| ClientError::UnexpectedResponse)
}

/// The socket addresses among these texts.
pub(super) fn parse_addresses(texts: &[String]) -> Vec<SocketAddr> {
    texts.iter().filter_map(|text| text.parse().ok()).collect()
}
