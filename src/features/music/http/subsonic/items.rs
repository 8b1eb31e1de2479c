//! Writes artists, albums and songs.
//!
//! OpenSubsonic requires a field that a server supports to be present even if it is empty.

use super::{call::Call, writer::Writer};
use crate::{
    features::music::{formats, index::Item, listening::Plays},
    time::Timestamp,
};

/// The API has most calls twice: for players that browse folders, and for players that browse by tags.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum View {
    Folders,
    Tags,
}

impl View {
    pub(super) fn pick(self, for_folders: &'static str, for_tags: &'static str) -> &'static str {
        if self == View::Folders { for_folders } else { for_tags }
    }
}

pub(super) fn artists(call: &Call<'_>, artists: &[usize], out: &mut Writer) {
    out.list("artist", artists, |out, at| artist(call, *at, out));
}

pub(super) fn albums(call: &Call<'_>, name: &str, albums: &[usize], view: View, out: &mut Writer) {
    out.list(name, albums, |out, at| album(call, *at, view, out));
}

pub(super) fn songs(call: &Call<'_>, name: &str, songs: &[usize], out: &mut Writer) {
    out.list(name, songs, |out, at| song(call, *at, out));
}

pub(super) fn artist(call: &Call<'_>, at: usize, out: &mut Writer) {
    let artist = &call.index.artists[at];
    out.id("id", &artist.id).text("name", &artist.name);
    out.number("albumCount", artist.albums.len() as u64);
    cover(call, Item::Artist(at), out);
    mark(call, Item::Artist(at), out);
}

pub(super) fn album(call: &Call<'_>, at: usize, view: View, out: &mut Writer) {
    let index = call.index;
    let item = Item::Album(at);
    let album = index.release(at);
    let artists = &index.albums[at].artists;
    let title = album_title(call, at);
    let artist = &index.artists[artists[0]];
    let shown_artist = if album.artist.is_empty() { &artist.name } else { &album.artist };
    out.id("id", &album.id).text("name", title);
    if view == View::Folders {
        out.id("parent", &artist.id).flag("isDir", true).text("title", title);
        out.text("album", title).text("mediaType", "album");
    }
    out.text("artist", shown_artist).id("artistId", &artist.id);
    out.number("songCount", album.songs.len() as u64).number("duration", album.duration());
    out.date("created", album.added).text("displayArtist", shown_artist);
    out.text("musicBrainzId", &album.musicbrainz_id).flag("isCompilation", album.is_compilation);
    year_and_genre(album.year(), &album.genres, out);
    cover(call, item, out);
    mark(call, item, out);
    plays(call.album_plays(at), out);
    genres(&album.genres, out);
    credits(call, "artists", artists, out);
    if view == View::Tags {
        out.object("releaseDate", |out| release_date(&album.date, out));
        out.list("discTitles", &album.disc_titles, |out, (disc, title)| {
            out.number("disc", u64::from(*disc)).text("title", title);
        });
    }
}

pub(super) fn album_title<'a>(call: &Call<'a>, album: usize) -> &'a str {
    let title = &call.index.release(album).title;
    if title.is_empty() { "Single tracks" } else { title }
}

pub(super) fn song(call: &Call<'_>, at: usize, out: &mut Writer) {
    let index = call.index;
    let item = Item::Song(at);
    let entry = &index.songs[at];
    let song = index.song(at);
    let album = index.release(entry.album);
    let track = &song.track;
    let artist = &index.artists[entry.artists[0]];
    let suffix = formats::suffix(&track.media_type);
    let shown_artist = if track.artist.is_empty() { &artist.name } else { &track.artist };
    out.id("id", &entry.id).id("parent", &album.id).flag("isDir", false);
    out.text("title", &track.title).text("album", album_title(call, entry.album));
    out.id("albumId", &album.id).text("artist", shown_artist).id("artistId", &artist.id);
    out.number("track", song.number.into()).number("discNumber", song.disc.into());
    out.long("size", track.size).text("contentType", &track.media_type).text("suffix", suffix);
    out.number("duration", track.duration.into());
    // In kilobits a second, on average over the file.
    out.number("bitRate", (track.size / 125).checked_div(track.duration.into()).unwrap_or(0));
    out.text("type", "music").text("mediaType", "song").flag("isVideo", false);
    // Players store downloads under this path, so it has no text from other participants.
    out.text("path", &format!("{}/{}.{suffix}", album.id.short(), track.content));
    out.date("created", Timestamp(track.created));
    out.text("displayArtist", shown_artist).text("displayAlbumArtist", &album.artist);
    year_and_genre(album.year(), &song.genres, out);
    cover(call, item, out);
    mark(call, item, out);
    plays(call.song_plays(at), out);
    if let Some(position) = call.bookmark(at) {
        out.long("bookmarkPosition", position);
    }
    genres(&song.genres, out);
    credits(call, "artists", &entry.artists, out);
    credits(call, "albumArtists", &index.albums[entry.album].artists, out);
}

pub(super) fn mark(call: &Call<'_>, item: Item, out: &mut Writer) {
    let mark = call.mark(item);
    if let Some(time) = mark.starred {
        out.date("starred", time);
    }
    if mark.rating > 0 {
        out.number("userRating", mark.rating.into());
    }
}

fn cover(call: &Call<'_>, item: Item, out: &mut Writer) {
    if let Some(cover) = call.index.cover(item) {
        out.id("coverArt", &cover);
    }
}

fn plays(plays: Plays, out: &mut Writer) {
    out.long("playCount", plays.count.into());
    if plays.count > 0 {
        out.date("played", plays.last);
    }
}

fn year_and_genre(year: Option<u32>, genres: &[String], out: &mut Writer) {
    if let Some(year) = year.filter(|year| *year > 0) {
        out.number("year", year.into());
    }
    if let Some(genre) = genres.first() {
        out.text("genre", genre);
    }
}

fn genres(genres: &[String], out: &mut Writer) {
    out.list("genres", genres, |out, name| {
        out.text("name", name);
    });
}

fn credits(call: &Call<'_>, name: &str, artists: &[usize], out: &mut Writer) {
    out.list(name, artists, |out, at| {
        let artist = &call.index.artists[*at];
        out.id("id", &artist.id).text("name", &artist.name);
    });
}

/// As much of `1999-05-17` as is valid.
fn release_date(date: &str, out: &mut Writer) {
    for (name, digits, max) in [("year", 0..4, 9999), ("month", 5..7, 12), ("day", 8..10, 31)] {
        let number = date.get(digits).and_then(|digits| digits.parse::<u64>().ok());
        let Some(number) = number.filter(|number| (1..=max).contains(number)) else { return };
        out.number(name, number);
    }
}
