//! Output to a file, to a pipe or device, or to standard output.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, BufWriter, IsTerminal, Write},
    path::{Path, PathBuf},
};

use djdns_client::{Client, ClientError, Result, replaced_file::EarlierOutputFn};
use djdns_os::pending_file::{PendingFile, create_with_default_mode, leads_to_stdout};

use super::output;

/// The destination of an output.
pub enum OutputDestination {
    Stdout,
    /// A pipe or device, which is written directly.
    Through {
        path: PathBuf,
        file: File,
    },
    /// A regular file, written under another name and renamed when it is complete.
    File {
        path: PathBuf,
        file: BufWriter<PendingFile>,
        /// Whether it may replace an earlier file.
        replaces: bool,
    },
}

/// Whether the user means standard output by this path: `-`, or a name such as `/dev/stdout`.
pub fn is_stdout_path(path: &Path) -> bool {
    path.as_os_str() == "-" || leads_to_stdout(path)
}

/// The place that the user has named for an output, after the check of what is there. Every `-o` that can replace a file needs one.
pub struct OutputPlace {
    /// `None` for standard output.
    path: Option<PathBuf>,
    /// Whether a file was there. A file that appears later has no consent.
    replaces: bool,
}

impl OutputPlace {
    /// Checks a path as [`Client::check_replaceable`] does. No path, or one that [`is_stdout_path`], means standard output.
    ///
    /// # Errors
    /// If the file there must not be replaced.
    pub fn check(
        client: &Client,
        path: Option<&Path>,
        is_earlier_output: EarlierOutputFn<'_>,
        yes: bool,
    ) -> Result<OutputPlace> {
        let Some(path) = path.filter(|path| !is_stdout_path(path)) else {
            return Ok(OutputPlace { path: None, replaces: false });
        };
        let replaces = path.is_file();
        if replaces {
            client.check_replaceable(path, is_earlier_output, yes)?;
        }
        Ok(OutputPlace { path: Some(path.to_owned()), replaces })
    }

    /// Begins the output.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn open(&self) -> Result<OutputDestination> {
        let Some(path) = self.path.as_deref() else { return Ok(OutputDestination::Stdout) };
        let failed = |error: io::Error| ClientError::from_file_error("written", path, &error);
        match fs::metadata(path) {
            Ok(present) if !present.is_file() => {
                let file = OpenOptions::new().write(true).open(path).map_err(failed)?;
                return Ok(OutputDestination::Through { path: path.to_owned(), file });
            }
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(failed(error)),
            _ => {}
        }

        let file =
            PendingFile::begin_replacement(path, create_with_default_mode).map_err(failed)?;
        Ok(OutputDestination::File {
            path: path.to_owned(),
            file: BufWriter::new(file),
            replaces: self.replaces,
        })
    }
}

impl OutputDestination {
    /// Begins a file whose name djdns has chosen. [`OutputDestination::finish`] fails if anything has that name.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn create_new(path: &Path) -> Result<OutputDestination> {
        let file = PendingFile::begin(path, create_with_default_mode)
            .map_err(|error| ClientError::from_file_error("written", path, &error))?;
        Ok(OutputDestination::File {
            path: path.to_owned(),
            file: BufWriter::new(file),
            replaces: false,
        })
    }

    /// Whether it is a terminal.
    pub fn is_terminal(&self) -> bool {
        matches!(self, OutputDestination::Stdout) && io::stdout().is_terminal()
    }

    /// Writes the next bytes.
    ///
    /// # Errors
    /// The system's.
    pub fn write(&mut self, bytes: &[u8]) -> Result<()> {
        match self {
            OutputDestination::Stdout => output::print_bytes(bytes),
            OutputDestination::Through { path, file } => file
                .write_all(bytes)
                .map_err(|error| ClientError::from_file_error("written", path, &error)),
            OutputDestination::File { file, path, .. } => file
                .write_all(bytes)
                .map_err(|error| ClientError::from_file_error("written", path, &error)),
        }
    }

    /// Puts a whole file in its place.
    ///
    /// # Errors
    /// The system's.
    pub fn finish(self) -> Result<()> {
        let OutputDestination::File { path, mut file, replaces } = self else { return Ok(()) };
        let moved = file.flush().and_then(|()| match replaces {
            true => file.get_ref().finish_replacing(),
            false => file.get_ref().finish_new(),
        });
        moved.map_err(|error| ClientError::from_file_error("written", &path, &error))
    }
}

/// For the client's actions, which unwrap the [`ClientError`] again.
impl Write for OutputDestination {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        OutputDestination::write(self, bytes).map(|()| bytes.len()).map_err(io::Error::other)
    }

    /// [`OutputDestination::finish`] flushes the only buffer.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::features::FeatureList;
    use djdns_client::Options;

    use super::*;

    fn check(path: &Path) -> Result<OutputPlace> {
        let client = Client::new(FeatureList::EMPTY, Options::default());
        OutputPlace::check(&client, Some(path), &|_| true, false)
    }

    fn open(path: &Path) -> Result<OutputDestination> {
        check(path)?.open()
    }

    #[test]
    fn a_file_that_appears_after_the_check_stays() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        let place = check(&path).unwrap();
        fs::write(&path, "mine").unwrap();
        assert!(place.open().unwrap().finish().is_err());
        assert_eq!(fs::read(&path).unwrap(), b"mine");
    }

    #[test]
    #[cfg(unix)]
    fn permissions_stay() {
        use std::os::unix::fs::PermissionsExt;

        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        let mode = |mode| fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        fs::write(&path, "secret").unwrap();
        mode(0o600);
        let mut out = open(&path).unwrap();
        out.write(b"new").unwrap();
        out.finish().unwrap();
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        mode(0o400);
        assert!(open(&path).is_err());
        assert_eq!(fs::read(&path).unwrap(), b"new");
    }

    #[test]
    #[cfg(unix)]
    fn an_export_follows_links_and_writes_to_pipes() {
        let dir = tempfile::tempdir().unwrap();
        let at = |name: &str| dir.path().join(name);
        let export = |to: &Path, text: &[u8]| {
            let mut out = open(to).unwrap();
            out.write(text).unwrap();
            out.finish().unwrap();
        };
        std::os::unix::fs::symlink("file", at("link")).unwrap();
        for text in [&b"one"[..], b"two"] {
            export(&at("link"), text);
            assert_eq!(fs::read(at("file")).unwrap(), text);
            assert!(fs::symlink_metadata(at("link")).unwrap().is_symlink());
        }
        std::os::unix::fs::symlink("circle", at("circle")).unwrap();
        assert!(open(&at("circle")).is_err());
        assert!(open(dir.path()).is_err());
        let null = Path::new("/dev/null");
        assert!(matches!(open(null), Ok(OutputDestination::Through { .. })));
        let pipe = at("pipe");
        assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        let reader = std::thread::spawn({
            let pipe = pipe.clone();
            move || fs::read(pipe).unwrap()
        });
        export(&pipe, b"through");
        assert_eq!(reader.join().unwrap(), b"through");
    }

    #[test]
    fn an_exported_file_is_complete_or_absent() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("page.zone");
        let mut out = open(&path).unwrap();
        out.write(b"half").unwrap();
        drop(out);
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
        let mut out = open(&path).unwrap();
        out.write(b"whole").unwrap();
        out.finish().unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"whole");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
