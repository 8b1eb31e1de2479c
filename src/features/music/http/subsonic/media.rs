//! Finds the file for `stream`, `download` and `getCoverArt`. Files are sent as they are, without transcoding or scaling.

use djdns_base::id::Id;

use super::{
    query::{Query, SubsonicError},
    state::SubsonicState,
};
use crate::{index::LibraryIndex, library::ListedTrack};

/// The file of a song, or the content with this hash.
pub(super) fn find_song_file<'i>(
    query: &Query,
    index: &'i LibraryIndex,
) -> Result<&'i ListedTrack, SubsonicError> {
    let id = query.required_id("id")?;
    let content = index.find_song(&id).map_or(id, |song| index.song(song).track.content);
    index.shelf.track(&content).ok_or_else(|| SubsonicError::not_found("song"))
}

/// The picture with this hash, or the cover of a song, an album, an artist or a playlist.
pub(super) fn find_cover_file<'i>(
    query: &Query,
    index: &'i LibraryIndex,
    state: &SubsonicState,
) -> Result<&'i ListedTrack, SubsonicError> {
    let id = query.required_id("id")?;
    let picture = |content: Id| {
        index.shelf.track(&content).filter(|listed| listed.track.media_type.starts_with("image/"))
    };
    let of_item = |id: &Id| index.cover(index.find(id)?);
    let of_page = || index.first_cover(&index.pages.iter().find(|page| page.id == id)?.albums);
    let of_playlist = || {
        let playlists = state.read_saved(&state.playlists, index).ok()?;
        playlists.0.iter().find(|list| list.id == id)?.songs.iter().find_map(of_item)
    };
    let found =
        picture(id).or_else(|| picture(of_item(&id).or_else(of_page).or_else(of_playlist)?));
    found.ok_or_else(|| SubsonicError::not_found("cover"))
}
