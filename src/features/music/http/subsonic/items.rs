//! Writes artists, albums and songs.
//!
//! OpenSubsonic requires a field that a server supports to be present even if it is empty.

use djdns_base::time::Timestamp;

use super::{call::SubsonicCall, writer::SubsonicWriter};
use crate::{formats, index::LibraryItem, listening::PlayStats};

/// The API has most calls twice: for players that browse folders, and for players that browse by tags.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum BrowseMode {
    Folders,
    Tags,
}

impl BrowseMode {
    pub(super) fn pick_element_name(
        self,
        for_folders: &'static str,
        for_tags: &'static str,
    ) -> &'static str {
        if self == BrowseMode::Folders { for_folders } else { for_tags }
    }
}

pub(super) fn write_artists(call: &SubsonicCall<'_>, artists: &[usize], out: &mut SubsonicWriter) {
    out.write_list("artist", artists, |out, at| write_artist(call, *at, out));
}

pub(super) fn write_albums(
    call: &SubsonicCall<'_>,
    name: &str,
    albums: &[usize],
    view: BrowseMode,
    out: &mut SubsonicWriter,
) {
    out.write_list(name, albums, |out, at| write_album(call, *at, view, out));
}

pub(super) fn write_songs(
    call: &SubsonicCall<'_>,
    name: &str,
    songs: &[usize],
    out: &mut SubsonicWriter,
) {
    out.write_list(name, songs, |out, at| write_song(call, *at, out));
}

pub(super) fn write_artist(call: &SubsonicCall<'_>, at: usize, out: &mut SubsonicWriter) {
    let artist = &call.index.artists[at];
    out.write_id("id", &artist.id).write_text("name", &artist.name);
    out.write_int("albumCount", artist.albums.len() as u64);
    write_cover_art(call, LibraryItem::Artist(at), out);
    write_star_and_rating(call, LibraryItem::Artist(at), out);
}

pub(super) fn write_album(
    call: &SubsonicCall<'_>,
    at: usize,
    view: BrowseMode,
    out: &mut SubsonicWriter,
) {
    let index = call.index;
    let item = LibraryItem::Album(at);
    let album = index.release(at);
    let artists = &index.albums[at].artists;
    let title = album_title(call, at);
    let artist = &index.artists[artists[0]];
    let shown_artist = if album.artist.is_empty() { &artist.name } else { &album.artist };
    out.write_id("id", &album.id).write_text("name", title);
    if view == BrowseMode::Folders {
        out.write_id("parent", &artist.id).write_bool("isDir", true).write_text("title", title);
        out.write_text("album", title).write_text("mediaType", "album");
    }
    out.write_text("artist", shown_artist).write_id("artistId", &artist.id);
    out.write_int("songCount", album.songs.len() as u64).write_int("duration", album.duration());
    out.write_date("created", album.added).write_text("displayArtist", shown_artist);
    out.write_text("musicBrainzId", &album.musicbrainz_id)
        .write_bool("isCompilation", album.is_compilation);
    write_year_and_genre(album.year(), &album.genres, out);
    write_cover_art(call, item, out);
    write_star_and_rating(call, item, out);
    write_play_stats(call.album_plays(at), out);
    write_genres(&album.genres, out);
    write_credited_artists(call, "artists", artists, out);
    if view == BrowseMode::Tags {
        out.write_object("releaseDate", |out| write_release_date(&album.date, out));
        out.write_list("discTitles", &album.disc_titles, |out, (disc, title)| {
            out.write_int("disc", u64::from(*disc)).write_text("title", title);
        });
    }
}

pub(super) fn album_title<'a>(call: &SubsonicCall<'a>, album: usize) -> &'a str {
    let title = &call.index.release(album).title;
    if title.is_empty() { "Single tracks" } else { title }
}

pub(super) fn write_song(call: &SubsonicCall<'_>, at: usize, out: &mut SubsonicWriter) {
    let index = call.index;
    let item = LibraryItem::Song(at);
    let entry = &index.songs[at];
    let song = index.song(at);
    let album = index.release(entry.album);
    let track = &song.track;
    let artist = &index.artists[entry.artists[0]];
    let suffix = formats::file_extension(&track.media_type);
    let shown_artist = if track.artist.is_empty() { &artist.name } else { &track.artist };
    out.write_id("id", &entry.id).write_id("parent", &album.id).write_bool("isDir", false);
    out.write_text("title", &track.title).write_text("album", album_title(call, entry.album));
    out.write_id("albumId", &album.id)
        .write_text("artist", shown_artist)
        .write_id("artistId", &artist.id);
    out.write_int("track", song.number.into()).write_int("discNumber", song.disc.into());
    out.write_long("size", track.size)
        .write_text("contentType", &track.media_type)
        .write_text("suffix", suffix);
    out.write_int("duration", track.duration.into());
    // In kilobits a second, on average over the file.
    out.write_int("bitRate", (track.size / 125).checked_div(track.duration.into()).unwrap_or(0));
    out.write_text("type", "music").write_text("mediaType", "song").write_bool("isVideo", false);
    // Players store downloads under this path, so it has no text from other participants.
    out.write_text("path", &format!("{}/{}.{suffix}", album.id.short(), track.content));
    out.write_date("created", Timestamp(track.created));
    out.write_text("displayArtist", shown_artist).write_text("displayAlbumArtist", &album.artist);
    write_year_and_genre(album.year(), &song.genres, out);
    write_cover_art(call, item, out);
    write_star_and_rating(call, item, out);
    write_play_stats(call.song_plays(at), out);
    if let Some(position) = call.bookmark_position(at) {
        out.write_long("bookmarkPosition", position);
    }
    write_genres(&song.genres, out);
    write_credited_artists(call, "artists", &entry.artists, out);
    write_credited_artists(call, "albumArtists", &index.albums[entry.album].artists, out);
}

pub(super) fn write_star_and_rating(
    call: &SubsonicCall<'_>,
    item: LibraryItem,
    out: &mut SubsonicWriter,
) {
    let mark = call.star_and_rating(item);
    if let Some(time) = mark.starred {
        out.write_date("starred", time);
    }
    if mark.rating > 0 {
        out.write_int("userRating", mark.rating.into());
    }
}

fn write_cover_art(call: &SubsonicCall<'_>, item: LibraryItem, out: &mut SubsonicWriter) {
    if let Some(cover) = call.index.cover(item) {
        out.write_id("coverArt", &cover);
    }
}

fn write_play_stats(plays: PlayStats, out: &mut SubsonicWriter) {
    out.write_long("playCount", plays.count.into());
    if plays.count > 0 {
        out.write_date("played", plays.last);
    }
}

fn write_year_and_genre(year: Option<u32>, genres: &[String], out: &mut SubsonicWriter) {
    if let Some(year) = year.filter(|year| *year > 0) {
        out.write_int("year", year.into());
    }
    if let Some(genre) = genres.first() {
        out.write_text("genre", genre);
    }
}

fn write_genres(genres: &[String], out: &mut SubsonicWriter) {
    out.write_list("genres", genres, |out, name| {
        out.write_text("name", name);
    });
}

fn write_credited_artists(
    call: &SubsonicCall<'_>,
    name: &str,
    artists: &[usize],
    out: &mut SubsonicWriter,
) {
    out.write_list(name, artists, |out, at| {
        let artist = &call.index.artists[*at];
        out.write_id("id", &artist.id).write_text("name", &artist.name);
    });
}

/// As much of `1999-05-17` as is valid.
fn write_release_date(date: &str, out: &mut SubsonicWriter) {
    for (name, digits, max) in [("year", 0..4, 9999), ("month", 5..7, 12), ("day", 8..10, 31)] {
        let number = date.get(digits).and_then(|digits| digits.parse::<u64>().ok());
        let Some(number) = number.filter(|number| (1..=max).contains(number)) else { return };
        out.write_int(name, number);
    }
}
