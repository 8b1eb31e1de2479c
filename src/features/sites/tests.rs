//! Tests of the format of sites.

use std::assert_matches;

use djdns_page::change::ChangeKind;

use super::{changes::diff_versions, testing::SampleSite, *};

impl SampleSite {
    fn index(&self) -> SiteIndex {
        let manifest = self.manifest();
        let parts: Vec<&[u8]> = manifest.index.iter().map(|part| &self.parts[part][..]).collect();
        SiteIndex::decode_and_check(&self.record, &manifest, &parts).unwrap()
    }

    fn read(&self, index: &SiteIndex, path: &str) -> Vec<u8> {
        let file = index.find(path).unwrap();
        let mut bytes = Vec::new();
        while let Some((part, range)) = index.locate_offset(&file, bytes.len() as u64) {
            bytes.extend_from_slice(&self.parts[&part][range]);
        }
        bytes
    }

    /// The bytes that a node with `before` fetches.
    fn moved_since(&self, before: &SampleSite) -> u32 {
        self.parts
            .keys()
            .filter(|part| !before.parts.contains_key(part))
            .map(|part| part.size)
            .sum()
    }
}

/// Bytes without a pattern.
fn noise(seed: u8, size: usize) -> Vec<u8> {
    let blocks = (0..size.div_ceil(32)).map(|n| *Id::hash(&[&[seed], &n.to_be_bytes()]).as_bytes());
    blocks.collect::<Vec<_>>().as_flattened()[..size].to_vec()
}

/// W1 accepts: empty, small and large files, which are read back by their exact paths.
#[test]
fn every_file_of_a_site_is_read_back() {
    let full = noise(1, SITE_PART_BYTES_MAX);
    let large = noise(2, SITE_PART_BYTES_MAX + 1);
    let zeroes = vec![0; 2 * SITE_PART_BYTES_MAX + 9];
    let files: [(&str, &[u8]); 8] = [
        (".well-known/security.txt", b"Contact: ann"),
        ("a", b""),
        ("b.css", &full),
        ("b/large", &large),
        ("b/m", b""),
        ("b/zeroes", &zeroes),
        ("index.html", b"hello"),
        ("\u{fc} ?#.txt", b""),
    ];
    let site = SampleSite::from_files(&files);
    let index = site.index();
    for (path, bytes) in files {
        assert!(site.read(&index, path) == bytes, "{path}");
    }
    assert!(site.parts.iter().all(|(part, bytes)| part.matches_bytes(bytes)));
    assert_eq!(index.find("index.html").unwrap().hash, Id::hash(&[b"hello"]));
    assert_eq!(["b", "Index.html", "b/../a"].map(|path| index.find(path)), [None; 3]);
    assert_eq!(["b", "a", "b/l"].map(|path| index.is_folder(path)), [true, false, false]);
    assert_eq!(SampleSite::from_files(&[("empty", b"")]).index().files().count(), 1);
}

/// W1 refuses: forbidden paths, wrong totals, false hashes, and files that do not lie in their parts.
#[test]
fn a_false_site_index_is_refused() {
    let admit = |entries: &[(&str, u64)], data: &[u32], files: usize| {
        let entry = |(path, size): &(&str, u64)| SiteIndexEntry {
            path: (*path).to_owned(),
            size: *size,
            hash: Id::ZERO,
        };
        let bytes = codec::encode(&entries.iter().map(entry).collect::<Vec<_>>());
        let data: Vec<SitePart> =
            data.iter().map(|size| SitePart { root: Id::ZERO, size: *size }).collect();
        let record = SiteRecord {
            root: Id::ZERO,
            manifest_bytes: 1,
            files: files as u32,
            bytes: total_bytes(&data),
        };
        let manifest = Manifest { format: FORMAT_VERSION, index: Vec::new(), data };
        let manifest = Manifest::decode_and_check(&record, &codec::encode(&manifest))?;
        SiteIndex::decode_and_check(&record, &manifest, &[&bytes]).map(drop)
    };
    assert_eq!(admit(&[("a", 1), ("b", 1)], &[2], 2), Ok(()));
    for (paths, why) in [
        (["../x", "b"], PathRefusal::Segment),
        (["/x", "b"], PathRefusal::Segment),
        (["a", "b/"], PathRefusal::Segment),
        (["a\\b", "b"], PathRefusal::Character),
        (["a", "b/.env"], PathRefusal::Hidden),
        (["a", "a"], PathRefusal::Order),
        (["b", "a"], PathRefusal::Order),
        (["a", "a/b"], PathRefusal::FileAndFolder),
    ] {
        let refusal = admit(&paths.map(|path| (path, 1)), &[2], 2).unwrap_err();
        assert_matches!(refusal, SiteRefusal::Path(_, found) if found == why, "{paths:?}");
    }
    let full = SITE_PART_BYTES_MAX as u32;
    assert_eq!(admit(&[("a", 1)], &[2], 1), Err(SiteRefusal::Totals));
    assert_eq!(admit(&[("a", u64::MAX)], &[2], 1), Err(SiteRefusal::Totals));
    assert_eq!(admit(&[("a", 1), ("b", 1)], &[2], 1), Err(SiteRefusal::Totals));
    assert_eq!(admit(&[("a", 2)], &[1, 1], 1), Err(SiteRefusal::File));
    assert_eq!(admit(&[("a", 0)], &[], 1), Err(SiteRefusal::File));
    assert_eq!(admit(&[("a", u64::from(full) + 1)], &[full, 1], 1), Err(SiteRefusal::File));
    assert_eq!(admit(&[("a", u64::from(full) + 1)], &[full + 1], 1), Err(SiteRefusal::Manifest));
    let many = SiteRecord { root: Id::ZERO, manifest_bytes: 1, files: 100_000, bytes: 1 };
    assert_eq!(SitePart::for_manifest(&many), Err(SiteRefusal::TooLarge));
}

#[test]
fn an_insertion_into_a_large_site_file_moves_little() {
    let mut bytes = noise(3, 3 << 20);
    let before = SampleSite::from_files(&[("film", &bytes)]);
    assert!(SampleSite::from_files(&[("renamed", &bytes)]).moved_since(&before) < 2000);
    bytes.insert(100, 7);
    assert!(
        SampleSite::from_files(&[("film", &bytes)]).moved_since(&before)
            < 2 * SITE_PART_BYTES_MAX as u32
    );
}

#[test]
fn a_change_among_many_site_files_moves_little() {
    let paths: Vec<String> = (0..400).map(|n| format!("page-{n:03}")).collect();
    let bytes = noise(4, 20_000);
    let mut files: Vec<(&str, &[u8])> =
        paths.iter().enumerate().map(|(n, path)| (&**path, &bytes[n..n + 10_000])).collect();
    let before = SampleSite::from_files(&files);
    files[1].1 = &bytes;
    files[0].0 = "page-000-new";
    let after = SampleSite::from_files(&files);
    assert!(after.moved_since(&before) < 2 * SITE_PART_BYTES_MAX as u32);
    let before = before.index();
    let after = after.index();
    let changes: Vec<_> = diff_versions(Some(&before), &after)
        .iter()
        .map(|change| (change.path, change.kind))
        .collect();
    let removed = ("page-000", ChangeKind::Removed);
    let added = ("page-000-new", ChangeKind::Added);
    assert_eq!(changes, [removed, added, ("page-001", ChangeKind::Changed)]);
}
