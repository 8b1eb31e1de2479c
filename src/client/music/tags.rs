//! Reads the tags of music files.

use std::{
    fs::File,
    io::{BufReader, Read},
    panic::{self, AssertUnwindSafe},
    path::Path,
};

use lofty::{
    config::{ParseOptions, ParsingMode},
    file::{AudioFile, FileType, TaggedFileExt},
    picture::PictureType,
    probe::Probe,
    tag::{ItemKey, Tag},
};

use crate::{control::plain_text::is_bidi_control, limits::CONTENT_PICTURE_BYTES_MAX};

/// The tags of a file. Texts may be empty.
#[derive(Debug, Default)]
pub struct Tags {
    pub title: String,
    /// The artists as one text, to be shown: `Alice, Bob`.
    pub artist: String,
    /// Each artist. Empty only if `artist` is empty.
    pub artists: Vec<String>,
    pub album: String,
    /// The album's artists as one text, to be shown.
    pub album_artist: String,
    /// Each artist of the album. Empty only if `album_artist` is empty.
    pub album_artists: Vec<String>,
    pub genres: Vec<String>,
    /// Whether the album is marked as a compilation of several artists.
    pub is_compilation: bool,
    /// The MusicBrainz id of the release, which tells namesakes apart.
    pub release_id: String,
    pub date: String,
    /// The disc, counted from 1; 0 if it is not known.
    pub disc: u32,
    pub disc_title: String,
    /// The side of a record: 1 for `A3`, 2 for `B1`; 0 if there are no sides.
    pub side: u32,
    /// The number on the disc or side, counted from 1; 0 if it is not known.
    pub number: u32,
    /// Seconds, at least 1.
    pub duration: u32,
    pub media_type: &'static str,
    /// The size of the file in bytes.
    pub size: u64,
    /// Whether [`picture`] finds a picture. The pictures of a whole collection would not fit in memory.
    pub has_picture: bool,
    pub picture: Option<Vec<u8>>,
}

/// Reads the picture in the tags of a file.
pub fn picture(path: &Path) -> Option<Vec<u8>> {
    read(path).ok()??.picture
}

/// Reads a file. `None`: it is not music.
///
/// # Errors
/// Why it cannot be used.
pub fn read(path: &Path) -> Result<Option<Tags>, String> {
    // The parser panics on some malformed files.
    let hook = panic::take_hook();
    panic::set_hook(Box::new(|_| {}));
    let read = panic::catch_unwind(AssertUnwindSafe(|| {
        // A picture that is too large for the parser is not needed.
        parse(path, true).or_else(|_| parse(path, false))
    }));
    panic::set_hook(hook);
    read.unwrap_or_else(|_| Err("its tags are damaged".to_owned()))
}

fn parse(path: &Path, with_pictures: bool) -> Result<Option<Tags>, String> {
    let file = File::open(path).map_err(|error| error.to_string())?;
    // Odd dates, and other fields that djdns does not need, are left out.
    let options =
        ParseOptions::new().read_cover_art(with_pictures).parsing_mode(ParsingMode::Relaxed);
    let probe = Probe::new(BufReader::new(file)).options(options);
    let probe = probe.guess_file_type().map_err(|error| error.to_string())?;
    let Some(media_type) = probe.file_type().and_then(media_type) else { return Ok(None) };
    let read = probe.read().map_err(|error| format!("{:#}", anyhow::Error::from(error)))?;
    let duration = read.properties().duration().as_secs_f64().round();
    let mut tags = Tags { duration: duration as u32, media_type, ..Tags::default() };
    if duration < 0.01 {
        return Err("it has no audio, and may be truncated".to_owned());
    }
    if let Some(tag) = read.primary_tag().or_else(|| read.first_tag()) {
        fill(&mut tags, tag);
    }
    Ok(Some(tags))
}

fn fill(tags: &mut Tags, tag: &Tag) {
    let text = |key: ItemKey| tag.get_string(key).map(plain).unwrap_or_default();
    tags.title = text(ItemKey::TrackTitle);
    tags.artist = text(ItemKey::TrackArtist);
    tags.album = text(ItemKey::AlbumTitle);
    tags.album_artist = text(ItemKey::AlbumArtist);
    let dates = [ItemKey::RecordingDate, ItemKey::ReleaseDate, ItemKey::Year].map(text);
    tags.date = dates.into_iter().find(|date| !date.is_empty()).unwrap_or_default();
    // `3/12` is the third of twelve.
    let number = |key| text(key).split('/').next().and_then(|n| n.trim().parse().ok()).unwrap_or(0);
    (tags.disc, tags.number) = (number(ItemKey::DiscNumber), number(ItemKey::TrackNumber));
    let pictures = tag.pictures();
    let front = pictures.iter().find(|picture| picture.pic_type() == PictureType::CoverFront);
    let picture = front.or_else(|| pictures.first()).map(|picture| picture.data().to_vec());
    tags.picture = picture.filter(|bytes| picture_type(bytes).is_some());
    tags.has_picture = tags.picture.is_some();
}

/// Text in one line of at most 255 octets, without characters that control a terminal or reverse the text direction.
pub fn plain(text: &str) -> String {
    let text = text.chars().filter(|c| !is_bidi_control(*c));
    let text: String = text.map(|c| if c.is_control() { ' ' } else { c }).collect();
    let text = text.trim();
    text[..text.floor_char_boundary(255)].trim_end().to_owned()
}

fn media_type(file_type: FileType) -> Option<&'static str> {
    Some(match file_type {
        FileType::Mpeg => "audio/mpeg",
        FileType::Flac => "audio/flac",
        FileType::Vorbis => "audio/ogg",
        FileType::Opus => "audio/opus",
        FileType::Wav => "audio/wav",
        FileType::Mp4 => "audio/mp4",
        _ => return None,
    })
}

/// The media type of a picture, by its first bytes.
pub fn picture_type(bytes: &[u8]) -> Option<&'static str> {
    match bytes {
        [0xff, 0xd8, 0xff, ..] => Some("image/jpeg"),
        [0x89, b'P', b'N', b'G', ..] => Some("image/png"),
        [b'G', b'I', b'F', b'8', ..] => Some("image/gif"),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Some("image/webp"),
        _ => None,
    }
}

/// Reads the picture of an album from its folder. Says why one is not used.
pub fn picture_in(folder: &Path, tell: &dyn Fn(String)) -> Option<Vec<u8>> {
    const NAMES: [&str; 4] = ["cover", "folder", "front", "album"];
    const ENDINGS: [&str; 7] = ["jpg", "jpeg", "png", "gif", "webp", "svg", "bmp"];
    let lower =
        |part: Option<&std::ffi::OsStr>| part.map(|part| part.to_string_lossy().to_lowercase());
    let rank = |path: &Path| {
        let ending = lower(path.extension())?;
        let name = lower(path.file_stem())?;
        ENDINGS.contains(&ending.as_str()).then(|| NAMES.iter().position(|known| *known == name))?
    };
    let files = folder.read_dir().ok()?.flatten().map(|entry| entry.path());
    let mut pictures: Vec<_> = files.filter_map(|path| Some((rank(&path)?, path))).collect();
    pictures.sort();
    pictures.into_iter().find_map(|(_, path)| {
        let mut bytes = Vec::new();
        let most = CONTENT_PICTURE_BYTES_MAX as u64 + 1;
        File::open(&path).ok()?.take(most).read_to_end(&mut bytes).ok()?;
        let why = match picture_type(&bytes) {
            None => "it is not a JPEG, PNG, GIF or WebP",
            Some(_) if bytes.len() > CONTENT_PICTURE_BYTES_MAX => "it is larger than 16 MiB",
            Some(_) => return Some(bytes),
        };
        tell(format!("note: the picture {} is not used: {why}", path.display()));
        None
    })
}

#[cfg(test)]
mod tests {
    use std::{fs, io::Write, path::PathBuf};

    use super::*;

    /// A page of an Ogg stream (RFC 3533 section 6). The parser does not look at the checksum.
    fn ogg(flags: u8, number: u8, packet: &[u8]) -> Vec<u8> {
        let head = [&b"OggS\0"[..], &[flags], &[0; 8], &[7, 0, 0, 0, number, 0, 0, 0, 0, 0, 0, 0]];
        [&head.concat()[..], &[1, packet.len() as u8], packet].concat()
    }

    fn written(dir: &tempfile::TempDir, name: &str, bytes: &[u8]) -> PathBuf {
        let path = dir.path().join(name);
        fs::write(&path, bytes).unwrap();
        path
    }

    #[test]
    fn damaged_files_are_refused_without_a_panic() {
        let dir = tempfile::tempdir().unwrap();
        for channels in [0, 2] {
            let head =
                [&b"OpusHead\x01"[..], &[channels, 0, 0, 0x80, 0xbb, 0, 0, 0, 0, 0]].concat();
            let tags = b"OpusTags\0\0\0\0\0\0\0\0";
            let bytes = [ogg(2, 0, &head), ogg(0, 1, tags), ogg(4, 2, &[0; 9])].concat();
            let read = read(&written(&dir, "x.opus", &bytes));
            assert!(read.is_err(), "{channels} channels: {read:?}");
        }
        for (name, bytes) in
            [("x.flac", &b"fLaC\x80\0\0\x22"[..]), ("x.wav", b"RIFF\x24\0\0\0WAVEfmt ")]
        {
            assert!(read(&written(&dir, name, bytes)).is_err(), "{name}");
        }
        for bytes in [&b""[..], b"hello", b"\0\0\0\0\0\0\0\0"] {
            assert!(matches!(read(&written(&dir, "x.txt", bytes)), Ok(None)), "{bytes:?}");
        }
    }

    #[test]
    fn a_huge_picture_is_left_out() {
        let dir = tempfile::tempdir().unwrap();
        // An ID3v2.4 tag with a title, and a picture of 200 MiB that is only a hole in the file.
        let synchsafe = |n: u32| [21, 14, 7, 0].map(|shift| (n >> shift & 0x7f) as u8);
        let frame = |id: &[u8], length: u32| [id, &synchsafe(length), &[0, 0]].concat();
        let title = [frame(b"TIT2", 5), b"\x03Hole".to_vec()].concat();
        let picture = 200 << 20;
        let whole = title.len() as u32 + 10 + picture;
        let head =
            [&b"ID3\x04\0\0"[..], &synchsafe(whole), &title, &frame(b"APIC", picture)].concat();
        let path = written(&dir, "x.mp3", &head);
        let mut file = fs::OpenOptions::new().append(true).open(&path).unwrap();
        file.set_len(u64::from(whole) + 10).unwrap();
        // Twenty frames of silence: MPEG-1 layer III, 128 kbit/s, 44.1 kHz.
        let silence = [&[0xff, 0xfb, 0x90, 0x64][..], &[0; 413]].concat();
        (0..20).for_each(|_| file.write_all(&silence).unwrap());
        let tags = read(&path).unwrap().unwrap();
        assert_eq!(
            (tags.title.as_str(), tags.media_type, tags.picture),
            ("Hole", "audio/mpeg", None)
        );
    }

    #[test]
    fn text_stays_in_one_line() {
        assert_eq!(plain(" a\nb\u{202e}c\0 "), "a bc");
        assert_eq!(plain(&"ü".repeat(10_000)).len(), 254);
    }
}
