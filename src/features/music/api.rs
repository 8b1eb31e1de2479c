//! Reports about stored content.

pub(crate) mod copies;
mod error;
mod problem;
pub(crate) mod review;

use serde::{Deserialize, Serialize};

pub(crate) use self::error::{MusicError, MusicNote};
pub use self::problem::MusicProblem;
use super::details::TrackPosition;

use crate::{
    id::Id,
    page::{entry::RecordSet, name::Owner},
};

/// Albums in order, and how much space content takes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Albums {
    pub albums: Vec<AlbumRow>,
    /// Files that are here and that no page lists.
    pub unlisted: Vec<Unlisted>,
    /// Bytes that all content on this node takes, and may take.
    pub held_bytes: u64,
    pub max_bytes: u64,
}

/// A file that no page lists.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Unlisted {
    pub content: String,
    pub size: u64,
    pub pinned: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct AlbumRow {
    pub id: String,
    pub page: String,
    pub title: String,
    pub artist: String,
    pub date: String,
    /// The content of its picture.
    pub cover: Option<String>,
    /// The names at which the page lists it.
    pub names: Vec<String>,
    pub tracks: Vec<TrackRow>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct TrackRow {
    pub title: String,
    pub artist: String,
    /// Seconds.
    pub duration: u32,
    pub size: u64,
    pub media_type: String,
    /// The SHA-256 of its bytes.
    pub content: String,
    /// `here`, `pinned`, `copy` (kept for others), `fetching` or `away`.
    pub state: String,
}

/// The details of an album in addition to its [`AlbumRow`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AlbumDetails {
    pub artists: Vec<String>,
    pub genres: Vec<String>,
    pub is_compilation: bool,
    /// When its newest track was added, in seconds since 1970.
    pub added: u64,
    /// The discs that have a title.
    pub disc_titles: Vec<(u32, String)>,
    /// The details of each track, in the same order.
    pub songs: Vec<SongDetails>,
}

/// The details of a track in addition to its [`TrackRow`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SongDetails {
    /// Counted from 1.
    pub disc: u32,
    /// The number on the disc.
    pub number: u32,
    /// The side and number on a record, such as `B1`.
    pub side: Option<String>,
    pub artists: Vec<String>,
    pub genres: Vec<String>,
}

impl AlbumDetails {
    /// The place of each track as people write it: `3`, `2-03` or `B1`.
    pub(crate) fn position_labels(&self) -> impl Iterator<Item = String> {
        let has_discs = self.songs.iter().any(|song| song.disc != 1);
        self.songs.iter().map(move |song| {
            let place = TrackPosition { disc: song.disc, side: 0, number: song.number };
            song.side.clone().unwrap_or_else(|| place.format_label(has_discs, 0))
        })
    }
}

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

impl From<Unlisted> for TrackRow {
    /// The file as a track without a record: its hash is its title.
    fn from(file: Unlisted) -> TrackRow {
        TrackRow {
            title: file.content.chars().take(12).collect(),
            size: file.size,
            content: file.content,
            state: if file.pinned { "pinned" } else { "here" }.to_owned(),
            ..TrackRow::default()
        }
    }
}

/// A stored file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Stored {
    pub content: Id,
    pub size: u64,
    pub root: Id,
}

/// A fetched content.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Fetched {
    /// Bytes of the content.
    pub size: u64,
    /// Peers that sent false pieces, and how many.
    pub liars: Vec<(String, u32)>,
}

/// How players reach this node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Player {
    /// The address of the content server; none: it is off.
    pub address: Option<String>,
    pub user: String,
    pub password: String,
}
