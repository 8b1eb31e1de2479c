//! The albums and tracks that pages list, and the search for one of them.

use std::time::Duration;

use super::{
    file_name::file_name,
    lookup::{self, NameMatch},
};
use crate::{
    client::{Client, Result, report_fields as field},
    features::music::api::{AlbumDetails, AlbumRow, Albums, SongDetails, TrackRow},
    id::Id,
};

/// The music that the pages on this machine list.
#[derive(Clone, Debug)]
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
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Album {
    /// The name of the page.
    pub page: String,
    /// The title. Empty for tracks without an album.
    pub title: String,
    /// The artist.
    pub artist: String,
    /// Each artist of the album.
    pub artists: Vec<String>,
    /// The genres of its tracks.
    pub genres: Vec<String>,
    /// The release date, as the tags give it.
    pub date: String,
    /// The hash of the cover picture.
    pub cover: Option<Id>,
    /// The tracks, in order.
    pub tracks: Vec<Track>,
}

/// A music file.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Track {
    /// The SHA-256 hash of the file.
    pub hash: Id,
    /// The title.
    pub title: String,
    /// The artist.
    pub artist: String,
    /// Each artist of the track.
    pub artists: Vec<String>,
    /// The genres.
    pub genres: Vec<String>,
    /// The disc, counted from 1. 0 for a file that no page lists.
    pub disc: u32,
    /// The number on the disc. 0 for a file that no page lists.
    pub number: u32,
    /// The playing time.
    pub duration: Duration,
    /// The size in bytes.
    pub size: u64,
    /// The media type, such as `audio/flac`.
    pub media_type: String,
    /// Whether this machine has the file.
    pub state: TrackState,
    /// A safe file name, such as `03 Title.flac`.
    pub file_name: String,
}

/// Whether this machine has the file of a [`Track`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TrackState {
    /// Stored. It may be deleted when disk space is needed.
    Stored,
    /// Stored, and kept when disk space is needed.
    Pinned,
    /// Stored as a copy for other nodes.
    Copy,
    /// Being downloaded.
    Fetching,
    /// Not on this machine.
    Absent,
    /// A state that only a newer daemon knows.
    Unknown,
}

/// The album or track that a title or hash identifies.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Selection {
    /// The album's tracks, or the one track.
    pub tracks: Vec<Track>,
    /// Whether an album was named.
    pub is_album: bool,
    pub(crate) album: AlbumRow,
}

impl Track {
    /// The tracks of an album.
    fn all_from_album(album: &AlbumRow, songs: &[SongDetails]) -> Result<Vec<Track>> {
        album
            .tracks
            .iter()
            .enumerate()
            .map(|(n, row)| Track::from_row(album, n, row, songs.get(n)))
            .collect()
    }

    fn from_row(
        album: &AlbumRow,
        n: usize,
        row: &TrackRow,
        song: Option<&SongDetails>,
    ) -> Result<Track> {
        let SongDetails { artists, genres, disc, number, .. } = song.cloned().unwrap_or_default();
        Ok(Track {
            hash: field::parse_id(&row.content)?,
            title: row.title.clone(),
            artist: row.artist.clone(),
            artists,
            genres,
            disc,
            number,
            duration: Duration::from_secs(row.duration.into()),
            size: row.size,
            media_type: row.media_type.clone(),
            state: match row.state.as_str() {
                "here" => TrackState::Stored,
                "pinned" => TrackState::Pinned,
                "copy" => TrackState::Copy,
                "fetching" => TrackState::Fetching,
                "away" => TrackState::Absent,
                _ => TrackState::Unknown,
            },
            file_name: file_name(album, n, row),
        })
    }
}

impl Album {
    fn from_row((row, details): (&AlbumRow, &AlbumDetails)) -> Result<Album> {
        Ok(Album {
            page: row.page.clone(),
            title: row.title.clone(),
            artist: row.artist.clone(),
            artists: details.artists.clone(),
            genres: details.genres.clone(),
            date: row.date.clone(),
            cover: row.cover.as_deref().and_then(Id::from_hex),
            tracks: Track::all_from_album(row, &details.songs)?,
        })
    }
}

impl Client {
    /// Lists the music of one page, or of all pages.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn music(&mut self, page: Option<&str>) -> Result<Catalog> {
        let (report, details) = fetch_albums(self, page)?;
        let unlisted = report
            .unlisted
            .iter()
            .map(|file| Track::from_row(&AlbumRow::default(), 0, &file.clone().into(), None));
        Ok(Catalog {
            albums: report
                .albums
                .iter()
                .zip(&details)
                .map(Album::from_row)
                .collect::<Result<_>>()?,
            unlisted: unlisted.collect::<Result<_>>()?,
            stored_bytes: report.held_bytes,
            capacity_bytes: report.max_bytes,
        })
    }

    /// Finds an album or track by its title, or by the first six or more digits of its id or hash.
    ///
    /// Case, accents and punctuation are ignored unless they tell titles apart. Words of the artist or album may be added
    /// to the title, in any order.
    ///
    /// # Errors
    /// If nothing matches, or more than one album or track.
    pub fn find_music(&mut self, name: &str) -> Result<Selection> {
        let (all, details) = fetch_albums(self, None)?;
        let NameMatch { album, is_album } = lookup::find_album_or_track(&all, name)?;
        let whole = all.albums.iter().zip(&details).find(|(row, _)| row.id == album.id);
        let songs = whole.map_or(&[][..], |(row, details)| {
            let is_first = |track: &TrackRow| {
                album.tracks.first().is_some_and(|first| {
                    (&first.content, &first.title) == (&track.content, &track.title)
                })
            };
            let start = row.tracks.iter().position(is_first).unwrap_or(0);
            details.songs.get(start..).unwrap_or_default()
        });
        Ok(Selection { tracks: Track::all_from_album(&album, songs)?, is_album, album })
    }
}

/// Formats a playing time as `3:07`.
pub(crate) fn format_duration(seconds: u32) -> String {
    format!("{}:{:02}", seconds / 60, seconds % 60)
}

pub(crate) fn fetch_albums(
    client: &mut Client,
    page: Option<&str>,
) -> Result<(Albums, Vec<AlbumDetails>)> {
    client.call(crate::features::music::calls::ListAlbums { page: page.map(str::to_owned) })
}
