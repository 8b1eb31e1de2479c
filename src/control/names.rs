//! Requests and responses of `djdns name`: names that this machine keeps current (U1).

use serde::{Deserialize, Serialize};

/// Which addresses of this machine a name follows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Scope {
    /// The addresses at which the internet sees this machine.
    Public,
    /// The addresses of this machine in its local network.
    Lan,
}
