//! The site of the demonstration, whose files are part of the program.
//!
//! The demonstration's root has an ordinary SITE record for it. The program supplies the parts in place of a peer, so
//! the site needs no file in the data directory, and cannot be lost or damaged there.

use std::{collections::BTreeMap, ops::Range, sync::LazyLock};

use djdns_demo::HELLO_FILES;
use djdns_page::rdata::SiteRecord;

use super::{
    SitePart,
    layout::{SiteLayout, SourceFile},
};

/// The name that has the site.
pub const HOST: &str = "hello";

/// The version with the bytes of all its parts, including the manifest.
struct BuiltInSite {
    record: SiteRecord,
    parts: BTreeMap<SitePart, Vec<u8>>,
}

static SITE: LazyLock<Option<BuiltInSite>> = LazyLock::new(build_site);

fn build_site() -> Option<BuiltInSite> {
    let files = HELLO_FILES
        .map(|(path, bytes)| SourceFile { path: path.to_owned(), size: bytes.len() as u64 });
    let layout = SiteLayout::from_files(&files, &mut read_file_range).ok()?;

    let mut parts = BTreeMap::new();
    for (part, source) in &layout.parts {
        parts.insert(*part, source.read(&files, &mut read_file_range).ok()?);
    }
    parts.insert(SitePart::from_bytes(&layout.manifest)?, layout.manifest);

    Some(BuiltInSite { record: layout.record, parts })
}

fn read_file_range(file: &SourceFile, range: Range<u64>, out: &mut Vec<u8>) -> Result<(), String> {
    let found = HELLO_FILES.iter().find(|(path, _)| *path == file.path);
    let bytes = found.and_then(|(_, bytes)| bytes.get(range.start as usize..range.end as usize));

    out.extend_from_slice(bytes.ok_or("the demonstration has no such file")?);
    Ok(())
}

/// The bytes of a part, if the program has them.
pub(crate) fn find_part(part: &SitePart) -> Option<&'static [u8]> {
    SITE.as_ref()?.parts.get(part).map(Vec::as_slice)
}

/// Whether the program has all parts of a version. A club can publish the same files.
pub fn has_version(record: &SiteRecord) -> bool {
    SITE.as_ref().is_some_and(|site| site.record == *record)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Manifest;

    #[test]
    fn the_root_has_the_record_of_these_files() {
        let SiteRecord { root, manifest_bytes, files, bytes } = build_site().unwrap().record;
        let data = format!(r#""{root}" "{manifest_bytes}" "{files}" "{bytes}""#);

        let source = include_str!("../../../pages/root.zone");
        assert!(source.contains(&data), "pages/hello has changed, and its record is {data}");
    }

    #[test]
    fn the_program_has_every_part() {
        let record = build_site().unwrap().record;
        let bytes = find_part(&SitePart::for_manifest(&record).unwrap()).unwrap();
        let manifest = Manifest::decode_and_check(&record, bytes).unwrap();

        assert_eq!(manifest.parts().count(), 2);
        assert!(manifest.parts().all(|listed| listed.matches_bytes(find_part(listed).unwrap())));
        assert_eq!(find_part(&SitePart::from_bytes(b"other").unwrap()), None);
    }
}
