//! Reads the files that a zone file includes.
//!
//! A job reads files that other people commit, and an error quotes its input. So a zone file reaches only ordinary files in its own folder.

use std::{
    fs,
    path::{Component, Path, PathBuf},
};

use djdns_base::{limits::MIB, util::text_file};
use djdns_page::zonefile::{self, Include};

use super::zone::ZoneFile;
use crate::{Client, ClientError, Result, input, input::InputLimit};

/// Files that include each other in a row (choice: as NSD).
const DEPTH_MAX: usize = 10;
/// Included files, and their bytes together (choices: a file for each domain of a large registry).
const FILES_MAX: usize = 20_000;
const BYTES_MAX: u64 = 256 * MIB as u64;

/// The files that one zone file has included so far.
struct IncludeReader {
    folder: PathBuf,
    /// The key directory and the data directory.
    private: Vec<PathBuf>,
    files: usize,
    bytes: u64,
}

impl Client {
    /// Gives a zone file the text of the files that it includes. In a pipe, an `$INCLUDE` stays, and is refused later.
    ///
    /// # Errors
    /// If an included file may not be read, cannot be read, or exceeds a limit.
    pub fn join_included_files(&self, zone: ZoneFile) -> Result<ZoneFile> {
        let real = fs::canonicalize(&zone.path).ok().filter(|path| path.is_file());
        let Some(folder) = real.as_deref().and_then(Path::parent) else { return Ok(zone) };
        if !text_file::decode(&zone.text).is_ok_and(|text| zonefile::mentions_include(&text)) {
            return Ok(zone);
        }

        let private =
            [self.key_dir()?, self.data_dir()?].into_iter().flat_map(fs::canonicalize).collect();
        let mut reader = IncludeReader { folder: folder.to_owned(), private, files: 0, bytes: 0 };
        let mut text = Vec::new();
        reader.append_text(&mut text, &zone.path, folder, &zone.text, 0)?;
        Ok(ZoneFile::new(zone.path, text))
    }
}

impl IncludeReader {
    /// `name` stands for the file in messages, and `folder` is where it really is.
    fn append_text(
        &mut self,
        joined: &mut Vec<u8>,
        name: &Path,
        folder: &Path,
        bytes: &[u8],
        depth: usize,
    ) -> Result<()> {
        let (text, includes) = zonefile::find_includes(bytes)
            .map_err(|error| ClientError::refused(format!("{}, {error}", name.display())))?;

        zonefile::join_includes(joined, &text, &includes, |joined, Include { path, line, .. }| {
            let refuse = |cause: String| {
                ClientError::refused(format!(
                    "{}, line {line}: `{path}` is not included: {cause}",
                    name.display()
                ))
            };
            let real = self.locate(folder, Path::new(path), depth).map_err(refuse)?;

            let limit = InputLimit {
                bytes: BYTES_MAX,
                of: "all included files",
                remedy: "Split the zone into subpages",
            };
            let bytes = input::read_file(&real, limit)?;
            (self.files, self.bytes) = (self.files + 1, self.bytes + bytes.len() as u64);
            if self.files > FILES_MAX || self.bytes > BYTES_MAX {
                return Err(refuse(format!(
                    "a zone can include {FILES_MAX} files, with {} MiB together",
                    BYTES_MAX / MIB as u64
                )));
            }
            self.append_text(
                joined,
                &name.with_file_name(path),
                real.parent().unwrap_or(folder),
                &bytes,
                depth + 1,
            )
        })
    }

    /// The real path of an included file, or why it may not be read.
    fn locate(&self, folder: &Path, path: &Path, depth: usize) -> Result<PathBuf, String> {
        const OUTSIDE: &str = "it is not in the folder of the zone file, or below it";
        if depth == DEPTH_MAX {
            return Err(format!("more than {DEPTH_MAX} files include each other in a row"));
        }

        let is_below =
            path.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
        let real = fs::canonicalize(folder.join(path))
            .map_err(|error| if is_below { error.to_string() } else { OUTSIDE.to_owned() })?;
        let inside = real.strip_prefix(&self.folder).map_err(|_| OUTSIDE)?;

        if inside.iter().any(|part| part.as_encoded_bytes().starts_with(b".")) {
            Err("a part of its path begins with a dot".to_owned())
        } else if self.private.iter().any(|private| real.starts_with(private)) {
            Err("it is among the keys or the data of djdns".to_owned())
        } else if !real.is_file() {
            Err("it is not an ordinary file".to_owned())
        } else {
            Ok(real)
        }
    }
}
