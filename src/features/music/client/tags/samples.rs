//! Builds small music files for tests and fuzzing. Their sound is not decodable.

use super::flac::crc8;

/// MPEG-1 layer III at 44.1 kHz: a frame of 26 ms for each index of a bit rate (9 is 128 kbit/s, 14 is 320).
pub(crate) fn build_mp3(bit_rates: &[u8]) -> Vec<u8> {
    let frame = |index: &u8| {
        let mut frame = vec![0xff, 0xfb, index << 4, 0x64];
        frame.resize(if *index == 9 { 417 } else { 1044 }, 0);
        frame
    };
    bit_rates.iter().flat_map(frame).collect()
}

pub(crate) fn encode_synchsafe(number: usize) -> [u8; 4] {
    [21, 14, 7, 0].map(|shift| (number >> shift & 0x7f) as u8)
}

/// An ID3v2.4 tag of text frames.
pub(crate) fn build_id3v2_tag(frames: &[(&str, &str)]) -> Vec<u8> {
    let frame = |(id, text): &(&str, &str)| {
        [id.as_bytes(), &encode_synchsafe(text.len() + 1), &[0, 0, 3], text.as_bytes()].concat()
    };
    let frames: Vec<u8> = frames.iter().flat_map(frame).collect();
    [&b"ID3\x04\0\0"[..], &encode_synchsafe(frames.len()), &frames].concat()
}

/// The start of a FLAC file at 8 kHz with frames of 4,096 samples: the marker with STREAMINFO, and the comments.
pub(crate) fn build_flac_blocks(samples: u32, comments: &[&str]) -> [Vec<u8>; 2] {
    let format = (8000 << 44 | 15 << 36 | u64::from(samples)).to_be_bytes();
    let info = [&b"fLaC\0\0\0\x22\x10\0\x10\0"[..], &[0; 6], &format, &[0; 16]].concat();
    let mut list = [[0; 4], (comments.len() as u32).to_le_bytes()].concat();
    for comment in comments {
        list.extend((comment.len() as u32).to_le_bytes());
        list.extend(comment.as_bytes());
    }
    [info, [&(0x84 << 24 | list.len() as u32).to_be_bytes()[..], &list].concat()]
}

/// A FLAC file that announces so many samples, and has so many frames.
pub(crate) fn build_flac(samples: u32, frames: u8, comments: &[&str]) -> Vec<u8> {
    let frame = |number| {
        let header = [0xff, 0xf8, 0xc4, 0x08, number];
        [&header[..], &[crc8(&header)], &[0; 5]].concat()
    };
    build_flac_blocks(samples, comments)
        .concat()
        .into_iter()
        .chain((0..frames).flat_map(frame))
        .collect()
}

/// A page of an Ogg stream with one short packet. Nothing looks at the checksum.
pub(crate) fn build_ogg_page(flags: u8, stream: u8, samples: u64, packet: &[u8]) -> Vec<u8> {
    let numbers = [stream, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, packet.len() as u8];
    [&b"OggS\0"[..], &[flags], &samples.to_le_bytes(), &numbers, packet].concat()
}

/// A WAV or RF64 file of 8,000 bytes a second, whose lengths are not filled in.
pub(crate) fn build_streamed_wave(magic: &[u8; 4], before: &[u8], bytes: usize) -> Vec<u8> {
    let format = b"fmt \x10\0\0\0\x01\0\x01\0\x40\x1f\0\0\x40\x1f\0\0\x01\0\x08\0";
    [&magic[..], &[0xff; 4], b"WAVE", before, format, b"data", &[0xff; 4], &vec![1; bytes]].concat()
}

/// A box of an MP4 file.
pub(crate) fn build_mp4_box(kind: &[u8; 4], parts: &[&[u8]]) -> Vec<u8> {
    let body = parts.concat();
    [&(body.len() as u32 + 8).to_be_bytes()[..], kind, &body].concat()
}

/// An MP4 file whose header has no samples. Its fragments last 2 + 3 + 4 seconds, each stated in another way.
pub(crate) fn build_fragmented_mp4(codec: &[u8; 4]) -> Vec<u8> {
    let numbers = |kind, numbers: &[u32]| {
        build_mp4_box(kind, &[&numbers.iter().flat_map(|n| n.to_be_bytes()).collect::<Vec<u8>>()])
    };
    let tables =
        build_mp4_box(b"stbl", &[&build_mp4_box(b"stsd", &[&[0; 8], &build_mp4_box(codec, &[])])]);
    let header = numbers(b"mdhd", &[0, 0, 0, 1000, 0]);
    let handler = build_mp4_box(b"hdlr", &[&[0; 8], b"soun"]);
    let media = build_mp4_box(b"mdia", &[&header, &handler, &build_mp4_box(b"minf", &[&tables])]);
    let track = build_mp4_box(b"trak", &[&numbers(b"tkhd", &[0, 0, 0, 1]), &media]);
    let defaults = build_mp4_box(b"mvex", &[&numbers(b"trex", &[0, 1, 1, 100])]);
    let fragment = |header: &[u32], run: &[u32]| {
        let part = build_mp4_box(b"traf", &[&numbers(b"tfhd", header), &numbers(b"trun", run)]);
        [build_mp4_box(b"moof", &[&part]), build_mp4_box(b"mdat", &[b"sound"])].concat()
    };
    [
        build_mp4_box(b"ftyp", &[b"M4A \0\0\0\0"]),
        build_mp4_box(b"moov", &[&track, &defaults]),
        fragment(&[0, 1], &[0, 20]),
        fragment(&[0xb, 1, 0, 0, 1, 300], &[0, 10]),
        fragment(&[0, 1], &[0x301, 2, 0, 1000, 7, 3000, 7]),
        fragment(&[0, 2], &[0, 500]),
    ]
    .concat()
}

/// An ID3v2.3 tag with a title, and chapters inside each other. `header` makes the size and the flags of a chapter.
pub(crate) fn build_nested_chapters(depth: usize, header: impl Fn(u32) -> [u8; 6]) -> Vec<u8> {
    let chapter = |level| {
        [&b"CHAP"[..], &header((depth - level) as u32 * 28 - 10), b"c\0", &[0; 16]].concat()
    };
    let mut frames = b"TIT2\0\0\0\x0c\0\0\0CHAPTER ONE".to_vec();
    frames.extend((0..depth).flat_map(chapter));
    [&b"ID3\x03\0\0"[..], &encode_synchsafe(frames.len()), &frames].concat()
}

/// The size of a frame, without flags.
pub(crate) fn build_plain_frame_header(size: u32) -> [u8; 6] {
    let [a, b, c, d] = size.to_be_bytes();
    [a, b, c, d, 0, 0]
}

pub(super) fn ogg_flac(stream: u8) -> Vec<u8> {
    let [info, comments] = build_flac_blocks(0, &["TITLE=In Ogg"]);
    let first = [&b"\x7fFLAC\x01\0\0\x01"[..], &info].concat();
    [
        build_ogg_page(2, stream, 0, &first),
        build_ogg_page(0, stream, 0, &comments),
        build_ogg_page(4, stream, 24_000, b"sound"),
    ]
    .concat()
}

pub(super) fn rf64() -> Vec<u8> {
    let lengths = [&b"ds64\x18\0\0\0"[..], &[0; 8], &16_000u64.to_le_bytes(), &[0; 8]].concat();
    let info = b"LIST\x12\0\0\0INFOINAM\x06\0\0\0Large\0";
    [build_streamed_wave(b"RF64", &lengths, 16_000), info.to_vec()].concat()
}

pub(super) fn aiff() -> Vec<u8> {
    let format = b"COMM\0\0\0\x12\0\x01\0\0\0\0\0\x08\x40\x0b\xfa\0\0\0\0\0\0\0";
    [&b"FORM\0\0\0\0AIFFNAME\0\0\0\x04Name"[..], format, b"SSND\0\0\0\0", &[0; 16_008]].concat()
}
