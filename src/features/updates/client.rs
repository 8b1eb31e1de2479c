//! Secrets with which routers and other programs update a claimed name (U2).

use djdns_client::{Client, Name, RecordType, Result};

use super::api::{NewSecret, UpdateSecret};

/// Creates a secret that may change records of these types at `name` and below it, by RFC 2136 or dyndns2.
/// Without types it may change all types.
pub fn create_secret(client: &mut Client, name: &Name, types: &[RecordType]) -> Result<NewSecret> {
    client.call(super::calls::CreateSecret { name: name.clone(), types: types.to_vec() })
}

/// The secrets of this node, in the order of their ids.
pub fn list_secrets(client: &mut Client) -> Result<Vec<UpdateSecret>> {
    client.call(super::calls::ListSecrets)
}

/// Revokes a secret. The records that were set with it stay.
pub fn revoke_secret(client: &mut Client, id: &str) -> Result<UpdateSecret> {
    client.call(super::calls::RevokeSecret { id: id.to_owned() })
}
