//! The ways in which a node learns of another.

use std::fmt;

use serde::{Deserialize, Serialize};

/// How a node was found (N7).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PeerSource {
    /// It connected to this node.
    Inbound,
    /// The operator named it.
    Told,
    /// DNS-SD on the local network (D2).
    Lan,
    /// The UDP broadcast on the local network (D2).
    Broadcast,
    /// The DHT (D3).
    Dht,
    /// A held page names it (D6).
    Page,
    /// A peer passed on its beacon (D5).
    Exchange,
    /// It was in the address book.
    Remembered,
}

/// One word, as in JSON.
impl fmt::Display for PeerSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
