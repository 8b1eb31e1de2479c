//! Divides the files of a site into parts, so that a small change gives few new parts (W1).
//!
//! Each possible cut has a rank that depends only on what is next to it: a path, or some kilobytes of a large file. A range
//! that is too long for one part is cut at its highest rank, recursively. A change therefore moves no cut that is more than
//! one part away, and the same files give the same parts on every machine.

use std::{cmp::Reverse, ops::Range};

use djdns_api::features::sites::{SITE_INDEX_BYTES_MAX, SiteRefusal};
use djdns_base::id::Id;
use djdns_page::{codec, rdata::SiteRecord};

use super::{
    FORMAT_VERSION, Manifest, SiteIndexEntry, SitePart, is_large, large_file_hash,
    limits::SITE_PART_BYTES_MAX,
};

const PART_BYTES_MAX: u64 = SITE_PART_BYTES_MAX as u64;
/// Bytes of an index part that are reserved for the header of its array.
const ARRAY_HEADER_BYTES: u64 = 5;
/// A large file has a possible cut where this many bits of the rolling hash are zero (choice: every 4 KiB).
const CUT_BITS: u32 = 12;
/// The shortest distance between two possible cuts of a large file (choice: bounds their number).
const CUT_DISTANCE_MIN: u64 = 256;

/// A file that is to be published.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SourceFile {
    pub path: String,
    pub size: u64,
}

/// Appends a range of a file to a buffer. The error is a message for the user.
pub(crate) type ReadRangeFn<'a> =
    &'a mut dyn FnMut(&SourceFile, Range<u64>, &mut Vec<u8>) -> Result<(), String>;

/// A version of a site, without the bytes of its files.
#[derive(Debug)]
pub(crate) struct SiteLayout {
    pub record: SiteRecord,
    /// The encoded manifest.
    pub manifest: Vec<u8>,
    /// The parts of the index, then the parts of the data.
    pub parts: Vec<(SitePart, PartSource)>,
}

/// Where the bytes of a part come from.
#[derive(Debug)]
pub(crate) enum PartSource {
    Index(Vec<u8>),
    /// Ranges of files, by the files' positions in the list.
    Files(Vec<(usize, Range<u64>)>),
}

impl PartSource {
    /// Reads the bytes of the part.
    pub(crate) fn read(
        &self,
        files: &[SourceFile],
        read: ReadRangeFn<'_>,
    ) -> Result<Vec<u8>, String> {
        match self {
            PartSource::Index(bytes) => Ok(bytes.clone()),
            PartSource::Files(ranges) => {
                let mut bytes = Vec::new();
                for (file, range) in ranges {
                    read(&files[*file], range.clone(), &mut bytes)?;
                }
                Ok(bytes)
            }
        }
    }
}

impl SiteLayout {
    /// Reads and hashes files, which are sorted by path. Large files are read twice.
    pub(crate) fn from_files(
        files: &[SourceFile],
        read: ReadRangeFn<'_>,
    ) -> Result<SiteLayout, String> {
        let entry = |file: &SourceFile| SiteIndexEntry {
            path: file.path.clone(),
            size: file.size,
            hash: Id::hash(&[]),
        };
        let mut builder = SiteLayoutBuilder {
            files,
            entries: files.iter().map(entry).collect(),
            data: Vec::new(),
        };
        let filled: Vec<usize> = (0..files.len()).filter(|at| files[*at].size > 0).collect();
        let is_small = |at: &usize| !is_large(files[*at].size);
        for run in filled.chunk_by(|index, next| is_small(index) && is_small(next)) {
            match run {
                [large] if !is_small(large) => builder.add_large_file(*large, read)?,
                small => builder.add_small_files(small, read)?,
            }
        }
        builder.finish().map_err(|refusal| format!("the site cannot be published: {refusal}"))
    }

    /// The paths and hashes of the files, sorted by path.
    pub(crate) fn file_hashes(&self) -> Vec<(String, Id)> {
        let mut hashes = Vec::new();
        for (_, source) in &self.parts {
            let PartSource::Index(bytes) = source else { break };
            let entries: Vec<SiteIndexEntry> =
                codec::decode(bytes, SITE_PART_BYTES_MAX).unwrap_or_default();
            hashes.extend(entries.into_iter().map(|entry| (entry.path, entry.hash)));
        }
        hashes
    }
}

struct SiteLayoutBuilder<'a> {
    files: &'a [SourceFile],
    entries: Vec<SiteIndexEntry>,
    data: Vec<(SitePart, PartSource)>,
}

impl SiteLayoutBuilder<'_> {
    /// Adds small files that follow each other. They share parts.
    fn add_small_files(&mut self, run: &[usize], read: ReadRangeFn<'_>) -> Result<(), String> {
        let files = self.files;
        let items = run.iter().map(|at| (files[*at].size, files[*at].path.as_str()));
        for group in group_by_size(items, PART_BYTES_MAX) {
            let ranges = run[group.clone()].iter().map(|at| (*at, 0..files[*at].size));
            let bytes = self.add_part(ranges.collect(), read)?;
            let mut rest = &bytes[..];
            for at in &run[group] {
                let (file, after) =
                    rest.split_at_checked(files[*at].size as usize).unwrap_or_default();
                self.entries[*at].hash = Id::hash(&[file]);
                rest = after;
            }
        }
        Ok(())
    }

    fn add_large_file(&mut self, at: usize, read: ReadRangeFn<'_>) -> Result<(), String> {
        let files = self.files;
        let file = &files[at];
        let mut finder = CutFinder::default();
        let mut bytes = Vec::new();
        for start in (0..file.size).step_by(SITE_PART_BYTES_MAX) {
            bytes.clear();
            read(file, start..file.size.min(start + PART_BYTES_MAX), &mut bytes)?;
            finder.update(&bytes);
        }
        finder.cuts.retain(|cut| cut.at < file.size);
        let first = self.data.len();
        for range in split_at_cut_points(&finder.cuts, file.size, PART_BYTES_MAX) {
            self.add_part(vec![(at, range)], read)?;
        }
        let parts: Vec<SitePart> = self.data[first..].iter().map(|(part, _)| *part).collect();
        self.entries[at].hash = large_file_hash(&parts);
        Ok(())
    }

    /// Adds a data part, and returns its bytes.
    fn add_part(
        &mut self,
        ranges: Vec<(usize, Range<u64>)>,
        read: ReadRangeFn<'_>,
    ) -> Result<Vec<u8>, String> {
        let source = PartSource::Files(ranges);
        let bytes = source.read(self.files, read)?;
        self.data.extend(SitePart::from_bytes(&bytes).map(|part| (part, source)));
        Ok(bytes)
    }

    fn finish(self) -> Result<SiteLayout, SiteRefusal> {
        let SiteLayoutBuilder { files, entries, data } = self;
        let items = entries.iter().map(|entry| (codec::encode(entry).len() as u64, &*entry.path));
        let mut parts = Vec::new();
        for group in group_by_size(items, PART_BYTES_MAX - ARRAY_HEADER_BYTES) {
            let bytes = codec::encode(&entries[group]);
            parts.extend(SitePart::from_bytes(&bytes).map(|part| (part, PartSource::Index(bytes))));
        }
        let list = |parts: &[(SitePart, PartSource)]| parts.iter().map(|(part, _)| *part).collect();
        let manifest = Manifest { format: FORMAT_VERSION, index: list(&parts), data: list(&data) };
        if super::total_bytes(&manifest.index) > SITE_INDEX_BYTES_MAX as u64 {
            return Err(SiteRefusal::IndexTooLarge);
        }
        let manifest = codec::encode(&manifest);
        let SitePart { root, size } =
            SitePart::from_bytes(&manifest).ok_or(SiteRefusal::TooLarge)?;
        let bytes = files.iter().map(|file| file.size).sum();
        let record = SiteRecord { root, manifest_bytes: size, files: files.len() as u32, bytes };
        parts.extend(data);
        Ok(SiteLayout { record, manifest, parts })
    }
}

/// A place where a cut is possible.
#[derive(Clone, Copy, Debug)]
struct CutPoint {
    at: u64,
    rank: u64,
}

/// Divides `0..length` into ranges of at most `max` bytes. `cuts` are sorted, and lie inside the range.
fn split_at_cut_points(cuts: &[CutPoint], length: u64, max: u64) -> Vec<Range<u64>> {
    let mut ranges = Vec::new();
    let mut open = vec![(0..length, cuts)];
    while let Some((range, cuts)) = open.pop() {
        let middle = range.start.midpoint(range.end);
        // Ranks are equal only where the data repeats.
        let best = (range.end - range.start > max).then(|| {
            (0..cuts.len()).max_by_key(|n| (cuts[*n].rank, Reverse(cuts[*n].at.abs_diff(middle))))
        });
        match best.flatten() {
            Some(best) => {
                open.push((cuts[best].at..range.end, &cuts[best + 1..]));
                open.push((range.start..cuts[best].at, &cuts[..best]));
            }
            None => {
                let starts = range.clone().step_by(max as usize);
                ranges.extend(starts.map(|start| start..range.end.min(start + max)));
            }
        }
    }
    ranges
}

/// Divides items into groups of at most `max` bytes. Each item has a path, and a size from 1 to `max`.
fn group_by_size<'a>(items: impl Iterator<Item = (u64, &'a str)>, max: u64) -> Vec<Range<usize>> {
    let mut starts = Vec::new();
    let mut length = 0;
    for (size, path) in items {
        let hash = Id::hash(&[path.as_bytes()]);
        let rank = hash.as_bytes().first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes));
        starts.push(CutPoint { at: length, rank });
        length += size;
    }
    let item_at = |at: u64| starts.partition_point(|start| start.at < at);
    let ranges = split_at_cut_points(starts.get(1..).unwrap_or_default(), length, max);
    ranges.into_iter().map(|range| item_at(range.start)..item_at(range.end)).collect()
}

/// Finds the possible cuts of a large file with a rolling hash of 64 bytes.
#[derive(Default)]
struct CutFinder {
    cuts: Vec<CutPoint>,
    position: u64,
    /// The last place where the rolling hash allowed a cut.
    last: u64,
    rolling: u64,
    /// A hash of the bytes since `last`: the rank of the next cut.
    rank: u64,
}

/// A pseudo-random number for each byte value.
static BYTE_HASHES: [u64; 256] = {
    let mut table = [0; 256];
    let mut n = 0;
    let mut state = 1_u64;
    while n < table.len() {
        state = (state ^ state >> 29).wrapping_mul(HASH_MULTIPLIER).wrapping_add(1);
        table[n] = state ^ state >> 32;
        n += 1;
    }
    table
};

/// An odd multiplier that mixes bits: 2^64 divided by the golden ratio.
const HASH_MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;

impl CutFinder {
    fn update(&mut self, bytes: &[u8]) {
        let mut position = self.position;
        let mut rolling = self.rolling;
        let mut rank = self.rank;
        for byte in bytes {
            let hash = BYTE_HASHES[*byte as usize];
            position += 1;
            rolling = (rolling << 1).wrapping_add(hash);
            rank = (rank ^ hash).wrapping_mul(HASH_MULTIPLIER);
            if rolling >> (u64::BITS - CUT_BITS) == 0 && position - self.last >= CUT_DISTANCE_MIN {
                // A repeating pattern gives one cut.
                if self.cuts.last().is_none_or(|cut| cut.rank != rank) {
                    self.cuts.push(CutPoint { at: position, rank });
                }
                (self.last, rank) = (position, 0);
            }
        }
        (self.position, self.rolling, self.rank) = (position, rolling, rank);
    }
}
