//! A stored file as the answer for a path, and what its bytes decide about the response (W2).
//!
//! A compressed copy is compared with the hash that the index has for its file. So the check needs only the bytes that are sent.

use std::io::{self, Read};

use djdns_base::id::Id;
use encoding_rs::Encoding;
use http::HeaderValue;

use crate::{
    SiteFile, SitePart, charset,
    compression::{self, ContentCoding},
    limits::SITE_INSPECTED_BYTES,
};

/// A file, and how a browser is to read it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Representation {
    /// The file whose bytes are sent.
    pub file: SiteFile,
    pub coding: Option<ContentCoding>,
    /// Set if `file` is a compressed copy, and the site also has the plain file.
    pub original: Option<SiteFile>,
    /// The type of the unpacked bytes, without a charset.
    pub media_type: &'static str,
}

/// What the first bytes of a file say, after its content coding is removed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FileFormat {
    encoding: Option<&'static Encoding>,
    pub is_gzip: bool,
}

impl Representation {
    /// Whether the media type is one that takes a charset. XML has other types, because it declares its own encoding.
    pub fn is_text(&self) -> bool {
        self.media_type.starts_with("text/")
    }

    /// The format of the file, or `None` for a copy that differs from its original.
    ///
    /// `bytes` are all bytes of such a copy, and at least the first bytes of another file. `original_parts` are the parts of a large
    /// original.
    pub(crate) fn inspect(
        &self,
        mut bytes: &[u8],
        original_parts: &[SitePart],
    ) -> Option<FileFormat> {
        let mut head = Vec::new();
        match (self.coding, self.original) {
            (None, _) => head.extend_from_slice(&bytes[..bytes.len().min(SITE_INSPECTED_BYTES)]),
            (Some(coding), None) => {
                // The stream may be cut. The bytes before the error still count.
                let decoder = coding.open_decoder(&mut bytes);
                let _ =
                    decoder.and_then(|mut decoder| read_head(&mut decoder, u64::MAX, &mut head));
            }
            (Some(coding), Some(original)) => {
                let checked = coding.check_copy(&mut bytes, &mut |unpacked| {
                    read_head(unpacked, original.size, &mut head)?;
                    read_and_compare(
                        &mut head.as_slice().chain(unpacked),
                        &original,
                        original_parts,
                    )
                });
                checked.ok()?;
            }
        }

        let encoding =
            if self.is_text() { charset::detect_encoding(self.media_type, &head) } else { None };
        Some(FileFormat { encoding, is_gzip: compression::is_gzip(&head) })
    }
}

impl FileFormat {
    /// The `Content-Type` of a file of this format.
    pub fn content_type(&self, media_type: &'static str) -> HeaderValue {
        let Some(encoding) = self.encoding else { return HeaderValue::from_static(media_type) };
        let mut value = [media_type, "; charset=", encoding.name()].concat();
        value.make_ascii_lowercase();
        value.try_into().expect("media types and the names of encodings are plain ASCII")
    }
}

fn read_head(source: &mut dyn Read, size: u64, head: &mut Vec<u8>) -> io::Result<usize> {
    source.take(size.min(SITE_INSPECTED_BYTES as u64)).read_to_end(head)
}

/// Whether the next bytes have the hash of a small file, or are the `parts` of a large file.
fn read_and_compare(
    source: &mut dyn Read,
    file: &SiteFile,
    parts: &[SitePart],
) -> io::Result<bool> {
    let mut bytes = Vec::new();
    if !file.is_large() {
        source.take(file.size).read_to_end(&mut bytes)?;
        return Ok(bytes.len() as u64 == file.size && Id::hash(&[&bytes]) == file.hash);
    }

    for part in parts {
        bytes.clear();
        source.take(part.size.into()).read_to_end(&mut bytes)?;
        if !part.matches_bytes(&bytes) {
            return Ok(false);
        }
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        SiteIndex, compression::tests::gzip, limits::SITE_PART_BYTES_MAX, testing::SampleSite,
    };

    const PAGE: &[u8] = b"<meta charset=latin1>Monday";

    /// The content type of `packed` as the copy of a site's file.
    fn inspect_copy(file: &[u8], packed: &[u8]) -> Option<HeaderValue> {
        let site = SampleSite::from_files(&[("a.html", file), ("a.html.gz", packed)]);
        let manifest = site.manifest();
        let listed: Vec<&[u8]> = manifest.index.iter().map(|part| &site.parts[part][..]).collect();
        let index = SiteIndex::decode_and_check(&site.record, &manifest, &listed).unwrap();

        let original = index.find("a.html").unwrap();
        let copy = Representation {
            file: index.find("a.html.gz").unwrap(),
            coding: Some(ContentCoding::Gzip),
            original: Some(original),
            media_type: "text/html",
        };
        let format = copy.inspect(packed, index.own_parts(&original))?;
        Some(format.content_type(copy.media_type))
    }

    fn small_and_large_page() -> [Vec<u8>; 2] {
        [PAGE.to_vec(), [PAGE, &vec![b' '; 2 * SITE_PART_BYTES_MAX]].concat()]
    }

    /// W2 accepts: a compressed copy that unpacks to its file.
    #[test]
    fn a_true_copy_has_the_type_of_its_file() {
        for page in small_and_large_page() {
            let content_type = inspect_copy(&page, &gzip(&page));
            assert_eq!(content_type.unwrap(), "text/html; charset=windows-1252");
        }
        assert_eq!(inspect_copy(b"", &gzip(b"")).unwrap(), "text/html; charset=utf-8");
    }

    /// W2 refuses: a compressed copy with other bytes than its file.
    #[test]
    fn a_copy_that_differs_is_not_served() {
        for page in small_and_large_page() {
            let shorter = &page[..page.len() - 1];
            for other in [shorter, &[shorter, b"!"].concat(), &[&page[..], b"!"].concat()] {
                assert_eq!(inspect_copy(&page, &gzip(other)), None);
            }
            assert_eq!(inspect_copy(&page, &page), None);
        }
    }
}
