//! Output to a file, to a pipe or device, or to standard output.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, BufWriter, IsTerminal, Write},
    path::{Path, PathBuf},
};

use djdns_client::{ClientError, Result};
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

impl OutputDestination {
    /// Opens standard output for none or a path that [`is_stdout_path`], or else this path, which the user has named. An earlier file is replaced.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn open(path: Option<&Path>) -> Result<OutputDestination> {
        let Some(path) = path.filter(|path| !is_stdout_path(path)) else {
            return Ok(OutputDestination::Stdout);
        };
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
            replaces: true,
        })
    }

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
    use super::*;

    #[test]
    #[cfg(unix)]
    fn permissions_stay() {
        use std::os::unix::fs::PermissionsExt;

        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        let mode = |mode| fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        fs::write(&path, "secret").unwrap();
        mode(0o600);
        let mut out = OutputDestination::open(Some(&path)).unwrap();
        out.write(b"new").unwrap();
        out.finish().unwrap();
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        mode(0o400);
        assert!(OutputDestination::open(Some(&path)).is_err());
        assert_eq!(fs::read(&path).unwrap(), b"new");
    }

    #[test]
    #[cfg(unix)]
    fn an_export_follows_links_and_writes_to_pipes() {
        let dir = tempfile::tempdir().unwrap();
        let at = |name: &str| dir.path().join(name);
        let export = |to: &Path, text: &[u8]| {
            let mut out = OutputDestination::open(Some(to)).unwrap();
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
        assert!(OutputDestination::open(Some(&at("circle"))).is_err());
        assert!(OutputDestination::open(Some(dir.path())).is_err());
        let null = Path::new("/dev/null");
        assert!(matches!(
            OutputDestination::open(Some(null)),
            Ok(OutputDestination::Through { .. })
        ));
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
        let mut out = OutputDestination::open(Some(&path)).unwrap();
        out.write(b"half").unwrap();
        drop(out);
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
        let mut out = OutputDestination::open(Some(&path)).unwrap();
        out.write(b"whole").unwrap();
        out.finish().unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"whole");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
