//! The names of the files that `djdns track get` writes.

use djdns_api::text::plain_text::sanitize;
use djdns_os::file_names;

use crate::{
    api::{Track, catalog::abbreviate_hash},
    formats::file_extension,
};

/// Characters of a title (choice: a line of a file manager).
const TITLE_CHARS_MAX: usize = 80;
/// Bytes of a title. File systems allow 255, which also hold the number, the suffix, and the ending of an unfinished file.
const TITLE_BYTES_MAX: usize = 200;

/// Sets the file names of an album's tracks.
pub(super) fn name_files(tracks: &mut [Track]) {
    let count = tracks.len();
    for (n, track) in tracks.iter_mut().enumerate() {
        track.file_name = file_name(track, n, count);
    }
}

/// `03 Title.flac`, for the track at index `n` of `count`. The names of an album sort in its order, and are valid on FAT
/// and NTFS too. Titles come from strangers: no part of them is a path.
fn file_name(track: &Track, n: usize, count: usize) -> String {
    let is_safe = |c: char| !c.is_control() && !"/\\:*?\"<>|".contains(c);
    let title: String =
        sanitize(&track.title).chars().map(|c| if is_safe(c) { c } else { '_' }).collect();
    let title = title.trim_start_matches(|c: char| c == '.' || c.is_whitespace());
    let title: String = title.chars().take(TITLE_CHARS_MAX).collect();
    let title = match title[..title.floor_char_boundary(TITLE_BYTES_MAX)].trim() {
        "" => &abbreviate_hash(track.hash),
        title => title,
    };
    let number = match count {
        0 | 1 if file_names::device(title).is_some() => "_".to_owned(),
        0 | 1 => String::new(),
        count => format!("{:0width$} ", n + 1, width = count.to_string().len().max(2)),
    };
    format!("{number}{title}.{}", file_extension(&track.media_type))
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;

    use super::*;
    use crate::api::TrackState;

    fn track(title: &str) -> Track {
        let file = Track::for_unlisted(Id::from_bytes([0xab; 32]), 1, TrackState::Stored);
        Track { title: title.to_owned(), media_type: "audio/flac".to_owned(), ..file }
    }

    #[test]
    fn titles_are_no_paths_and_fit() {
        let check = |title: &str, expect: &str| {
            assert_eq!(file_name(&track(title), 0, 1), format!("{expect}.flac"));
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
            let mut tracks = vec![track("a"); count];
            name_files(&mut tracks);
            let names: Vec<String> = tracks.into_iter().map(|track| track.file_name).collect();
            assert!(names[0] == first && names.is_sorted_by(|one, next| one < next), "{count}");
        }
    }
}
