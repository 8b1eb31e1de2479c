//! The albums and tracks that pages list, and the search for one of them.

use djdns_client::{Client, Result};

use super::{
    file_name::name_files,
    lookup::{self, NameMatch},
};
use crate::api::{Album, Catalog, Track};

/// The album or track that a title or hash identifies.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Selection {
    /// The album's tracks, or the one track.
    pub tracks: Vec<Track>,
    /// Whether an album was named.
    pub is_album: bool,
    pub(crate) album: Album,
}

/// Lists the music of one page, or of all pages.
pub fn music(client: &mut Client, page: Option<&str>) -> Result<Catalog> {
    let mut catalog = client.call(crate::calls::ListAlbums { page: page.map(str::to_owned) })?;
    for album in &mut catalog.albums {
        name_files(&mut album.tracks);
    }
    catalog.unlisted.chunks_mut(1).for_each(name_files);
    Ok(catalog)
}

/// Finds an album or track by its title, or by the first six or more digits of its id or hash.
pub fn find_music(client: &mut Client, name: &str) -> Result<Selection> {
    let NameMatch { mut album, is_album } =
        lookup::find_album_or_track(&music(client, None)?, name)?;
    // A single track has no number in its name.
    name_files(&mut album.tracks);
    Ok(Selection { tracks: album.tracks.clone(), is_album, album })
}

/// Formats a playing time as `3:07` or `1:02:03`.
pub(crate) fn format_duration(seconds: impl Into<u64>) -> String {
    let seconds = seconds.into();
    match (seconds / 3600, seconds / 60 % 60, seconds % 60) {
        (0, minutes, seconds) => format!("{minutes}:{seconds:02}"),
        (hours, minutes, seconds) => format!("{hours}:{minutes:02}:{seconds:02}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_songs_show_hours() {
        assert_eq!(
            [0_u64, 187, 3599, 3723].map(format_duration),
            ["0:00", "3:07", "59:59", "1:02:03"]
        );
    }
}
