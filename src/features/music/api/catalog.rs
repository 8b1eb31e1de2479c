//! Reports about the albums and tracks that pages list. Serde has the field names of `track list --json`.

use std::time::Duration;

use djdns_base::{id::Id, time::Timestamp};
use djdns_page::name::Owner;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::details::TrackPosition;

/// The music that the pages on this machine list.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Catalog {
    /// The albums.
    pub albums: Vec<Album>,
    /// Files on this machine that no page lists.
    pub unlisted: Vec<Track>,
    /// The disk space that all content on this node uses.
    pub stored_bytes: u64,
    /// The most disk space that content may use.
    pub capacity_bytes: u64,
}

/// An album that a page lists.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Album {
    #[doc(hidden)]
    pub id: Id,
    /// The name of the page.
    pub page: String,
    /// The title. Empty for tracks without an album.
    pub title: String,
    /// The artist.
    pub artist: String,
    /// The release date, as the tags give it.
    pub date: String,
    /// The hash of the cover picture.
    pub cover: Option<Id>,
    /// The names at which the page lists it.
    #[doc(hidden)]
    pub names: Vec<Owner>,
    /// The tracks, in order.
    pub tracks: Vec<Track>,
    /// Each artist of the album.
    pub artists: Vec<String>,
    /// The genres of its tracks.
    pub genres: Vec<String>,
    #[serde(rename = "compilation")]
    pub(crate) is_compilation: bool,
    /// When its newest track was added.
    pub(crate) added: Timestamp,
    pub(crate) disc_titles: Vec<DiscTitle>,
}

#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct DiscTitle {
    pub disc: u32,
    pub title: String,
}

/// A music file.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Track {
    /// The title.
    pub title: String,
    /// The artist.
    pub artist: String,
    /// The playing time.
    #[serde(with = "whole_seconds")]
    #[schemars(with = "u64")]
    pub duration: Duration,
    /// The size in bytes.
    pub size: u64,
    /// The media type, such as `audio/flac`.
    pub media_type: String,
    /// The SHA-256 hash of the file.
    #[serde(rename = "content")]
    pub hash: Id,
    /// Whether this machine has the file.
    pub state: TrackState,
    /// The disc, counted from 1. 0 for a file that no page lists.
    pub disc: u32,
    /// The number on the disc. 0 for a file that no page lists.
    pub number: u32,
    /// The side and number on a record, such as `B1`.
    pub(crate) side: Option<String>,
    /// Each artist of the track.
    pub artists: Vec<String>,
    /// The genres.
    pub genres: Vec<String>,
    /// A safe file name, such as `03 Title.flac`.
    #[serde(skip)]
    pub file_name: String,
}

/// Whether this machine has the file of a [`Track`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum TrackState {
    /// Stored. It may be deleted when disk space is needed.
    #[serde(rename = "here")]
    Stored,
    /// Stored, and kept when disk space is needed.
    Pinned,
    /// Stored as a copy for other nodes.
    Copy,
    /// Being downloaded.
    Fetching,
    /// Not on this machine.
    #[serde(rename = "away")]
    Absent,
    /// No track has this state.
    Unknown,
}

impl Album {
    /// Tracks outside any listed album.
    pub(crate) fn for_unlisted(tracks: Vec<Track>) -> Album {
        Album {
            id: Id::ZERO,
            page: String::new(),
            title: String::new(),
            artist: String::new(),
            date: String::new(),
            cover: None,
            names: Vec::new(),
            tracks,
            artists: Vec::new(),
            genres: Vec::new(),
            is_compilation: false,
            added: Timestamp::EPOCH,
            disc_titles: Vec::new(),
        }
    }

    #[doc(hidden)]
    pub fn is_listed(&self) -> bool {
        self.id != Id::ZERO
    }

    /// The place of each track as people write it: `3`, `2-03` or `B1`.
    pub(crate) fn position_labels(&self) -> impl Iterator<Item = String> {
        let has_discs = self.tracks.iter().any(|track| track.disc != 1);
        self.tracks.iter().map(move |track| {
            let place = TrackPosition { disc: track.disc, side: 0, number: track.number };
            track.side.clone().unwrap_or_else(|| place.format_label(has_discs, 0))
        })
    }
}

impl Track {
    /// A file that no page lists. Its hash is its title.
    pub(crate) fn for_unlisted(hash: Id, size: u64, state: TrackState) -> Track {
        Track {
            title: abbreviate_hash(hash),
            artist: String::new(),
            duration: Duration::ZERO,
            size,
            media_type: String::new(),
            hash,
            state,
            disc: 0,
            number: 0,
            side: None,
            artists: Vec::new(),
            genres: Vec::new(),
            file_name: String::new(),
        }
    }

    pub(crate) fn is_stored(&self) -> bool {
        matches!(self.state, TrackState::Stored | TrackState::Pinned | TrackState::Copy)
    }
}

/// The digits by which lists name a track.
pub(crate) fn abbreviate_hash(hash: Id) -> String {
    hash.to_string()[..12].to_owned()
}

/// A playing time as a number of seconds.
mod whole_seconds {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(
        time: &Duration,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(time.as_secs())
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Duration, D::Error> {
        u64::deserialize(deserializer).map(Duration::from_secs)
    }
}
