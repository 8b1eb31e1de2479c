//! Reads the format, the playing time and the tags of music files.
//!
//! Ogg may hold Vorbis, Opus, FLAC or Speex, WAV may be RF64, and Musepack needs SV7 or later. A file with damaged tags is added under
//! its file name, and copy-protected M4A is left out with a warning. Artists are split at `;`, ` / `, `feat.`, `ft.` and `featuring`,
//! and genres at `;`. A cover in a folder is a JPEG, PNG, GIF or WebP.

mod audio;
mod chapters;
mod fields;
mod flac;
pub(crate) mod format;
pub mod fuzz;
mod iff;
mod mp4;
mod mpeg;
mod ogg;
mod quiet;
pub(crate) mod samples;
pub(crate) mod source;
mod wavpack;

use std::{
    fs::File,
    io::{BufReader, Cursor, Read, Seek},
    path::Path,
};

use djdns_api::text::plain_text::is_bidi_control;
use djdns_base::util::sort::CompactSort;
use lofty::{
    config::{ParseOptions, ParsingMode},
    file::{AudioFile, FileType, TaggedFile, TaggedFileExt},
    picture::PictureType,
    probe::Probe,
    tag::{Tag, TagType},
};
use unicode_normalization::UnicodeNormalization;

pub(crate) use self::audio::AudioFileError;
use self::{audio::AudioInfo, chapters::ChapterHidingReader, source::AudioFileReader};
use crate::limits::CONTENT_PICTURE_BYTES_MAX;

/// The formats that are read, for messages.
pub(crate) const SUPPORTED_FORMATS_TEXT: &str =
    "MP3, FLAC, Ogg, Opus, M4A, AAC, WAV, AIFF, APE, WavPack and Musepack";

/// The tags of a file. Texts may be empty.
#[derive(Debug, Default)]
pub(crate) struct FileTags {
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
    /// Whether [`read_embedded_cover`] finds a picture. The pictures of a whole collection would not fit in memory.
    pub has_picture: bool,
    /// Whether the file has tags that cannot be parsed.
    pub is_damaged: bool,
}

/// Reads a file. Its name supplies a missing title and number.
pub(crate) fn read_tags(path: &Path) -> Result<FileTags, AudioFileError> {
    let source = AudioFileReader::open(path)?;
    let audio = format::detect_audio(&source, true)?;
    let parsed = parse_tags(&source, &audio);
    let seconds = match (audio.seconds, &parsed) {
        (Some(seconds), _) => seconds,
        (None, Ok(file)) => file.properties().duration().as_secs_f64(),
        (None, Err(_)) => {
            let file =
                parse_tags_with_options(&source, &audio, ParseOptions::new().read_tags(false))?;
            file.properties().duration().as_secs_f64()
        }
    };
    if seconds <= 0.0 {
        return Err(AudioFileError::no_audio());
    }
    let found = parsed.as_ref().map_or_default(tags_by_priority);
    let mut tags = FileTags {
        duration: seconds.round().max(1.0) as u32,
        media_type: audio.media_type,
        size: source.size,
        has_picture: select_cover(&found).is_some(),
        is_damaged: parsed.is_err(),
        ..FileTags::default()
    };
    fields::fill_from_tags(&mut tags, &found);
    fields::fill_from_file_name(&mut tags, path);
    Ok(tags)
}

/// Checks whether a file begins like music, without reading its tags.
pub(crate) fn check_is_music(path: &Path) -> Result<(), AudioFileError> {
    format::detect_audio(&AudioFileReader::open(path)?, false).map(drop)
}

/// Reads the picture in the tags of a file.
pub(crate) fn read_embedded_cover(path: &Path) -> Option<Vec<u8>> {
    let source = AudioFileReader::open(path).ok()?;
    let parsed = parse_tags(&source, &format::detect_audio(&source, true).ok()?).ok()?;
    select_cover(&tags_by_priority(&parsed)).map(<[u8]>::to_vec)
}

fn parse_tags(source: &AudioFileReader, audio: &AudioInfo) -> Result<TaggedFile, AudioFileError> {
    // A picture that is too large for the parser is not needed.
    parse_tags_with_options(source, audio, ParseOptions::new()).or_else(|_| {
        parse_tags_with_options(source, audio, ParseOptions::new().read_cover_art(false))
    })
}

fn parse_tags_with_options(
    source: &AudioFileReader,
    audio: &AudioInfo,
    mut options: ParseOptions,
) -> Result<TaggedFile, AudioFileError> {
    trait ParserInput: Read + Seek {}
    impl<T: Read + Seek> ParserInput for T {}
    let mut input: Box<dyn ParserInput> = match &audio.tags {
        Some(bytes) => Box::new(Cursor::new(bytes)),
        None => Box::new(&source.file),
    };
    let has_no_id3 =
        matches!(audio.parser, FileType::Mp4 | FileType::Opus | FileType::Speex | FileType::Vorbis);
    if !has_no_id3 {
        input = Box::new(ChapterHidingReader::new(input));
    }
    let mut input = BufReader::new(input);
    input.rewind()?;
    // Odd dates, and other fields that djdns does not need, are left out.
    let options =
        options.parsing_mode(ParsingMode::Relaxed).read_properties(audio.seconds.is_none());
    match quiet::catch_panic_silently(|| {
        Probe::with_file_type(input, audio.parser).options(options).read()
    }) {
        Some(Ok(file)) => Ok(file),
        Some(Err(error)) => {
            Err(AudioFileError::Damaged(format!("{:#}", anyhow::Error::from(error))))
        }
        None => Err(AudioFileError::Damaged("its header is damaged".to_owned())),
    }
}

/// The tags of a file, the format's own tag first. ID3v1 is last, because it cuts texts at 30 bytes.
fn tags_by_priority(file: &TaggedFile) -> Vec<&Tag> {
    let mut tags: Vec<&Tag> = file.tags().iter().collect();
    tags.sort_compact_by_cached_key(|tag| {
        (tag.tag_type() != file.primary_tag_type(), tag.tag_type() == TagType::Id3v1)
    });
    tags
}

/// The front cover, or else the first picture that browsers show.
fn select_cover<'t>(tags: &[&'t Tag]) -> Option<&'t [u8]> {
    let pictures = tags.iter().copied().flat_map(Tag::pictures);
    let usable = pictures.filter(|picture| {
        detect_picture_type(picture.data()).is_some()
            && picture.data().len() <= CONTENT_PICTURE_BYTES_MAX
    });
    Some(usable.min_by_key(|picture| picture.pic_type() != PictureType::CoverFront)?.data())
}

/// Text in one line of at most 255 octets, composed (NFC), without characters that control a terminal or reverse the text
/// direction.
pub(crate) fn sanitize_text(text: &str) -> String {
    let text = text.chars().filter(|c| !is_bidi_control(*c) && *c != '\u{feff}').nfc();
    let text: String = text.map(|c| if c.is_control() { ' ' } else { c }).collect();
    let text = text.trim();
    text[..text.floor_char_boundary(255)].trim_end().to_owned()
}

/// The media type of a picture, by its first bytes.
pub(crate) fn detect_picture_type(bytes: &[u8]) -> Option<&'static str> {
    match bytes {
        [0xff, 0xd8, 0xff, ..] => Some("image/jpeg"),
        [0x89, b'P', b'N', b'G', ..] => Some("image/png"),
        [b'G', b'I', b'F', b'8', ..] => Some("image/gif"),
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => Some("image/webp"),
        _ => None,
    }
}

/// Reads the picture of an album from its folder. Says why one is not used.
pub(crate) fn read_folder_cover(folder: &Path, warn: &dyn Fn(String)) -> Option<Vec<u8>> {
    const COVER_FILE_STEMS: [&str; 4] = ["cover", "folder", "front", "album"];
    const COVER_EXTENSIONS: [&str; 7] = ["jpg", "jpeg", "png", "gif", "webp", "svg", "bmp"];
    let lower =
        |part: Option<&std::ffi::OsStr>| part.map(|part| part.to_string_lossy().to_lowercase());
    let rank = |path: &Path| {
        let ending = lower(path.extension())?;
        let name = lower(path.file_stem())?;
        COVER_EXTENSIONS
            .contains(&ending.as_str())
            .then(|| COVER_FILE_STEMS.iter().position(|known| *known == name))?
    };
    let files = folder.read_dir().ok()?.flatten().map(|entry| entry.path());
    let mut pictures: Vec<_> = files.filter_map(|path| Some((rank(&path)?, path))).collect();
    pictures.sort_compact();
    pictures.into_iter().find_map(|(_, path)| {
        let mut bytes = Vec::new();
        let most = CONTENT_PICTURE_BYTES_MAX as u64 + 1;
        File::open(&path).ok()?.take(most).read_to_end(&mut bytes).ok()?;
        let why = match detect_picture_type(&bytes) {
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
