//! The private temporary folder of one upload.
//!
//! A request's body is a sequence of pieces. A piece has the length of its path (2 bytes), the length of its data (4 bytes)
//! and its offset in the file (8 bytes), all big-endian, followed by the path and the data. A piece at offset 0 creates a
//! file, and other pieces continue the last file. The folder only ever has plain files and folders.
//!
//! The folder lies in `TMPDIR`, which needs free space for the whole upload. If a console ends without deleting it, the next
//! `djdns open` does.

use std::{
    fs::{self, File},
    io::{self, Write},
    path::{Component, Path, PathBuf},
};

use djdns_base::util::plural::{format_exact_byte_size, size};
use djdns_os::{file_names, file_system, permissions, platform::Platform};

use crate::server::limits::{
    UPLOAD_BYTES_MAX, UPLOAD_FILES_MAX, UPLOAD_FOLDERS_MAX, UPLOAD_FREE_BYTES_MIN,
    UPLOAD_PATH_BYTES_MAX,
};

/// The beginning of the folder's name.
const FOLDER_PREFIX: &str = "djdns-upload-";
/// The file that is locked as long as the folder's console runs.
const LOCK_FILE: &str = "lock";
/// The subfolder with the uploaded files.
const FILES_SUBFOLDER: &str = "files";

/// A folder that is deleted when it is dropped.
pub(super) struct UploadFolder {
    dir: PathBuf,
    lock: Option<File>,
    /// The files and bytes that were announced and have not arrived yet.
    files_left: u64,
    bytes_left: u64,
    folders: u64,
    last: Option<OpenFile>,
}

struct OpenFile {
    path: String,
    file: File,
    length: u64,
}

impl UploadFolder {
    /// Creates the folder for so many files and bytes.
    pub(super) fn create(
        parent: &Path,
        id: &str,
        files: u64,
        bytes: u64,
    ) -> Result<UploadFolder, String> {
        let too_much = |limit: String| {
            Err(format!("The folder has more than {limit}. Send a smaller folder."))
        };
        if files > UPLOAD_FILES_MAX {
            return too_much(format!("{UPLOAD_FILES_MAX} files"));
        }
        if bytes > UPLOAD_BYTES_MAX {
            return too_much(format_exact_byte_size(UPLOAD_BYTES_MAX));
        }
        if let Ok(free) = file_system::free_bytes(parent)
            && free < bytes + UPLOAD_FREE_BYTES_MIN
        {
            return Err(format!(
                "The folder has {}, but {} has only {} free. Free some space, or send a smaller folder.",
                size(bytes),
                parent.display(),
                size(free)
            ));
        }
        let dir = parent.join(format!("{FOLDER_PREFIX}{id}"));
        let failed = |error: io::Error| {
            format!("No temporary folder can be created in {}: {error}.", parent.display())
        };
        permissions::create_private_dir(&dir).map_err(failed)?;
        let mut folder = UploadFolder {
            dir,
            lock: None,
            files_left: files,
            bytes_left: bytes,
            folders: 0,
            last: None,
        };
        let lock = permissions::create_private(&folder.dir.join(LOCK_FILE)).map_err(failed)?;
        // On a file system without locks, no console takes the folder for abandoned either.
        let _ = lock.try_lock();
        folder.lock = Some(lock);
        permissions::create_private_dir(&folder.dir.join(FILES_SUBFOLDER)).map_err(failed)?;
        Ok(folder)
    }

    /// Writes the pieces of one request.
    pub(super) fn write_pieces(&mut self, mut body: &[u8]) -> Result<(), String> {
        while !body.is_empty() {
            let (path, offset, data) = take_piece(&mut body).ok_or(DAMAGED_MESSAGE)?;
            self.bytes_left =
                self.bytes_left.checked_sub(data.len() as u64).ok_or(DAMAGED_MESSAGE)?;
            if offset == 0 {
                self.files_left = self.files_left.checked_sub(1).ok_or(DAMAGED_MESSAGE)?;
                let file = self.create_file(path)?;
                self.last = Some(OpenFile { path: path.to_owned(), file, length: 0 });
            }
            let last = self.last.as_mut().filter(|last| last.path == path && last.length == offset);
            let last = last.ok_or(DAMAGED_MESSAGE)?;
            last.file.write_all(data).map_err(|error| describe_write_error(path, &error))?;
            last.length += data.len() as u64;
        }
        Ok(())
    }

    fn create_file(&mut self, path: &str) -> Result<File, String> {
        if path.len() > UPLOAD_PATH_BYTES_MAX || !path.split('/').all(is_single_path_component) {
            let shown: String = path.chars().take(60).collect();
            return Err(format!(
                "The path {shown:?} is too long or not allowed. Rename or remove the file."
            ));
        }
        let mut place = self.dir.join(FILES_SUBFOLDER);
        let mut names = path.split('/');
        let file_name = names.next_back().unwrap_or_default();
        for name in names {
            place.push(name);
            if !place.is_dir() {
                self.folders += 1;
                if self.folders > UPLOAD_FOLDERS_MAX {
                    return Err(format!(
                        "The folder has more than {UPLOAD_FOLDERS_MAX} subfolders. Send a smaller folder."
                    ));
                }
                permissions::create_private_dir(&place)
                    .map_err(|error| describe_write_error(path, &error))?;
            }
        }
        let file =
            permissions::private_options().write(true).create_new(true).open(place.join(file_name));
        file.map_err(|error| describe_write_error(path, &error))
    }

    /// The directory with the files, if all of them have arrived.
    pub(super) fn files_dir_if_complete(&mut self) -> Result<PathBuf, String> {
        self.last = None;
        match (self.files_left, self.bytes_left) {
            (0, 0) => Ok(self.dir.join(FILES_SUBFOLDER)),
            _ => Err("Only a part of the folder has arrived. Send it again.".to_owned()),
        }
    }
}

impl Drop for UploadFolder {
    fn drop(&mut self) {
        // Windows deletes no open file.
        drop((self.last.take(), self.lock.take()));
        let _ = fs::remove_dir_all(&self.dir);
    }
}

const DAMAGED_MESSAGE: &str =
    "The upload does not match the folder. If files have changed, choose the folder again.";

fn describe_write_error(path: &str, error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::AlreadyExists => {
            format!("Two files have the name {path:?}. Rename or remove one of them.")
        }
        _ => format!("The file {path:?} cannot be stored: {error}."),
    }
}

/// Takes the path, the offset and the data of the first piece.
fn take_piece<'b>(body: &mut &'b [u8]) -> Option<(&'b str, u64, &'b [u8])> {
    let (path_bytes, rest) = body.split_first_chunk()?;
    let (data_bytes, rest) = rest.split_first_chunk()?;
    let (offset, rest) = rest.split_first_chunk()?;
    let (path, rest) = rest.split_at_checked(u16::from_be_bytes(*path_bytes).into())?;
    let (data, rest) = rest.split_at_checked(u32::from_be_bytes(*data_bytes) as usize)?;
    *body = rest;
    Some((str::from_utf8(path).ok()?, u64::from_be_bytes(*offset), data))
}

/// Whether this system reads a text as one name inside a folder, and not as `..`, a root, a drive or several names.
fn is_single_path_component(name: &str) -> bool {
    let is_whole = matches!(Path::new(name).components().next(), Some(Component::Normal(first)) if first == name);
    is_whole && !name.contains('\0') && file_names::refusal(Platform::CURRENT, name).is_none()
}

/// Deletes the upload folders in `parent` whose console no longer runs.
pub(super) fn remove_abandoned(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let is_upload = entry.file_name().to_string_lossy().starts_with(FOLDER_PREFIX)
            && entry.file_type().is_ok_and(|kind| kind.is_dir());
        let is_unlocked = || {
            let lock = file_system::open_without_blocking(&entry.path().join(LOCK_FILE));
            lock.is_ok_and(|lock| lock.try_lock().is_ok())
        };
        if is_upload && is_unlocked() {
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn piece(path: &str, offset: u64, data: &str) -> Vec<u8> {
        let path_bytes = path.len() as u16;
        let data_bytes = data.len() as u32;
        let head =
            [&path_bytes.to_be_bytes()[..], &data_bytes.to_be_bytes(), &offset.to_be_bytes()]
                .concat();
        [&head[..], path.as_bytes(), data.as_bytes()].concat()
    }

    #[test]
    fn an_upload_is_joined_from_its_pieces() {
        let dir = tempfile::tempdir().unwrap();
        let mut folder = UploadFolder::create(dir.path(), "a", 2, 4).unwrap();
        folder.write_pieces(&[piece("empty", 0, ""), piece("Fünf/a b", 0, "ab")].concat()).unwrap();
        folder.write_pieces(&piece("Fünf/a b", 2, "cd")).unwrap();
        let files = folder.files_dir_if_complete().unwrap();
        assert_eq!(fs::read(files.join("Fünf/a b")).unwrap(), b"abcd");
        assert!(files.join("empty").is_file());
        assert!(permissions::is_private(&folder.dir));
    }

    #[test]
    fn an_upload_stays_in_its_folder_and_its_size() {
        let dir = tempfile::tempdir().unwrap();
        let check = |pieces: &[Vec<u8>], says: &str| {
            let mut folder = UploadFolder::create(dir.path(), "a", 2, 4).unwrap();
            let error = folder
                .write_pieces(&pieces.concat())
                .and_then(|()| folder.files_dir_if_complete())
                .unwrap_err();
            assert!(error.contains(says), "{error}");
            drop(folder);
            assert_eq!(dir.path().read_dir().unwrap().count(), 0);
        };
        let outside = dir.path().join("x").display().to_string();
        for path in
            ["../../x", &outside, "a/../../../x", "", "a//b", "./a", "a/", "a\0", &"a/".repeat(600)]
        {
            check(&[piece(path, 0, "x")], "not allowed");
        }
        check(&[piece("a", 0, "x"), piece("a", 0, "y")], "Two files");
        check(&[piece("a", 0, "x"), piece("a/b", 0, "y")], "Two files");
        check(&[piece("a", 0, "12345")], "does not match");
        check(&[piece("a", 0, ""), piece("b", 0, ""), piece("c", 0, "")], "does not match");
        check(&[piece("a", 0, "x"), piece("a", 1 << 40, "y")], "does not match");
        check(&[piece("a", 0, "x"), piece("b", 1, "y")], "does not match");
        check(&[piece("a", 0, "xy")[..16].to_vec()], "does not match");
        check(&[piece("a", 0, "1234")], "Only a part");
        assert!(UploadFolder::create(dir.path(), "a", UPLOAD_FILES_MAX + 1, 0).is_err());
        assert!(UploadFolder::create(dir.path(), "a", 1, u64::MAX).is_err());
    }

    #[test]
    fn only_abandoned_uploads_are_removed() {
        let dir = tempfile::tempdir().unwrap();
        let running = UploadFolder::create(dir.path(), "a", 0, 0).unwrap();
        let [abandoned, other] = ["djdns-upload-b", "other"].map(|name| dir.path().join(name));
        for folder in [&abandoned, &other] {
            fs::create_dir(folder).unwrap();
            fs::write(folder.join(LOCK_FILE), "").unwrap();
        }
        remove_abandoned(dir.path());
        assert!(running.dir.exists() && other.exists() && !abandoned.exists());
    }
}
