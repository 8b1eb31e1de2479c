//! The calls that search. An empty query finds everything, which is how players copy the library.

use super::{
    call::Call,
    items::{self, View},
    lists::page,
    query::Handled,
    writer::Writer,
};
use crate::{features::music::search::Query, util::folding::fold};

/// `search2` and `search3`.
pub(super) fn everything(call: &Call<'_>, view: View, out: &mut Writer) -> Handled {
    let index = call.index;
    call.query.check_folder()?;
    let text = call.query.get("query").unwrap_or_default();
    let words = Query::new(text);
    let whole = fold(text);
    // An exact title comes first, then a title with all the words, then a match that needs the other texts.
    let rank = |texts: &[&str]| {
        let is_in_title = || words.matches_folded(&texts[..1]);
        words.matches_folded(texts).then(|| (texts[0] != whole, !is_in_title()))
    };
    let find = |kind: &str, count: usize, rank: &dyn Fn(usize) -> Option<(bool, bool)>| {
        let size = call.query.count(&format!("{kind}Count"), 20);
        let offset = call.query.count(&format!("{kind}Offset"), 0);
        if words.is_empty() || size == 0 {
            return (offset..count).take(size).collect();
        }
        let mut found: Vec<_> = (0..count).filter_map(|at| Some((rank(at)?, at))).collect();
        found.sort_unstable();
        found.into_iter().skip(offset).take(size).map(|(_, at)| at).collect::<Vec<usize>>()
    };
    let by_name = &index.artists_by_name;
    let artists = find("artist", by_name.len(), &|at| rank(&[&index.artists[by_name[at]].folded]));
    let artists: Vec<usize> = artists.into_iter().map(|at| by_name[at]).collect();
    let albums = find("album", index.albums.len(), &|at| {
        let [title, artist] = &index.texts().albums[at];
        rank(&[title, artist])
    });
    let songs = find("song", index.songs.len(), &|at| rank(&song_texts(call, at)));
    out.object(view.pick("searchResult2", "searchResult3"), |out| {
        items::artists(call, &artists, out);
        items::albums(call, "album", &albums, view, out);
        items::songs(call, "song", &songs, out);
    });
    Ok(())
}

/// The folded title, artist, album and album artist of a song.
fn song_texts<'a>(call: &Call<'a>, song: usize) -> [&'a str; 4] {
    let texts = call.index.texts();
    let [title, artist] = &texts.songs[song];
    let [album, album_artist] = &texts.albums[call.index.songs[song].album];
    [title, artist, album, album_artist]
}

/// `search`, which finds songs by separate fields.
pub(super) fn by_fields(call: &Call<'_>, out: &mut Writer) -> Handled {
    let query = call.query;
    let index = call.index;
    let [title, artist, album, any] = ["title", "artist", "album", "any"]
        .map(|field| Query::new(query.get(field).unwrap_or_default()));
    let newer_than = query.number("newerThan")?;
    let matches = |at: &usize| {
        let texts = song_texts(call, *at);
        let added = index.song(*at).track.created.saturating_mul(1000);
        newer_than.is_none_or(|time| added > time)
            && title.matches_folded(&[texts[0]])
            && artist.matches_folded(&[texts[1], texts[3]])
            && album.matches_folded(&[texts[2]])
            && any.matches_folded(&texts)
    };
    let found: Vec<usize> = (0..index.songs.len()).filter(matches).collect();
    let offset = query.count("offset", 0);
    out.object("searchResult", |out| {
        out.number("offset", offset as u64).number("totalHits", found.len() as u64);
        items::songs(call, "match", page(&found, offset, query.count("count", 20)), out);
    });
    Ok(())
}
