//! The documented methods for dynamic updates.

use super::Client;
use crate::client::{ClientError, Name, NewSecret, RecordType, Result, UpdateSecret};

impl Client {
    /// Creates a secret that may change records of these types at `name` and below it, by RFC 2136 or dyndns2.
    /// Without types it may change all types.
    ///
    /// # Errors
    /// If this machine has claimed neither the name nor a name above it, or updates cannot change one of the types.
    pub fn create_secret(&mut self, name: &Name, types: &[RecordType]) -> Result<NewSecret> {
        djdns_updates::client::create_secret(&mut self.0, name, types)
            .map_err(ClientError::into_variant)
    }

    /// The secrets of this node, in the order of their ids.
    ///
    /// # Errors
    /// If the node cannot be reached, or cannot read its secrets.
    pub fn secrets(&mut self) -> Result<Vec<UpdateSecret>> {
        djdns_updates::client::list_secrets(&mut self.0).map_err(ClientError::into_variant)
    }

    /// Revokes a secret. The records that were set with it stay.
    ///
    /// # Errors
    /// If no secret has this id.
    pub fn revoke_secret(&mut self, id: &str) -> Result<UpdateSecret> {
        djdns_updates::client::revoke_secret(&mut self.0, id).map_err(ClientError::into_variant)
    }
}
