//! The calls for stars, ratings and plays.

use std::cmp::Reverse;

use super::{
    auth::USER,
    call::Call,
    items::{self, View},
    query::{Handled, Refusal},
    writer::Writer,
};
use crate::{
    features::music::{index::Item, limits::PLAYER_PLAYING_GRACE},
    id::Id,
    time::Timestamp,
};

/// The listed items with a star, the most recently starred first.
#[derive(Default)]
pub(super) struct Starred {
    pub artists: Vec<usize>,
    pub albums: Vec<usize>,
    pub songs: Vec<usize>,
}

pub(super) fn starred_items(call: &Call<'_>) -> Result<Starred, Refusal> {
    let stars = call.read(&call.state.stars)?;
    let listed =
        stars.0.iter().filter_map(|(id, mark)| Some((mark.starred?, call.index.find(id)?)));
    let mut listed: Vec<(Timestamp, Item)> = listed.collect();
    listed.sort_unstable_by_key(|(time, item)| (Reverse(*time), *item));
    let mut starred = Starred::default();
    for (_, item) in listed {
        match item {
            Item::Artist(at) => starred.artists.push(at),
            Item::Album(at) => starred.albums.push(at),
            Item::Song(at) => starred.songs.push(at),
        }
    }
    Ok(starred)
}

pub(super) fn starred(call: &Call<'_>, view: View, out: &mut Writer) -> Handled {
    call.query.check_folder()?;
    let starred = starred_items(call)?;
    out.object(view.pick("starred", "starred2"), |out| {
        items::artists(call, &starred.artists, out);
        items::albums(call, "album", &starred.albums, view, out);
        items::songs(call, "song", &starred.songs, out);
    });
    Ok(())
}

/// `star` and `unstar`. A star can also be removed from an item that is no longer listed.
pub(super) fn star(call: &Call<'_>, is_starred: bool) -> Handled {
    let key = |id: &str| match call.find(id) {
        Some(item) => Ok(call.index.key(item)),
        None => Id::from_hex(id).filter(|_| !is_starred).ok_or_else(|| Refusal::not_found("item")),
    };
    let ids = ["id", "albumId", "artistId"].into_iter().flat_map(|name| call.query.all(name));
    let keys = ids.map(key).collect::<Result<Vec<Id>, Refusal>>()?;
    call.update(&call.state.stars, |stars| {
        for key in &keys {
            let mark = stars.0.entry(*key).or_default();
            mark.starred = is_starred.then(|| mark.starred.unwrap_or(call.now));
        }
        Ok(())
    })
}

pub(super) fn rate(call: &Call<'_>) -> Handled {
    let key = call.index.key(call.item()?);
    let rating = call.query.number("rating")?.ok_or_else(|| Refusal::missing("rating"))?;
    let rating = u8::try_from(rating).ok().filter(|rating| *rating <= 5);
    let rating = rating.ok_or_else(|| Refusal::invalid("rating", "from 0 to 5"))?;
    call.update(&call.state.stars, |stars| {
        stars.0.entry(key).or_default().rating = rating;
        Ok(())
    })
}

/// Unknown songs are skipped: a player that was offline would retry its whole batch forever.
pub(super) fn scrobble(call: &Call<'_>) -> Handled {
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
    let plays: Vec<(Id, Timestamp)> = query.all("id").enumerate().filter_map(play).collect();
    if query.flag("submission")? == Some(false) {
        let playing = plays.last().map(|(song, _)| (*song, call.now));
        // Several people share a read-only server.
        let playing = playing.filter(|_| !call.state.is_read_only);
        call.state.session(query.player(), |session| session.playing = playing);
        return Ok(());
    }
    // Players scrobble by themselves, and a server without a disk must not make them show errors.
    if call.state.disk().is_none() {
        return Ok(());
    }
    call.update(&call.state.history, |history| {
        plays.iter().for_each(|(song, time)| history.add(*song, *time));
        Ok(())
    })
}

pub(super) fn now_playing(call: &Call<'_>, out: &mut Writer) -> Handled {
    let playing = call.state.sessions().into_iter().filter_map(|(player, session)| {
        let (song, started) = session.playing?;
        let song = call.index.find_song(&song)?;
        let seconds = call.now.since(started).as_secs();
        let lasts =
            u64::from(call.index.song(song).track.duration) + PLAYER_PLAYING_GRACE.as_secs();
        (seconds <= lasts).then_some((player, session.number, song, seconds))
    });
    out.object("nowPlaying", |out| {
        out.list("entry", playing, |out, (player, number, song, seconds)| {
            out.text("username", USER).number("minutesAgo", seconds / 60);
            out.number("playerId", number).text("playerName", &player);
            items::song(call, song, out);
        });
    });
    Ok(())
}
