//! The playing time of MP3 and AAC (ADTS) files, which are rows of frames without a header for the whole file.

use std::io;

use lofty::file::FileType;

use super::{
    audio::AudioInfo,
    source::{AudioFileReader, read_big_endian, samples_to_seconds},
};

/// Bytes before the first frame, or between frames, that are skipped (choice: a picture whose tag has a wrong length).
const JUNK_BYTES_MAX: u64 = 1 << 20;
/// Frames in a row that prove the format. Other data imitates one header once in 5,000 bytes.
const CONSECUTIVE_FRAMES_MIN: usize = 4;
/// Bytes that are read at a time (choice: [`CONSECUTIVE_FRAMES_MIN`] of the longest frames).
const WINDOW_BYTES: u64 = 32 * 1024;

/// Kilobits a second, by the index in the header: MPEG-1 layers I, II and III, MPEG-2 layer I, MPEG-2 layers II and III.
const BIT_RATES: [[u16; 14]; 5] = [
    [32, 64, 96, 128, 160, 192, 224, 256, 288, 320, 352, 384, 416, 448],
    [32, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320, 384],
    [32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320],
    [32, 48, 56, 64, 80, 96, 112, 128, 144, 160, 176, 192, 224, 256],
    [8, 16, 24, 32, 40, 48, 56, 64, 80, 96, 112, 128, 144, 160],
];
const AAC_SAMPLE_RATES: [u64; 13] = [
    96_000, 88_200, 64_000, 48_000, 44_100, 32_000, 24_000, 22_050, 16_000, 12_000, 11_025, 8000,
    7350,
];

#[derive(Clone, Copy)]
struct MpegFrameHeader {
    length: u64,
    samples: u64,
    sample_rate: u64,
    /// Bits a second. `None` for AAC.
    bit_rate: Option<u64>,
}

impl MpegFrameHeader {
    fn parse(bytes: &[u8]) -> Option<MpegFrameHeader> {
        let &[0xff, second @ 0xe0..=0xff, third, _, ..] = bytes else { return None };
        if second & 0xf6 == 0xf0 {
            let sample_rate = *AAC_SAMPLE_RATES.get(usize::from(third >> 2 & 0xf))?;
            let length = read_big_endian(bytes, 3, 3) >> 5 & 0x1fff;
            let samples = 1024 * (1 + (read_big_endian(bytes, 6, 1) & 3));
            return (length > 7).then_some(MpegFrameHeader {
                length,
                samples,
                sample_rate,
                bit_rate: None,
            });
        }
        // MPEG-2 has half the sample rates of MPEG-1, and MPEG-2.5 a quarter.
        let divisor = [Some(4), None, Some(2), Some(1)][usize::from(second >> 3 & 3)]?;
        let sample_rate = [44_100, 48_000, 32_000].get(usize::from(third >> 2 & 3))? / divisor;
        let (table, samples, slot) = match (4 - (second >> 1 & 3), divisor == 1) {
            (1, is_first) => (if is_first { 0 } else { 3 }, 384, 4),
            (2, is_first) => (if is_first { 1 } else { 4 }, 1152, 1),
            (3, true) => (2, 1152, 1),
            (3, false) => (4, 576, 1),
            _ => return None,
        };
        let bit_rate =
            1000 * u64::from(*BIT_RATES[table].get(usize::from(third >> 4).checked_sub(1)?)?);
        let length =
            (samples / 8 / slot * bit_rate / sample_rate + u64::from(third >> 1 & 1)) * slot;
        Some(MpegFrameHeader { length, samples, sample_rate, bit_rate: Some(bit_rate) })
    }
}

/// The frames with which these bytes begin. The last frame may be incomplete.
fn parse_frames(mut bytes: &[u8]) -> impl Iterator<Item = MpegFrameHeader> {
    let first = MpegFrameHeader::parse(bytes);
    std::iter::from_fn(move || {
        let frame = MpegFrameHeader::parse(bytes)?;
        bytes = bytes.get(frame.length as usize..).unwrap_or_default();
        (frame.sample_rate == first?.sample_rate).then_some(frame)
    })
}

/// Finds the next row of frames, behind at most so many other bytes. Returns its offset.
fn find_frame_sequence(
    source: &AudioFileReader,
    from: u64,
    junk_max: u64,
) -> io::Result<Option<u64>> {
    for at in (from..source.size.min(from + junk_max + 1)).step_by(WINDOW_BYTES as usize) {
        let bytes = source.read_at(at, 2 * WINDOW_BYTES)?;
        let is_row = |skipped: &u64| {
            let bytes = bytes.get(*skipped as usize..).unwrap_or_default();
            let row = parse_frames(bytes).take(CONSECUTIVE_FRAMES_MIN);
            let (count, length) =
                row.fold((0, 0), |(count, sum), frame| (count + 1, sum + frame.length));
            // A shorter row must reach the end of the file, or a tag there.
            let rest = bytes.get(length as usize..);
            let is_end = rest.is_some_and(|rest| {
                rest.is_empty() || rest.starts_with(b"TAG") || rest.starts_with(b"APETAGEX")
            });
            count == CONSECUTIVE_FRAMES_MIN
                || count > 0 && is_end
                || count > 1 && rest.is_none() && at + skipped == from
        };
        if let Some(skipped) = (0..WINDOW_BYTES.min(junk_max + 1)).find(is_row) {
            return Ok(Some(at + skipped));
        }
    }
    Ok(None)
}

/// `None` if no frames follow `start`.
pub(crate) fn read_audio_info(
    source: &AudioFileReader,
    start: u64,
    skips_junk: bool,
) -> io::Result<Option<AudioInfo>> {
    let Some(start) =
        find_frame_sequence(source, start, if skips_junk { JUNK_BYTES_MAX } else { 0 })?
    else {
        return Ok(None);
    };
    let head = source.read_at(start, 64)?;
    let Some(first) = MpegFrameHeader::parse(&head) else { return Ok(None) };
    let Some(bit_rate) = first.bit_rate else {
        return Ok(Some(AudioInfo::new(
            "audio/aac",
            FileType::Aac,
            sum_frame_seconds(source, start)?,
        )));
    };
    let announced = read_vbr_frame_count(&head)
        .map(|frames| samples_to_seconds(frames * first.samples, first.sample_rate));
    // A file that was cut, or joined from several, keeps the header of another length.
    let is_possible = |seconds: &f64| {
        (7000.0..500_000.0).contains(&((source.size - start) as f64 * 8.0 / seconds))
    };
    let seconds = match announced.filter(is_possible) {
        Some(seconds) => seconds,
        None if is_constant_bit_rate(source, start, bit_rate)? => {
            samples_to_seconds((source.size - start) * 8, bit_rate)
        }
        None => sum_frame_seconds(source, start)?,
    };
    Ok(Some(AudioInfo::new("audio/mpeg", FileType::Mpeg, seconds)))
}

/// The number of frames in a Xing or VBRI header, which encoders put into the first frame.
fn read_vbr_frame_count(frame: &[u8]) -> Option<u64> {
    let frames = (4..=38).find_map(|at| match frame.get(at..at + 4)? {
        b"Xing" | b"Info" if read_big_endian(frame, at + 4, 4) & 1 != 0 => {
            Some(read_big_endian(frame, at + 8, 4))
        }
        b"VBRI" => Some(read_big_endian(frame, at + 14, 4)),
        _ => None,
    });
    frames.filter(|frames| *frames > 0)
}

/// Whether frames at five places have this bit rate. The size of the file then gives its playing time without reading it all.
fn is_constant_bit_rate(source: &AudioFileReader, start: u64, bit_rate: u64) -> io::Result<bool> {
    let last = (source.size - start).saturating_sub(WINDOW_BYTES);
    for quarter in 0..=4 {
        let Some(at) = find_frame_sequence(source, start + last * quarter / 4, 4096)? else {
            return Ok(false);
        };
        if parse_frames(&source.read_at(at, WINDOW_BYTES)?)
            .any(|frame| frame.bit_rate != Some(bit_rate))
        {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Adds up the seconds of all frames.
fn sum_frame_seconds(source: &AudioFileReader, start: u64) -> io::Result<f64> {
    let mut next = Some(start);
    let mut sum = 0.0;
    while let Some(at) = next {
        let mut length = 0;
        for frame in parse_frames(&source.read_at(at, WINDOW_BYTES)?) {
            sum += samples_to_seconds(frame.samples, frame.sample_rate);
            length += frame.length;
        }
        next = if length > 0 {
            Some(at + length)
        } else {
            find_frame_sequence(source, at + 1, JUNK_BYTES_MAX)?
        };
    }
    Ok(sum)
}
