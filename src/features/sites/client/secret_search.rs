//! Searches the files of a site for secrets, also inside archives (W1).
//!
//! The search unpacks tar, ZIP, which includes office documents, and the three codings in which a site may be precompressed: gzip,
//! Brotli and Zstandard. Whatever it recognises as packed and cannot search to its end is a [`SearchGap`].

use std::{
    cell::Cell,
    io::{self, BufRead, BufReader, Cursor, Read, Seek},
};

use djdns_client::secrets::{SEARCH_CHUNK_BYTES, SecretKind, SecretSearch};
use flate2::read::{DeflateDecoder, MultiGzDecoder};
use ruzstd::decoding::StreamingDecoder;
use zip::{CompressionMethod, ZipArchive};

use crate::{
    compression::decode_brotli,
    limits::{
        SITE_ARCHIVE_DEPTH_MAX, SITE_ARCHIVE_ENTRY_BYTES_MIN, SITE_INNER_ZIP_BYTES_MAX,
        SITE_UNPACKED_BYTES_BASE, SITE_UNPACKED_RATIO_MAX,
    },
};

/// Why a file is published only if its owner names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Exposure {
    #[error("has {0}")]
    Secret(SecretKind),
    #[error("cannot be searched for secrets: {0}")]
    Unsearched(SearchGap),
    #[error("is readable by fewer users than the start page")]
    Private,
}

/// Why an archive was not searched to its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum SearchGap {
    #[error("djdns does not unpack {0}")]
    Format(&'static str),
    #[error("an archive is damaged")]
    Damaged,
    #[error("it has more than {SITE_ARCHIVE_DEPTH_MAX} layers of archives")]
    TooDeep,
    #[error("the archives are too large when they are unpacked")]
    TooLarge,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ArchiveFormat {
    Gzip,
    Brotli,
    Zstandard,
    Tar,
    Zip,
    /// A format that djdns cannot unpack, with its name.
    Other(&'static str),
}

/// The offset and the bytes by which each format is recognised.
const SIGNATURES: [(usize, &[u8], ArchiveFormat); 24] = {
    use ArchiveFormat::*;
    [
        (0, b"\x1f\x8b\x08", Gzip),
        (0, b"\x28\xb5\x2f\xfd", Zstandard),
        (0, b"PK\x03\x04", Zip),
        (257, b"ustar", Tar),
        (0, b"\xfd7zXZ\0", Other("xz")),
        (0, b"\x5d\0\0\x80\0", Other("LZMA")),
        (0, b"LZIP\x01", Other("lzip")),
        (4, b"1AY&SY", Other("bzip2")),
        (0, b"7z\xbc\xaf\x27\x1c", Other("7z")),
        (0, b"Rar!\x1a\x07", Other("RAR")),
        (0, b"\x04\x22\x4d\x18", Other("LZ4")),
        (0, b"\x89LZO\0", Other("lzop")),
        (0, b"\x50\x2a\x4d\x18", Other("pzstd")),
        (0, b"\x1f\x9d\x90", Other("compress")),
        (0, b"MSCF\0\0\0\0", Other("CAB")),
        (0, b"!<arch>\n", Other("ar")),
        (0, b"\xed\xab\xee\xdb", Other("RPM")),
        (0, b"xar!\0", Other("xar")),
        (0, b"hsqs", Other("SquashFS")),
        (0x8001, b"CD001", Other("ISO 9660")),
        (0, b"\x8c\x0d\x04", Other("OpenPGP")),
        (0, b"age-encryption.org/", Other("age")),
        (0, b"Salted__", Other("OpenSSL")),
        (0, b"PK\x07\x08PK", Other("split ZIP")),
    ]
};

/// The extensions of formats that have no fixed first bytes.
const EXTENSIONS: [(&str, ArchiveFormat); 4] = [
    ("br", ArchiveFormat::Brotli),
    ("lzma", ArchiveFormat::Other("LZMA")),
    ("cpio", ArchiveFormat::Other("cpio")),
    ("dmg", ArchiveFormat::Other("DMG")),
];

impl ArchiveFormat {
    fn detect(name: &str, head: &[u8]) -> Option<ArchiveFormat> {
        let signed = SIGNATURES.iter().find(|(at, signature, _)| {
            head.get(*at..).is_some_and(|bytes| bytes.starts_with(signature))
        });
        signed.map(|(.., format)| *format).or_else(|| {
            // `.br` is also the ending of Brazil.
            let (_, extension) = name.rsplit_once('.').filter(|_| !is_text(head))?;
            let named = EXTENSIONS.iter().find(|(known, _)| known.eq_ignore_ascii_case(extension));
            named.map(|(_, format)| *format)
        })
    }
}

/// The search of one site. All its archives share one budget, so that no nesting and no number of files can multiply the work.
pub(super) struct SiteSearch {
    secrets: SecretSearch,
    /// The bytes that may still be unpacked.
    budget: Cell<u64>,
    /// The first part of the current file that was not searched.
    gap: Cell<Option<SearchGap>>,
}

type SearchResult = io::Result<Option<SecretKind>>;

impl SiteSearch {
    pub(super) fn new(secrets: SecretSearch, site_bytes: u64) -> SiteSearch {
        let budget = SITE_UNPACKED_BYTES_BASE + SITE_UNPACKED_RATIO_MAX * site_bytes;
        SiteSearch { secrets, budget: Cell::new(budget), gap: Cell::new(None) }
    }

    /// The first secret in a file, or else the first gap in its search.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub(super) fn search_file(
        &self,
        path: &str,
        file: &mut (impl Read + Seek),
    ) -> io::Result<Option<Exposure>> {
        self.gap.set(None);
        let head = read_head(file)?;

        // The directory of a ZIP archive is at its end, and only a file on disk can be read there without a copy in memory.
        let secret = if ArchiveFormat::detect(path, &head) == Some(ArchiveFormat::Zip) {
            self.note_damage(self.search_zip(file, 1))
        } else {
            self.search_from(path, head, file, 0)?
        };
        Ok(secret.map(Exposure::Secret).or(self.gap.get().map(Exposure::Unsearched)))
    }

    /// Searches a file that lies inside `depth` layers.
    fn search(&self, path: &str, file: &mut dyn Read, depth: usize) -> SearchResult {
        self.spend(SITE_ARCHIVE_ENTRY_BYTES_MIN)?;
        self.search_from(path, read_head(file)?, file, depth)
    }

    fn search_from(
        &self,
        path: &str,
        head: Vec<u8>,
        rest: &mut dyn Read,
        depth: usize,
    ) -> SearchResult {
        let name = path.rsplit('/').next().unwrap_or(path);
        if let Some(kind) = SecretSearch::identify_file(name, &head) {
            return Ok(Some(kind));
        }
        let Some(format) = ArchiveFormat::detect(name, &head) else {
            return match self.try_brotli(name, &head, depth) {
                Some(kind) => Ok(Some(kind)),
                None => self.secrets.find_in_stream(head, rest),
            };
        };
        if depth == SITE_ARCHIVE_DEPTH_MAX {
            return Ok(self.note_gap(SearchGap::TooDeep));
        }

        let unpacked_name = name.rsplit_once('.').map_or(name, |(stem, _)| stem);
        let unpack = |decoder: &mut dyn Read| {
            self.search(unpacked_name, &mut self.meter(decoder), depth + 1)
        };
        let file: &mut dyn Read = &mut head.as_slice().chain(rest);
        let found = match format {
            ArchiveFormat::Gzip => unpack(&mut MultiGzDecoder::new(file)),
            ArchiveFormat::Brotli => {
                decode_brotli(&head, file).and_then(|mut file| unpack(&mut file))
            }
            ArchiveFormat::Zstandard => search_zstandard_frames(file, &unpack),
            ArchiveFormat::Tar => self.search_tar(file, depth + 1),
            ArchiveFormat::Zip => self.search_inner_zip(file, depth + 1),
            ArchiveFormat::Other(name) => Ok(self.note_gap(SearchGap::Format(name))),
        };
        Ok(self.note_damage(found))
    }

    /// Brotli has no signature, so the beginning of a binary file of an unknown type is tried. Other data fails soon, which is no gap.
    fn try_brotli(&self, name: &str, head: &[u8], depth: usize) -> Option<SecretKind> {
        if is_text(head)
            || depth == SITE_ARCHIVE_DEPTH_MAX
            || mime_guess::from_path(name).first_raw().is_some()
        {
            return None;
        }

        let gap = self.gap.get();
        let mut source = head;
        let mut decoder = decode_brotli(head, &mut source).ok()?;
        let mut unpacked = Vec::new();
        // After an error the bytes so far still count.
        let _ = self.meter(&mut decoder).take(SEARCH_CHUNK_BYTES).read_to_end(&mut unpacked);
        let found = self.search_from(name, unpacked, &mut io::empty(), depth + 1);
        self.gap.set(gap);
        found.ok()?
    }

    fn search_tar(&self, file: &mut dyn Read, depth: usize) -> SearchResult {
        let mut archive = tar::Archive::new(file);
        // Another archive may follow the end of the first.
        archive.set_ignore_zeros(true);

        // Raw entries are neither expanded nor held in memory, so they are no larger than the archive.
        for entry in archive.entries()?.raw(true) {
            let mut entry = entry?;
            let path = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
            if let Some(kind) = self.search(&path, &mut entry, depth)? {
                return Ok(Some(kind));
            }
        }
        Ok(None)
    }

    fn search_inner_zip(&self, file: &mut dyn Read, depth: usize) -> SearchResult {
        let mut bytes = Vec::new();
        file.take(SITE_INNER_ZIP_BYTES_MAX + 1).read_to_end(&mut bytes)?;
        if bytes.len() as u64 > SITE_INNER_ZIP_BYTES_MAX {
            return Ok(self.note_gap(SearchGap::TooLarge));
        }
        self.search_zip(&mut Cursor::new(bytes), depth)
    }

    fn search_zip(&self, file: &mut dyn SeekableFile, depth: usize) -> SearchResult {
        let mut archive = ZipArchive::new(BufReader::new(file))?;
        for index in 0..archive.len() {
            let mut entry = archive.by_index_raw(index)?;
            let path = String::from_utf8_lossy(entry.name_raw()).into_owned();
            let method = entry.compression();
            let is_encrypted = entry.encrypted();

            // Entries can overlap, so their packed bytes count too.
            let mut packed = self.meter(&mut entry);
            let found = if is_encrypted {
                self.note_gap(SearchGap::Format("encrypted ZIP"))
            } else if method == CompressionMethod::STORE {
                self.search(&path, &mut packed, depth)?
            } else if method == CompressionMethod::DEFLATE {
                self.search(&path, &mut self.meter(&mut DeflateDecoder::new(packed)), depth)?
            } else {
                self.note_gap(SearchGap::Format("ZIP with another method than Deflate"))
            };
            if found.is_some() {
                return Ok(found);
            }
        }
        Ok(None)
    }

    /// Records the gap, in which no secret was found.
    fn note_gap(&self, gap: SearchGap) -> Option<SecretKind> {
        self.gap.set(self.gap.get().or(Some(gap)));
        None
    }

    /// Turns the failure to unpack an archive into a gap.
    fn note_damage(&self, found: SearchResult) -> Option<SecretKind> {
        found.unwrap_or_else(|_| self.note_gap(SearchGap::Damaged))
    }

    fn spend(&self, bytes: u64) -> io::Result<()> {
        self.budget.set(self.budget.get().saturating_sub(bytes));
        if self.budget.get() == 0 {
            self.note_gap(SearchGap::TooLarge);
            return Err(io::ErrorKind::QuotaExceeded.into());
        }
        Ok(())
    }

    fn meter<'a>(&'a self, source: &'a mut dyn Read) -> MeteredReader<'a> {
        MeteredReader { search: self, source }
    }
}

trait SeekableFile: Read + Seek {}

impl<T: Read + Seek> SeekableFile for T {}

/// A reader whose bytes are taken from the budget.
struct MeteredReader<'a> {
    search: &'a SiteSearch,
    source: &'a mut dyn Read,
}

impl Read for MeteredReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.source.read(buffer)?;
        self.search.spend(count as u64)?;
        Ok(count)
    }
}

/// Whether the beginning of a file is UTF-8, which may end inside a character.
fn is_text(head: &[u8]) -> bool {
    !head.contains(&0) && str::from_utf8(head).err().is_none_or(|error| error.error_len().is_none())
}

fn read_head(file: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    file.take(SEARCH_CHUNK_BYTES).read_to_end(&mut head)?;
    Ok(head)
}

/// A decoder reads one frame, and a file may have several.
fn search_zstandard_frames(
    file: &mut dyn Read,
    search: &dyn Fn(&mut dyn Read) -> SearchResult,
) -> SearchResult {
    let mut file = BufReader::new(file);
    while !file.fill_buf()?.is_empty() {
        let mut frame = StreamingDecoder::new(&mut file).map_err(io::Error::other)?;
        if let Some(kind) = search(&mut frame)? {
            return Ok(Some(kind));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;
    use crate::compression::tests::gzip;

    const KEY: &[u8] = b"djdns-key 1\n";
    const FOUND: Option<Exposure> = Some(Exposure::Secret(SecretKind::IdentityKey));

    fn new_search() -> SiteSearch {
        SiteSearch::new(SecretSearch::default(), 0)
    }

    fn examine(search: &SiteSearch, bytes: &[u8]) -> Option<Exposure> {
        search.search_file("file", &mut Cursor::new(bytes)).unwrap()
    }

    #[test]
    fn a_text_is_no_archive_by_its_name() {
        let found = new_search().search_file("index.html.pt.br", &mut Cursor::new("Olá"));
        assert_eq!(found.unwrap(), None);
    }

    fn tar(files: &[&[u8]]) -> Vec<u8> {
        let mut archive = tar::Builder::new(Vec::new());
        for file in files {
            let mut header = tar::Header::new_ustar();
            header.set_size(file.len() as u64);
            archive.append_data(&mut header, "file", *file).unwrap();
        }
        archive.into_inner().unwrap()
    }

    fn zip(file: &[u8]) -> Vec<u8> {
        let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
        archive.start_file("file", crate::zip::file_options(0)).unwrap();
        archive.write_all(file).unwrap();
        archive.finish().unwrap().into_inner()
    }

    #[test]
    fn the_search_goes_on_after_a_gap_and_after_an_end() {
        let search = new_search();
        assert_eq!(examine(&search, &tar(&[b"\xfd7zXZ\0", KEY])), FOUND);
        assert_eq!(examine(&search, &[tar(&[b"hello"]), tar(&[KEY])].concat()), FOUND);
        assert_eq!(examine(&search, &gzip(&tar(&[b"hello", &zip(b"hello")]))), None);
    }

    /// W1 refuses: an archive that cannot be searched to its end.
    #[test]
    fn what_is_not_searched_is_a_gap() {
        let nest = |layers| (0..layers).fold(b"hello".to_vec(), |bytes, _| gzip(&bytes));
        let mut encrypted = zip(b"hello");
        let directory = memchr::memmem::find(&encrypted, b"PK\x01\x02").unwrap();
        encrypted[6] |= 1;
        encrypted[directory + 8] |= 1;

        assert_eq!(examine(&new_search(), &nest(SITE_ARCHIVE_DEPTH_MAX)), None);
        for (bytes, gap) in [
            (nest(SITE_ARCHIVE_DEPTH_MAX + 1), SearchGap::TooDeep),
            (gzip(b"hello")[..15].to_vec(), SearchGap::Damaged),
            (zip(b"hello")[..40].to_vec(), SearchGap::Damaged),
            (encrypted, SearchGap::Format("encrypted ZIP")),
            (zip(b"BZh91AY&SY"), SearchGap::Format("bzip2")),
        ] {
            assert_eq!(examine(&new_search(), &bytes), Some(Exposure::Unsearched(gap)));
        }
    }

    #[test]
    fn all_archives_share_one_budget() {
        let inner = gzip(&[0; 100_000]);
        let too_large = Some(Exposure::Unsearched(SearchGap::TooLarge));
        let small_search = || SiteSearch { budget: Cell::new(250_000), ..new_search() };

        assert_eq!(examine(&small_search(), &tar(&[&inner, &inner])), None);
        assert_eq!(examine(&small_search(), &tar(&[&inner, &inner, &inner])), too_large);

        let search = small_search();
        assert_eq!([(); 3].map(|()| examine(&search, &inner)), [None, None, too_large]);
        assert_eq!(examine(&search, KEY), FOUND);
    }
}
