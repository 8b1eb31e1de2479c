//! The fuzz target for the manifest and the index of a site.

use super::*;

/// The input is the number of files, the length of the manifest, the manifest and an index part. An index that is accepted
/// has only valid paths, and locates every byte of its files inside a part.
pub fn run(bytes: &[u8]) {
    let [files, length, rest @ ..] = bytes else { return };
    let Some((manifest, part)) = rest.split_at_checked(usize::from(*length)) else { return };
    // The publisher signs the record, and so can give it the totals of any manifest.
    let claimed = codec::decode::<Manifest>(manifest, SITE_MANIFEST_BYTES_MAX);
    let record = SiteRecord {
        root: Id::ZERO,
        manifest_bytes: u32::from(*length),
        files: u32::from(*files),
        bytes: claimed.map_or(0, |manifest| total_bytes(&manifest.data)),
    };
    let admitted =
        SitePart::for_manifest(&record).and_then(|_| Manifest::decode_and_check(&record, manifest));
    let Ok(index) =
        admitted.and_then(|manifest| SiteIndex::decode_and_check(&record, &manifest, &[part]))
    else {
        return;
    };
    for (path, file) in index.files() {
        assert!(check_path(path).is_ok() && index.find(path) == Some(*file));
        let mut offset = 0;
        while let Some((part, range)) = index.locate_offset(file, offset) {
            assert!(!range.is_empty() && range.end <= part.size as usize);
            offset += range.len() as u64;
        }
        assert_eq!(offset, file.size);
    }
    assert_eq!(changes::diff_versions(None, &index).len(), usize::from(*files));
}

pub fn seeds() -> Vec<Vec<u8>> {
    let seed = |files: &[(&str, &[u8])]| {
        let built = testing::SampleSite::from_files(files);
        let manifest = codec::encode(&built.manifest());
        let index = &built.parts[&built.manifest().index[0]];
        [&[files.len() as u8, manifest.len() as u8][..], &manifest, index].concat()
    };
    let large = vec![7; SITE_PART_BYTES_MAX + 1];
    vec![
        seed(&[(".well-known/a", b"a"), ("css/site.css", b""), ("index.html", b"<p>")]),
        seed(&[("large", &large)]),
    ]
}
