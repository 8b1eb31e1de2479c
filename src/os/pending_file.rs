//! Writes a file in one step, without harm to the files that are already there.
//!
//! The bytes go to `NAME.PROCESS-COUNT.djdns-partial`, which gets its name when it is complete. The writer locks that file, so
//! the next writer in that folder can tell what an interrupted command has left, and removes it. On Linux a file with secrets has no
//! name until it is complete, so that an interrupted command leaves nothing.
//!
//! The folders of djdns itself use [`PendingFile::stage`]. Only the files that a simulated disk must see are written by the store.
//!
//! A command replaces a file of the user only if she has named that file:
//!
//! | command | if the file exists |
//! |---|---|
//! | `page export`, `agent ask`, `agent result` and `track get` with `-o FILE` | it is replaced after consent, and keeps its permissions. An earlier export needs no consent, and a key stays |
//! | `track get -o FOLDER` | an equal file is skipped. If another file has a track's name, nothing is written |
//! | `site get` | the folder has to be new or empty |
//! | `backup` | it is replaced only with `--force`, and a key stays. A symbolic link stays, and its target is replaced |
//! | `key export -o FILE` | the command fails |
//! | `man --dir`, `menu`, `autostart` | only a file that djdns wrote is replaced. On Windows, `menu` replaces the shortcut named djdns |

use std::{
    fs::{self, File, Metadata, OpenOptions, TryLockError},
    io::{self, ErrorKind, Write},
    path::{Path, PathBuf},
    process,
    sync::atomic::{AtomicU32, Ordering},
};

use super::{file_system, path_error, permissions, platform::Platform};

const PARTIAL_SUFFIX: &str = ".djdns-partial";
/// The longest `NAME` of an unfinished file (most file systems allow 255 bytes, and the ending takes up to 36).
const STEM_BYTES_MAX: usize = 219;
/// Attempts to find a free name (choice: only a process with the same id in another container takes such a name).
const NAME_TRIES_MAX: usize = 100;
/// The limit of Linux (path_resolution(7)), which also ends circles.
const LINKS_MAX: usize = 40;
/// The names that Unix has for standard output.
const STDOUT_PATHS: [&str; 3] = ["/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"];

/// Creates a file that must not exist, and decides who may read it. An example is [`permissions::create_private`].
pub type CreateFileFn = fn(&Path) -> io::Result<File>;

/// A file that is being written. Dropping it leaves the folder as it was.
pub struct PendingFile {
    file: File,
    partial: PathBuf,
    path: PathBuf,
    /// The path by which this process reaches a file that has no name yet.
    unnamed: Option<PathBuf>,
}

/// The [`CreateFileFn`] for a file with the user's default permissions.
pub fn create_with_default_mode(path: &Path) -> io::Result<File> {
    File::create_new(path)
}

impl PendingFile {
    /// Begins a file that inherits nothing from an earlier file at `path`.
    pub fn begin(path: &Path, create: CreateFileFn) -> io::Result<PendingFile> {
        remove_leftovers(path);
        PendingFile::create_partial(path, create)
            .map_err(|error| path_error::explained(&next_partial_path(path), error))
    }

    /// Writes a whole file in a folder of djdns, which may have many files and several writers at once.
    ///
    /// The folder is not searched for leftovers. Its owner recognises them by [`parse_partial_name`].
    pub fn stage(path: &Path, bytes: &[u8], create: CreateFileFn) -> io::Result<PendingFile> {
        let mut pending = PendingFile::create_partial(path, create)?;
        pending.write_all(bytes)?;
        Ok(pending)
    }

    fn create_partial(path: &Path, create: CreateFileFn) -> io::Result<PendingFile> {
        for _ in 0..NAME_TRIES_MAX {
            let partial = next_partial_path(path);
            let file = match create(&partial) {
                Ok(file) => file,
                Err(error) if error.kind() == ErrorKind::AlreadyExists => continue,
                Err(error) => return Err(error),
            };

            // Until the file is locked, another writer may take it for a leftover. Not every file system has locks.
            let is_taken = matches!(file_system::try_lock(&file), Err(TryLockError::WouldBlock));
            if !is_taken && partial.exists() {
                return Ok(PendingFile { file, partial, path: path.to_owned(), unnamed: None });
            }
        }
        Err(io::Error::other("no name is free for the unfinished file"))
    }

    /// Begins a file that only this user can read. Where the file system allows it, the file vanishes with a process that is killed.
    pub fn begin_secret(path: &Path) -> io::Result<PendingFile> {
        let Ok((file, unnamed)) = file_system::create_unnamed(parent_folder(path)) else {
            return PendingFile::begin(path, permissions::create_personal);
        };
        remove_leftovers(path);

        // A replacement has the name of an unfinished file for a moment, and must not be taken for a leftover then.
        let _ = file_system::try_lock(&file);
        let partial = next_partial_path(path);
        Ok(PendingFile { file, partial, path: path.to_owned(), unnamed: Some(unnamed) })
    }

    /// Writes a whole file with this mode, whatever the umask is. Only its name is still missing, so a full disk shows here.
    pub fn stage_public(path: &Path, bytes: &[u8], mode: u32) -> io::Result<PendingFile> {
        let mut pending = PendingFile::begin(path, permissions::create_public)?;
        pending.write_all(bytes)?;
        permissions::set_mode(&pending.file, mode)?;
        pending.sync()?;
        Ok(pending)
    }

    /// Begins the next version of the file at `path`, with its permissions and, if this user may give files away, its owner.
    ///
    /// Symbolic links are followed, so that the link itself stays. `create` applies only if there is no such file.
    pub fn begin_replacement(path: &Path, create: CreateFileFn) -> io::Result<PendingFile> {
        let path = follow_symlinks(path)?;
        let Some(present) = existing_file_metadata(&path)? else {
            return PendingFile::begin(&path, create);
        };

        // Another user must not open the file before it has its permissions. On Windows these come from the folder.
        let create: CreateFileFn = match Platform::CURRENT {
            Platform::Windows => create_with_default_mode,
            Platform::Linux | Platform::MacOs => permissions::create_private,
        };
        let pending = PendingFile::begin(&path, create)?;
        pending.inherit_permissions(&present)?;
        Ok(pending)
    }

    fn inherit_permissions(&self, present: &Metadata) -> io::Result<()> {
        let own = self.file.metadata()?;
        let (user, group) = permissions::owner(present);
        if permissions::owner(&own) != (user, group)
            && permissions::set_owner(&self.partial, (user, group)).is_err()
        {
            // Only root gives a file away, but a member of its group can keep the group.
            let _ = permissions::set_owner(&self.partial, (permissions::owner(&own).0, group));
        }

        // FAT refuses chmod, and has one mode for all files.
        if own.permissions() != present.permissions() {
            self.file.set_permissions(present.permissions())?;
        }
        file_system::copy_access_list(&self.path, &self.partial)?;
        file_system::copy_selinux_label(&self.path, &self.partial);
        Ok(())
    }

    /// Whether only its owner can read the file.
    pub fn is_private(&self) -> bool {
        permissions::is_private(self.partial_path())
    }

    /// Where the file is until it is finished.
    pub fn partial_path(&self) -> &Path {
        self.unnamed.as_deref().unwrap_or(&self.partial)
    }

    /// Chooses another path in the same folder.
    pub fn set_target_path(&mut self, path: &Path) {
        path.clone_into(&mut self.path);
    }

    /// Makes the bytes survive a power failure.
    pub fn sync(&self) -> io::Result<()> {
        file_system::sync(&self.file)
    }

    /// Gives the file its name, unless anything has that name, even a broken link.
    ///
    /// # Errors
    /// `AlreadyExists`, or the system's error.
    pub fn finish_new(&self) -> io::Result<()> {
        self.sync()?;
        if let Some(unnamed) = &self.unnamed {
            file_system::link_unnamed(unnamed, &self.path)?;
            return self.sync_folder();
        }
        file_system::rename_new(&self.partial, &self.path)?;

        // The old name may remain as a hard link, and the file may hold a secret.
        match file_system::remove_file(&self.partial) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            removed => removed,
        }?;
        self.sync_folder()
    }

    /// Gives the file its name, in place of an earlier file. Use this only for a file that the user has named, or that djdns wrote.
    pub fn finish_replacing(&self) -> io::Result<()> {
        self.sync()?;
        self.rename_into_place()?;
        self.sync_folder()
    }

    /// [`PendingFile::finish_replacing`] without its syncs of the file and the folder, for a caller that needs fewer of them.
    pub fn rename_into_place(&self) -> io::Result<()> {
        // A link cannot replace a file.
        if let Some(unnamed) = &self.unnamed {
            file_system::link_unnamed(unnamed, &self.partial)?;
        }
        file_system::rename(&self.partial, &self.path)
    }

    /// Makes the new name survive a power failure.
    fn sync_folder(&self) -> io::Result<()> {
        match file_system::sync_dir(parent_folder(&self.path)) {
            // A folder that may be written but not read cannot be synced.
            Err(error) if error.kind() == ErrorKind::PermissionDenied => Ok(()),
            synced => synced,
        }
    }
}

impl Write for PendingFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Drop for PendingFile {
    fn drop(&mut self) {
        // A finished file has another name.
        let _ = fs::remove_file(&self.partial);
    }
}

/// Writes a file whose name djdns has chosen. It replaces only a text that `is_own` recognises as an earlier version.
///
/// # Errors
/// `AlreadyExists` if another file has the name, or the system's error.
pub fn write_generated(path: &Path, bytes: &[u8], is_own: &dyn Fn(&str) -> bool) -> io::Result<()> {
    /// Larger files are not read (choice: far more than any manual page or icon).
    const BYTES_MAX: u64 = 1 << 20;

    if path.symlink_metadata().is_err() {
        let mut pending = PendingFile::begin(path, create_with_default_mode)?;
        pending.write_all(bytes)?;
        return pending.finish_new();
    }

    let is_small = path.metadata().is_ok_and(|file| file.is_file() && file.len() <= BYTES_MAX);
    if !is_small || !fs::read_to_string(path).is_ok_and(|text| is_own(&text)) {
        let message = format!("{} exists, and is not as djdns wrote it", path.display());
        return Err(io::Error::new(ErrorKind::AlreadyExists, message));
    }

    let mut pending = PendingFile::begin_replacement(path, create_with_default_mode)?;
    pending.write_all(bytes)?;
    pending.finish_replacing()
}

/// Changes the text of a file, and nothing else about it. `create` applies only if there is no such file.
///
/// The text is replaced in one step where a new file can take the place of the old file. Otherwise it is written in place.
pub fn replace_text(path: &Path, text: &str, create: CreateFileFn) -> io::Result<()> {
    let Some(present) = existing_file_metadata(path)? else {
        let mut pending = PendingFile::begin(&follow_symlinks(path)?, create)?;
        pending.write_all(text.as_bytes())?;
        return pending.finish_new();
    };

    let is_renamed = || {
        let mut pending = PendingFile::begin_replacement(path, create)?;
        if permissions::owner(&pending.file.metadata()?) != permissions::owner(&present) {
            return Ok(false);
        }
        pending.write_all(text.as_bytes())?;
        pending.finish_replacing().map(|()| true)
    };
    let outcome: io::Result<bool> =
        if file_system::has_other_names(&present) { Ok(false) } else { is_renamed() };

    // A container's file is often a mount point, in a folder that cannot be written.
    let prevents_only_rename = |error: &io::Error| {
        matches!(
            error.kind(),
            ErrorKind::ResourceBusy
                | ErrorKind::CrossesDevices
                | ErrorKind::PermissionDenied
                | ErrorKind::ReadOnlyFilesystem
        )
    };
    match outcome {
        Ok(true) => Ok(()),
        Err(error) if !prevents_only_rename(&error) => Err(error),
        _ => write_in_place(path, text),
    }
}

fn write_in_place(path: &Path, text: &str) -> io::Result<()> {
    let file = OpenOptions::new().write(true).open(path)?;
    let old_length = file.metadata()?.len();
    let new_length = text.len() as u64;

    // Empty lines take the space first, so that a full disk leaves the old text whole.
    let growth = vec![b'\n'; new_length.saturating_sub(old_length) as usize];
    if let Err(error) = file_system::write_all_at(&file, &growth, old_length) {
        let _ = file.set_len(old_length);
        return Err(error);
    }

    // One write covers all of the old text, so that a reader finds no rest of it.
    let mut bytes = text.as_bytes().to_vec();
    bytes.resize(new_length.max(old_length) as usize, b'\n');
    file_system::write_all_at(&file, &bytes, 0)?;
    file.set_len(new_length)?;
    file_system::sync(&file)
}

/// The metadata of the file at `path`. `None` if there is no file.
fn existing_file_metadata(path: &Path) -> io::Result<Option<Metadata>> {
    match fs::metadata(path) {
        Ok(present) if present.permissions().readonly() => {
            Err(io::Error::other("the file is write-protected"))
        }
        Ok(present) => Ok(Some(present)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// The path with a name that leaves room for the ending of an unfinished file.
fn shorten_file_name(path: &Path) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    if name.len() <= STEM_BYTES_MAX {
        return path.to_owned();
    }

    path.with_file_name(&name[..name.floor_char_boundary(STEM_BYTES_MAX)])
}

fn next_partial_path(path: &Path) -> PathBuf {
    static COUNT: AtomicU32 = AtomicU32::new(0);

    let count = COUNT.fetch_add(1, Ordering::Relaxed);
    let mut partial = shorten_file_name(path).into_os_string();
    partial.push(format!(".{}-{count}{PARTIAL_SUFFIX}", process::id()));
    partial.into()
}

/// Removes the unfinished files beside `path` that no command is writing, whatever their names were to be.
fn remove_leftovers(path: &Path) {
    let own = shorten_file_name(path);
    let own = own.file_name().unwrap_or_default().to_string_lossy();

    for entry in fs::read_dir(parent_folder(path)).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let name = name.to_string_lossy();
        let Some(stem) = parse_partial_name(&name) else { continue };
        let Ok(file) = file_system::open_unless_link(&entry.path()) else { continue };

        let is_leftover = match file_system::try_lock(&file) {
            Ok(()) => true,
            Err(TryLockError::WouldBlock) => false,
            // Without locks, removing a file that is in use makes its writer fail. Only a writer of the same file would lose anyway.
            Err(TryLockError::Error(_)) => stem == own,
        };
        if is_leftover {
            let _ = fs::remove_file(entry.path());
        }
    }
}

/// The `NAME` of an unfinished file. `None` for any other file.
pub fn parse_partial_name(partial: &str) -> Option<&str> {
    let (stem, numbers) = partial.strip_suffix(PARTIAL_SUFFIX)?.rsplit_once('.')?;
    let (id, count) = numbers.split_once('-')?;
    (id.parse::<u32>().is_ok() && count.parse::<u32>().is_ok()).then_some(stem)
}

/// The folder of a file. It is `.` for a bare name.
pub fn parent_folder(path: &Path) -> &Path {
    path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// The path that symbolic links lead to, which need not exist.
pub fn follow_symlinks(path: &Path) -> io::Result<PathBuf> {
    let mut path = path.to_owned();
    for _ in 0..LINKS_MAX {
        match fs::read_link(&path) {
            Ok(target) => path = path.parent().unwrap_or(Path::new("")).join(target),
            Err(_) => return Ok(path),
        }
    }
    Err(ErrorKind::InvalidInput.into())
}

/// Whether a path, or a symbolic link on its way, names standard output. A file behind such a path must not be replaced.
pub fn leads_to_stdout(path: &Path) -> bool {
    let mut path = path.to_owned();
    for _ in 0..LINKS_MAX {
        if STDOUT_PATHS.iter().any(|name| path.as_path() == Path::new(name)) {
            return true;
        }
        let Ok(target) = fs::read_link(&path) else { break };
        path = parent_folder(&path).join(target);
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(dir: &Path) -> Vec<String> {
        let entries = fs::read_dir(dir).unwrap();
        let mut names: Vec<String> =
            entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    #[test]
    fn only_leftovers_are_removed() {
        let dir = tempfile::tempdir().unwrap();
        let kept = ["a.1-0.partial", "a.djdns-partial", "a.partial"];
        for name in kept.into_iter().chain(["a.1-0.djdns-partial", "b.c.1-0.djdns-partial"]) {
            fs::write(dir.path().join(name), "old").unwrap();
        }

        let pending = PendingFile::begin(&dir.path().join("a"), create_with_default_mode).unwrap();
        drop(pending);
        assert_eq!(names(dir.path()), kept);
    }

    #[test]
    fn the_second_writer_of_a_new_file_fails() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a");
        let mut first = PendingFile::begin(&path, create_with_default_mode).unwrap();
        let mut second = PendingFile::begin(&path, create_with_default_mode).unwrap();

        first.write_all(b"first").unwrap();
        second.write_all(b"second").unwrap();
        first.finish_new().unwrap();
        assert_eq!(second.finish_new().unwrap_err().kind(), ErrorKind::AlreadyExists);

        drop((first, second));
        assert_eq!(fs::read(&path).unwrap(), b"first");
        assert_eq!(names(dir.path()), ["a"]);
    }

    #[test]
    fn the_last_of_two_staged_files_wins() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a");
        let stage = |bytes: &[u8]| PendingFile::stage(&path, bytes, permissions::create_private);
        let (first, second) = (stage(b"first").unwrap(), stage(b"second").unwrap());
        drop(stage(b"abandoned").unwrap());
        assert!(names(dir.path()).iter().all(|name| parse_partial_name(name) == Some("a")));

        for pending in [second, first] {
            pending.rename_into_place().unwrap();
        }
        assert_eq!(fs::read(&path).unwrap(), b"first");
        assert!(permissions::is_private(&path));
        assert_eq!(names(dir.path()), ["a"]);
    }

    #[test]
    fn a_secret_gets_its_name_when_it_is_complete() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a");
        let has_unnamed_files = file_system::create_unnamed(dir.path()).is_ok();
        let begin = |text: &[u8]| {
            let mut pending = PendingFile::begin_secret(&path).unwrap();
            pending.write_all(text).unwrap();
            assert!(pending.is_private());
            pending
        };

        let first = begin(b"first");
        assert_eq!(names(dir.path()).is_empty(), has_unnamed_files);
        first.finish_new().unwrap();
        drop(first);
        assert_eq!(begin(b"second").finish_new().unwrap_err().kind(), ErrorKind::AlreadyExists);
        begin(b"third").finish_replacing().unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"third");
        assert_eq!(names(dir.path()), ["a"]);
    }

    #[test]
    #[cfg(unix)]
    fn a_text_changes_under_all_its_names() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a");
        replace_text(&path, "middle", permissions::create_private).unwrap();
        assert!(permissions::is_private(&path));
        fs::hard_link(&path, dir.path().join("b")).unwrap();

        for text in ["a longer text", "short", ""] {
            replace_text(&path, text, create_with_default_mode).unwrap();
            assert_eq!(fs::read_to_string(dir.path().join("b")).unwrap(), text);
        }
    }
}
