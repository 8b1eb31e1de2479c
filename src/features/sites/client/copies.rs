//! Refuses a folder in which a compressed copy differs from its file (W2).
//!
//! The gateway would pass over such a copy. But older gateways send it to browsers, and it still publishes the text that it has.

use std::{
    collections::HashMap,
    fs::File,
    io::{self, BufReader, Read},
};

use djdns_api::features::sites::ListExcerpt;
use djdns_client::{ClientError, Result};
use djdns_os::file_system;

use super::folder::SiteFolder;
use crate::{
    api::error::{FalseCopy, SiteActionError},
    limits::SITE_PART_BYTES_MAX,
    paths,
};

/// Compares each file such as `app.js.gz` with `app.js`, if the folder has both.
pub(super) fn refuse_false_copies(folder: &SiteFolder) -> Result<()> {
    let all = || folder.files.iter().map(|file| &*file.path);
    let by_composed_path: HashMap<_, _> =
        all().map(|path| (paths::normalize_nfc(path), path)).collect();
    let open = |path: &str| {
        let path = folder.dir.join(path);
        file_system::open_without_blocking(&path)
            .map_err(|error| ClientError::from_file_error("read", &path, &error))
    };

    let mut found = ListExcerpt::default();
    for copy in all() {
        let Some((plain, coding)) = paths::split_precompressed_path(copy) else { continue };
        let Some(&original) = by_composed_path.get(&*paths::normalize_nfc(plain)) else { continue };

        let file = open(original)?;
        let mut packed = BufReader::new(open(copy)?);
        let checked =
            coding.check_copy(&mut packed, &mut |unpacked| read_and_compare(unpacked, &file));
        if let Err(fault) = checked {
            found.push(FalseCopy { copy: copy.to_owned(), original: original.to_owned(), fault });
        }
    }

    if found.total_count() > 0 {
        return Err(SiteActionError::FalseCopies(found).into());
    }
    Ok(())
}

/// Whether the next bytes are those of the file.
fn read_and_compare(unpacked: &mut dyn Read, file: &File) -> io::Result<bool> {
    let mut expected = Vec::new();
    let mut found = Vec::new();
    while file.take(SITE_PART_BYTES_MAX as u64).read_to_end(&mut expected)? > 0 {
        unpacked.take(expected.len() as u64).read_to_end(&mut found)?;
        if found != expected {
            return Ok(false);
        }
        expected.clear();
        found.clear();
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::compression::tests::gzip;

    fn check(files: &[(&str, &[u8])]) -> Result<()> {
        let dir = tempfile::tempdir().unwrap();
        for (path, bytes) in files {
            fs::write(dir.path().join(path), bytes).unwrap();
        }
        refuse_false_copies(&SiteFolder::scan(dir.path()).unwrap())
    }

    #[test]
    fn true_copies_and_archives_are_published() {
        let large = vec![b'a'; SITE_PART_BYTES_MAX + 1];
        let other = gzip(b"other");
        check(&[("a.js", &large), ("a.js.gz", &gzip(&large)), ("alone.js.gz", &other)]).unwrap();
        check(&[("a", b"a"), ("a.gz", &other), ("b.tar", b"b"), ("b.tar.gz", &other)]).unwrap();
    }

    #[test]
    fn each_false_copy_is_named() {
        let large = vec![b'a'; SITE_PART_BYTES_MAX + 1];
        let refusal = check(&[
            ("a.js", &large),
            ("a.js.gz", &gzip(&large[1..])),
            ("a.js.zst", b"text"),
            ("k\u{e4}se.html", b"Friday"),
            ("ka\u{308}se.html.gz", &gzip(b"Monday")),
        ]);
        let message = refusal.unwrap_err().to_string();
        for line in ["a.js.gz differs from a.js", "a.js.zst is damaged", "se.html.gz differs"] {
            assert!(message.contains(line), "{message}");
        }
    }
}
