//! The calls for playlists: the user's own, and a read-only playlist for each page.

use std::collections::BTreeSet;

use djdns_base::{id::Id, time::Timestamp};

use super::{
    auth::USER,
    call::SubsonicCall,
    items,
    query::{SubsonicError, SubsonicResult},
    system,
    writer::SubsonicWriter,
};
use crate::{
    index::{LibraryItem, PagePlaylist},
    listening::{Playlist, Playlists},
};

pub(super) fn get_playlists(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    system::check_user(call)?;
    let own = call.read_saved_state(&call.state.playlists)?;
    let pages = call.index.pages.iter().map(|page| PlaylistView::from_page(call, page));
    let lists = pages.chain(own.0.iter().map(|list| PlaylistView::from_user_playlist(call, list)));
    out.write_object("playlists", |out| {
        out.write_list("playlist", lists, |out, list| list.write(call, out));
    });
    Ok(())
}

pub(super) fn get_playlist(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    write_with_songs(call, &call.query.required_id("id")?, out)
}

fn write_with_songs(call: &SubsonicCall<'_>, id: &Id, out: &mut SubsonicWriter) -> SubsonicResult {
    let own;
    let list = match call.index.pages.iter().find(|page| page.id == *id) {
        Some(page) => PlaylistView::from_page(call, page),
        None => {
            own = call.read_saved_state(&call.state.playlists)?;
            PlaylistView::from_user_playlist(call, &own.0[find_playlist_index(call, &own, id)?])
        }
    };
    out.write_object("playlist", |out| {
        list.write(call, out);
        items::write_songs(call, "entry", &list.songs, out);
    });
    Ok(())
}

/// With `playlistId`, this replaces the songs of that playlist.
pub(super) fn create_playlist(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    let query = call.query;
    let songs = song_keys_from_parameter(call, "songId")?;
    let is_new = query.get_non_empty("playlistId").is_none();
    if is_new {
        query.required("name")?;
    }
    let id = if is_new { call.state.random_id() } else { query.required_id("playlistId")? };
    call.update_saved_state(&call.state.playlists, |lists| {
        if is_new {
            lists.0.push(Playlist { id, created: call.now, ..Playlist::default() });
        }
        begin_playlist_edit(call, lists, &id)?.songs.clone_from(&songs);
        Ok(())
    })?;
    write_with_songs(call, &id, out)
}

pub(super) fn update_playlist(call: &SubsonicCall<'_>) -> SubsonicResult {
    let query = call.query;
    let id = query.required_id("playlistId")?;
    let added = song_keys_from_parameter(call, "songIdToAdd")?;
    let removed: BTreeSet<u64> = query.numbers("songIndexToRemove")?.into_iter().collect();
    let is_public = query.flag("public")?;
    call.update_saved_state(&call.state.playlists, |lists| {
        let list = begin_playlist_edit(call, lists, &id)?;
        if let Some(comment) = query.get("comment") {
            comment.clone_into(&mut list.comment);
        }
        list.is_public = is_public.unwrap_or(list.is_public);
        // The player counts only the songs that it sees.
        let mut seen = 0;
        list.songs.retain(|song| {
            let is_listed = call.index.find_song(song).is_some();
            let is_removed = is_listed && removed.contains(&seen);
            seen += u64::from(is_listed);
            !is_removed
        });
        if removed.last().is_some_and(|last| *last >= seen) {
            return Err(SubsonicError::invalid_parameter(
                "songIndexToRemove",
                "a position in the playlist",
            ));
        }
        list.songs.extend(&added);
        Ok(())
    })
}

pub(super) fn delete_playlist(call: &SubsonicCall<'_>) -> SubsonicResult {
    let id = call.query.required_id("id")?;
    call.update_saved_state(&call.state.playlists, |lists| {
        lists.0.remove(find_playlist_index(call, lists, &id)?);
        Ok(())
    })
}

/// A playlist that is about to change, renamed if the request has a name.
fn begin_playlist_edit<'l>(
    call: &SubsonicCall<'_>,
    lists: &'l mut Playlists,
    id: &Id,
) -> Result<&'l mut Playlist, SubsonicError> {
    let at = find_playlist_index(call, lists, id)?;
    let list = &mut lists.0[at];
    if let Some(name) = call.query.get_non_empty("name") {
        name.clone_into(&mut list.name);
    }
    list.changed = call.now;
    Ok(list)
}

fn find_playlist_index(
    call: &SubsonicCall<'_>,
    lists: &Playlists,
    id: &Id,
) -> Result<usize, SubsonicError> {
    if call.index.pages.iter().any(|page| page.id == *id) {
        return Err(SubsonicError::forbidden(
            "This playlist shows a page, and changes only with the page",
        ));
    }
    lists
        .0
        .iter()
        .position(|list| list.id == *id)
        .ok_or_else(|| SubsonicError::not_found("playlist"))
}

fn song_keys_from_parameter(
    call: &SubsonicCall<'_>,
    parameter: &str,
) -> Result<Vec<Id>, SubsonicError> {
    let key = |id| Some(call.index.song(call.find_song(id)?).id);
    call.query
        .get_all(parameter)
        .map(|id| key(id).ok_or_else(|| SubsonicError::not_found("song")))
        .collect()
}

/// A playlist with the songs that are listed now.
struct PlaylistView<'a> {
    id: Id,
    name: &'a str,
    /// `None` for a page.
    own: Option<&'a Playlist>,
    created: Timestamp,
    changed: Timestamp,
    songs: Vec<usize>,
}

impl<'a> PlaylistView<'a> {
    fn from_user_playlist(call: &SubsonicCall<'_>, list: &'a Playlist) -> PlaylistView<'a> {
        let songs = list.songs.iter().filter_map(|id| call.index.find_song(id)).collect();
        let Playlist { id, created, changed, .. } = *list;
        PlaylistView { id, name: &list.name, own: Some(list), created, changed, songs }
    }

    fn from_page(call: &SubsonicCall<'_>, page: &'a PagePlaylist) -> PlaylistView<'a> {
        let added = || page.albums.iter().map(|album| call.index.release(*album).added);
        let created = added().min().unwrap_or_default();
        let changed = added().max().unwrap_or_default();
        let songs = call.index.songs_of_albums(&page.albums);
        PlaylistView { id: page.id, name: &page.name, own: None, created, changed, songs }
    }

    fn write(&self, call: &SubsonicCall<'_>, out: &mut SubsonicWriter) {
        let index = call.index;
        let duration = self.songs.iter().map(|at| u64::from(index.song(*at).track.duration)).sum();
        out.write_id("id", &self.id).write_text("name", self.name).write_text("owner", USER);
        out.write_text("comment", self.own.map_or("All albums of this page", |list| &list.comment));
        out.write_bool("public", self.own.is_some_and(|list| list.is_public));
        out.write_bool("readonly", self.own.is_none());
        out.write_int("songCount", self.songs.len() as u64).write_int("duration", duration);
        out.write_date("created", self.created).write_date("changed", self.changed);
        if let Some(cover) = self.songs.iter().find_map(|at| index.cover(LibraryItem::Song(*at))) {
            out.write_id("coverArt", &cover);
        }
    }
}
