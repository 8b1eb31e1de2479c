//! The calls that search. An empty query finds everything, which is how players copy the library.

use djdns_base::util::{folding::fold, sort::CompactSort};

use super::{
    call::SubsonicCall,
    items::{self, BrowseMode},
    lists::paginate,
    query::SubsonicResult,
    writer::SubsonicWriter,
};
use crate::search::SearchQuery;

/// `search2` and `search3`.
pub(super) fn search_library(
    call: &SubsonicCall<'_>,
    view: BrowseMode,
    out: &mut SubsonicWriter,
) -> SubsonicResult {
    let index = call.index;
    call.query.check_music_folder()?;
    let text = call.query.get("query").unwrap_or_default();
    let words = SearchQuery::new(text);
    let whole = fold(text);
    // An exact title comes first, then a title with all the words, then a match that needs the other texts.
    let rank = |texts: &[&str]| {
        let is_in_title = || words.matches_folded(&texts[..1]);
        words.matches_folded(texts).then(|| (texts[0] != whole, !is_in_title()))
    };
    let find = |kind: &str, count: usize, rank: &dyn Fn(usize) -> Option<(bool, bool)>| {
        let size = call.query.count_or_default(&format!("{kind}Count"), 20);
        let offset = call.query.count_or_default(&format!("{kind}Offset"), 0);
        if words.is_empty() || size == 0 {
            return (offset..count).take(size).collect();
        }
        let mut found: Vec<_> = (0..count).filter_map(|at| Some((rank(at)?, at))).collect();
        found.sort_compact();
        found.into_iter().skip(offset).take(size).map(|(_, at)| at).collect::<Vec<usize>>()
    };
    let by_name = &index.artists_by_name;
    let artists = find("artist", by_name.len(), &|at| rank(&[&index.artists[by_name[at]].folded]));
    let artists: Vec<usize> = artists.into_iter().map(|at| by_name[at]).collect();
    let albums = find("album", index.albums.len(), &|at| {
        let [title, artist] = &index.search_texts().albums[at];
        rank(&[title, artist])
    });
    let songs = find("song", index.songs.len(), &|at| rank(&searchable_song_texts(call, at)));
    out.write_object(view.pick_element_name("searchResult2", "searchResult3"), |out| {
        items::write_artists(call, &artists, out);
        items::write_albums(call, "album", &albums, view, out);
        items::write_songs(call, "song", &songs, out);
    });
    Ok(())
}

/// The folded title, artist, album and album artist of a song.
fn searchable_song_texts<'a>(call: &SubsonicCall<'a>, song: usize) -> [&'a str; 4] {
    let texts = call.index.search_texts();
    let [title, artist] = &texts.songs[song];
    let [album, album_artist] = &texts.albums[call.index.songs[song].album];
    [title, artist, album, album_artist]
}

/// `search`, which finds songs by separate fields.
pub(super) fn search_by_fields(
    call: &SubsonicCall<'_>,
    out: &mut SubsonicWriter,
) -> SubsonicResult {
    let query = call.query;
    let index = call.index;
    let [title, artist, album, any] = ["title", "artist", "album", "any"]
        .map(|field| SearchQuery::new(query.get(field).unwrap_or_default()));
    let newer_than = query.number("newerThan")?;
    let matches = |at: &usize| {
        let texts = searchable_song_texts(call, *at);
        let added = index.song(*at).track.created.saturating_mul(1000);
        newer_than.is_none_or(|time| added > time)
            && title.matches_folded(&[texts[0]])
            && artist.matches_folded(&[texts[1], texts[3]])
            && album.matches_folded(&[texts[2]])
            && any.matches_folded(&texts)
    };
    let found: Vec<usize> = (0..index.songs.len()).filter(matches).collect();
    let offset = query.count_or_default("offset", 0);
    out.write_object("searchResult", |out| {
        out.write_int("offset", offset as u64).write_int("totalHits", found.len() as u64);
        items::write_songs(
            call,
            "match",
            paginate(&found, offset, query.count_or_default("count", 20)),
            out,
        );
    });
    Ok(())
}
