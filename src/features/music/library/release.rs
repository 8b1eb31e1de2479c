//! Albums and songs as players, the console and commands show them (C4).

use djdns_base::{id::Id, time::Timestamp};
use djdns_page::{
    name::{Name, Owner},
    rdata::Track,
};

use super::is_audio;
use crate::{
    album::{AlbumTrack, ListedAlbum},
    details,
    details::{TrackPosition, VARIOUS_ARTISTS},
    identity,
    identity::SongKey,
};

/// An album with its songs in order. It has at least one song.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlbumRelease {
    /// Made of its page, first entry and title, so it stays when tracks or other albums are added.
    pub id: Id,
    pub page: Name,
    /// The entries that list it.
    pub owners: Vec<Owner>,
    /// Empty for tracks without an album.
    pub title: String,
    /// The album's artists as one text. May be empty.
    pub artist: String,
    /// `artist` as the ALBUM record spells it, such as `VA`.
    pub listed_artist: String,
    /// Each artist of the album. Empty only if `artist` is empty.
    pub artists: Vec<String>,
    /// The genres of all its songs.
    pub genres: Vec<String>,
    /// A year or a whole date. May be empty.
    pub date: String,
    pub is_compilation: bool,
    /// The MusicBrainz id of the release. May be empty.
    pub musicbrainz_id: String,
    /// When its newest song was added.
    pub added: Timestamp,
    /// The content of its picture.
    pub cover: Option<Id>,
    /// The discs that have a title.
    pub disc_titles: Vec<(u32, String)>,
    pub songs: Vec<Song>,
}

/// A file at a place in an album. One file can be several songs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Song {
    /// Made of the album's id and its [`SongKey`], so it survives corrections. A song that was listed without TAGS
    /// records gets another id when it gains them, and [`Shelf::find_song`](super::Shelf::find_song) finds it by both.
    pub id: Id,
    /// The id that players got from a node before 0.6, if it differs.
    pub older_id: Option<Id>,
    /// The id of its [`AlbumRelease`].
    pub album: Id,
    /// Title, artists as one text, duration, content hash, size, media type, and when it was added.
    pub track: Track,
    /// Each artist. Empty only if `track.artist` is empty.
    pub artists: Vec<String>,
    pub genres: Vec<String>,
    /// Counted from 1.
    pub disc: u32,
    /// The number on the disc: from the tags, or else its position. The sides of a record are counted through.
    pub number: u32,
    /// The side and number on a record, such as `B1`.
    pub side: Option<String>,
}

impl AlbumRelease {
    /// `None` if the album has no audio.
    pub(super) fn new(id: Id, page: &Name, album: ListedAlbum) -> Option<AlbumRelease> {
        let ListedAlbum { owners, title, artist, date, cover, mut items, .. } = album;
        items.retain(|item| is_audio(&item.track.media_type));
        let added = items.iter().map(|item| Timestamp(item.track.created)).max()?;
        let all = || items.iter().filter_map(|item| item.details.as_ref());
        let listed_artist = artist;
        let artist = details::normalize_album_artist(&listed_artist).to_owned();
        let several = items.iter().filter_map(|item| {
            let tags = item.details.as_ref()?;
            match (tags.album_artist == artist, item.track.artist == artist) {
                (true, _) => Some(&tags.album_artists),
                (_, true) if tags.album_artist.is_empty() => Some(&tags.artists),
                _ => None,
            }
        });
        let artists = names_or_single(several.into_iter().find(|names| !names.is_empty()), &artist);
        let titled = all().filter(|tags| !tags.disc_title.is_empty());
        let mut disc_titles: Vec<(u32, String)> =
            titled.map(|tags| (tags.place.normalize().disc, tags.disc_title.clone())).collect();
        disc_titles.dedup_by_key(|(disc, _)| *disc);
        let release = all().map(|tags| &tags.release).find(|release| !release.is_empty());
        Some(AlbumRelease {
            id,
            page: page.clone(),
            genres: details::deduplicate_spellings(all().flat_map(|tags| &tags.genres)),
            is_compilation: artist == VARIOUS_ARTISTS || all().any(|tags| tags.is_compilation),
            musicbrainz_id: release.cloned().unwrap_or_default(),
            cover: cover.map(|cover| cover.content),
            songs: build_songs(id, items),
            owners,
            title,
            artist,
            listed_artist,
            artists,
            date,
            added,
            disc_titles,
        })
    }

    /// The year of its date.
    pub(crate) fn year(&self) -> Option<u32> {
        self.date.get(..4)?.parse().ok()
    }

    /// The playing time in seconds.
    pub fn duration(&self) -> u64 {
        self.songs.iter().map(|song| u64::from(song.track.duration)).sum()
    }
}

impl Song {
    /// The id that the song has if it is listed without TAGS records.
    pub(crate) fn id_without_position(&self) -> Id {
        SongKey { key: self.track.content.to_string(), occurrence: 1 }.to_song_id(self.album)
    }
}

/// The names in `several`, or else the one name in `text`.
fn names_or_single(several: Option<&Vec<String>>, text: &str) -> Vec<String> {
    match several.filter(|names| !names.is_empty()) {
        Some(names) => names.clone(),
        None => Vec::from_iter((!text.is_empty()).then(|| text.to_owned())),
    }
}

fn build_songs(album: Id, items: Vec<AlbumTrack>) -> Vec<Song> {
    let mut songs: Vec<Song> = Vec::with_capacity(items.len());
    for (key, item) in identity::assign_song_keys(&items).into_iter().zip(items) {
        let older_id = identity::legacy_key(&item).map(|key| key.to_song_id(album));
        let AlbumTrack { track, details } = item;
        let (last_disc, last_number) = songs.last().map_or((1, 0), |last| (last.disc, last.number));
        let place = details
            .as_ref()
            .map_or(TrackPosition { disc: last_disc, ..TrackPosition::default() }, |tags| {
                tags.place.normalize()
            });
        let next = if place.disc == last_disc { last_number.saturating_add(1) } else { 1 };
        let details = details.unwrap_or_default();
        songs.push(Song {
            id: key.to_song_id(album),
            older_id,
            album,
            artists: names_or_single(Some(&details.artists), &track.artist),
            genres: details.genres,
            disc: place.disc,
            number: if place.number == 0 || place.side != 0 { next } else { place.number },
            side: place.side_letter().map(|_| place.format_label(false, 0)),
            track,
        });
    }
    songs
}
