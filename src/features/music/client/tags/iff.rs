//! The playing time and the tags of WAV, RF64 (EBU Tech 3306) and AIFF files, which are all lists of chunks.

use std::io;

use lofty::file::FileType;

use super::{
    audio::{AudioFileError, AudioInfo},
    source::{AudioFileReader, read_big_endian, read_little_endian, samples_to_seconds},
};
use crate::limits::MUSIC_TAGS_BYTES_MAX;

/// Chunks that are looked at (choice: files have fewer than twenty).
const CHUNKS_MAX: usize = 1000;

/// The facts in the chunks of a file.
#[derive(Default)]
struct ChunkSummary {
    /// The start of the chunk that describes the samples.
    format: Vec<u8>,
    /// The number of samples in a WAV file that is compressed.
    samples: u64,
    sound_bytes: u64,
    /// The chunks with tags, whole.
    tags: Vec<u8>,
}

impl ChunkSummary {
    fn read(
        source: &AudioFileReader,
        start: u64,
        number: fn(&[u8], usize, usize) -> u64,
    ) -> io::Result<ChunkSummary> {
        let mut chunks = ChunkSummary::default();
        let mut at = start + 12;
        let mut long_length = None;
        let has_lengths = start + 8 + number(&source.read_at(start, 8)?, 4, 4) == source.size;
        for _ in 0..CHUNKS_MAX {
            let bytes = source.read_at(at, 8 + 32)?;
            let Some((header, body)) = bytes.split_at_checked(8) else { break };
            let mut length = number(header, 4, 4);
            let rest = source.size - at - 8;
            match &header[..4] {
                b"fmt " | b"COMM" if chunks.format.is_empty() => chunks.format = body.to_vec(),
                b"fact" => chunks.samples = number(body, 0, 4),
                b"ds64" => long_length = Some(number(body, 8, 8)),
                b"data" | b"SSND" if chunks.sound_bytes == 0 => {
                    if length == u64::from(u32::MAX) {
                        length = long_length.unwrap_or(0);
                    }
                    // A program that writes to a pipe cannot go back to fill in the lengths.
                    length = if length == 0 && !has_lengths { rest } else { length.min(rest) };
                    chunks.sound_bytes = length;
                }
                b"LIST" | b"ID3 " | b"id3 " | b"NAME" | b"AUTH"
                    if length <= rest
                        && chunks.tags.len() as u64 + length < MUSIC_TAGS_BYTES_MAX =>
                {
                    chunks.tags.extend(source.read_at(at, 8 + length)?);
                    chunks.tags.resize(chunks.tags.len().next_multiple_of(2), 0);
                }
                _ => {}
            }
            at += 8 + length.next_multiple_of(2);
        }
        Ok(chunks)
    }
}

/// `start` is the offset of `RIFF` or `RF64`.
pub(crate) fn read_wave_info(
    source: &AudioFileReader,
    start: u64,
) -> Result<AudioInfo, AudioFileError> {
    let ChunkSummary { format, samples, sound_bytes, tags } =
        ChunkSummary::read(source, start, read_little_endian)?;
    let is_compressed = ![1, 3, 0xfffe].contains(&read_little_endian(&format, 0, 2));
    let seconds =
        match is_compressed && sound_bytes > 0 && (1..u64::from(u32::MAX)).contains(&samples) {
            true => samples_to_seconds(samples, read_little_endian(&format, 4, 4)),
            false => samples_to_seconds(sound_bytes, read_little_endian(&format, 8, 4)),
        };
    let length = (tags.len() as u32 + 4).to_le_bytes();
    let tags = Some([&b"RIFF"[..], &length, b"WAVE", &tags].concat());
    Ok(AudioInfo { tags, ..AudioInfo::new("audio/wav", FileType::Wav, seconds) })
}

/// `start` is the offset of `FORM`.
pub(crate) fn read_aiff_info(
    source: &AudioFileReader,
    start: u64,
) -> Result<AudioInfo, AudioFileError> {
    let ChunkSummary { format, sound_bytes, tags, .. } =
        ChunkSummary::read(source, start, read_big_endian)?;
    // The sound chunk begins with two numbers.
    let sound_bytes = sound_bytes.saturating_sub(8);
    let frame_bytes = read_big_endian(&format, 0, 2) * read_big_endian(&format, 6, 2).div_ceil(8);
    let samples = match read_big_endian(&format, 2, 4) {
        _ if sound_bytes == 0 => 0,
        0 => sound_bytes.checked_div(frame_bytes).unwrap_or(0),
        packets if format.get(18..22) == Some(&b"ima4"[..]) => packets * 64,
        frames => frames,
    };
    // An 80-bit floating-point number.
    let rate = read_big_endian(&format, 10, 8) as f64
        * 2f64.powi(read_big_endian(&format, 8, 2) as i32 - 16_383 - 63);
    let length = (tags.len() as u32 + 4).to_be_bytes();
    let tags = Some([&b"FORM"[..], &length, b"AIFF", &tags].concat());
    Ok(AudioInfo {
        tags,
        ..AudioInfo::new("audio/aiff", FileType::Aiff, samples_to_seconds(samples, rate as u64))
    })
}
