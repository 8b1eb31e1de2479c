//! The codec and the playing time of Ogg files (RFC 3533), and the tags of FLAC in Ogg (RFC 9639 section 10.1).

use std::io;

use lofty::file::FileType;

use super::{
    audio::{AudioFileError, AudioInfo},
    flac,
    source::{AudioFileReader, read_little_endian, samples_to_seconds},
};
use crate::limits::MUSIC_TAGS_BYTES_MAX;

/// The longest header of a page.
const HEADER_BYTES_MAX: u64 = 27 + 255;
/// Bytes at the end of a file in which the last page is searched (choice: two of the longest pages).
const TAIL_BYTES: u64 = 128 * 1024;
/// A first page of sound that ends after more seconds comes from the middle of a broadcast (choice: pages last a second).
const FIRST_PAGE_SECONDS_MAX: u64 = 60;

/// Streams of a file that are looked at (choice: sound, an index, and lyrics in many languages).
const STREAMS_MAX: usize = 64;

struct OggPageHeader {
    is_first: bool,
    stream: u64,
    /// Samples up to the end of the page; 0 for headers, and for pages on which no packet ends.
    samples: u64,
    /// The lengths of the header and of the body.
    lengths: (u64, u64),
}

impl OggPageHeader {
    fn parse(bytes: &[u8]) -> Option<OggPageHeader> {
        let segments = bytes.strip_prefix(b"OggS\0").and(bytes.get(26))?;
        let segments = bytes.get(27..27 + usize::from(*segments))?;
        let body = segments.iter().copied().map(u64::from).sum();
        Some(OggPageHeader {
            is_first: bytes[5] & 2 != 0,
            stream: read_little_endian(bytes, 14, 4),
            samples: Some(read_little_endian(bytes, 6, 8))
                .filter(|samples| samples >> 63 == 0)
                .unwrap_or(0),
            lengths: (27 + segments.len() as u64, body),
        })
    }

    /// Reads the page at an offset, and moves the offset behind the page.
    fn read_next(source: &AudioFileReader, at: &mut u64) -> io::Result<Option<OggPageHeader>> {
        let page = OggPageHeader::parse(&source.read_at(*at, HEADER_BYTES_MAX)?);
        Ok(page.inspect(|page| *at += page.lengths.0 + page.lengths.1))
    }
}

/// The media type, the parser of the tags and the sample rate of a stream, by its first packet.
fn detect_codec(packet: &[u8]) -> Option<(&'static str, FileType, u64)> {
    let is = |magic: &[u8]| packet.starts_with(magic);
    if is(b"\x01vorbis") {
        Some(("audio/ogg", FileType::Vorbis, read_little_endian(packet, 12, 4)))
    } else if is(b"OpusHead") {
        Some(("audio/opus", FileType::Opus, 48_000))
    } else if is(b"Speex   ") {
        Some(("audio/x-speex", FileType::Speex, read_little_endian(packet, 36, 4)))
    } else if is(b"\x7fFLAC") {
        Some(("audio/ogg", FileType::Flac, flac::sample_rate(packet.get(17..)?)))
    } else {
        None
    }
}

/// `start` is the offset of the first page. Other streams, such as an index or lyrics, may be mixed with the sound.
pub(crate) fn read_audio_info(
    source: &AudioFileReader,
    start: u64,
) -> Result<AudioInfo, AudioFileError> {
    let mut at = start;
    let mut streams = Vec::new();
    let mut sound = None;
    while let Some(page) = OggPageHeader::read_next(source, &mut at)?.filter(|page| page.is_first)
        && streams.len() < STREAMS_MAX
    {
        let packet = source.read_at(at - page.lengths.1, page.lengths.1)?;
        if packet.starts_with(b"\x80theora") {
            return Err(AudioFileError::Unsupported("it is a video".to_owned()));
        }
        sound = sound.or_else(|| Some((page.stream, detect_codec(&packet)?)));
        streams.push(page.stream);
    }
    let Some((stream, (media_type, parser, rate))) = sound else {
        let is_cut = streams.is_empty() || at > source.size;
        return Err(if is_cut {
            AudioFileError::no_audio()
        } else {
            AudioFileError::unsupported_format("Ogg with an unknown codec")
        });
    };
    let mut at = start;
    let mut headers = Vec::new();
    let mut skipped = 0;
    while let Some(page) = OggPageHeader::read_next(source, &mut at)? {
        if page.stream != stream {
            continue;
        }
        if (headers.len() as u64) < MUSIC_TAGS_BYTES_MAX
            && (page.samples == 0 || parser != FileType::Flac)
        {
            let length = page.lengths.1 + if parser == FileType::Flac { 0 } else { page.lengths.0 };
            headers.extend(source.read_at(at - length, length)?);
        }
        if page.samples > 0 {
            skipped = if page.samples > FIRST_PAGE_SECONDS_MAX * rate { page.samples } else { 0 };
            break;
        }
    }
    if parser == FileType::Flac {
        // Behind nine bytes of their own, the header packets are the start of a FLAC file. A last block of padding ends it.
        headers = [headers.get(9..).unwrap_or_default(), &[0x81, 0, 0, 0]].concat();
    }
    let samples = count_samples(source, start, stream, &streams)?;
    let samples = Some(samples.saturating_sub(skipped)).filter(|left| *left > 0).unwrap_or(samples);
    Ok(AudioInfo {
        tags: Some(headers),
        ..AudioInfo::new(media_type, parser, samples_to_seconds(samples, rate))
    })
}

/// The samples of one of the `streams` with which a file begins, and of the streams that are chained behind them.
fn count_samples(
    source: &AudioFileReader,
    start: u64,
    stream: u64,
    streams: &[u64],
) -> io::Result<u64> {
    let tail = source.read_at(source.size.saturating_sub(TAIL_BYTES), TAIL_BYTES)?;
    let is_other = |page: &OggPageHeader| page.stream != stream && streams.contains(&page.stream);
    let mut pages = (0..tail.len()).rev().filter_map(|at| OggPageHeader::parse(&tail[at..]));
    if let Some(last) = pages.find(|page| page.samples > 0 && !is_other(page))
        && last.stream == stream
    {
        return Ok(last.samples);
    }
    let mut at = start;
    let mut earlier = 0u64;
    let mut current = 0;
    while let Some(page) = OggPageHeader::read_next(source, &mut at)? {
        if page.is_first {
            earlier = earlier.saturating_add(std::mem::take(&mut current));
        }
        if !is_other(&page) {
            current = current.max(page.samples);
        }
    }
    Ok(earlier.saturating_add(current))
}
