//! The calls that browse the library: artists, albums, songs and genres. As folders, it is artist, album, song.

use std::collections::BTreeMap;

use super::{
    call::Call,
    items::{self, View},
    query::{Handled, MUSIC_FOLDER, Refusal},
    writer::Writer,
};
use crate::features::music::index::Item;

pub(super) fn music_folders(out: &mut Writer) -> Handled {
    out.object("musicFolders", |out| {
        out.list("musicFolder", [MUSIC_FOLDER], |out, id| {
            out.number("id", id).text("name", "djdns");
        });
    });
    Ok(())
}

/// The album artists, by their first letter.
pub(super) fn artists(call: &Call<'_>, view: View, out: &mut Writer) -> Handled {
    call.query.check_folder()?;
    let index = call.index;
    let since = call.query.number("ifModifiedSince").unwrap_or_default();
    let is_known = view == View::Folders
        && call.state.milliseconds().is_some()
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
    out.object(view.pick("indexes", "artists"), |out| {
        out.text("ignoredArticles", "");
        if view == View::Folders {
            out.long("lastModified", index.modified);
        }
        out.list("index", letters, |out, (letter, artists)| {
            out.text("name", &letter.to_string());
            items::artists(call, &artists, out);
        });
    });
    Ok(())
}

pub(super) fn directory(call: &Call<'_>, out: &mut Writer) -> Handled {
    let index = call.index;
    // Some players open the music folder as a directory.
    if call.query.required("id")?.parse() == Ok(MUSIC_FOLDER) {
        let artists = index.artists_by_name.iter().map(|at| &index.artists[*at]);
        out.object("directory", |out| {
            out.text("id", &MUSIC_FOLDER.to_string()).text("name", "djdns");
            out.list("child", artists.filter(|artist| artist.is_album_artist), |out, artist| {
                out.id("id", &artist.id).flag("isDir", true).text("title", &artist.name);
            });
        });
        return Ok(());
    }
    let item = call.item()?;
    match item {
        Item::Artist(at) => out.object("directory", |out| {
            let artist = &index.artists[at];
            out.id("id", &artist.id).text("name", &artist.name);
            items::mark(call, item, out);
            items::albums(call, "child", &artist.albums, View::Folders, out);
        }),
        Item::Album(at) => out.object("directory", |out| {
            out.id("id", &index.key(item)).text("name", items::album_title(call, at));
            out.id("parent", &index.artists[index.albums[at].artists[0]].id);
            items::mark(call, item, out);
            items::songs(call, "child", &index.songs_of(&[at]), out);
        }),
        Item::Song(_) => return Err(Refusal::not_found("directory")),
    }
    Ok(())
}

pub(super) fn genres(call: &Call<'_>, out: &mut Writer) -> Handled {
    out.object("genres", |out| {
        out.list("genre", call.index.genres.values(), |out, genre| {
            out.number("songCount", genre.songs.len() as u64);
            out.number("albumCount", genre.albums.len() as u64).value(&genre.name);
        });
    });
    Ok(())
}

pub(super) fn artist(call: &Call<'_>, out: &mut Writer) -> Handled {
    let Item::Artist(at) = call.item()? else { return Err(Refusal::not_found("artist")) };
    out.object("artist", |out| {
        items::artist(call, at, out);
        items::albums(call, "album", &call.index.artists[at].albums, View::Tags, out);
    });
    Ok(())
}

pub(super) fn album(call: &Call<'_>, out: &mut Writer) -> Handled {
    let Item::Album(at) = call.item()? else { return Err(Refusal::not_found("album")) };
    out.object("album", |out| {
        items::album(call, at, View::Tags, out);
        items::songs(call, "song", &call.index.songs_of(&[at]), out);
    });
    Ok(())
}

pub(super) fn song(call: &Call<'_>, out: &mut Writer) -> Handled {
    let song = call.song("id")?;
    out.object("song", |out| items::song(call, song, out));
    Ok(())
}

/// Biographies and similar artists would come from other services, which djdns does not contact.
pub(super) fn artist_info(call: &Call<'_>, view: View, out: &mut Writer) -> Handled {
    call.item()?;
    out.object(view.pick("artistInfo", "artistInfo2"), |out| out.empty_list("similarArtist"));
    Ok(())
}

pub(super) fn album_info(call: &Call<'_>, out: &mut Writer) -> Handled {
    let album = call.index.album_of(call.item()?).ok_or_else(|| Refusal::not_found("album"))?;
    let id = &call.index.release(album).musicbrainz_id;
    out.object("albumInfo", |out| {
        if !id.is_empty() {
            out.text_element("musicBrainzId", id);
        }
    });
    Ok(())
}
