//! Builds a site in memory, for tests and fuzzing.

#![expect(clippy::unwrap_used, reason = "a panic is the report of a test")]

use std::collections::BTreeMap;

use super::{
    layout::{SiteLayout, SourceFile},
    *,
};

/// A version with the bytes of all its parts, including the manifest.
pub(crate) struct SampleSite {
    pub record: SiteRecord,
    pub parts: BTreeMap<SitePart, Vec<u8>>,
}

impl SampleSite {
    pub(crate) fn from_files(files: &[(&str, &[u8])]) -> SampleSite {
        let bytes: BTreeMap<&str, &[u8]> = files.iter().copied().collect();
        let source = |(path, bytes): (&&str, &&[u8])| SourceFile {
            path: (*path).to_owned(),
            size: bytes.len() as u64,
        };
        let files: Vec<SourceFile> = bytes.iter().map(source).collect();
        let mut read = |file: &SourceFile, range: Range<u64>, out: &mut Vec<u8>| {
            out.extend_from_slice(&bytes[&*file.path][range.start as usize..range.end as usize]);
            Ok(())
        };
        let SiteLayout { record, manifest, parts } =
            SiteLayout::from_files(&files, &mut read).unwrap();
        let parts =
            parts.iter().map(|(part, source)| (*part, source.read(&files, &mut read).unwrap()));
        SampleSite {
            record,
            parts: parts.chain([(SitePart::for_manifest(&record).unwrap(), manifest)]).collect(),
        }
    }

    pub(crate) fn manifest(&self) -> Manifest {
        Manifest::decode_and_check(
            &self.record,
            &self.parts[&SitePart::for_manifest(&self.record).unwrap()],
        )
        .unwrap()
    }
}
