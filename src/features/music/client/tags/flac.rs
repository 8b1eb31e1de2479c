//! The playing time of FLAC files (RFC 9639).

use lofty::file::FileType;

use super::{
    audio::{AudioFileError, AudioInfo},
    source::{AudioFileReader, read_big_endian, samples_to_seconds},
};

/// Bytes at the end of a file in which the last frame is searched (choice: a frame has about 10 KB).
const TAIL_BYTES: u64 = 1 << 20;
/// Blocks of metadata that are looked at (choice: files have fewer than fifty, but zeros read as endless empty blocks).
const BLOCKS_MAX: usize = 1000;

/// `start` is the offset of `fLaC`.
pub(crate) fn read_audio_info(
    source: &AudioFileReader,
    start: u64,
) -> Result<AudioInfo, AudioFileError> {
    let info = source.read_at(start + 8, 34)?;
    let mut frames = start + 4;
    for count in 0.. {
        if count == BLOCKS_MAX {
            return Err(AudioFileError::no_audio());
        }
        let header = source.read_at(frames, 4)?;
        // The start of a frame, where a block should be: the last block is not marked.
        if header.starts_with(&[0xff]) {
            break;
        }
        frames += 4 + read_big_endian(&header, 1, 3);
        if header.first().is_none_or(|kind| kind & 0x80 != 0) {
            break;
        }
    }
    if frames >= source.size {
        return Err(AudioFileError::no_audio());
    }
    let samples = match read_big_endian(&info, 13, 5) & 0xf_ffff_ffff {
        // The encoder wrote to a pipe, and could not go back to the header.
        0 => {
            let first = source.read_at(frames, 4)?;
            let tail =
                source.read_at(source.size.saturating_sub(TAIL_BYTES).max(frames), TAIL_BYTES)?;
            let end = |at| samples_through_frame(&tail[at..], &first, read_big_endian(&info, 2, 2));
            (0..tail.len()).rev().find_map(end).unwrap_or(0)
        }
        samples => samples,
    };
    Ok(AudioInfo::new(
        "audio/flac",
        FileType::Flac,
        samples_to_seconds(samples, sample_rate(&info)),
    ))
}

/// The sample rate in the body of a STREAMINFO block (section 8.2).
pub(crate) fn sample_rate(info: &[u8]) -> u64 {
    read_big_endian(info, 10, 3) >> 4
}

/// The samples up to the end of a frame (section 9.1). `None` unless `bytes` begin with a header like that of the first frame.
fn samples_through_frame(bytes: &[u8], first: &[u8], block_size: u64) -> Option<u64> {
    // The sync code, the sample rate and the bit depth.
    const CONSTANT_HEADER_MASK: u64 = 0xffff_0f0f;
    if bytes.first() != Some(&0xff)
        || read_big_endian(bytes, 0, 4) & CONSTANT_HEADER_MASK
            != read_big_endian(first, 0, 4) & CONSTANT_HEADER_MASK
    {
        return None;
    }
    // The number of the frame, or of its first sample, is coded like UTF-8.
    let lead = *bytes.get(4)?;
    let ones = lead.leading_ones() as usize;
    let mut at = 4 + ones.max(1);
    let more = bytes.get(5..at)?.iter();
    let number =
        more.fold(u64::from(lead) & 0x7f >> ones, |all, byte| all << 6 | u64::from(byte & 0x3f));
    let samples = match usize::from(bytes[2] >> 4) {
        0 => return None,
        1 => 192,
        code @ 2..=5 => 144 << code,
        code @ (6 | 7) => {
            let samples = read_big_endian(bytes, at, code - 5) + 1;
            at += code - 5;
            samples
        }
        code => 1 << code,
    };
    at += match bytes[2] & 0xf {
        12 => 1,
        13 | 14 => 2,
        _ => 0,
    };
    let counts_samples = bytes[1] & 1 == 1;
    let before = if counts_samples { number } else { number.saturating_mul(block_size) };
    (crc8(bytes.get(..=at)?) == 0).then_some(before.saturating_add(samples))
}

/// The checksum of a frame header. It is 0 for a header that ends with its right checksum.
pub(crate) fn crc8(bytes: &[u8]) -> u8 {
    static CRC: crc::Crc<u8> = crc::Crc::<u8>::new(&crc::CRC_8_SMBUS);
    CRC.checksum(bytes)
}
