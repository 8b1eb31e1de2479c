//! The fuzz target for music files.

use std::{env, fs, process};

/// A file is refused, or has a playing time and texts in one line.
pub fn run(bytes: &[u8]) {
    let path = env::temp_dir().join(format!("djdns-fuzz-{}", process::id()));
    fs::write(&path, bytes).expect("the temporary directory is writable");
    if let Ok(tags) = super::read_tags(&path) {
        assert!(tags.duration >= 1 && tags.size == bytes.len() as u64);
        for text in [&tags.title, &tags.album].into_iter().chain(&tags.artists) {
            assert!(text.len() <= 255 && !text.contains(char::is_control), "{text:?}");
        }
        assert!(!tags.has_picture || super::read_embedded_cover(&path).is_some());
    }
    fs::remove_file(&path).expect("it was just written");
}

pub fn seeds() -> Vec<Vec<u8>> {
    use super::samples::*;
    let tag = build_id3v2_tag(&[
        ("TIT2", "Title"),
        ("TPE1", "Alice\0Bob"),
        ("TRCK", "B2"),
        ("TCON", "(8)"),
    ]);
    let padded = |start: &[u8]| [start, &[1; 80]].concat();
    vec![
        [tag, build_mp3(&[9; 2])].concat(),
        [build_nested_chapters(3, build_plain_frame_header), build_mp3(&[9])].concat(),
        b"\xff\xf1\x50\x80\x01\x1f\xfc\0".repeat(5),
        build_flac(0, 2, &["TITLE=Title", "ARTIST=Alice"]),
        ogg_flac(1),
        rf64()[..120].to_vec(),
        aiff()[..120].to_vec(),
        build_fragmented_mp4(b"mp4a"),
        padded(b"wvpk\x68\0\0\0\x10\x04\0\0\0\0\0\0\0\0\0\0\x40\x1f\0\0\0\x18\x80\0"),
        padded(b"MAC \x96\x0f\0\0\x34\0\0\0\x18\0\0\0"),
        padded(b"MPCKSH\x0f"),
    ]
}
