//! The site of the demonstration, whose files are part of the program.
//!
//! The demonstration's root has an ordinary SITE record for it. The program supplies the parts in place of a peer, so
//! the site needs no file in the data directory, and cannot be lost or damaged there.

use std::{collections::BTreeMap, ops::Range, sync::LazyLock};

use super::{
    Part,
    layout::{Layout, SourceFile},
};
use crate::page::rdata::SiteRecord;

/// The name that has the site.
pub(crate) const HOST: &str = "hello";

/// The paths and bytes of the files, sorted by path. Stored roots have their hash, so they must not change.
const FILES: [(&str, &[u8]); 2] = [
    ("index.html", include_bytes!("../../../pages/hello/index.html")),
    ("style.css", include_bytes!("../../../pages/hello/style.css")),
];

/// The version with the bytes of all its parts, including the manifest.
struct Site {
    record: SiteRecord,
    parts: BTreeMap<Part, Vec<u8>>,
}

static SITE: LazyLock<Option<Site>> = LazyLock::new(build);

fn build() -> Option<Site> {
    let files =
        FILES.map(|(path, bytes)| SourceFile { path: path.to_owned(), size: bytes.len() as u64 });
    let layout = Layout::of(&files, &mut read).ok()?;

    let mut parts = BTreeMap::new();
    for (part, source) in &layout.parts {
        parts.insert(*part, source.read(&files, &mut read).ok()?);
    }
    parts.insert(Part::of(&layout.manifest)?, layout.manifest);

    Some(Site { record: layout.record, parts })
}

fn read(file: &SourceFile, range: Range<u64>, out: &mut Vec<u8>) -> Result<(), String> {
    let found = FILES.iter().find(|(path, _)| *path == file.path);
    let bytes = found.and_then(|(_, bytes)| bytes.get(range.start as usize..range.end as usize));

    out.extend_from_slice(bytes.ok_or("the demonstration has no such file")?);
    Ok(())
}

/// The bytes of a part, if the program has them.
pub(crate) fn part(part: &Part) -> Option<&'static [u8]> {
    SITE.as_ref()?.parts.get(part).map(Vec::as_slice)
}

/// Whether the program has all parts of a version. A club can publish the same files.
pub(crate) fn has_version(record: &SiteRecord) -> bool {
    SITE.as_ref().is_some_and(|site| site.record == *record)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::features::sites::Manifest;

    #[test]
    fn the_root_has_the_record_of_these_files() {
        let SiteRecord { root, manifest_bytes, files, bytes } = build().unwrap().record;
        let data = format!(r#""{root}" "{manifest_bytes}" "{files}" "{bytes}""#);

        let source = include_str!("../../../pages/root.zone");
        assert!(source.contains(&data), "pages/hello has changed, and its record is {data}");
    }

    #[test]
    fn the_program_has_every_part() {
        let record = build().unwrap().record;
        let bytes = part(&Part::manifest(&record).unwrap()).unwrap();
        let manifest = Manifest::admit(&record, bytes).unwrap();

        assert_eq!(manifest.parts().count(), 2);
        assert!(manifest.parts().all(|listed| listed.proves(part(listed).unwrap())));
        assert_eq!(part(&Part::of(b"other").unwrap()), None);
    }
}
