//! The calls for the play queue and bookmarks, with which listening resumes on another device.

use super::{
    auth::USER,
    call::Call,
    items,
    query::{Handled, Refusal},
    writer::Writer,
};
use crate::{
    features::music::listening::{Bookmark, Queue},
    id::Id,
};

/// The songs of a queue that are listed, the index of the current song among them, and the position in it. If the current
/// song is not listed, the queue resumes at the start of the next song.
fn listed(songs: &[Option<usize>], current: usize, position: u64) -> (Vec<usize>, usize, u64) {
    let found: Vec<usize> = songs.iter().flatten().copied().collect();
    let before = songs.iter().take(current).flatten().count();
    let position = songs.get(current).copied().flatten().map_or(0, |_| position);
    let current = before.min(found.len().saturating_sub(1));
    (found, current, position)
}

pub(super) fn get(call: &Call<'_>, by_index: bool, out: &mut Writer) -> Handled {
    let resume = call.read(&call.state.resume)?;
    let queue = &resume.queue;
    let songs: Vec<Option<usize>> = queue.songs.iter().map(|id| call.index.find_song(id)).collect();
    let (songs, current, position) = listed(&songs, queue.current, queue.position);
    out.object(if by_index { "playQueueByIndex" } else { "playQueue" }, |out| {
        if let Some(song) = songs.get(current) {
            match by_index {
                true => out.number("currentIndex", current as u64),
                false => out.id("current", &call.index.songs[*song].id),
            };
            out.long("position", position);
        }
        out.text("username", USER).date("changed", queue.changed);
        out.text("changedBy", &queue.changed_by);
        items::songs(call, "entry", &songs, out);
    });
    Ok(())
}

/// Unknown songs are left out: a queue may also hold a player's local files.
pub(super) fn save(call: &Call<'_>, by_index: bool) -> Handled {
    let query = call.query;
    let ids: Vec<&str> = query.all("id").collect();
    let current = if by_index {
        match query.number("currentIndex")? {
            None if ids.is_empty() => 0,
            None => return Err(Refusal::missing("currentIndex")),
            Some(current) if current < ids.len() as u64 => current as usize,
            Some(_) => return Err(Refusal::invalid("currentIndex", "a position in the queue")),
        }
    } else {
        ids.iter().position(|id| Some(*id) == query.given("current")).unwrap_or(0)
    };
    let songs: Vec<Option<usize>> = ids.iter().map(|id| call.find_song(id)).collect();
    let (songs, current, position) =
        listed(&songs, current, query.number("position")?.unwrap_or(0));
    let songs = songs.into_iter().map(|song| call.index.song(song).id).collect();
    let queue = Queue { songs, current, position, changed: call.now, changed_by: query.player() };
    call.update(&call.state.resume, |resume| {
        resume.queue.clone_from(&queue);
        Ok(())
    })
}

pub(super) fn bookmarks(call: &Call<'_>, out: &mut Writer) -> Handled {
    let resume = call.read(&call.state.resume)?;
    let all = resume.bookmarks.iter();
    let mut listed: Vec<(usize, &Bookmark)> =
        all.filter_map(|(id, bookmark)| Some((call.index.find_song(id)?, bookmark))).collect();
    listed.sort_unstable_by_key(|(song, _)| *song);
    out.object("bookmarks", |out| {
        out.list("bookmark", listed, |out, (song, bookmark)| {
            out.long("position", bookmark.position).text("username", USER);
            out.text("comment", &bookmark.comment);
            out.date("created", bookmark.created).date("changed", bookmark.changed);
            out.object("entry", |out| items::song(call, song, out));
        });
    });
    Ok(())
}

pub(super) fn create_bookmark(call: &Call<'_>) -> Handled {
    let key = call.index.song(call.song("id")?).id;
    let position = call.query.number("position")?.ok_or_else(|| Refusal::missing("position"))?;
    call.update(&call.state.resume, |resume| {
        let created = resume.bookmarks.get(&key).map_or(call.now, |bookmark| bookmark.created);
        let comment = call.query.get("comment").unwrap_or_default().to_owned();
        resume.bookmarks.insert(key, Bookmark { position, comment, created, changed: call.now });
        Ok(())
    })
}

pub(super) fn delete_bookmark(call: &Call<'_>) -> Handled {
    let id: Id = call.query.id("id")?;
    let key = call.index.find(&id).map_or(id, |item| call.index.key(item));
    call.update(&call.state.resume, |resume| {
        resume.bookmarks.remove(&key);
        Ok(())
    })
}
