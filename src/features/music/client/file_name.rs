//! The names of the files that `djdns track get` writes.

use crate::{
    features::music::{
        api::{AlbumRow, TrackRow},
        formats::file_extension,
    },
    os::file_names,
    text::plain_text::sanitize,
};

/// Characters of a title (choice: a line of a file manager).
const TITLE_CHARS_MAX: usize = 80;
/// Bytes of a title. File systems allow 255, which also hold the number, the suffix, and the ending of an unfinished file.
const TITLE_BYTES_MAX: usize = 200;

/// `03 Title.flac`, for the track at index `n` of an album. The names of an album sort in its order, and are valid on FAT
/// and NTFS too. Titles come from strangers: no part of them is a path.
pub(crate) fn file_name(album: &AlbumRow, n: usize, track: &TrackRow) -> String {
    let is_safe = |c: char| !c.is_control() && !"/\\:*?\"<>|".contains(c);
    let title: String =
        sanitize(&track.title).chars().map(|c| if is_safe(c) { c } else { '_' }).collect();
    let title = title.trim_start_matches(|c: char| c == '.' || c.is_whitespace());
    let title: String = title.chars().take(TITLE_CHARS_MAX).collect();
    let title = match title[..title.floor_char_boundary(TITLE_BYTES_MAX)].trim() {
        "" => track.content.get(..12).unwrap_or("track"),
        title => title,
    };
    let number = match album.tracks.len() {
        0 | 1 if file_names::device(title).is_some() => "_".to_owned(),
        0 | 1 => String::new(),
        count => format!("{:0width$} ", n + 1, width = count.to_string().len().max(2)),
    };
    format!("{number}{title}.{}", file_extension(&track.media_type))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::features::music::api::Unlisted;

    fn track(title: &str) -> TrackRow {
        let file = Unlisted { content: "ab".repeat(32), size: 1, pinned: false };
        TrackRow { title: title.to_owned(), media_type: "audio/flac".to_owned(), ..file.into() }
    }

    #[test]
    fn titles_are_no_paths_and_fit() {
        let check = |title: &str, expect: &str| {
            assert_eq!(file_name(&AlbumRow::default(), 0, &track(title)), format!("{expect}.flac"));
        };
        check("So What", "So What");
        check("../../etc/passwd", "_.._etc_passwd");
        check(" ..", "abababababab");
        check("a\u{202e}b\nc", "a\u{fffd}b_c");
        check("\u{3000}.hidden", "hidden");
        check("Aux", "_Aux");
        check(&"x".repeat(300), &"x".repeat(80));
        check(&"音".repeat(80), &"音".repeat(66));
    }

    #[test]
    fn names_sort_in_the_order_of_the_album() {
        for (count, first) in
            [(2, "01 a.flac"), (99, "01 a.flac"), (100, "001 a.flac"), (1000, "0001 a.flac")]
        {
            let album = AlbumRow { tracks: vec![track("a"); count], ..AlbumRow::default() };
            let names: Vec<String> =
                (0..count).map(|n| file_name(&album, n, &album.tracks[n])).collect();
            assert!(names[0] == first && names.is_sorted_by(|one, next| one < next), "{count}");
        }
    }
}
