//! Secrets with which routers and other programs update a claimed name (U2).

use super::api::{NewSecret, UpdateSecret};
use crate::client::{Client, Name, RecordType, Result};

/// Describes a daemon that does not know these calls.
const UNSUPPORTED: &str = "does not take dynamic updates";

impl Client {
    /// Creates a secret that may change records of these types at `name` and below it, by RFC 2136 or dyndns2.
    /// Without types it may change all types.
    ///
    /// # Errors
    /// If this machine has claimed neither the name nor a name above it, or updates cannot change one of the types.
    pub fn create_secret(&mut self, name: &Name, types: &[RecordType]) -> Result<NewSecret> {
        self.call_or_explain(super::calls::create_secret(name.clone(), types.to_vec()), UNSUPPORTED)
    }

    /// The secrets of this node, in the order of their ids.
    ///
    /// # Errors
    /// If the node cannot be reached, or cannot read its secrets.
    pub fn secrets(&mut self) -> Result<Vec<UpdateSecret>> {
        self.call_or_explain(super::calls::secrets(), UNSUPPORTED)
    }

    /// Revokes a secret. The records that were set with it stay.
    ///
    /// # Errors
    /// If no secret has this id.
    pub fn revoke_secret(&mut self, id: &str) -> Result<UpdateSecret> {
        self.call_or_explain(super::calls::revoke_secret(id), UNSUPPORTED)
    }
}
