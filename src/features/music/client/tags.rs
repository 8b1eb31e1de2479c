//! Reads the format, the playing time and the tags of music files.

mod audio;
mod chapters;
mod fields;
mod flac;
mod format;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod iff;
mod mp4;
mod mpeg;
mod ogg;
mod quiet;
#[cfg(test)]
pub(crate) mod samples;
mod source;
mod wavpack;

use std::{
    fs::File,
    io::{BufReader, Cursor, Read, Seek},
    path::Path,
};

use lofty::{
    config::{ParseOptions, ParsingMode},
    file::{AudioFile, FileType, TaggedFile, TaggedFileExt},
    picture::PictureType,
    probe::Probe,
    tag::{Tag, TagType},
};
use unicode_normalization::UnicodeNormalization;

pub(crate) use self::audio::Refusal;
use self::{audio::Audio, chapters::WithoutChapters, source::Source};
use crate::{
    limits::CONTENT_PICTURE_BYTES_MAX, text::plain_text::is_bidi_control, util::sort::Order as _,
};

/// The formats that are read, for messages.
pub(crate) const FORMATS: &str = "MP3, FLAC, Ogg, Opus, M4A, AAC, WAV, AIFF, APE, WavPack and Musepack";

/// The tags of a file. Texts may be empty.
#[derive(Debug, Default)]
pub(crate) struct Tags {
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
    /// Whether the file has tags that cannot be parsed.
    pub is_damaged: bool,
}

/// Reads a file. Its name supplies a missing title and number.
pub(crate) fn read(path: &Path) -> Result<Tags, Refusal> {
    let source = Source::open(path)?;
    let audio = format::recognise(&source, true)?;
    let parsed = parse(&source, &audio);
    let seconds = match (audio.seconds, &parsed) {
        (Some(seconds), _) => seconds,
        (None, Ok(file)) => file.properties().duration().as_secs_f64(),
        (None, Err(_)) => {
            let file = parse_with(&source, &audio, ParseOptions::new().read_tags(false))?;
            file.properties().duration().as_secs_f64()
        }
    };
    if seconds <= 0.0 {
        return Err(Refusal::no_audio());
    }
    let found = parsed.as_ref().map(ranked).unwrap_or_default();
    let mut tags = Tags {
        duration: seconds.round().max(1.0) as u32,
        media_type: audio.media_type,
        size: source.size,
        has_picture: cover(&found).is_some(),
        is_damaged: parsed.is_err(),
        ..Tags::default()
    };
    fields::fill(&mut tags, &found);
    fields::complete(&mut tags, path);
    Ok(tags)
}

/// Checks whether a file begins like music, without reading its tags.
pub(crate) fn is_music(path: &Path) -> Result<(), Refusal> {
    format::recognise(&Source::open(path)?, false).map(drop)
}

/// Reads the picture in the tags of a file.
pub(crate) fn picture(path: &Path) -> Option<Vec<u8>> {
    let source = Source::open(path).ok()?;
    let parsed = parse(&source, &format::recognise(&source, true).ok()?).ok()?;
    cover(&ranked(&parsed)).map(<[u8]>::to_vec)
}

fn parse(source: &Source, audio: &Audio) -> Result<TaggedFile, Refusal> {
    // A picture that is too large for the parser is not needed.
    parse_with(source, audio, ParseOptions::new())
        .or_else(|_| parse_with(source, audio, ParseOptions::new().read_cover_art(false)))
}

fn parse_with(
    source: &Source,
    audio: &Audio,
    mut options: ParseOptions,
) -> Result<TaggedFile, Refusal> {
    trait Input: Read + Seek {}
    impl<T: Read + Seek> Input for T {}
    let mut input: Box<dyn Input> = match &audio.tags {
        Some(bytes) => Box::new(Cursor::new(bytes)),
        None => Box::new(&source.file),
    };
    let has_no_id3 =
        matches!(audio.parser, FileType::Mp4 | FileType::Opus | FileType::Speex | FileType::Vorbis);
    if !has_no_id3 {
        input = Box::new(WithoutChapters::new(input));
    }
    let mut input = BufReader::new(input);
    input.rewind()?;
    // Odd dates, and other fields that djdns does not need, are left out.
    let options =
        options.parsing_mode(ParsingMode::Relaxed).read_properties(audio.seconds.is_none());
    match quiet::catch(|| Probe::with_file_type(input, audio.parser).options(options).read()) {
        Some(Ok(file)) => Ok(file),
        Some(Err(error)) => Err(Refusal::Damaged(format!("{:#}", anyhow::Error::from(error)))),
        None => Err(Refusal::Damaged("its header is damaged".to_owned())),
    }
}

/// The tags of a file, the format's own tag first. ID3v1 is last, because it cuts texts at 30 bytes.
fn ranked(file: &TaggedFile) -> Vec<&Tag> {
    let mut tags: Vec<&Tag> = file.tags().iter().collect();
    tags.order_by_key(|tag| {
        (tag.tag_type() != file.primary_tag_type(), tag.tag_type() == TagType::Id3v1)
    });
    tags
}

/// The front cover, or else the first picture that browsers show.
fn cover<'t>(tags: &[&'t Tag]) -> Option<&'t [u8]> {
    let pictures = tags.iter().copied().flat_map(Tag::pictures);
    let usable = pictures.filter(|picture| {
        picture_type(picture.data()).is_some() && picture.data().len() <= CONTENT_PICTURE_BYTES_MAX
    });
    Some(usable.min_by_key(|picture| picture.pic_type() != PictureType::CoverFront)?.data())
}

/// Text in one line of at most 255 octets, composed (NFC), without characters that control a terminal or reverse the text
/// direction.
pub(crate) fn plain(text: &str) -> String {
    let text = text.chars().filter(|c| !is_bidi_control(*c) && *c != '\u{feff}').nfc();
    let text: String = text.map(|c| if c.is_control() { ' ' } else { c }).collect();
    let text = text.trim();
    text[..text.floor_char_boundary(255)].trim_end().to_owned()
}

/// The media type of a picture, by its first bytes.
pub(crate) fn picture_type(bytes: &[u8]) -> Option<&'static str> {
    match bytes {
        [0xff, 0xd8, 0xff, ..] => Some("image/jpeg"),
        [0x89, b'P', b'N', b'G', ..] => Some("image/png"),
        [b'G', b'I', b'F', b'8', ..] => Some("image/gif"),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Some("image/webp"),
        _ => None,
    }
}

/// Reads the picture of an album from its folder. Says why one is not used.
pub(crate) fn picture_in(folder: &Path, warn: &dyn Fn(String)) -> Option<Vec<u8>> {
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
    pictures.order();
    pictures.into_iter().find_map(|(_, path)| {
        let mut bytes = Vec::new();
        let most = CONTENT_PICTURE_BYTES_MAX as u64 + 1;
        File::open(&path).ok()?.take(most).read_to_end(&mut bytes).ok()?;
        let why = match picture_type(&bytes) {
            None => "it is not a JPEG, PNG, GIF or WebP",
            Some(_) if bytes.len() > CONTENT_PICTURE_BYTES_MAX => "it is larger than 16 MiB",
            Some(_) => return Some(bytes),
        };
        warn(format!("the picture {} is not used: {why}", path.display()));
        None
    })
}

#[cfg(test)]
mod tests;
