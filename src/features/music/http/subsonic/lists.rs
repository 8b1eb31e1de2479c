//! The calls that list albums and songs in some order: newest, random, by year, by genre, most played.
//!
//! A random list of albums is shuffled again whenever a player requests it from offset 0. Requests with a higher offset from the same
//! player (the parameter `c`) continue that order, so no album appears twice.

use std::{cmp::Reverse, ops::RangeInclusive};

use djdns_base::{id::Id, util::sort::CompactSort};

use super::{
    call::SubsonicCall,
    items::{self, BrowseMode},
    query::{Query, SubsonicError, SubsonicResult},
    stars,
    writer::SubsonicWriter,
};
use crate::{index::LibraryItem, limits::PLAYER_LIST_ITEMS_MAX};

/// The part of a list that starts at an offset.
pub(super) fn paginate(items: &[usize], offset: usize, size: usize) -> &[usize] {
    let rest = items.get(offset..).unwrap_or_default();
    &rest[..size.min(rest.len())]
}

pub(super) fn get_album_list(
    call: &SubsonicCall<'_>,
    view: BrowseMode,
    out: &mut SubsonicWriter,
) -> SubsonicResult {
    let query = call.query;
    query.check_music_folder()?;
    let offset = query.count_or_default("offset", 0);
    let size = query.count_or_default("size", 10).min(PLAYER_LIST_ITEMS_MAX);
    let albums = sorted_albums(call, offset, size)?;
    out.write_object(view.pick_element_name("albumList", "albumList2"), |out| {
        items::write_albums(call, "album", paginate(&albums, offset, size), view, out);
    });
    Ok(())
}

fn sorted_albums(
    call: &SubsonicCall<'_>,
    offset: usize,
    size: usize,
) -> Result<Vec<usize>, SubsonicError> {
    let query = call.query;
    let index = call.index;
    let all = 0..index.albums.len();
    Ok(match query.get_non_empty("type").unwrap_or("alphabeticalByArtist") {
        "alphabeticalByArtist" => all.collect(),
        "alphabeticalByName" => index.albums_by_title.clone(),
        "newest" => index.newest_albums.clone(),
        "random" => {
            let new = call.state.random_id();
            let session = call.state.update_session(query.player_name(), |session| {
                session.shuffle = session.shuffle.filter(|_| offset > 0).or(Some(new));
            });
            sample_randomly(
                all.collect(),
                offset.saturating_add(size),
                &session.shuffle.unwrap_or(new),
            )
        }
        "highest" => {
            rank_by_score(all, &|at| call.star_and_rating(LibraryItem::Album(at)).rating.into())
        }
        "frequent" => rank_by_score(all, &|at| call.album_plays(at).count.into()),
        "recent" => rank_by_score(all, &|at| call.album_plays(at).last.0),
        "starred" => stars::starred_items(call)?.albums,
        "byGenre" => {
            let genre = index.find_genre(query.required("genre")?);
            genre.map_or_default(|genre| genre.albums.clone())
        }
        "byYear" => {
            let (years, is_reversed) = parse_year_range(query)?;
            let mut albums: Vec<usize> =
                all.filter(|at| years.contains(&album_year(call, *at))).collect();
            albums.sort_compact_by_cached_key(|at| album_year(call, *at));
            if is_reversed {
                albums.reverse();
            }
            albums
        }
        _ => {
            return Err(SubsonicError::invalid_parameter(
                "type",
                "one of the API's list types, such as newest",
            ));
        }
    })
}

/// The items with a score above 0, the highest first.
fn rank_by_score(items: impl Iterator<Item = usize>, score: &dyn Fn(usize) -> u64) -> Vec<usize> {
    let mut scored: Vec<(Reverse<u64>, usize)> =
        items.map(|at| (Reverse(score(at)), at)).filter(|(score, _)| score.0 > 0).collect();
    scored.sort_compact();
    scored.into_iter().map(|(_, at)| at).collect()
}

/// The years from `fromYear` to `toYear`, and whether they count down.
fn parse_year_range(query: &Query) -> Result<(RangeInclusive<u64>, bool), SubsonicError> {
    let from = query.number("fromYear")?.unwrap_or(0);
    let to = query.number("toYear")?.unwrap_or(u64::MAX);
    Ok((from.min(to)..=from.max(to), from > to))
}

fn album_year(call: &SubsonicCall<'_>, album: usize) -> u64 {
    call.index.release(album).year().unwrap_or(0).into()
}

/// The first items of a shuffle (Fisher–Yates). With the same seed, a longer draw starts like a shorter one.
fn sample_randomly(mut items: Vec<usize>, count: usize, seed: &Id) -> Vec<usize> {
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

pub(super) fn get_random_songs(
    call: &SubsonicCall<'_>,
    out: &mut SubsonicWriter,
) -> SubsonicResult {
    let query = call.query;
    let index = call.index;
    query.check_music_folder()?;
    let mut songs: Vec<usize> = match query.get_non_empty("genre") {
        Some(name) => index.find_genre(name).map_or_default(|genre| genre.songs.clone()),
        None => (0..index.songs.len()).collect(),
    };
    if query.get_non_empty("fromYear").or(query.get_non_empty("toYear")).is_some() {
        let (years, _) = parse_year_range(query)?;
        let fits = |album| album_year(call, album) > 0 && years.contains(&album_year(call, album));
        let albums: Vec<bool> = (0..index.albums.len()).map(fits).collect();
        songs.retain(|song| albums[index.songs[*song].album]);
    }
    let songs = sample_randomly(
        songs,
        query.count_or_default("size", 10).min(PLAYER_LIST_ITEMS_MAX),
        &call.state.random_id(),
    );
    out.write_object("randomSongs", |out| items::write_songs(call, "song", &songs, out));
    Ok(())
}

pub(super) fn get_songs_by_genre(
    call: &SubsonicCall<'_>,
    out: &mut SubsonicWriter,
) -> SubsonicResult {
    let query = call.query;
    query.check_music_folder()?;
    let genre = call.index.find_genre(query.required("genre")?);
    let songs = genre.map_or_default(|genre| &genre.songs[..]);
    let songs = paginate(
        songs,
        query.count_or_default("offset", 0),
        query.count_or_default("count", 10).min(PLAYER_LIST_ITEMS_MAX),
    );
    out.write_object("songsByGenre", |out| items::write_songs(call, "song", songs, out));
    Ok(())
}

/// A random mix of the songs that share an artist or a genre with an artist, an album or a song.
pub(super) fn get_similar_songs(
    call: &SubsonicCall<'_>,
    view: BrowseMode,
    out: &mut SubsonicWriter,
) -> SubsonicResult {
    let index = call.index;
    let item = call.require_item()?;
    let (artists, own) = match item {
        LibraryItem::Artist(at) if index.artists[at].songs.is_empty() => {
            (vec![at], index.songs_of_albums(&index.artists[at].albums))
        }
        LibraryItem::Artist(at) => (vec![at], index.artists[at].songs.clone()),
        LibraryItem::Album(at) => (index.albums[at].artists.clone(), index.songs_of_albums(&[at])),
        LibraryItem::Song(at) => (index.songs[at].artists.clone(), vec![at]),
    };
    let mut genres: Vec<&String> = own.iter().flat_map(|at| &index.song(*at).genres).collect();
    genres.sort_compact();
    genres.dedup();
    let by_genre = genres.iter().filter_map(|name| index.find_genre(name)).flat_map(|g| &g.songs);
    let by_artist = artists.iter().flat_map(|at| &index.artists[*at].songs);
    let mut is_similar = vec![false; index.songs.len()];
    by_genre
        .chain(by_artist)
        .chain(&own)
        .for_each(|at| is_similar[*at] = LibraryItem::Song(*at) != item);
    let songs = (0..index.songs.len()).filter(|at| is_similar[*at]).collect();
    let count = call.query.count_or_default("count", 50).min(PLAYER_LIST_ITEMS_MAX);
    let songs = sample_randomly(songs, count, &call.state.random_id());
    out.write_object(view.pick_element_name("similarSongs", "similarSongs2"), |out| {
        items::write_songs(call, "song", &songs, out);
    });
    Ok(())
}

/// The songs of an artist that were played most on this machine.
pub(super) fn get_top_songs(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    let artist = match call.query.get_non_empty("id").map(|id| call.find_item(id)) {
        Some(Some(LibraryItem::Artist(artist))) => Some(artist),
        Some(_) => return Err(SubsonicError::not_found("artist")),
        None => call.index.find_artist(call.query.required("artist")?),
    };
    let songs = artist.iter().flat_map(|at| &call.index.artists[*at].songs).copied();
    let songs = rank_by_score(songs, &|at| call.song_plays(at).count.into());
    let songs = paginate(&songs, 0, call.query.count_or_default("count", 50));
    out.write_object("topSongs", |out| items::write_songs(call, "song", songs, out));
    Ok(())
}
