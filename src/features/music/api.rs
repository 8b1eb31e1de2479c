//! Reports about stored content.

pub(crate) mod catalog;
pub(crate) mod copies;
pub(crate) mod error;

use std::net::SocketAddr;

use djdns_base::id::Id;
use djdns_page::{entry::RecordSet, name::Owner};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::catalog::{Album, Catalog, Track, TrackState};
pub(crate) use self::error::{MusicError, MusicNote};

/// A part of the entries whose music open proposals would change.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ProposedMusic {
    /// Sorted by name.
    pub entries: Vec<ProposedEntry>,
    pub has_more: bool,
    /// Bytes that can still be added to this node's content.
    pub free_bytes: u64,
}

/// An entry after a chain of open proposals, each of which builds on the one before.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ProposedEntry {
    pub owner: Owner,
    pub sets: Vec<RecordSet>,
    /// The last proposal of the chain.
    pub last: Id,
    pub by_user: Vec<Id>,
    pub by_others: Vec<Id>,
}

/// The result of downloading a track.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Download {
    /// The size in bytes.
    pub size: u64,
    /// The peers that sent corrupt pieces, with the number of pieces. These were downloaded again.
    #[serde(rename = "liars")]
    pub faulty_peers: Vec<(String, u32)>,
}

/// How a Subsonic player signs in.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct PlayerLogin {
    /// The address of the content server, if it runs.
    pub address: Option<SocketAddr>,
    /// The user name.
    pub user: String,
    /// The password.
    pub password: String,
}
