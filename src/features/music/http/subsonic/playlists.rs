//! The calls for playlists: the user's own, and a read-only playlist for each page.

use std::collections::BTreeSet;

use super::{
    auth::USER,
    call::Call,
    items,
    query::{Handled, Refusal},
    system,
    writer::Writer,
};
use crate::{
    features::music::{
        index::{Item, PageList},
        listening::{Playlist, Playlists},
    },
    id::Id,
    time::Timestamp,
    util::collect::CollectTree as _,
};

pub(super) fn all(call: &Call<'_>, out: &mut Writer) -> Handled {
    system::check_user(call)?;
    let own = call.read(&call.state.playlists)?;
    let pages = call.index.pages.iter().map(|page| Shown::of_page(call, page));
    let lists = pages.chain(own.0.iter().map(|list| Shown::own(call, list)));
    out.object("playlists", |out| out.list("playlist", lists, |out, list| list.write(call, out)));
    Ok(())
}

pub(super) fn one(call: &Call<'_>, out: &mut Writer) -> Handled {
    write_with_songs(call, &call.query.id("id")?, out)
}

fn write_with_songs(call: &Call<'_>, id: &Id, out: &mut Writer) -> Handled {
    let own;
    let list = match call.index.pages.iter().find(|page| page.id == *id) {
        Some(page) => Shown::of_page(call, page),
        None => {
            own = call.read(&call.state.playlists)?;
            Shown::own(call, &own.0[position(call, &own, id)?])
        }
    };
    out.object("playlist", |out| {
        list.write(call, out);
        items::songs(call, "entry", &list.songs, out);
    });
    Ok(())
}

/// With `playlistId`, this replaces the songs of that playlist.
pub(super) fn create(call: &Call<'_>, out: &mut Writer) -> Handled {
    let query = call.query;
    let songs = song_keys(call, "songId")?;
    let is_new = query.given("playlistId").is_none();
    if is_new {
        query.required("name")?;
    }
    let id = if is_new { call.state.random() } else { query.id("playlistId")? };
    call.update(&call.state.playlists, |lists| {
        if is_new {
            lists.0.push(Playlist { id, created: call.now, ..Playlist::default() });
        }
        edit(call, lists, &id)?.songs.clone_from(&songs);
        Ok(())
    })?;
    write_with_songs(call, &id, out)
}

pub(super) fn update(call: &Call<'_>) -> Handled {
    let query = call.query;
    let id = query.id("playlistId")?;
    let added = song_keys(call, "songIdToAdd")?;
    let removed: BTreeSet<u64> = query.numbers("songIndexToRemove")?.into_iter().collect_tree();
    let is_public = query.flag("public")?;
    call.update(&call.state.playlists, |lists| {
        let list = edit(call, lists, &id)?;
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
            return Err(Refusal::invalid("songIndexToRemove", "a position in the playlist"));
        }
        list.songs.extend(&added);
        Ok(())
    })
}

pub(super) fn delete(call: &Call<'_>) -> Handled {
    let id = call.query.id("id")?;
    call.update(&call.state.playlists, |lists| {
        lists.0.remove(position(call, lists, &id)?);
        Ok(())
    })
}

/// A playlist that is about to change, renamed if the request has a name.
fn edit<'l>(
    call: &Call<'_>,
    lists: &'l mut Playlists,
    id: &Id,
) -> Result<&'l mut Playlist, Refusal> {
    let at = position(call, lists, id)?;
    let list = &mut lists.0[at];
    if let Some(name) = call.query.given("name") {
        name.clone_into(&mut list.name);
    }
    list.changed = call.now;
    Ok(list)
}

fn position(call: &Call<'_>, lists: &Playlists, id: &Id) -> Result<usize, Refusal> {
    if call.index.pages.iter().any(|page| page.id == *id) {
        return Err(Refusal::forbidden(
            "This playlist shows a page, and changes only with the page",
        ));
    }
    lists.0.iter().position(|list| list.id == *id).ok_or_else(|| Refusal::not_found("playlist"))
}

fn song_keys(call: &Call<'_>, parameter: &str) -> Result<Vec<Id>, Refusal> {
    let key = |id| Some(call.index.song(call.find_song(id)?).id);
    call.query.all(parameter).map(|id| key(id).ok_or_else(|| Refusal::not_found("song"))).collect()
}

/// A playlist with the songs that are listed now.
struct Shown<'a> {
    id: Id,
    name: &'a str,
    /// `None` for a page.
    own: Option<&'a Playlist>,
    created: Timestamp,
    changed: Timestamp,
    songs: Vec<usize>,
}

impl<'a> Shown<'a> {
    fn own(call: &Call<'_>, list: &'a Playlist) -> Shown<'a> {
        let songs = list.songs.iter().filter_map(|id| call.index.find_song(id)).collect();
        let Playlist { id, created, changed, .. } = *list;
        Shown { id, name: &list.name, own: Some(list), created, changed, songs }
    }

    fn of_page(call: &Call<'_>, page: &'a PageList) -> Shown<'a> {
        let added = || page.albums.iter().map(|album| call.index.release(*album).added);
        let created = added().min().unwrap_or_default();
        let changed = added().max().unwrap_or_default();
        let songs = call.index.songs_of(&page.albums);
        Shown { id: page.id, name: &page.name, own: None, created, changed, songs }
    }

    fn write(&self, call: &Call<'_>, out: &mut Writer) {
        let index = call.index;
        let duration = self.songs.iter().map(|at| u64::from(index.song(*at).track.duration)).sum();
        out.id("id", &self.id).text("name", self.name).text("owner", USER);
        out.text("comment", self.own.map_or("All albums of this page", |list| &list.comment));
        out.flag("public", self.own.is_some_and(|list| list.is_public));
        out.flag("readonly", self.own.is_none());
        out.number("songCount", self.songs.len() as u64).number("duration", duration);
        out.date("created", self.created).date("changed", self.changed);
        if let Some(cover) = self.songs.iter().find_map(|at| index.cover(Item::Song(*at))) {
            out.id("coverArt", &cover);
        }
    }
}
