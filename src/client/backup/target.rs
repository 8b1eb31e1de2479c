//! The destination of a backup: a new file that only its owner can read, a pipe, or a device.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, BufWriter, ErrorKind, Write},
    path::{MAIN_SEPARATOR, Path, PathBuf, is_separator},
};

use djdns_base::util::message::{message, step};
use djdns_os::{file_system, pending_file, pending_file::PendingFile};

use crate::{ClientError, Result, limits::BACKUP_CHUNK_BYTES};

/// The most incomplete backups beside one backup (choice: each has a key that the later ones lack).
const INCOMPLETE_BACKUPS_MAX: usize = 9;

/// An open destination.
pub(crate) struct BackupDestination {
    out: BufWriter<BackupSink>,
    path: PathBuf,
    /// Whether it may replace an earlier file.
    replaces: bool,
}

enum BackupSink {
    /// A file that gets its name when it is complete.
    File(PendingFile),
    /// A pipe or device.
    Through(File),
}

impl BackupDestination {
    /// Opens this path.
    ///
    /// # Errors
    /// When the file exists and may not be replaced, or the system refuses.
    pub(crate) fn open(path: &Path, replaces: bool) -> Result<BackupDestination> {
        let failed = |error: io::Error| ClientError::from_file_error("written", path, &error);
        let target = |sink: BackupSink, path: PathBuf| BackupDestination {
            out: BufWriter::with_capacity(BACKUP_CHUNK_BYTES, sink),
            path,
            replaces,
        };
        match fs::metadata(path) {
            Ok(found) if found.is_dir() => {
                return Err(ClientError::invalid(
                    message!(
                        "{} is a directory",
                        path.display().to_string().trim_end_matches(is_separator)
                    )
                    .step(format!(
                        "Give the name of a file in it: {}{MAIN_SEPARATOR}djdns.backup",
                        path.display().to_string().trim_end_matches(is_separator)
                    )),
                ));
            }
            Ok(found) if !found.is_file() => {
                let out = OpenOptions::new().write(true).open(path).map_err(failed)?;
                return Ok(target(BackupSink::Through(out), path.to_owned()));
            }
            Ok(_) if pending_file::leads_to_stdout(path) => {
                return Err(ClientError::invalid(
                    message!(
                        "{} is standard output, which a backup cannot replace",
                        path.display()
                    )
                    .step("Give the name of a file"),
                ));
            }
            Ok(_) if !replaces => return Err(already_exists_error(path)),
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(failed(error)),
            _ => {}
        }

        // A symbolic link stays, and the file that it leads to is replaced.
        let real = if replaces {
            pending_file::follow_symlinks(path).map_err(failed)?
        } else {
            path.to_owned()
        };
        let file = PendingFile::begin_secret(&real).map_err(failed)?;
        Ok(target(BackupSink::File(file), real))
    }

    /// Whether only its owner can read the backup. A pipe may lead anywhere, and FAT has no permissions.
    pub(crate) fn is_private(&self) -> bool {
        matches!(self.out.get_ref(), BackupSink::File(file) if file.is_private())
    }

    /// Puts the complete file in its place, durably.
    ///
    /// # Errors
    /// The system's, or that a file of this name has appeared meanwhile.
    pub(crate) fn finish(mut self) -> Result<()> {
        self.out.flush().map_err(|error| self.to_write_error(&error))?;
        let stored = match self.out.get_ref() {
            BackupSink::File(file) if self.replaces => file.finish_replacing(),
            BackupSink::File(file) => file.finish_new(),
            BackupSink::Through(file) => file_system::sync_if_stored(file),
        };
        stored.map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists => already_exists_error(&self.path),
            _ => self.to_write_error(&error),
        })
    }

    /// [`BackupDestination::finish`] that replaces no earlier backup. Returns the other path, if the file has got it.
    /// A file at the other path is replaced only if `may_replace` allows it.
    ///
    /// # Errors
    /// The system's, or that all other paths are taken.
    pub(crate) fn finish_keeping_earlier(
        mut self,
        may_replace: &dyn Fn(&Path) -> bool,
    ) -> Result<Option<PathBuf>> {
        if !self.replaces || !self.path.is_file() {
            return self.finish().map(|()| None);
        }

        let mut paths = (1..=INCOMPLETE_BACKUPS_MAX).map(|number| match number {
            1 => self.path.with_added_extension("incomplete"),
            _ => self.path.with_added_extension(format!("incomplete-{number}")),
        });
        let beside = paths.find(|path| may_replace(path)).ok_or_else(|| {
            ClientError::refused(
                message!("no backup was written, because it lacks keys of the earlier backups")
                    .step(format!(
                        "Keep {} and the incomplete backups beside it, and choose another name",
                        self.path.display()
                    )),
            )
        })?;
        if let BackupSink::File(file) = self.out.get_mut() {
            file.set_target_path(&beside);
        }
        self.path.clone_from(&beside);
        self.finish().map(|()| Some(beside))
    }

    /// Why the backup was not written.
    fn to_write_error(&self, error: &io::Error) -> ClientError {
        write_error(&self.path, error)
    }
}

impl Write for BackupDestination {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.out.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

impl Write for BackupSink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            BackupSink::File(file) => file.write(bytes),
            BackupSink::Through(file) => file.write(bytes),
        }
    }

    /// Files have no buffer.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Why the backup was not written to this destination.
pub(crate) fn write_error(destination: &Path, error: &io::Error) -> ClientError {
    let path = destination.display();
    ClientError::refused(match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
            message!("the disk is full: {path} was not written")
                .step("Free some space, or choose another disk")
        }
        ErrorKind::FileTooLarge => message!(
            "{path} was not written: the file system or a limit does not allow a file of this size"
        )
        .step(step!("Choose another disk, or leave out the music with " {"--no-music"})),
        ErrorKind::BrokenPipe => {
            message!("the backup is not complete: the program that it was sent to has ended")
        }
        _ => return ClientError::from_file_error("written", destination, error),
    })
}

fn already_exists_error(path: &Path) -> ClientError {
    ClientError::refused(
        message!("{} exists already", path.display())
            .step(step!("Choose another name, or replace it with " {"--force"}))
            .joined(". "),
    )
}

#[cfg(test)]
mod tests {
    use djdns_os::permissions;

    use super::*;

    fn said(outcome: Result<BackupDestination>) -> String {
        outcome.err().map_or_default(|error| error.to_string())
    }

    #[test]
    fn a_backup_is_private_and_replaces_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("b");
        let write = |replaces, text: &[u8]| {
            let mut target = BackupDestination::open(&path, replaces).unwrap();
            target.write_all(text).unwrap();
            target
        };
        write(false, b"one").finish().unwrap();
        assert!(permissions::is_private(&path));
        assert!(said(BackupDestination::open(&path, false)).contains("--force"));
        drop(write(true, b"half"));
        assert_eq!(fs::read(&path).unwrap(), b"one");
        permissions::make_public(&path).unwrap();
        write(true, b"two").finish().unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"two");
        assert!(permissions::is_private(&path));
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }

    #[test]
    fn two_backups_to_one_file_do_not_mix() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("b");
        // Left by a backup that was killed.
        fs::write(dir.path().join("b.1-0.djdns-partial"), "old").unwrap();
        let first = BackupDestination::open(&path, false).unwrap();
        let mut second = BackupDestination::open(&path, false).unwrap();
        second.write_all(b"new").unwrap();
        second.finish().unwrap();
        assert!(first.finish().unwrap_err().to_string().contains("exists already"));
        assert_eq!(fs::read(&path).unwrap(), b"new");
    }

    #[test]
    fn a_directory_is_no_backup() {
        let dir = tempfile::tempdir().unwrap();
        assert!(said(BackupDestination::open(dir.path(), true)).contains("djdns.backup"));
        #[cfg(unix)]
        assert!(BackupDestination::open(Path::new("/dev/null"), false).is_ok());
    }
}
