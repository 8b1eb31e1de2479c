//! An identity key that this machine had, and has lost.

use djdns_base::key::PublicKey;
use serde::{Deserialize, Serialize};

/// A key whose file is missing or damaged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MissingKey {
    /// Its last name on this machine.
    pub name: String,
    pub key: PublicKey,
}

impl MissingKey {
    /// Its file in a backup. `repair` knows it by this name too.
    pub fn file_name(&self) -> String {
        format!("keys/{}.key", self.name)
    }
}
