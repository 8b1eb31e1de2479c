//! The calls for stars, ratings and plays.

use std::cmp::Reverse;

use djdns_base::{id::Id, time::Timestamp, util::sort::CompactSort};

use super::{
    auth::USER,
    call::SubsonicCall,
    items::{self, BrowseMode},
    query::{SubsonicError, SubsonicResult},
    writer::SubsonicWriter,
};
use crate::{index::LibraryItem, limits::PLAYER_PLAYING_GRACE};

/// The listed items with a star, the most recently starred first.
#[derive(Default)]
pub(super) struct StarredItems {
    pub artists: Vec<usize>,
    pub albums: Vec<usize>,
    pub songs: Vec<usize>,
}

pub(super) fn starred_items(call: &SubsonicCall<'_>) -> Result<StarredItems, SubsonicError> {
    let stars = call.read_saved_state(&call.state.stars)?;
    let listed =
        stars.0.iter().filter_map(|(id, mark)| Some((mark.starred?, call.index.find(id)?)));
    let mut listed: Vec<(Timestamp, LibraryItem)> = listed.collect();
    listed.sort_compact_by_key(|(time, item)| (Reverse(*time), *item));
    let mut starred = StarredItems::default();
    for (_, item) in listed {
        match item {
            LibraryItem::Artist(at) => starred.artists.push(at),
            LibraryItem::Album(at) => starred.albums.push(at),
            LibraryItem::Song(at) => starred.songs.push(at),
        }
    }
    Ok(starred)
}

pub(super) fn get_starred(
    call: &SubsonicCall<'_>,
    view: BrowseMode,
    out: &mut SubsonicWriter,
) -> SubsonicResult {
    call.query.check_music_folder()?;
    let starred = starred_items(call)?;
    out.write_object(view.pick_element_name("starred", "starred2"), |out| {
        items::write_artists(call, &starred.artists, out);
        items::write_albums(call, "album", &starred.albums, view, out);
        items::write_songs(call, "song", &starred.songs, out);
    });
    Ok(())
}

/// `star` and `unstar`. A star can also be removed from an item that is no longer listed.
pub(super) fn set_starred(call: &SubsonicCall<'_>, is_starred: bool) -> SubsonicResult {
    let key = |id: &str| match call.find_item(id) {
        Some(item) => Ok(call.index.storage_key(item)),
        None => {
            Id::from_hex(id).filter(|_| !is_starred).ok_or_else(|| SubsonicError::not_found("item"))
        }
    };
    let ids = ["id", "albumId", "artistId"].into_iter().flat_map(|name| call.query.get_all(name));
    let keys = ids.map(key).collect::<Result<Vec<Id>, SubsonicError>>()?;
    call.update_saved_state(&call.state.stars, |stars| {
        for key in &keys {
            let mark = stars.0.entry(*key).or_default();
            mark.starred = is_starred.then(|| mark.starred.unwrap_or(call.now));
        }
        Ok(())
    })
}

pub(super) fn set_rating(call: &SubsonicCall<'_>) -> SubsonicResult {
    let key = call.index.storage_key(call.require_item()?);
    let rating =
        call.query.number("rating")?.ok_or_else(|| SubsonicError::missing_parameter("rating"))?;
    let rating = u8::try_from(rating).ok().filter(|rating| *rating <= 5);
    let rating = rating.ok_or_else(|| SubsonicError::invalid_parameter("rating", "from 0 to 5"))?;
    call.update_saved_state(&call.state.stars, |stars| {
        stars.0.entry(key).or_default().rating = rating;
        Ok(())
    })
}

/// Unknown songs are skipped: a player that was offline would retry its whole batch forever.
pub(super) fn scrobble(call: &SubsonicCall<'_>) -> SubsonicResult {
    let query = call.query;
    query.required("id")?;
    let times = query.numbers("time")?;
    let play = |(n, id): (usize, &str)| {
        let time = times
            .get(n)
            .map(|time| Timestamp(time / 1000))
            .filter(|time| (Timestamp(1)..call.now).contains(time));
        Some((call.index.song(call.find_song(id)?).id, time.unwrap_or(call.now)))
    };
    let plays: Vec<(Id, Timestamp)> = query.get_all("id").enumerate().filter_map(play).collect();
    if query.flag("submission")? == Some(false) {
        let playing = plays.last().map(|(song, _)| (*song, call.now));
        // Several people share a read-only server.
        let playing = playing.filter(|_| !call.state.is_read_only);
        call.state.update_session(query.player_name(), |session| session.playing = playing);
        return Ok(());
    }
    // Players scrobble by themselves, and a server without a disk must not make them show errors.
    if call.state.writable_host().is_none() {
        return Ok(());
    }
    call.update_saved_state(&call.state.history, |history| {
        plays.iter().for_each(|(song, time)| history.record_play(*song, *time));
        Ok(())
    })
}

pub(super) fn get_now_playing(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    let playing = call.state.sessions().into_iter().filter_map(|(player, session)| {
        let (song, started) = session.playing?;
        let song = call.index.find_song(&song)?;
        let seconds = call.now.since(started).as_secs();
        let lasts =
            u64::from(call.index.song(song).track.duration) + PLAYER_PLAYING_GRACE.as_secs();
        (seconds <= lasts).then_some((player, session.number, song, seconds))
    });
    out.write_object("nowPlaying", |out| {
        out.write_list("entry", playing, |out, (player, number, song, seconds)| {
            out.write_text("username", USER).write_int("minutesAgo", seconds / 60);
            out.write_int("playerId", number).write_text("playerName", &player);
            items::write_song(call, song, out);
        });
    });
    Ok(())
}
