//! Recognises the format of a music file by its bytes, and measures its playing time.
//!
//! lofty parses the tags. Its own guess takes unknown formats for broken MP3, and it finds a playing time only in headers,
//! which streamed and fragmented files leave empty.

use lofty::file::FileType;

use super::{
    audio::{AudioFileError, AudioInfo},
    flac, iff, mp4, mpeg, ogg,
    source::{AudioFileReader, read_big_endian, read_little_endian},
    wavpack,
};

/// The first bytes of formats that players play and djdns does not read.
const UNSUPPORTED_SIGNATURES: [(&[u8], &str); 19] = [
    (b"\x30\x26\xb2\x75\x8e\x66\xcf\x11", "WMA"),
    (b"\x1a\x45\xdf\xa3", "Matroska or WebM"),
    (b"DSD ", "DSF"),
    (b"FRM8", "DSDIFF"),
    (b"TTA1", "True Audio"),
    (b"tBaK", "TAK"),
    (b"OFR ", "OptimFROG"),
    (b"ajkg", "Shorten"),
    (b"ADIF", "AAC in ADIF"),
    (b"caff", "Core Audio"),
    (b".snd", "Sun audio"),
    (b".RMF", "RealAudio"),
    (b"#!AMR", "AMR"),
    (b"riff\x2e\x91\xcf\x11", "Wave64"),
    (b"\x0b\x77", "AC-3"),
    (b"\x7f\xfe\x80\x01", "DTS"),
    (b"MThd", "MIDI"),
    (b"Extended Module:", "FastTracker module"),
    (b"IMPM", "Impulse Tracker module"),
];

/// Finds the sound in a file. With `skips_junk`, MP3 and AAC frames need not begin immediately.
pub(crate) fn detect_audio(
    source: &AudioFileReader,
    skips_junk: bool,
) -> Result<AudioInfo, AudioFileError> {
    let start = offset_after_id3(source)?;
    let head = source.read_at(start, 16)?;
    let by_lofty =
        |media_type, parser| Ok(AudioInfo { media_type, parser, seconds: None, tags: None });
    let word = |at: usize| head.get(at..at + 4).unwrap_or_default();
    match (word(0), word(4), word(8)) {
        (b"fLaC", ..) => flac::read_audio_info(source, start),
        (b"OggS", ..) => ogg::read_audio_info(source, start),
        (b"RIFF" | b"RF64" | b"BW64", _, b"WAVE") => iff::read_wave_info(source, start),
        (b"FORM", _, b"AIFF" | b"AIFC") => iff::read_aiff_info(source, start),
        (_, b"ftyp" | b"moov", _) => mp4::read_audio_info(source, start),
        (b"MAC ", ..) => by_lofty("audio/x-ape", FileType::Ape),
        (b"wvpk", ..) => Ok(wavpack::read_audio_info(source, start)?),
        (b"MPCK" | [b'M', b'P', b'+', _], ..) => by_lofty("audio/x-musepack", FileType::Mpc),
        _ if is_old_musepack(&head) => {
            Err(AudioFileError::unsupported_format("Musepack SV4 to SV6"))
        }
        _ => {
            if let Some((_, name)) =
                UNSUPPORTED_SIGNATURES.iter().find(|(magic, _)| head.starts_with(magic))
            {
                return Err(AudioFileError::unsupported_format(name));
            }
            match mpeg::read_audio_info(source, start, skips_junk || start > 0)? {
                Some(audio) => Ok(audio),
                None if start > 0 => Err(AudioFileError::no_audio()),
                None => Err(AudioFileError::NotMusic),
            }
        }
    }
}

/// Before version 7, Musepack has no signature. Its first word has a bit rate of 0 (variable), no intensity stereo, the version,
/// and a block size of 1.
fn is_old_musepack(head: &[u8]) -> bool {
    let word = read_little_endian(head, 0, 4);
    word >> 22 == 0 && (4..=6).contains(&((word >> 11) & 0x3ff)) && word & 0x3f == 1
}

/// The offset behind the ID3v2 tags, which taggers put before files of every format.
fn offset_after_id3(source: &AudioFileReader) -> std::io::Result<u64> {
    let mut at = 0;
    loop {
        let header = source.read_at(at, 10)?;
        if header.len() < 10 || !header.starts_with(b"ID3") {
            return Ok(at);
        }
        // Seven bits of each byte count.
        let length =
            (6..10).fold(0, |length, at| length << 7 | read_big_endian(&header, at, 1) & 0x7f);
        let has_footer = header[3] == 4 && header[5] & 0x10 != 0;
        at += length + if has_footer { 20 } else { 10 };
    }
}
