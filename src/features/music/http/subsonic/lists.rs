//! The calls that list albums and songs in some order: newest, random, by year, by genre, most played.

use std::{cmp::Reverse, ops::RangeInclusive};

use super::{
    call::Call,
    items::{self, View},
    query::{Handled, Query, Refusal},
    stars,
    writer::Writer,
};
use crate::{
    features::music::{index::Item, limits::PLAYER_LIST_MAX},
    id::Id,
};

/// The part of a list that starts at an offset.
pub(super) fn page(items: &[usize], offset: usize, size: usize) -> &[usize] {
    let rest = items.get(offset..).unwrap_or_default();
    &rest[..size.min(rest.len())]
}

pub(super) fn albums(call: &Call<'_>, view: View, out: &mut Writer) -> Handled {
    let query = call.query;
    query.check_folder()?;
    let offset = query.count("offset", 0);
    let size = query.count("size", 10).min(PLAYER_LIST_MAX);
    let albums = sorted_albums(call, offset, size)?;
    out.object(view.pick("albumList", "albumList2"), |out| {
        items::albums(call, "album", page(&albums, offset, size), view, out);
    });
    Ok(())
}

fn sorted_albums(call: &Call<'_>, offset: usize, size: usize) -> Result<Vec<usize>, Refusal> {
    let query = call.query;
    let index = call.index;
    let all = 0..index.albums.len();
    Ok(match query.given("type").unwrap_or("alphabeticalByArtist") {
        "alphabeticalByArtist" => all.collect(),
        "alphabeticalByName" => index.albums_by_title.clone(),
        "newest" => index.newest_albums.clone(),
        "random" => {
            let new = call.state.random();
            let session = call.state.session(query.player(), |session| {
                session.shuffle = session.shuffle.filter(|_| offset > 0).or(Some(new));
            });
            draw(all.collect(), offset.saturating_add(size), &session.shuffle.unwrap_or(new))
        }
        "highest" => ranked(all, &|at| call.mark(Item::Album(at)).rating.into()),
        "frequent" => ranked(all, &|at| call.album_plays(at).count.into()),
        "recent" => ranked(all, &|at| call.album_plays(at).last.0),
        "starred" => stars::starred_items(call)?.albums,
        "byGenre" => {
            let genre = index.find_genre(query.required("genre")?);
            genre.map(|genre| genre.albums.clone()).unwrap_or_default()
        }
        "byYear" => {
            let (years, is_reversed) = years(query)?;
            let mut albums: Vec<usize> =
                all.filter(|at| years.contains(&year(call, *at))).collect();
            albums.sort_by_cached_key(|at| year(call, *at));
            if is_reversed {
                albums.reverse();
            }
            albums
        }
        _ => return Err(Refusal::invalid("type", "one of the API's list types, such as newest")),
    })
}

/// The items with a score above 0, the highest first.
fn ranked(items: impl Iterator<Item = usize>, score: &dyn Fn(usize) -> u64) -> Vec<usize> {
    let mut scored: Vec<(Reverse<u64>, usize)> =
        items.map(|at| (Reverse(score(at)), at)).filter(|(score, _)| score.0 > 0).collect();
    scored.sort_unstable();
    scored.into_iter().map(|(_, at)| at).collect()
}

/// The years from `fromYear` to `toYear`, and whether they count down.
fn years(query: &Query) -> Result<(RangeInclusive<u64>, bool), Refusal> {
    let from = query.number("fromYear")?.unwrap_or(0);
    let to = query.number("toYear")?.unwrap_or(u64::MAX);
    Ok((from.min(to)..=from.max(to), from > to))
}

fn year(call: &Call<'_>, album: usize) -> u64 {
    call.index.release(album).year().unwrap_or(0).into()
}

/// The first items of a shuffle (Fisher–Yates). With the same seed, a longer draw starts like a shorter one.
fn draw(mut items: Vec<usize>, count: usize, seed: &Id) -> Vec<usize> {
    let count = count.min(items.len());
    for at in 0..count {
        let hash = Id::hash(&[seed.as_bytes(), &(at as u64).to_be_bytes()]);
        let random = u64::from_be_bytes(hash.as_bytes().first_chunk().copied().unwrap_or_default());
        let other = at + (random % (items.len() - at) as u64) as usize;
        items.swap(at, other);
    }
    items.truncate(count);
    items
}

pub(super) fn random_songs(call: &Call<'_>, out: &mut Writer) -> Handled {
    let query = call.query;
    let index = call.index;
    query.check_folder()?;
    let mut songs: Vec<usize> = match query.given("genre") {
        Some(name) => index.find_genre(name).map(|genre| genre.songs.clone()).unwrap_or_default(),
        None => (0..index.songs.len()).collect(),
    };
    if query.given("fromYear").or(query.given("toYear")).is_some() {
        let (years, _) = years(query)?;
        let fits = |album| year(call, album) > 0 && years.contains(&year(call, album));
        let albums: Vec<bool> = (0..index.albums.len()).map(fits).collect();
        songs.retain(|song| albums[index.songs[*song].album]);
    }
    let songs = draw(songs, query.count("size", 10).min(PLAYER_LIST_MAX), &call.state.random());
    out.object("randomSongs", |out| items::songs(call, "song", &songs, out));
    Ok(())
}

pub(super) fn songs_by_genre(call: &Call<'_>, out: &mut Writer) -> Handled {
    let query = call.query;
    query.check_folder()?;
    let genre = call.index.find_genre(query.required("genre")?);
    let songs = genre.map(|genre| &genre.songs[..]).unwrap_or_default();
    let songs =
        page(songs, query.count("offset", 0), query.count("count", 10).min(PLAYER_LIST_MAX));
    out.object("songsByGenre", |out| items::songs(call, "song", songs, out));
    Ok(())
}

/// A random mix of the songs that share an artist or a genre with an artist, an album or a song.
pub(super) fn similar_songs(call: &Call<'_>, view: View, out: &mut Writer) -> Handled {
    let index = call.index;
    let item = call.item()?;
    let (artists, own) = match item {
        Item::Artist(at) if index.artists[at].songs.is_empty() => {
            (vec![at], index.songs_of(&index.artists[at].albums))
        }
        Item::Artist(at) => (vec![at], index.artists[at].songs.clone()),
        Item::Album(at) => (index.albums[at].artists.clone(), index.songs_of(&[at])),
        Item::Song(at) => (index.songs[at].artists.clone(), vec![at]),
    };
    let mut genres: Vec<&String> = own.iter().flat_map(|at| &index.song(*at).genres).collect();
    genres.sort_unstable();
    genres.dedup();
    let by_genre = genres.iter().filter_map(|name| index.find_genre(name)).flat_map(|g| &g.songs);
    let by_artist = artists.iter().flat_map(|at| &index.artists[*at].songs);
    let mut is_similar = vec![false; index.songs.len()];
    by_genre.chain(by_artist).chain(&own).for_each(|at| is_similar[*at] = Item::Song(*at) != item);
    let songs = (0..index.songs.len()).filter(|at| is_similar[*at]).collect();
    let count = call.query.count("count", 50).min(PLAYER_LIST_MAX);
    let songs = draw(songs, count, &call.state.random());
    out.object(view.pick("similarSongs", "similarSongs2"), |out| {
        items::songs(call, "song", &songs, out);
    });
    Ok(())
}

/// The songs of an artist that were played most on this machine.
pub(super) fn top_songs(call: &Call<'_>, out: &mut Writer) -> Handled {
    let artist = match call.query.given("id").map(|id| call.find(id)) {
        Some(Some(Item::Artist(artist))) => Some(artist),
        Some(_) => return Err(Refusal::not_found("artist")),
        None => call.index.find_artist(call.query.required("artist")?),
    };
    let songs = artist.iter().flat_map(|at| &call.index.artists[*at].songs).copied();
    let songs = ranked(songs, &|at| call.song_plays(at).count.into());
    let songs = page(&songs, 0, call.query.count("count", 50));
    out.object("topSongs", |out| items::songs(call, "song", songs, out));
    Ok(())
}
