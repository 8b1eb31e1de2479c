//! Finds and reads the files of a folder that is to be published (W1).
//!
//! A site has only the paths and the bytes of files. Empty folders, dates and permissions are not published.

use std::{
    collections::HashSet,
    fs,
    io::{self, Read, Seek, SeekFrom},
    ops::Range,
    path::{Path, PathBuf},
};

use djdns_api::features::sites::{
    PathRefusal, SITE_BYTES_MAX, SITE_FILES_MAX, SITE_PATH_BYTES_MAX,
};
use djdns_base::util::{message::message, plural::format_exact_byte_size, sort::CompactSort};
use djdns_client::{ClientError, Result};
use djdns_config::secret_paths::is_data_dir;
use djdns_console::server::limits::{UPLOAD_FILES_MAX, UPLOAD_PATH_BYTES_MAX};
use djdns_os::file_system;

use crate::{api::error::SiteActionError, check_path, layout::SourceFile};

/// A file or a folder that a site does not include.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct LeftOut {
    /// The path within the published folder.
    pub path: String,
    /// Why it is left out.
    pub reason: LeftOutReason,
}

/// Why a site does not include a file or a folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum LeftOutReason {
    /// Its name begins with a dot. Only `.well-known` at the top is included.
    Hidden,
    /// It is a symbolic link, which could lead to private files.
    Link,
    /// It is a socket, a pipe or a device.
    Special,
    /// A file manager or a system has put it there, such as `Thumbs.db`.
    FileManager,
}

/// The files of a folder.
#[derive(Debug)]
pub(super) struct SiteFolder {
    pub dir: PathBuf,
    /// Sorted by path.
    pub files: Vec<SourceFile>,
    pub left_out: Vec<LeftOut>,
    pub bytes: u64,
}

impl SiteFolder {
    /// Lists a folder and its subfolders. Follows no link inside it.
    pub(super) fn scan(dir: &Path) -> Result<SiteFolder> {
        let found =
            fs::metadata(dir).map_err(|error| ClientError::from_file_error("read", dir, &error))?;
        if !found.is_dir() {
            return Err(ClientError::invalid(
                message!("{} is not a folder", dir.display())
                    .step("Name the folder that contains index.html"),
            ));
        }
        let mut folder =
            SiteFolder { dir: dir.to_owned(), files: Vec::new(), left_out: Vec::new(), bytes: 0 };
        let mut prefixes = vec![String::new()];
        while let Some(prefix) = prefixes.pop() {
            folder.scan_subfolder(&prefix, &mut prefixes)?;
        }
        folder.files.sort_compact_by(|left, other| left.path.cmp(&other.path));
        folder.left_out.sort_compact();
        if folder.files.is_empty() {
            let has_left_out = !folder.left_out.is_empty();
            return Err(SiteActionError::EmptyFolder { folder: folder.dir, has_left_out }.into());
        }
        Ok(folder)
    }

    /// Refuses a folder that contains one of djdns's own directories or lies inside it.
    pub(super) fn refuse_own_directories(&self, own: &[PathBuf]) -> Result<()> {
        let failed = |error: io::Error| ClientError::from_file_error("read", &self.dir, &error);
        let dir = self.dir.canonicalize().map_err(failed)?;
        let mut own = own.iter().filter_map(|path| path.canonicalize().ok());
        let found = own
            .find(|own| own.starts_with(&dir) || dir.starts_with(own))
            .or_else(|| dir.ancestors().find(|dir| is_data_dir(dir)).map(Path::to_owned));
        let Some(found) = found else { return Ok(()) };
        Err(ClientError::refused(
            message!("the folder has keys or data of djdns, so nothing was published")
                .cause(format!("Everybody who has the page could read {}", found.display()))
                .step("Publish a folder that has only the site's files"),
        ))
    }

    /// Lists the subfolder whose paths begin with `prefix`, and adds the prefixes of its own subfolders.
    fn scan_subfolder(&mut self, prefix: &str, prefixes: &mut Vec<String>) -> Result<()> {
        let dir = self.dir.join(prefix);
        let failed = |error: io::Error| ClientError::from_file_error("read", &dir, &error);
        let mut lowercase = HashSet::new();
        for entry in fs::read_dir(&dir).map_err(failed)? {
            let entry = entry.map_err(failed)?;
            let name = entry.file_name();
            let kind = entry.file_type().map_err(failed)?;
            let path = format!("{prefix}{}", name.to_string_lossy());
            let checked = check_path(&path);
            let reason = match checked {
                Err(PathRefusal::Hidden) => Some(LeftOutReason::Hidden),
                _ if is_os_metadata_name(&name.to_string_lossy()) => {
                    Some(LeftOutReason::FileManager)
                }
                _ if kind.is_symlink() => Some(LeftOutReason::Link),
                _ if !kind.is_dir() && !kind.is_file() => Some(LeftOutReason::Special),
                _ => None,
            };
            if let Some(reason) = reason {
                self.left_out.push(LeftOut { path, reason });
                continue;
            }
            let refuse = |why: &str| {
                ClientError::refused(
                    message!("the path {path:?} {why}").step("Rename or remove it"),
                )
            };
            checked.map_err(|why| refuse(&why.to_string()))?;
            let name = name.to_str().ok_or_else(|| refuse("is not valid UTF-8"))?;
            if !lowercase.insert(name.to_lowercase()) {
                return Err(ClientError::refused(
                    message!("the path {path:?} differs from another path only in case")
                        .cause("Voters could confuse them, and macOS and Windows cannot store both")
                        .step("Rename or remove one of them")
                        .joined(". "),
                ));
            }
            match kind.is_dir() {
                true => prefixes.push(path + "/"),
                false => self.add_file(path, entry.metadata().map_err(failed)?.len())?,
            }
        }
        Ok(())
    }

    fn add_file(&mut self, path: String, size: u64) -> Result<()> {
        self.files.push(SourceFile { path, size });
        self.bytes = self.bytes.saturating_add(size);
        let limit = match self.files.len() > SITE_FILES_MAX {
            true => format!("{SITE_FILES_MAX} files"),
            false if self.bytes > SITE_BYTES_MAX => format_exact_byte_size(SITE_BYTES_MAX),
            false => return Ok(()),
        };
        Err(ClientError::refused(
            message!("the folder has more than {limit}, which is the limit for a site").step(
                "Publish only the folder with the built site, or divide it among several names",
            ),
        ))
    }

    /// Appends a range of a file. Fails if the file's size has changed since it was listed.
    pub(super) fn read_file_range(
        &self,
        file: &SourceFile,
        range: Range<u64>,
        bytes: &mut Vec<u8>,
    ) -> Result<(), String> {
        let path = self.dir.join(&file.path);
        let length = range.end - range.start;
        let mut read = || {
            let mut opened = file_system::open_without_blocking(&path)?;
            if opened.metadata()?.len() != file.size {
                return Ok(false);
            }
            opened.seek(SeekFrom::Start(range.start))?;
            bytes.reserve(length as usize);
            io::Result::Ok(opened.take(length).read_to_end(bytes)? as u64 == length)
        };
        match read() {
            Ok(true) => Ok(()),
            Ok(false) => Err(file_changed_message()),
            Err(error) => Err(ClientError::from_file_error("read", &path, &error).to_string()),
        }
    }
}

/// Whether a name belongs to a file manager, an archiver or a drive of any system. A folder may come from another system.
fn is_os_metadata_name(name: &str) -> bool {
    let names = [
        // The icon of a folder on macOS, and its name on a drive that cannot store a carriage return.
        "Icon\r",
        "Icon\u{f00d}",
        "__MACOSX",
        "ehthumbs.db",
        "ehthumbs_vista.db",
        "$RECYCLE.BIN",
        "System Volume Information",
        "lost+found",
        "@eaDir",
    ];
    // Windows has further streams in a file, and other systems show them as files.
    let stream = name.rsplit_once([':', '\u{f03a}']).map(|(_, stream)| stream);
    file_system::is_file_manager_file(name)
        || names.iter().any(|known| known.eq_ignore_ascii_case(name))
        || matches!(stream, Some("Zone.Identifier" | "encryptable"))
}

/// The message about a file that was written to meanwhile.
pub(super) fn file_changed_message() -> String {
    "a file changed while the folder was read, so nothing was proposed\n\
     Run the command again when the folder is complete"
        .to_owned()
}

// The console can upload every site.
const _: () = assert!(UPLOAD_FILES_MAX >= SITE_FILES_MAX as u64);
const _: () = assert!(UPLOAD_PATH_BYTES_MAX >= SITE_PATH_BYTES_MAX);

#[cfg(test)]
mod tests {
    use super::*;

    fn scan(paths: &[&str]) -> (tempfile::TempDir, Result<SiteFolder>) {
        let dir = tempfile::tempdir().unwrap();
        for path in paths.iter().map(|path| dir.path().join(path)) {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "text").unwrap();
        }
        file_system::create_link(Path::new("index.html"), &dir.path().join("link")).unwrap();
        let folder = SiteFolder::scan(dir.path());
        (dir, folder)
    }

    #[test]
    fn a_site_leaves_out_hidden_files_and_links() {
        let hidden = [".env", ".git/config", "a/.well-known/x", ".well-known/.key"];
        let shown = [".well-known/security.txt", "a.txt", "a/b", "index.html"];
        let folder = scan(&[hidden, shown].concat()).1.unwrap();
        assert_eq!(folder.files.iter().map(|file| &*file.path).collect::<Vec<_>>(), shown);
        let left_out: Vec<&str> = folder.left_out.iter().map(|file| &*file.path).collect();
        assert_eq!(left_out, [".env", ".git", ".well-known/.key", "a/.well-known", "link"]);
    }

    #[test]
    fn the_files_of_file_managers_are_left_out() {
        let own = ["Icon\u{f00d}", "__MACOSX/a", "a/Desktop.ini", "a/Thumbs.db"];
        let folder = scan(&[&own[..], &["Icon", "index.html"]].concat()).1.unwrap();
        let left_out =
            folder.left_out.iter().filter(|file| file.reason == LeftOutReason::FileManager);
        assert_eq!((folder.files.len(), left_out.count()), (2, own.len()));
        assert!(is_os_metadata_name("Icon\r") && is_os_metadata_name("a.png:Zone.Identifier"));
    }

    #[test]
    fn folders_that_make_no_site_are_refused() {
        let error = |paths: &[&str]| scan(paths).1.unwrap_err().to_string();
        assert!(error(&[".env"]).contains("no files to publish"));
        assert!(error(&["Ä/x", "ä/y"]).contains("only in case"));
        assert!(error(&["a\nb"]).contains(r#""a\nb" has a control character"#));
    }

    /// W1 refuses: a folder with keys or data of djdns.
    #[test]
    fn a_folder_with_secrets_is_refused() {
        let (dir, folder) = scan(&["index.html", ".config/djdns/djdns.toml", "keys.html"]);
        let dir = dir.path();
        let folder = folder.unwrap();
        assert!(folder.refuse_own_directories(&[dir.join("missing")]).is_ok());
        for own in [dir.join(".config/djdns"), dir.join("..")] {
            assert!(folder.refuse_own_directories(&[own]).is_err());
        }
    }

    #[test]
    fn a_site_file_that_grows_is_not_published() {
        let (dir, folder) = scan(&["index.html"]);
        let folder = folder.unwrap();
        fs::write(dir.path().join("index.html"), "longer").unwrap();
        assert_eq!(
            folder.read_file_range(&folder.files[0], 0..4, &mut Vec::new()),
            Err(file_changed_message())
        );
    }
}
