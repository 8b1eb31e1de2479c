//! The playing time of MP4 files, whole or in fragments (ISO/IEC 14496-12).

use std::{io, ops::Range};

use lofty::file::FileType;

use super::{
    audio::{Audio, Refusal},
    source::{Source, big, seconds},
};
use crate::features::music::limits::MUSIC_TAGS_BYTES_MAX;

/// Boxes in a file or in another box that are looked at (choice: two for each second of three days).
const BOXES_MAX: usize = 500_000;

/// The offsets of a box's body.
type Body = Range<u64>;

/// The boxes in a file or in another box, with their types.
struct Boxes<'s> {
    source: &'s Source,
    list: Vec<(u64, Body)>,
}

impl<'s> Boxes<'s> {
    fn of(source: &'s Source, Range { start: mut at, end }: Body) -> io::Result<Boxes<'s>> {
        let mut list = Vec::new();
        while at + 8 <= end && list.len() < BOXES_MAX {
            let header = source.read(at, 16)?;
            let (header_length, length) = match big(&header, 0, 4) {
                0 => (8, end - at),
                1 => (16, big(&header, 8, 8)),
                length => (8, length),
            };
            let length = length.min(end - at);
            if length < header_length {
                break;
            }
            list.push((big(&header, 4, 4), at + header_length..at + length));
            at += length;
        }
        Ok(Boxes { source, list })
    }

    fn bodies(&self, kind: &[u8; 4]) -> impl Iterator<Item = Body> {
        let kind = big(kind, 0, 4);
        self.list.iter().filter(move |(other, _)| *other == kind).map(|(_, body)| body.clone())
    }

    /// The boxes in each box of a type.
    fn each(&self, kind: &[u8; 4]) -> impl Iterator<Item = io::Result<Boxes<'s>>> {
        self.bodies(kind).map(|body| Boxes::of(self.source, body))
    }

    /// The boxes in the first box of a type. None if there is no such box.
    fn first(&self, kind: &[u8; 4]) -> io::Result<Boxes<'s>> {
        Boxes::of(self.source, self.bodies(kind).next().unwrap_or_default())
    }

    fn read(&self, body: Body) -> io::Result<Vec<u8>> {
        self.source.read(body.start, (body.end - body.start).min(MUSIC_TAGS_BYTES_MAX))
    }

    /// The bytes of the first box of a type. Empty if there is no such box.
    fn bytes(&self, kind: &[u8; 4]) -> io::Result<Vec<u8>> {
        self.read(self.bodies(kind).next().unwrap_or_default())
    }
}

/// `start` is the offset of the first box.
pub(crate) fn measure(source: &Source, start: u64) -> Result<Audio, Refusal> {
    let file = Boxes::of(source, start..source.size)?;
    let movie = file.first(b"moov")?;
    if movie.list.is_empty() {
        // Pictures in the HEIF and AVIF formats are made of boxes too.
        let is_picture = file.bodies(b"meta").next().is_some();
        return Err(if is_picture { Refusal::NotMusic } else { Refusal::no_audio() });
    }
    for track in movie.each(b"trak") {
        let track = track?;
        let media = track.first(b"mdia")?;
        if media.bytes(b"hdlr")?.get(8..12) != Some(&b"soun"[..]) {
            continue;
        }
        let tables = media.first(b"minf")?.first(b"stbl")?;
        if matches!(tables.bytes(b"stsd")?.get(12..16), Some(b"drms" | b"enca" | b"aavd")) {
            let why = "it is copy-protected (DRM), so other people cannot play it";
            return Err(Refusal::Unsupported(why.to_owned()));
        }
        if file.bodies(b"mdat").all(|body| body.is_empty()) {
            return Err(Refusal::no_audio());
        }
        // Version 1 of a box has times of 64 bits.
        let behind_dates = |bytes: &[u8]| if bytes.first() == Some(&1) { 20 } else { 12 };
        let header = media.bytes(b"mdhd")?;
        let track_header = track.bytes(b"tkhd")?;
        let at = behind_dates(&header);
        let id = big(&track_header, behind_dates(&track_header), 4);
        let table = tables.bytes(b"stts")?;
        let runs = table.get(8..).unwrap_or_default().as_chunks::<8>().0.iter();
        let listed = runs.map(|run| big(run, 0, 4) * big(run, 4, 4)).fold(0, u64::saturating_add);
        let ticks = match listed.saturating_add(in_fragments(&file, &movie, id)?) {
            0 => big(&header, at + 4, if at == 20 { 8 } else { 4 }),
            ticks => ticks,
        };
        return Ok(Audio::new("audio/mp4", FileType::Mp4, seconds(ticks, big(&header, at, 4))));
    }
    match movie.bodies(b"trak").next() {
        Some(_) => Err(Refusal::Unsupported("it is a video without sound".to_owned())),
        None => Err(Refusal::no_audio()),
    }
}

/// The duration of a track's samples in all fragments (section 8.8).
fn in_fragments(file: &Boxes, movie: &Boxes, id: u64) -> io::Result<u64> {
    let extends = movie.first(b"mvex")?;
    let mut of_track = 0;
    let mut ticks = 0u64;
    for body in extends.bodies(b"trex") {
        let defaults = extends.read(body)?;
        if big(&defaults, 4, 4) == id {
            of_track = big(&defaults, 12, 4);
        }
    }
    for fragment in file.each(b"moof") {
        let fragment = fragment?;
        for part in fragment.each(b"traf") {
            let part = part?;
            let header = part.bytes(b"tfhd")?;
            if big(&header, 4, 4) != id {
                continue;
            }
            // Each flag adds a field: an offset of 8 bytes, an index of 4, then the duration of a sample.
            let flags = big(&header, 0, 4) as usize;
            let at = 8 + 8 * (flags & 1) + 2 * (flags & 2);
            let default = if flags & 8 != 0 { big(&header, at, 4) } else { of_track };
            for body in part.bodies(b"trun") {
                ticks = ticks.saturating_add(in_run(&part.read(body)?, default));
            }
        }
    }
    Ok(ticks)
}

/// The duration of a run of samples. Each sample has its own duration, or all have the default.
fn in_run(run: &[u8], default: u64) -> u64 {
    let flags = big(run, 0, 4);
    let count = big(run, 4, 4);
    if flags & 0x100 == 0 {
        return count * default;
    }
    let fields = |mask: u64| 4 * (flags & mask).count_ones() as usize;
    let samples = run.get(8 + fields(0x5)..).unwrap_or_default().chunks_exact(fields(0xf00));
    samples.take(count as usize).map(|sample| big(sample, 0, 4)).sum()
}
