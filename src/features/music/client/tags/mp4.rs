//! The playing time of MP4 files, whole or in fragments (ISO/IEC 14496-12).

use std::{io, ops::Range};

use lofty::file::FileType;

use super::{
    audio::{AudioFileError, AudioInfo},
    source::{AudioFileReader, read_big_endian, samples_to_seconds},
};
use crate::limits::MUSIC_TAGS_BYTES_MAX;

/// Boxes in a file or in another box that are looked at (choice: two for each second of three days).
const BOXES_MAX: usize = 500_000;

/// The offsets of a box's body.
type BoxBodyRange = Range<u64>;

/// The boxes in a file or in another box, with their types.
struct BoxList<'s> {
    source: &'s AudioFileReader,
    list: Vec<(u64, BoxBodyRange)>,
}

impl<'s> BoxList<'s> {
    fn from_range(
        source: &'s AudioFileReader,
        Range { start: mut at, end }: BoxBodyRange,
    ) -> io::Result<BoxList<'s>> {
        let mut list = Vec::new();
        while at + 8 <= end && list.len() < BOXES_MAX {
            let header = source.read_at(at, 16)?;
            let (header_length, length) = match read_big_endian(&header, 0, 4) {
                0 => (8, end - at),
                1 => (16, read_big_endian(&header, 8, 8)),
                length => (8, length),
            };
            let length = length.min(end - at);
            if length < header_length {
                break;
            }
            list.push((read_big_endian(&header, 4, 4), at + header_length..at + length));
            at += length;
        }
        Ok(BoxList { source, list })
    }

    fn body_ranges(&self, kind: &[u8; 4]) -> impl Iterator<Item = BoxBodyRange> {
        let kind = read_big_endian(kind, 0, 4);
        self.list.iter().filter(move |(other, _)| *other == kind).map(|(_, body)| body.clone())
    }

    /// The boxes in each box of a type.
    fn children_of_each(&self, kind: &[u8; 4]) -> impl Iterator<Item = io::Result<BoxList<'s>>> {
        self.body_ranges(kind).map(|body| BoxList::from_range(self.source, body))
    }

    /// The boxes in the first box of a type. None if there is no such box.
    fn children_of_first(&self, kind: &[u8; 4]) -> io::Result<BoxList<'s>> {
        BoxList::from_range(self.source, self.body_ranges(kind).next().unwrap_or_default())
    }

    fn read_body(&self, body: BoxBodyRange) -> io::Result<Vec<u8>> {
        self.source.read_at(body.start, (body.end - body.start).min(MUSIC_TAGS_BYTES_MAX))
    }

    /// The bytes of the first box of a type. Empty if there is no such box.
    fn read_first_body(&self, kind: &[u8; 4]) -> io::Result<Vec<u8>> {
        self.read_body(self.body_ranges(kind).next().unwrap_or_default())
    }
}

/// `start` is the offset of the first box.
pub(crate) fn read_audio_info(
    source: &AudioFileReader,
    start: u64,
) -> Result<AudioInfo, AudioFileError> {
    let file = BoxList::from_range(source, start..source.size)?;
    let movie = file.children_of_first(b"moov")?;
    if movie.list.is_empty() {
        // Pictures in the HEIF and AVIF formats are made of boxes too.
        let is_picture = file.body_ranges(b"meta").next().is_some();
        return Err(if is_picture { AudioFileError::NotMusic } else { AudioFileError::no_audio() });
    }
    for track in movie.children_of_each(b"trak") {
        let track = track?;
        let media = track.children_of_first(b"mdia")?;
        if media.read_first_body(b"hdlr")?.get(8..12) != Some(&b"soun"[..]) {
            continue;
        }
        let tables = media.children_of_first(b"minf")?.children_of_first(b"stbl")?;
        if matches!(tables.read_first_body(b"stsd")?.get(12..16), Some(b"drms" | b"enca" | b"aavd"))
        {
            let why = "it is copy-protected (DRM), so other people cannot play it";
            return Err(AudioFileError::Unsupported(why.to_owned()));
        }
        if file.body_ranges(b"mdat").all(|body| body.is_empty()) {
            return Err(AudioFileError::no_audio());
        }
        // Version 1 of a box has times of 64 bits.
        let behind_dates = |bytes: &[u8]| if bytes.first() == Some(&1) { 20 } else { 12 };
        let header = media.read_first_body(b"mdhd")?;
        let track_header = track.read_first_body(b"tkhd")?;
        let at = behind_dates(&header);
        let id = read_big_endian(&track_header, behind_dates(&track_header), 4);
        let table = tables.read_first_body(b"stts")?;
        let runs = table.get(8..).unwrap_or_default().as_chunks::<8>().0.iter();
        let listed = runs
            .map(|run| read_big_endian(run, 0, 4) * read_big_endian(run, 4, 4))
            .fold(0, u64::saturating_add);
        let ticks = match listed.saturating_add(sum_fragment_durations(&file, &movie, id)?) {
            0 => read_big_endian(&header, at + 4, if at == 20 { 8 } else { 4 }),
            ticks => ticks,
        };
        return Ok(AudioInfo::new(
            "audio/mp4",
            FileType::Mp4,
            samples_to_seconds(ticks, read_big_endian(&header, at, 4)),
        ));
    }
    match movie.body_ranges(b"trak").next() {
        Some(_) => Err(AudioFileError::Unsupported("it is a video without sound".to_owned())),
        None => Err(AudioFileError::no_audio()),
    }
}

/// The duration of a track's samples in all fragments (section 8.8).
fn sum_fragment_durations(file: &BoxList, movie: &BoxList, id: u64) -> io::Result<u64> {
    let extends = movie.children_of_first(b"mvex")?;
    let mut of_track = 0;
    let mut ticks = 0u64;
    for body in extends.body_ranges(b"trex") {
        let defaults = extends.read_body(body)?;
        if read_big_endian(&defaults, 4, 4) == id {
            of_track = read_big_endian(&defaults, 12, 4);
        }
    }
    for fragment in file.children_of_each(b"moof") {
        let fragment = fragment?;
        for part in fragment.children_of_each(b"traf") {
            let part = part?;
            let header = part.read_first_body(b"tfhd")?;
            if read_big_endian(&header, 4, 4) != id {
                continue;
            }
            // Each flag adds a field: an offset of 8 bytes, an index of 4, then the duration of a sample.
            let flags = read_big_endian(&header, 0, 4) as usize;
            let at = 8 + 8 * (flags & 1) + 2 * (flags & 2);
            let default = if flags & 8 != 0 { read_big_endian(&header, at, 4) } else { of_track };
            for body in part.body_ranges(b"trun") {
                ticks = ticks.saturating_add(sample_run_duration(&part.read_body(body)?, default));
            }
        }
    }
    Ok(ticks)
}

/// The duration of a run of samples. Each sample has its own duration, or all have the default.
fn sample_run_duration(run: &[u8], default: u64) -> u64 {
    let flags = read_big_endian(run, 0, 4);
    let count = read_big_endian(run, 4, 4);
    if flags & 0x100 == 0 {
        return count * default;
    }
    let fields = |mask: u64| 4 * (flags & mask).count_ones() as usize;
    let samples = run.get(8 + fields(0x5)..).unwrap_or_default().chunks_exact(fields(0xf00));
    samples.take(count as usize).map(|sample| read_big_endian(sample, 0, 4)).sum()
}
