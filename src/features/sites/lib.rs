//! Web sites that pages list: their format, publishing, versions, and the fetching of their parts (W1).
//!
//! It does not serve a browser, which is the gateway's job.
//!
//! This file has the format of a site, and the index of its files (W1).
//!
//! ```text
//! SITE record ─> manifest ─┬─> index parts   path, size and hash of each file, sorted by path
//!                          └─> data parts    the bytes of all files, in the same order
//! ```
//! Each part is named by its hash, so versions share the parts that did not change. [`layout`] chooses the parts,
//! [`changes`] compares two versions, and [`retention`] decides which versions a node keeps. [`rules`] chooses the file for a
//! request, and [`findings`] checks a site for its publisher.

#![warn(clippy::unwrap_used, unreachable_pub)]

mod api;
mod audience;
pub mod built_in;
pub mod calls;
mod changes;
mod charset;
mod cli;
pub mod client;
pub mod compression;
pub mod console;
pub mod daemon;
mod file_names;
pub mod findings;
pub mod fuzz;
pub mod handlers;
mod hooks;
mod hosts;
mod layout;
pub mod limits;
pub mod media_types;
pub mod node;
pub mod paths;
mod peers;
mod references;
pub mod representation;
mod retention;
pub mod rules;
mod store;
mod testing;
#[cfg(test)]
mod tests;
mod text;
mod zip;

use std::{borrow::Cow, collections::HashMap, ops::Range};

use djdns_api::features::sites::{
    PathRefusal, SITE_BYTES_MAX, SITE_FILES_MAX, SITE_INDEX_BYTES_MAX, SITE_PATH_BYTES_MAX,
    SiteRefusal,
};
use djdns_base::id::Id;
use djdns_content::tree::single_piece_root;
use djdns_page::{codec, rdata::SiteRecord};
use serde::{Deserialize, Serialize};

pub use self::hooks::FEATURE;
use crate::limits::{SITE_MANIFEST_BYTES_MAX, SITE_PART_BYTES_MAX};

/// The version of the format.
const FORMAT_VERSION: u8 = 1;
/// The only hidden folder that a site may have, at its top (RFC 8615).
const WELL_KNOWN: &str = ".well-known";

/// A content of one piece (C1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct SitePart {
    pub root: Id,
    pub size: u32,
}

impl SitePart {
    /// The part with these bytes. `None` if there are no bytes, or more than a piece has.
    pub fn from_bytes(bytes: &[u8]) -> Option<SitePart> {
        let fits = (1..=SITE_MANIFEST_BYTES_MAX).contains(&bytes.len());
        fits.then(|| SitePart { root: single_piece_root(bytes), size: bytes.len() as u32 })
    }

    /// The manifest of a version.
    pub fn for_manifest(record: &SiteRecord) -> Result<SitePart, SiteRefusal> {
        if record.files as usize > SITE_FILES_MAX || record.bytes > SITE_BYTES_MAX {
            return Err(SiteRefusal::TooLarge);
        }
        let fits = (1..=SITE_MANIFEST_BYTES_MAX).contains(&(record.manifest_bytes as usize));
        let part = SitePart { root: record.root, size: record.manifest_bytes };
        fits.then_some(part).ok_or(SiteRefusal::Manifest)
    }

    /// Whether these are the bytes of this part.
    pub(crate) fn matches_bytes(&self, bytes: &[u8]) -> bool {
        SitePart::from_bytes(bytes) == Some(*self)
    }
}

/// The parts of a version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Manifest {
    format: u8,
    pub index: Vec<SitePart>,
    pub data: Vec<SitePart>,
}

impl Manifest {
    /// Reads the manifest of a version from verified bytes.
    pub(crate) fn decode_and_check(
        record: &SiteRecord,
        bytes: &[u8],
    ) -> Result<Manifest, SiteRefusal> {
        let manifest: Manifest =
            codec::decode(bytes, SITE_MANIFEST_BYTES_MAX).map_err(|_| SiteRefusal::Manifest)?;
        let fits = |part: &SitePart| (1..=SITE_PART_BYTES_MAX).contains(&(part.size as usize));
        if manifest.format != FORMAT_VERSION || !manifest.parts().all(fits) {
            return Err(SiteRefusal::Manifest);
        }
        if total_bytes(&manifest.index) > SITE_INDEX_BYTES_MAX as u64 {
            return Err(SiteRefusal::IndexTooLarge);
        }
        (total_bytes(&manifest.data) == record.bytes).then_some(manifest).ok_or(SiteRefusal::Totals)
    }

    /// The parts of the index, then the parts of the data.
    pub(crate) fn parts(&self) -> impl Iterator<Item = &SitePart> {
        self.index.iter().chain(&self.data)
    }
}

fn total_bytes(parts: &[SitePart]) -> u64 {
    parts.iter().map(|part| u64::from(part.size)).sum()
}

/// A file as an index part lists it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct SiteIndexEntry {
    path: String,
    size: u64,
    hash: Id,
}

/// A file of a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct SiteFile {
    pub size: u64,
    /// Differs whenever the bytes differ: the SHA-256 of a small file, or a hash of a large file's parts.
    pub hash: Id,
    /// Where the file begins in the data.
    start: u64,
}

impl SiteFile {
    /// Whether the file has parts of its own. A small file lies within one part.
    pub fn is_large(&self) -> bool {
        is_large(self.size)
    }
}

fn is_large(size: u64) -> bool {
    size > SITE_PART_BYTES_MAX as u64
}

/// The hash of a large file. It can be checked without the file's bytes.
fn large_file_hash(parts: &[SitePart]) -> Id {
    Id::hash(&[b"djdns/1/site-file/", &codec::encode(parts)])
}

/// The files of a version, checked against its record and its manifest.
#[derive(Debug, Default)]
pub struct SiteIndex {
    /// Sorted by path.
    files: Vec<(Box<str>, SiteFile)>,
    /// The files whose paths are not in the composed form, by that form.
    decomposed: HashMap<String, SiteFile>,
    has_precompressed: bool,
    data: Vec<SitePart>,
    /// Where each data part begins, and where the last part ends.
    starts: Vec<u64>,
}

impl SiteIndex {
    /// Reads an index from the verified bytes of its parts.
    pub(crate) fn decode_and_check(
        record: &SiteRecord,
        manifest: &Manifest,
        parts: &[&[u8]],
    ) -> Result<SiteIndex, SiteRefusal> {
        let mut starts = vec![0];
        for part in &manifest.data {
            starts.push(starts[starts.len() - 1] + u64::from(part.size));
        }
        let mut index = SiteIndex { data: manifest.data.clone(), starts, ..SiteIndex::default() };
        let mut start = 0;
        for bytes in parts {
            let entries: Vec<SiteIndexEntry> =
                codec::decode(bytes, SITE_PART_BYTES_MAX).map_err(|_| SiteRefusal::Index)?;
            for SiteIndexEntry { path, size, hash } in entries {
                if size > record.bytes - start || index.files.len() == record.files as usize {
                    return Err(SiteRefusal::Totals);
                }
                let is_in_order = index.files.last().is_none_or(|(last, _)| **last < *path);
                let order = if is_in_order { Ok(()) } else { Err(PathRefusal::Order) };
                check_path(&path).and(order).map_err(|why| invalid_path_error(&path, why))?;
                let file = SiteFile { size, hash, start };
                index.check_file(&file)?;
                if let Cow::Owned(composed) = paths::normalize_nfc(&path) {
                    index.decomposed.entry(composed).or_insert(file);
                }
                index.has_precompressed |= paths::split_precompressed_path(&path).is_some();
                index.files.push((path.into(), file));
                start += size;
            }
        }
        if start != record.bytes || index.files.len() != record.files as usize {
            return Err(SiteRefusal::Totals);
        }
        match index.files.iter().find(|(path, _)| index.is_folder(path)) {
            Some((path, _)) => Err(invalid_path_error(path, PathRefusal::FileAndFolder)),
            None => Ok(index),
        }
    }

    /// Checks where a file lies in the data, and its hash as far as that is possible without its bytes.
    fn check_file(&self, file: &SiteFile) -> Result<(), SiteRefusal> {
        let end = file.start + file.size;
        let is_right = if file.is_large() {
            match (self.starts.binary_search(&file.start), self.starts.binary_search(&end)) {
                (Ok(first), Ok(after)) => large_file_hash(&self.data[first..after]) == file.hash,
                _ => false,
            }
        } else {
            match self.locate_offset(file, 0) {
                Some((_, range)) => range.len() as u64 == file.size,
                None => file.size == 0 && file.hash == Id::hash(&[]),
            }
        };
        is_right.then_some(()).ok_or(SiteRefusal::File)
    }

    /// The file at a path such as `css/site.css`: decoded, without a leading slash, and in its exact case.
    pub fn find(&self, path: &str) -> Option<SiteFile> {
        let at = self.files.binary_search_by(|(other, _)| (**other).cmp(path)).ok()?;
        Some(self.files[at].1)
    }

    /// The same, but an accent may be one character or two, in the path and in the file's name.
    pub fn find_in_any_unicode_form(&self, path: &str) -> Option<SiteFile> {
        self.find(path).or_else(|| {
            let composed = paths::normalize_nfc(path);
            let differs = matches!(composed, Cow::Owned(_));
            let found = differs.then(|| self.find(&composed)).flatten();
            found.or_else(|| self.decomposed.get(&*composed).copied())
        })
    }

    /// Whether any file is the compressed form of another path, as `app.js.gz` is.
    pub fn has_precompressed(&self) -> bool {
        self.has_precompressed
    }

    /// Whether files lie below a path, which has no leading or trailing slash.
    pub(crate) fn is_folder(&self, path: &str) -> bool {
        let prefix = format!("{path}/");
        let at = self.files.partition_point(|(other, _)| **other < *prefix);
        self.files.get(at).is_some_and(|(other, _)| other.starts_with(&prefix))
    }

    /// All files, sorted by path.
    pub fn files(&self) -> impl Iterator<Item = (&str, &SiteFile)> {
        self.files.iter().map(|(path, file)| (&**path, file))
    }

    /// The part that holds a file's byte at `offset`, and the range of the part from there that belongs to the file.
    /// `None` at the end of the file.
    pub fn locate_offset(&self, file: &SiteFile, offset: u64) -> Option<(SitePart, Range<usize>)> {
        let rest = file.size.checked_sub(offset).filter(|rest| *rest > 0)?;
        let position = file.start + offset;
        let at = self.starts.partition_point(|start| *start <= position) - 1;
        let part = *self.data.get(at)?;
        let from = position - self.starts[at];
        Some((part, from as usize..(from + rest).min(part.size.into()) as usize))
    }

    /// The parts of a large file. A small file has none of its own.
    pub(crate) fn own_parts(&self, file: &SiteFile) -> &[SitePart] {
        if !file.is_large() {
            return &[];
        }
        let position = |offset: u64| self.starts.partition_point(|start| *start < offset);
        &self.data[position(file.start)..position(file.start + file.size)]
    }

    /// About how many bytes of memory the index takes.
    pub fn memory_bytes(&self) -> usize {
        let paths: usize = self.files.iter().map(|(path, _)| path.len() + 96).sum();
        let decomposed: usize = self.decomposed.keys().map(|path| path.len() + 160).sum();
        paths + decomposed + self.data.len() * 48 + 512
    }
}

fn invalid_path_error(path: &str, why: PathRefusal) -> SiteRefusal {
    SiteRefusal::Path(path.chars().take(60).collect(), why)
}

/// Checks that a site may have a file or a folder at this path.
pub(crate) fn check_path(path: &str) -> Result<(), PathRefusal> {
    if path.len() > SITE_PATH_BYTES_MAX {
        return Err(PathRefusal::TooLong);
    }
    for (depth, segment) in path.split('/').enumerate() {
        if matches!(segment, "" | "." | "..") {
            return Err(PathRefusal::Segment);
        }
        if segment.starts_with('.') && (depth, segment) != (0, WELL_KNOWN) {
            return Err(PathRefusal::Hidden);
        }
    }
    match path.contains(|c: char| c.is_control() || c == '\\') {
        true => Err(PathRefusal::Character),
        false => Ok(()),
    }
}
