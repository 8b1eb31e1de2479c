//! The playing time of WavPack files whose header has none (WavPack 5 file format, section 2.0).

use std::io;

use lofty::file::FileType;

use super::{
    audio::AudioInfo,
    source::{AudioFileReader, read_little_endian, samples_to_seconds},
};

/// By the index in a block's flags. The last index means another rate.
const SAMPLE_RATES: [u64; 15] = [
    6000, 8000, 9600, 11_025, 12_000, 16_000, 22_050, 24_000, 32_000, 44_100, 48_000, 64_000,
    88_200, 96_000, 192_000,
];

/// `start` is the offset of the first block.
pub(crate) fn read_audio_info(source: &AudioFileReader, start: u64) -> io::Result<AudioInfo> {
    let mut audio =
        AudioInfo { seconds: None, ..AudioInfo::new("audio/x-wavpack", FileType::WavPack, 0.0) };
    let mut at = start;
    let mut header = source.read_at(start, 32)?;
    // An encoder that writes to a pipe leaves 0 or the largest number.
    if ![0, u64::from(u32::MAX)].contains(&read_little_endian(&header, 12, 4)) {
        return Ok(audio);
    }
    let mut sum = 0.0;
    while header.starts_with(b"wvpk") {
        let flags = read_little_endian(&header, 24, 4);
        // Further channels of the same samples follow in blocks without this flag.
        let is_initial = flags & 0x800 != 0;
        if let Some(rate) = SAMPLE_RATES.get((flags >> 23 & 0xf) as usize).filter(|_| is_initial) {
            sum += samples_to_seconds(read_little_endian(&header, 20, 4), *rate);
        }
        at += 8 + read_little_endian(&header, 4, 4).max(24);
        header = source.read_at(at, 32)?;
    }
    audio.seconds = Some(sum).filter(|sum| *sum > 0.0);
    Ok(audio)
}
