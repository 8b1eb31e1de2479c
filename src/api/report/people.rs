//! Notifies people of their removal.

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A page in which a key no longer takes part.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RemovalReport {
    pub page: Name,
    /// The operation, its author, and when it became final.
    pub id: Id,
    pub by: PublicKey,
    pub time: Timestamp,
    /// The reason that the author gave; may be empty.
    pub reason: String,
    /// The key that took its place, if the operation replaced it.
    pub replaced_by: Option<PublicKey>,
}
