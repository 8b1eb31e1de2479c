//! Tests of reading tags. `tests/suites/music_files` does the same with files from ffmpeg.

use std::{fs, io::Write};

use super::{samples::*, *};

fn read_as(name: &str, bytes: &[u8]) -> Result<FileTags, AudioFileError> {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join(name), bytes).unwrap();
    read_tags(&dir.path().join(name))
}

#[test]
fn files_without_a_length_are_measured() {
    let variable = [[9; 20].as_slice(), &[14; 172]].concat();
    let mut cut = build_mp3(&[9; 77]);
    cut[36..48].copy_from_slice(b"Xing\0\0\0\x01\0\x01\0\0");
    for (bytes, title, media_type, seconds) in [
        (build_flac(0, 20, &["TITLE=Piped"]), "Piped", "audio/flac", 10),
        (build_flac(3000, 1, &[]), "x", "audio/flac", 1),
        (ogg_flac(1), "In Ogg", "audio/ogg", 3),
        ([ogg_flac(1), ogg_flac(2)].concat(), "In Ogg", "audio/ogg", 6),
        (build_streamed_wave(b"RIFF", &[], 24_000), "x", "audio/wav", 3),
        (
            [
                build_ogg_page(2, 9, 0, b"fishead\0"),
                ogg_flac(1),
                build_ogg_page(4, 9, 999_999, b""),
            ]
            .concat(),
            "In Ogg",
            "audio/ogg",
            3,
        ),
        (rf64(), "Large", "audio/wav", 2),
        (aiff(), "Name", "audio/aiff", 2),
        (build_fragmented_mp4(b"mp4a"), "x", "audio/mp4", 9),
        (build_mp3(&variable), "x", "audio/mpeg", 5),
        (cut, "x", "audio/mpeg", 2),
        (build_mp3(&[9]), "x", "audio/mpeg", 1),
        ([vec![7; 5000], build_mp3(&[9; 77])].concat(), "x", "audio/mpeg", 2),
    ] {
        let tags = read_as("x", &bytes).unwrap();
        assert_eq!((&*tags.title, tags.media_type, tags.duration), (title, media_type, seconds));
    }
}

#[test]
fn refusals_give_the_true_reason() {
    let why = |bytes: &[u8]| read_as("x.mp3", bytes).unwrap_err().to_string();
    for bytes in [&b""[..], b"hello", &[0; 5000], &[0xff; 5000]] {
        assert_eq!(why(bytes), "it is not music");
    }
    let title = build_id3v2_tag(&[("TIT2", "Only a tag")]);
    for bytes in
        [&build_flac(8000, 0, &[])[..], b"RIFF\x24\0\0\0WAVEfmt ", &ogg_flac(1)[..90], &title]
    {
        assert_eq!(why(bytes), "it has no audio, and may be truncated");
    }
    // A download that has reserved its space, and stopped within the header.
    let unfinished = [&build_flac_blocks(8000, &[])[0][..], &[0; 5000], &[0xff, 0xf8]].concat();
    assert_eq!(why(&unfinished), "it has no audio, and may be truncated");
    assert!(why(&[&title[..], b"TTA1"].concat()).contains("(True Audio)"));
    assert!(why(b"\xc1\x27\x20\0").contains("(Musepack SV4"));
    assert!(why(&[&title[..], b"\xc1\x2f\x20\0"].concat()).contains("(Musepack SV4"));
    assert!(why(&build_ogg_page(2, 1, 0, b"\x80theora video")).contains("video"));
    assert!(why(&build_fragmented_mp4(b"drms")).contains("DRM"));
}

#[test]
fn no_change_of_a_byte_causes_a_panic() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("x");
    let file = File::create(&path).unwrap();
    for mut bytes in [
        build_flac(0, 2, &[]),
        ogg_flac(1),
        rf64(),
        aiff(),
        build_fragmented_mp4(b"mp4a"),
        build_mp3(&[9]),
    ] {
        bytes.truncate(400);
        file.set_len(0).unwrap();
        for (at, value) in (0..bytes.len()).flat_map(|at| [(at, 0), (at, 0xff)]) {
            let mut changed = bytes.clone();
            changed[at] = value;
            djdns_os::file_system::write_all_at(&file, &changed, 0).unwrap();
            let found = format::detect_audio(&AudioFileReader::open(&path).unwrap(), false);
            assert!(
                found.ok().and_then(|audio| audio.seconds).is_none_or(f64::is_finite),
                "byte {at}"
            );
        }
    }
}

#[test]
fn a_panic_of_the_parser_is_caught() {
    assert_eq!(quiet::catch_panic_silently(|| -> u8 { panic!("malformed") }), None);
    assert_eq!(quiet::catch_panic_silently(|| 1), Some(1));
}

#[test]
fn nested_chapters_do_not_overflow_the_stack() {
    let plain = build_nested_chapters(20_000, build_plain_frame_header);
    // lofty accepts a size that is too large, so a frame can look like the word CHAPTER.
    let as_text = build_nested_chapters(20_000, |_| *b"TER  \0");
    for tag in [plain, as_text] {
        let chunk = [&b"id3 "[..], &(tag.len() as u32).to_le_bytes(), &tag].concat();
        for bytes in [
            [&tag[..], &build_mp3(&[9; 20])].concat(),
            [&tag[..], &build_flac(8000, 2, &[])].concat(),
            build_streamed_wave(b"RIFF", &chunk, 8000),
        ] {
            let tags = read_as("x", &bytes).unwrap();
            assert!(tags.is_damaged || tags.title == "CHAPTER ONE", "{tags:?}");
        }
    }
    let book = [build_nested_chapters(300, build_plain_frame_header), build_mp3(&[9; 20])].concat();
    assert_eq!(read_as("x", &book).unwrap().title, "CHAPTER ONE");
}

#[test]
fn a_compressed_chapter_is_not_unpacked() {
    let nested = build_nested_chapters(20_000, build_plain_frame_header);
    let body = &nested[10 + 22 + 10..];
    let mut packed = flate2::write::ZlibEncoder::new(Vec::new(), flate2::Compression::fast());
    packed.write_all(body).unwrap();
    let packed = packed.finish().unwrap();
    let sizes = [packed.len() as u32 + 4, body.len() as u32].map(u32::to_be_bytes);
    let frame = [&b"CHAP"[..], &sizes[0], &[0, 0x80], &sizes[1], &packed].concat();
    let tag = [&b"ID3\x03\0\0"[..], &encode_synchsafe(frame.len()), &frame].concat();
    assert_eq!(read_as("Song", &[tag, build_mp3(&[9; 20])].concat()).unwrap().title, "Song");
}

#[test]
fn damaged_tags_do_not_refuse_the_sound() {
    let mut bytes = build_flac(8000, 2, &["TITLE=Lost"]);
    // The length of the vendor's name.
    bytes[46..50].fill(0x7f);
    let tags = read_as("07 Found.flac", &bytes).unwrap();
    assert_eq!((&*tags.title, tags.number, tags.is_damaged), ("Found", 7, true));
}

#[test]
fn several_artists_and_genres_are_kept() {
    let of = |comments: &[&str]| read_as("x", &build_flac(8000, 2, comments)).unwrap();
    let tags =
        of(&["ARTIST=Alice", "ARTIST=Bob", "GENRE=Jazz; Soul", "GENRE=Jazz", "COMPILATION=1"]);
    assert_eq!((&*tags.artist, tags.artists.join("|")), ("Alice, Bob", "Alice|Bob".into()));
    assert_eq!((tags.genres.join("|"), tags.is_compilation), ("Jazz|Soul".into(), true));
    let tags =
        of(&["ARTIST=A & B", "ARTISTS=A", "ARTISTS=B", "ALBUMARTIST=AC/DC feat. Bjo\u{308}rk"]);
    assert_eq!((&*tags.artist, tags.artists.join("|")), ("A & B", "A|B".into()));
    assert_eq!(tags.album_artists, ["AC/DC", "Björk"]);
    let frames = [("TPE1", "Alice\0Bob"), ("TCON", "(8)"), ("TRCK", "B2"), ("TPOS", "2/3")];
    let tags = read_as("x", &[build_id3v2_tag(&frames), build_mp3(&[9; 5])].concat()).unwrap();
    assert_eq!(
        (tags.artists.join("|"), tags.genres.join("|")),
        ("Alice|Bob".into(), "Jazz".into())
    );
    assert_eq!((tags.disc, tags.side, tags.number), (2, 2, 2));
}

#[test]
fn id3v1_fills_the_gaps_of_id3v2() {
    let mut old = [0; 128];
    for (at, text) in [(0, "TAGOld"), (33, "Björk"), (63, "Post"), (93, "1995")] {
        old[at..at + text.len()].copy_from_slice(text.as_bytes());
    }
    let new = build_id3v2_tag(&[("TSSE", "An encoder"), ("TIT2", "New")]);
    let tags = read_as("x", &[&new[..], &build_mp3(&[9; 5]), &old].concat()).unwrap();
    assert_eq!([tags.title, tags.artist, tags.album, tags.date], ["New", "Björk", "Post", "1995"]);
}

#[test]
fn numbers_come_from_tags_and_from_names() {
    for (name, number, title, place) in [
        ("Song", "3/12", "Song", (0, 0, 3)),
        ("Song", "b2", "Song", (0, 2, 2)),
        ("Song", "C", "Song", (0, 3, 1)),
        ("Song", "2-03", "Song", (2, 0, 3)),
        ("Song", "Bonus", "Song", (0, 0, 0)),
        ("05 Song", "4", "Song", (0, 0, 4)),
        ("2-04 Song", "4", "Song", (2, 0, 4)),
        ("03 - So What", "", "So What", (0, 0, 3)),
        ("12.Blue", "", "Blue", (0, 0, 12)),
        ("01-1979", "", "1979", (0, 0, 1)),
        ("04-2nd Song", "", "2nd Song", (0, 0, 4)),
        ("B1 Apple", "", "Apple", (0, 2, 1)),
        ("7", "", "7", (0, 0, 7)),
        ("1999", "", "1999", (0, 0, 0)),
        ("U2 - One", "", "U2 - One", (0, 0, 0)),
        ("A Song", "", "A Song", (0, 0, 0)),
    ] {
        let bytes = build_flac(8000, 2, &[&format!("TRACKNUMBER={number}")]);
        let tags = read_as(&format!("{name}.flac"), &bytes).unwrap();
        assert_eq!(
            (&*tags.title, (tags.disc, tags.side, tags.number)),
            (title, place),
            "{name} {number}"
        );
    }
}

#[test]
fn a_huge_picture_is_left_out() {
    let dir = tempfile::tempdir().unwrap();
    // A title, and a picture of 200 MiB that is only a hole in the file.
    let picture = 200 << 20;
    let mut head =
        [&build_id3v2_tag(&[("TIT2", "Hole")])[..], b"APIC", &encode_synchsafe(picture), &[0, 0]]
            .concat();
    let whole = head.len() + picture;
    head[6..10].copy_from_slice(&encode_synchsafe(whole - 10));
    let path = dir.path().join("x.mp3");
    fs::write(&path, &head).unwrap();
    let mut file = fs::OpenOptions::new().append(true).open(&path).unwrap();
    file.set_len(whole as u64).unwrap();
    file.write_all(&build_mp3(&[9; 20])).unwrap();
    let tags = read_tags(&path).unwrap();
    assert_eq!((&*tags.title, tags.media_type, tags.has_picture), ("Hole", "audio/mpeg", false));
}

#[test]
fn text_stays_in_one_line() {
    assert_eq!(sanitize_text(" a\nb\u{202e}c\0 "), "a bc");
    assert_eq!(sanitize_text(&"ü".repeat(10_000)).len(), 254);
}
