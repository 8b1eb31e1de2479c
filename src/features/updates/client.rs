//! Secrets with which routers and other programs update a claimed name (U2).

use super::api::{NewSecret, UpdateSecret};
use crate::client::{Client, Name, RecordType, Result};

impl Client {
    /// Creates a secret that may change records of these types at `name` and below it, by RFC 2136 or dyndns2.
    /// Without types it may change all types.
    ///
    /// # Errors
    /// If this machine has claimed neither the name nor a name above it, or updates cannot change one of the types.
    pub fn create_secret(&mut self, name: &Name, types: &[RecordType]) -> Result<NewSecret> {
        self.call(super::calls::CreateSecret { name: name.clone(), types: types.to_vec() })
    }

    /// The secrets of this node, in the order of their ids.
    ///
    /// # Errors
    /// If the node cannot be reached, or cannot read its secrets.
    pub fn secrets(&mut self) -> Result<Vec<UpdateSecret>> {
        self.call(super::calls::ListSecrets)
    }

    /// Revokes a secret. The records that were set with it stay.
    ///
    /// # Errors
    /// If no secret has this id.
    pub fn revoke_secret(&mut self, id: &str) -> Result<UpdateSecret> {
        self.call(super::calls::RevokeSecret { id: id.to_owned() })
    }
}
