//! Reads the files that a zone file includes.
//!
//! A job reads files that other people commit, and an error quotes its input. So a zone file reaches only ordinary files in its own folder.
//!
//! Knot looks for a file beside the file that includes it. BIND and NSD start from their working folder, which is usually that of the zone
//! file, and otherwise that of the command. A file does not say whom it was written for, so all readings have to lead to the same file.

use std::{
    collections::BTreeMap,
    env, fs,
    path::{Component, Path, PathBuf},
};

use djdns_base::{
    limits::MIB,
    util::{message::step, text_file},
};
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
    /// The folder of the command.
    working_folder: Option<PathBuf>,
    /// The zone file, as the user has named it.
    zone_path: PathBuf,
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
        let mut reader = IncludeReader {
            folder: folder.to_owned(),
            working_folder: env::current_dir().ok(),
            zone_path: zone.path.clone(),
            private,
            files: 0,
            bytes: 0,
        };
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
        let (text, mut includes) = zonefile::find_includes(bytes)
            .map_err(|error| ClientError::refused(format!("{}, {error}", name.display())))?;
        let refuse = |Include { path, line, .. }: &Include, cause: String| {
            let name = name.display();
            ClientError::refused(format!("{name}, line {line}: `{path}` is not included: {cause}"))
        };

        let mut files = BTreeMap::new();
        for include in &mut includes {
            if depth == DEPTH_MAX {
                let cause = format!("more than {DEPTH_MAX} files include each other in a row");
                return Err(refuse(include, cause));
            }
            let real = self.locate(folder, include).map_err(|cause| refuse(include, cause))?;
            include.path = self.shorten(&real);
            files.insert(include.line, real);
        }

        zonefile::join_includes(joined, &text, &includes, |joined, include| {
            let real = &files[&include.line];
            let limit = InputLimit {
                bytes: BYTES_MAX,
                of: "all included files",
                remedy: || step!("Split the zone into subpages"),
            };
            let bytes = input::read_file(real, limit)?;
            (self.files, self.bytes) = (self.files + 1, self.bytes + bytes.len() as u64);
            if self.files > FILES_MAX || self.bytes > BYTES_MAX {
                return Err(refuse(
                    include,
                    format!(
                        "a zone can include {FILES_MAX} files, with {} MiB together",
                        BYTES_MAX / MIB as u64
                    ),
                ));
            }
            self.append_text(
                joined,
                &self.zone_path.with_file_name(&include.path),
                real.parent().unwrap_or(folder),
                &bytes,
                depth + 1,
            )
        })
    }

    /// The real path of an included file, or why it may not be read. `folder` is that of the including file.
    fn locate(&self, folder: &Path, include: &Include) -> Result<PathBuf, String> {
        let mut found: Option<PathBuf> = None;
        let mut first_refusal = None;
        for path in [&include.path].into_iter().chain(&include.unescaped_path) {
            for start in [folder, &self.folder].into_iter().chain(self.working_folder.as_deref()) {
                match (self.check_path(start, Path::new(path)), &found) {
                    (Ok(real), Some(other)) if real != *other => {
                        return Err(format!(
                            "it can mean two files, {} and {}\nRename one of them",
                            self.shorten(other),
                            self.shorten(&real)
                        ));
                    }
                    (Ok(real), _) => found = Some(real),
                    (Err(refusal), _) => first_refusal = first_refusal.or(Some(refusal)),
                }
            }
        }
        found.ok_or_else(|| first_refusal.unwrap_or_default())
    }

    /// A real path, from the folder of the zone file on.
    fn shorten(&self, real: &Path) -> String {
        real.strip_prefix(&self.folder).unwrap_or(real).display().to_string()
    }

    /// The real path of a file, or why it may not be read.
    fn check_path(&self, start: &Path, path: &Path) -> Result<PathBuf, String> {
        const OUTSIDE: &str = "it is not in the folder of the zone file, or below it";

        let is_below =
            path.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
        let real = fs::canonicalize(start.join(path))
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
