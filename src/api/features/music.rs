//! The data of music that reports contain.

pub mod review;

use std::net::SocketAddr;

use djdns_base::id::Id;
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use crate::problem::BindFailure;

/// Why music cannot be stored or played.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum MusicProblem {
    /// The server for players is off, because other machines could reach it and no access list covers them.
    PlayersExposed { address: SocketAddr },
    /// The address for players cannot be bound.
    NoPlayers(BindFailure),
    /// The directory of music files cannot be read.
    StoreUnreadable { cause: String },
    /// Listed files that a person added or pinned are missing or have changed. `first` is the hash of one of them.
    FilesLost { count: usize, first: Id },
    /// No running machine is known to keep some tracks of a page that this node hosts or keeps.
    NoCopy { page: Name, tracks: usize },
}
