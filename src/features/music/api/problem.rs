//! The problems of music, as plain data.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::{api::problem::BindFailure, id::Id, page::name::Name};

/// Why music cannot be stored or played.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum MusicProblem {
    /// The server for players is off, because other machines could reach it and no access list covers them.
    PlayersExposed { address: SocketAddr },
    /// The address for players cannot be bound.
    NoPlayers(BindFailure),
    /// The directory of stored files cannot be read.
    StoreUnreadable { cause: String },
    /// Listed files that a person added or pinned are missing or have changed. `first` is the hash of one of them.
    FilesLost { count: usize, first: Id },
    /// No running machine is known to keep this many tracks of a page that this node hosts or keeps.
    NoCopy { page: Name, tracks: usize },
}
