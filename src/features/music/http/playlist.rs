//! Playlists in the extended M3U format, with absolute addresses.

use std::fmt::Write;

use crate::library::{AlbumRelease, ListedTrack, Shelf};

/// Writes the playlist of a page, by its name, or of an album, by the first digits of its id. `None` if there is neither.
///
/// The address of each song begins with `base`, and ends with `query`.
pub(crate) fn format_playlist(
    name: &str,
    base: &str,
    query: &str,
    shelf: &Shelf,
) -> Option<String> {
    let is_meant = |album: &&AlbumRelease| {
        album
            .page
            .to_string()
            .trim_end_matches('.')
            .eq_ignore_ascii_case(name.trim_end_matches('.'))
            || name.len() >= ID_DIGITS_MIN && album.id.has_hex_prefix(name)
    };
    let albums: Vec<&AlbumRelease> = shelf.releases().iter().filter(is_meant).collect();
    let mut text = "#EXTM3U\n".to_owned();
    for album in &albums {
        // Writing into a String cannot fail.
        for (tag, value) in [("EXTALB", &album.title), ("EXTART", &album.artist)] {
            if !value.is_empty() {
                let _ = writeln!(text, "#{tag}:{}", to_single_line(value));
            }
        }
        for ListedTrack { track, .. } in
            album.songs.iter().filter_map(|song| shelf.track(&song.track.content))
        {
            let names = [&track.artist, &track.title].into_iter().filter(|name| !name.is_empty());
            let names = names.map(|name| to_single_line(name)).collect::<Vec<_>>().join(" - ");
            let seconds = track.duration;
            let content = track.content;
            let _ = writeln!(text, "#EXTINF:{seconds},{names}\n{base}/content/{content}{query}");
        }
    }
    (!albums.is_empty()).then_some(text)
}

/// Digits of an album's id, at least.
const ID_DIGITS_MIN: usize = 8;

/// Text as a part of one line.
fn to_single_line(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).collect()
}
