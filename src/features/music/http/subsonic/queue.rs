//! The calls for the play queue and bookmarks, with which listening resumes on another device.

use djdns_base::{id::Id, util::sort::CompactSort};

use super::{
    auth::USER,
    call::SubsonicCall,
    items,
    query::{SubsonicError, SubsonicResult},
    writer::SubsonicWriter,
};
use crate::listening::{Bookmark, PlayQueue};

/// The songs of a queue that are listed, the index of the current song among them, and the position in it. If the current
/// song is not listed, the queue resumes at the start of the next song.
fn drop_unlisted_songs(
    songs: &[Option<usize>],
    current: usize,
    position: u64,
) -> (Vec<usize>, usize, u64) {
    let found: Vec<usize> = songs.iter().flatten().copied().collect();
    let before = songs.iter().take(current).flatten().count();
    let position = songs.get(current).copied().flatten().map_or(0, |_| position);
    let current = before.min(found.len().saturating_sub(1));
    (found, current, position)
}

pub(super) fn get_play_queue(
    call: &SubsonicCall<'_>,
    by_index: bool,
    out: &mut SubsonicWriter,
) -> SubsonicResult {
    let resume = call.read_saved_state(&call.state.resume)?;
    let queue = &resume.queue;
    let songs: Vec<Option<usize>> = queue.songs.iter().map(|id| call.index.find_song(id)).collect();
    let (songs, current, position) = drop_unlisted_songs(&songs, queue.current, queue.position);
    out.write_object(if by_index { "playQueueByIndex" } else { "playQueue" }, |out| {
        if let Some(song) = songs.get(current) {
            match by_index {
                true => out.write_int("currentIndex", current as u64),
                false => out.write_id("current", &call.index.songs[*song].id),
            };
            out.write_long("position", position);
        }
        out.write_text("username", USER).write_date("changed", queue.changed);
        out.write_text("changedBy", &queue.changed_by);
        items::write_songs(call, "entry", &songs, out);
    });
    Ok(())
}

/// Unknown songs are left out: a queue may also hold a player's local files.
pub(super) fn save_play_queue(call: &SubsonicCall<'_>, by_index: bool) -> SubsonicResult {
    let query = call.query;
    let ids: Vec<&str> = query.get_all("id").collect();
    let current = if by_index {
        match query.number("currentIndex")? {
            None if ids.is_empty() => 0,
            None => return Err(SubsonicError::missing_parameter("currentIndex")),
            Some(current) if current < ids.len() as u64 => current as usize,
            Some(_) => {
                return Err(SubsonicError::invalid_parameter(
                    "currentIndex",
                    "a position in the queue",
                ));
            }
        }
    } else {
        ids.iter().position(|id| Some(*id) == query.get_non_empty("current")).unwrap_or(0)
    };
    let songs: Vec<Option<usize>> = ids.iter().map(|id| call.find_song(id)).collect();
    let (songs, current, position) =
        drop_unlisted_songs(&songs, current, query.number("position")?.unwrap_or(0));
    let songs = songs.into_iter().map(|song| call.index.song(song).id).collect();
    let queue =
        PlayQueue { songs, current, position, changed: call.now, changed_by: query.player_name() };
    call.update_saved_state(&call.state.resume, |resume| {
        resume.queue.clone_from(&queue);
        Ok(())
    })
}

pub(super) fn get_bookmarks(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    let resume = call.read_saved_state(&call.state.resume)?;
    let all = resume.bookmarks.iter();
    let mut listed: Vec<(usize, &Bookmark)> =
        all.filter_map(|(id, bookmark)| Some((call.index.find_song(id)?, bookmark))).collect();
    listed.sort_compact_by_key(|(song, _)| *song);
    out.write_object("bookmarks", |out| {
        out.write_list("bookmark", listed, |out, (song, bookmark)| {
            out.write_long("position", bookmark.position).write_text("username", USER);
            out.write_text("comment", &bookmark.comment);
            out.write_date("created", bookmark.created).write_date("changed", bookmark.changed);
            out.write_object("entry", |out| items::write_song(call, song, out));
        });
    });
    Ok(())
}

pub(super) fn create_bookmark(call: &SubsonicCall<'_>) -> SubsonicResult {
    let key = call.index.song(call.require_song("id")?).id;
    let position = call
        .query
        .number("position")?
        .ok_or_else(|| SubsonicError::missing_parameter("position"))?;
    call.update_saved_state(&call.state.resume, |resume| {
        let created = resume.bookmarks.get(&key).map_or(call.now, |bookmark| bookmark.created);
        let comment = call.query.get("comment").unwrap_or_default().to_owned();
        resume.bookmarks.insert(key, Bookmark { position, comment, created, changed: call.now });
        Ok(())
    })
}

pub(super) fn delete_bookmark(call: &SubsonicCall<'_>) -> SubsonicResult {
    let id: Id = call.query.required_id("id")?;
    let key = call.index.find(&id).map_or(id, |item| call.index.storage_key(item));
    call.update_saved_state(&call.state.resume, |resume| {
        resume.bookmarks.remove(&key);
        Ok(())
    })
}
