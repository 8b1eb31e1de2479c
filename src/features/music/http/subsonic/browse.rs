//! The calls that browse the library: artists, albums, songs and genres. As folders, it is artist, album, song.

use std::collections::BTreeMap;

use super::{
    call::SubsonicCall,
    items::{self, BrowseMode},
    query::{MUSIC_FOLDER_ID, SubsonicError, SubsonicResult},
    writer::SubsonicWriter,
};
use crate::index::LibraryItem;

pub(super) fn get_music_folders(out: &mut SubsonicWriter) -> SubsonicResult {
    out.write_object("musicFolders", |out| {
        out.write_list("musicFolder", [MUSIC_FOLDER_ID], |out, id| {
            out.write_int("id", id).write_text("name", "djdns");
        });
    });
    Ok(())
}

/// The album artists, by their first letter.
pub(super) fn get_artists(
    call: &SubsonicCall<'_>,
    view: BrowseMode,
    out: &mut SubsonicWriter,
) -> SubsonicResult {
    call.query.check_music_folder()?;
    let index = call.index;
    let since = call.query.number("ifModifiedSince").unwrap_or_default();
    let is_known = view == BrowseMode::Folders
        && call.state.now_millis().is_some()
        && since.is_some_and(|since| since >= index.modified);
    let mut letters: BTreeMap<char, Vec<usize>> = BTreeMap::new();
    for at in &index.artists_by_name {
        let artist = &index.artists[*at];
        if artist.is_album_artist && !is_known {
            let first = artist.folded.chars().next().filter(|first| first.is_alphabetic());
            let letter = first.and_then(|first| first.to_uppercase().next());
            letters.entry(letter.unwrap_or('#')).or_default().push(*at);
        }
    }
    out.write_object(view.pick_element_name("indexes", "artists"), |out| {
        out.write_text("ignoredArticles", "");
        if view == BrowseMode::Folders {
            out.write_long("lastModified", index.modified);
        }
        out.write_list("index", letters, |out, (letter, artists)| {
            out.write_text("name", &letter.to_string());
            items::write_artists(call, &artists, out);
        });
    });
    Ok(())
}

pub(super) fn get_music_directory(
    call: &SubsonicCall<'_>,
    out: &mut SubsonicWriter,
) -> SubsonicResult {
    let index = call.index;
    // Some players open the music folder as a directory.
    if call.query.required("id")?.parse() == Ok(MUSIC_FOLDER_ID) {
        let artists = index.artists_by_name.iter().map(|at| &index.artists[*at]);
        out.write_object("directory", |out| {
            out.write_text("id", &MUSIC_FOLDER_ID.to_string()).write_text("name", "djdns");
            out.write_list(
                "child",
                artists.filter(|artist| artist.is_album_artist),
                |out, artist| {
                    out.write_id("id", &artist.id)
                        .write_bool("isDir", true)
                        .write_text("title", &artist.name);
                },
            );
        });
        return Ok(());
    }
    let item = call.require_item()?;
    match item {
        LibraryItem::Artist(at) => out.write_object("directory", |out| {
            let artist = &index.artists[at];
            out.write_id("id", &artist.id).write_text("name", &artist.name);
            items::write_star_and_rating(call, item, out);
            items::write_albums(call, "child", &artist.albums, BrowseMode::Folders, out);
        }),
        LibraryItem::Album(at) => out.write_object("directory", |out| {
            out.write_id("id", &index.storage_key(item))
                .write_text("name", items::album_title(call, at));
            out.write_id("parent", &index.artists[index.albums[at].artists[0]].id);
            items::write_star_and_rating(call, item, out);
            items::write_songs(call, "child", &index.songs_of_albums(&[at]), out);
        }),
        LibraryItem::Song(_) => return Err(SubsonicError::not_found("directory")),
    }
    Ok(())
}

pub(super) fn get_genres(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    out.write_object("genres", |out| {
        out.write_list("genre", call.index.genres.values(), |out, genre| {
            out.write_int("songCount", genre.songs.len() as u64);
            out.write_int("albumCount", genre.albums.len() as u64).write_element_value(&genre.name);
        });
    });
    Ok(())
}

pub(super) fn get_artist(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    let LibraryItem::Artist(at) = call.require_item()? else {
        return Err(SubsonicError::not_found("artist"));
    };
    out.write_object("artist", |out| {
        items::write_artist(call, at, out);
        items::write_albums(call, "album", &call.index.artists[at].albums, BrowseMode::Tags, out);
    });
    Ok(())
}

pub(super) fn get_album(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    let LibraryItem::Album(at) = call.require_item()? else {
        return Err(SubsonicError::not_found("album"));
    };
    out.write_object("album", |out| {
        items::write_album(call, at, BrowseMode::Tags, out);
        items::write_songs(call, "song", &call.index.songs_of_albums(&[at]), out);
    });
    Ok(())
}

pub(super) fn get_song(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    let song = call.require_song("id")?;
    out.write_object("song", |out| items::write_song(call, song, out));
    Ok(())
}

/// Biographies and similar artists would come from other services, which djdns does not contact.
pub(super) fn get_artist_info(
    call: &SubsonicCall<'_>,
    view: BrowseMode,
    out: &mut SubsonicWriter,
) -> SubsonicResult {
    call.require_item()?;
    out.write_object(view.pick_element_name("artistInfo", "artistInfo2"), |out| {
        out.write_empty_list("similarArtist");
    });
    Ok(())
}

pub(super) fn get_album_info(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    let album = call
        .index
        .album_of(call.require_item()?)
        .ok_or_else(|| SubsonicError::not_found("album"))?;
    let id = &call.index.release(album).musicbrainz_id;
    out.write_object("albumInfo", |out| {
        if !id.is_empty() {
            out.write_text_element("musicBrainzId", id);
        }
    });
    Ok(())
}
