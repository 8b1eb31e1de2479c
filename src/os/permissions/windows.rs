//! Permissions as access control lists.
//!
//! Each private file and directory is created with a protected list, so it inherits nothing from a directory that other users
//! can read. [`accounts`] decides who is on the list. On a network share the list comes from the server, which has other
//! accounts than this machine.

use std::{
    fs::{self, File, Metadata, OpenOptions},
    io::{self, ErrorKind, Read},
    path::{Component, Path, Prefix},
};

use windows_sys::Win32::{
    Foundation::{GENERIC_ALL, GENERIC_READ, GENERIC_WRITE},
    Storage::FileSystem::{
        FILE_APPEND_DATA, FILE_EXECUTE, FILE_READ_DATA, FILE_WRITE_DATA, READ_CONTROL, WRITE_DAC,
        WRITE_OWNER,
    },
};

use super::{
    accounts::{self, OwnerAndAccounts, ProcessIdentity},
    acl::{self, AclGrant, FileSecurity},
};
use crate::{
    users,
    windows::{SecurityDescriptor, Sid, is_elevated},
};

/// The rights with which an account can change a file, or give itself that right.
const CHANGE: u32 =
    FILE_WRITE_DATA | FILE_APPEND_DATA | WRITE_DAC | WRITE_OWNER | GENERIC_WRITE | GENERIC_ALL;
const USE: u32 = CHANGE | FILE_READ_DATA | GENERIC_READ;

/// The part of [`OpenOptions`] that djdns needs. That type cannot give a new file an access control list.
#[derive(Default)]
pub struct PrivateOptions {
    read: bool,
    write: bool,
    truncate: bool,
    create: bool,
    create_new: bool,
}

impl PrivateOptions {
    pub fn read(&mut self, read: bool) -> &mut Self {
        self.read = read;
        self
    }

    pub fn write(&mut self, write: bool) -> &mut Self {
        self.write = write;
        self
    }

    pub fn truncate(&mut self, truncate: bool) -> &mut Self {
        self.truncate = truncate;
        self
    }

    pub fn create(&mut self, create: bool) -> &mut Self {
        self.create = create;
        self
    }

    pub fn create_new(&mut self, create_new: bool) -> &mut Self {
        self.create_new = create_new;
        self
    }

    pub fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let path = path.as_ref();
        let existing = || {
            OpenOptions::new().read(self.read).write(self.write).truncate(self.truncate).open(path)
        };
        if !self.create_new {
            match existing() {
                Err(error) if self.create && error.kind() == ErrorKind::NotFound => {}
                opened => return opened,
            }
        }
        let rights = if self.read { GENERIC_READ | GENERIC_WRITE } else { GENERIC_WRITE };
        match acl::create_file(path, rights, descriptor(path, PrivateFileKind::File)?.as_ref()) {
            // Another process was faster.
            Err(error) if !self.create_new && error.kind() == ErrorKind::AlreadyExists => {
                existing()
            }
            created => created,
        }
    }
}

/// Options with which a new file is private. The caller adds the kind of access.
pub fn private_options() -> PrivateOptions {
    PrivateOptions::default()
}

/// Creates a private file for writing. It must not exist.
pub fn create_private(path: &Path) -> io::Result<File> {
    private_options().write(true).create_new(true).open(path)
}

/// As [`create_private`], but only for this user, even in a directory of another user or of the service.
pub fn create_personal(path: &Path) -> io::Result<File> {
    acl::create_file(path, GENERIC_WRITE, descriptor(path, PrivateFileKind::PersonalFile)?.as_ref())
}

/// Creates a file for writing, with the permissions of its directory. It must not exist.
pub fn create_public(path: &Path) -> io::Result<File> {
    File::create_new(path)
}

/// Creates a private directory. It must not exist.
pub fn create_private_dir(path: &Path) -> io::Result<()> {
    acl::create_dir(path, descriptor(path, PrivateFileKind::Directory)?.as_ref())
}

/// Creates a private directory and its parents, as far as they are missing.
pub fn create_private_dirs(path: &Path) -> io::Result<()> {
    let is_missing = |dir: &&Path| !dir.as_os_str().is_empty() && !dir.is_dir();
    let missing: Vec<&Path> = path.ancestors().take_while(is_missing).collect();
    missing.into_iter().rev().try_for_each(|dir| match create_private_dir(dir) {
        Err(_) if dir.is_dir() => Ok(()),
        created => created,
    })
}

/// Creates a directory and its parents, as far as they are missing, with the permissions of the directory above them.
pub fn create_public_dirs(path: &Path) -> io::Result<()> {
    fs::create_dir_all(path)
}

/// Gives the user full access to a directory, and all other users none.
pub fn make_dir_private(path: &Path) -> io::Result<()> {
    let process = process()?;
    let dir = access(parent(path)).unwrap_or_default();
    acl::replace(path, &list(&process.for_new_file(&dir), INHERITED))
}

/// Lets every user enter and list a directory, and read the files that inherit from it.
pub fn make_dir_public(path: &Path) -> io::Result<()> {
    publish(path, INHERITED)
}

/// Lets every user read a file.
pub fn make_public(path: &Path) -> io::Result<()> {
    publish(path, "")
}

fn publish(path: &Path, flags: &str) -> io::Result<()> {
    let private = list(&process()?.for_personal_file(), flags);
    acl::replace(path, &format!("{private}(A;{flags};FRFX;;;WD)"))
}

/// Gives an account full access to a directory and to everything in it, also to files that are created later.
pub(crate) fn share_dir(path: &Path, account: Sid) -> io::Result<()> {
    set_shared(path, account, true)
}

/// Lets an account read the files directly in a directory, and files that inherit from it later. Skips exported keys and backups.
pub(crate) fn share_files_in(dir: &Path, account: Sid) -> io::Result<()> {
    if !has_modes(dir) {
        return Ok(());
    }
    acl::set_grant(&dir.canonicalize()?, account, Some(AclGrant::READ_FILES))?;
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        let mut start = Vec::new();
        if entry.file_type()?.is_file() {
            File::open(entry.path())?.take(6).read_to_end(&mut start)?;
            if start != b"djdns-" {
                acl::set_grant(&entry.path(), account, Some(AclGrant::READ))?;
            }
        }
    }
    Ok(())
}

/// Undoes [`share_dir`] and [`share_files_in`].
pub(crate) fn unshare_dir(path: &Path, account: Sid) -> io::Result<()> {
    set_shared(path, account, false)
}

/// Visits every file, because private files inherit nothing. Links below the directory are not followed.
fn set_shared(dir: &Path, account: Sid, is_shared: bool) -> io::Result<()> {
    if !has_modes(dir) {
        return Ok(());
    }
    let mut open = vec![(dir.canonicalize()?, dir.is_dir())];
    while let Some((path, is_dir)) = open.pop() {
        let grant = is_shared.then_some(if is_dir { AclGrant::FULL_BELOW } else { AclGrant::FULL });
        let changed = acl::set_grant(&path, account, grant).and_then(|()| {
            for entry in is_dir.then(|| fs::read_dir(&path)).transpose()?.into_iter().flatten() {
                let entry = entry?;
                let kind = entry.file_type()?;
                if !kind.is_symlink() {
                    open.push((entry.path(), kind.is_dir()));
                }
            }
            Ok(())
        });
        match changed {
            // A running daemon replaces files.
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            changed => changed?,
        }
    }
    Ok(())
}

/// The accounts and groups that may create files in a directory. On FAT and exFAT that is everyone.
pub(crate) fn users_of_dir(path: &Path) -> io::Result<Vec<Sid>> {
    match has_modes(path) {
        true => FileSecurity::read(path)?.admitted(FILE_WRITE_DATA | GENERIC_WRITE | GENERIC_ALL),
        false => Ok(vec![acl::EVERYONE]),
    }
}

/// The read-only attribute as a Unix mode, for [`set_mode`].
pub fn mode(file: &Metadata) -> u32 {
    if file.permissions().readonly() { 0o444 } else { 0o644 }
}

/// Restores the read-only attribute that [`mode`] returned.
pub fn set_mode(file: &File, mode: u32) -> io::Result<()> {
    let mut permissions = file.metadata()?.permissions();
    permissions.set_readonly(mode & 0o200 == 0);
    file.set_permissions(permissions)
}

/// Files have no numeric user and group. All have this same pair, so that callers find no owner to change.
pub fn owner(_file: &Metadata) -> (u32, u32) {
    (0, 0)
}

/// Fails for any other [`owner`].
pub fn set_owner(_path: &Path, owner: (u32, u32)) -> io::Result<()> {
    match owner {
        (0, 0) => Ok(()),
        _ => Err(io::Error::new(ErrorKind::Unsupported, "Windows has no numeric user ids")),
    }
}

/// Whether its permissions forbid this process to read a path.
pub(crate) fn is_read_denied(path: &Path) -> bool {
    acl::open(path, FILE_READ_DATA).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
}

/// Whether its permissions forbid this process to write to a path.
pub fn is_write_denied(path: &Path) -> bool {
    acl::open(path, FILE_WRITE_DATA).is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
}

/// Whether this process may run a file.
pub fn is_executable(path: &Path) -> bool {
    let extension = path.extension().unwrap_or_default();
    ["exe", "com", "bat", "cmd"].iter().any(|program| extension.eq_ignore_ascii_case(program))
        && acl::open(path, FILE_EXECUTE).is_ok()
}

/// Whether this process may write an existing file or directory, which also needs a writable file system.
pub fn is_writable(path: &Path) -> bool {
    acl::open(path, FILE_WRITE_DATA).is_ok()
}

/// Whether a file has the read-only attribute, which binds administrators too.
pub fn is_immutable(file: &File) -> bool {
    file.metadata().is_ok_and(|found| found.permissions().readonly())
}

/// Whether Everyone, Interactive, Authenticated Users or Users may change a file, or its list cannot be read.
pub fn is_world_writable(path: &Path) -> bool {
    let all = [acl::EVERYONE, Sid::new(5, &[4]), Sid::new(5, &[11]), Sid::new(5, &[32, 545])];
    let writers = FileSecurity::read(path).and_then(|file| file.admitted(CHANGE));
    !writers.is_ok_and(|writers| writers.iter().all(|writer| !all.contains(writer)))
}

/// Whether only one user can use a file.
pub fn is_private(path: &Path) -> bool {
    let (Ok(mut process), Ok(file)) = (process(), access(path)) else { return false };
    // The server knows this user by another SID.
    process.acts_for_others |= is_remote(path);
    process.is_private(&file)
}

/// Whether a file in a directory of the whole machine can be trusted. Every user can create files in `%ProgramData%`.
pub fn is_from_administrator(path: &Path) -> bool {
    let trusted = [Sid::SYSTEM, Sid::ADMINISTRATORS, users::effective_id()];
    let owner = FileSecurity::read(path).ok().and_then(|file| file.owner());
    owner.is_some_and(|owner| trusted.contains(&owner)) && !is_world_writable(path)
}

/// The owner of a file, as it follows "belongs to" in a message.
pub(crate) fn ownership(path: &Path) -> Option<String> {
    let owner = FileSecurity::read(path).ok()?.owner()?;
    match accounts::is_person(&owner.to_string()) {
        true => Some(users::name(owner)),
        false => owner.name(),
    }
}

/// The commands that make a file private. They work in cmd and in PowerShell.
pub(super) fn private_commands(path: &Path) -> Vec<String> {
    let dir = access(parent(path)).unwrap_or_default();
    let grants = |process: ProcessIdentity| -> String {
        process.for_new_file(&dir).iter().map(|account| format!(" *{account}:F")).collect()
    };
    let path = path.display();
    let grants = process().map(grants).unwrap_or_default();
    vec![
        format!("icacls \"{path}\" /reset"),
        format!("icacls \"{path}\" /inheritance:r /grant{grants}"),
    ]
}

/// The [`mode`] of a secret file, if other users can use the file and its file system can change that.
pub fn exposed_mode(path: &Path) -> io::Result<Option<u32>> {
    let mode = mode(&path.metadata()?);
    Ok((has_modes(path) && !is_private(path)).then_some(mode))
}

/// Whether the file system keeps permissions. FAT and exFAT do not.
pub fn has_modes(path: &Path) -> bool {
    acl::open(path, READ_CONTROL).and_then(|file| acl::is_supported(&file)).unwrap_or(true)
}

/// The SDDL flags of an entry that files and subdirectories inherit.
const INHERITED: &str = "OICI";

enum PrivateFileKind {
    File,
    PersonalFile,
    Directory,
}

/// The owner and the list for a new private file. Without an owner, the files of an elevated process belong to Administrators.
fn descriptor(path: &Path, kind: PrivateFileKind) -> io::Result<Option<SecurityDescriptor>> {
    if is_remote(parent(path)) {
        return Ok(None);
    }
    let process = process()?;
    let dir = || access(parent(path)).unwrap_or_default();
    let list = match kind {
        PrivateFileKind::File => list(&process.for_new_file(&dir()), ""),
        PrivateFileKind::PersonalFile => list(&process.for_personal_file(), ""),
        PrivateFileKind::Directory => list(&process.for_new_file(&dir()), INHERITED),
    };
    SecurityDescriptor::from_sddl(&format!("O:{}{list}", process.user)).map(Some)
}

/// A protected list in SDDL that gives these accounts full access.
fn list(accounts: &[&str], flags: &str) -> String {
    let entries = accounts.iter().map(|account| format!("(A;{flags};FA;;;{account})"));
    format!("D:P{}", entries.collect::<String>())
}

fn process() -> io::Result<ProcessIdentity> {
    let user = Sid::current()?;
    let service = Sid::for_service("djdns");
    let acts_for_others = user == service || is_elevated();
    Ok(ProcessIdentity { user: user.to_string(), service: service.to_string(), acts_for_others })
}

fn access(path: &Path) -> io::Result<OwnerAndAccounts> {
    let security = FileSecurity::read(path)?;
    let admitted = security.admitted(USE)?.iter().map(Sid::to_string).collect();
    Ok(OwnerAndAccounts { owner: security.owner().map(|owner| owner.to_string()), admitted })
}

fn parent(path: &Path) -> &Path {
    path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Whether a path leads to a network share, also through a drive letter.
fn is_remote(path: &Path) -> bool {
    path.canonicalize().is_ok_and(|real| match real.components().next() {
        Some(Component::Prefix(prefix)) => matches!(prefix.kind(), Prefix::VerbatimUNC(..)),
        _ => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_service_gets_old_and_new_files_but_no_key() {
        let root = tempfile::tempdir().unwrap();
        let service = Sid::for_service("djdns");
        let data = root.path().join("data");
        let [old, new, key] = ["pages/old", "pages/new", "key"].map(|name| data.join(name));
        create_private_dirs(&data.join("pages")).unwrap();
        create_private(&old).unwrap();
        share_dir(&data, service).unwrap();
        create_private(&new).unwrap();
        create_personal(&key).unwrap();
        let shared =
            || [&data, &old, &new, &key].map(|path| users_of_dir(path).unwrap().contains(&service));
        assert_eq!(shared(), [true, true, true, false]);
        assert!(is_private(&old) && is_private(&new));
        unshare_dir(&data, service).unwrap();
        assert_eq!(shared(), [false; 4]);
        fs::write(&old, "still the user's").unwrap();
    }

    #[test]
    fn no_secret_goes_to_a_device_or_a_stream() {
        let dir = tempfile::tempdir().unwrap();
        for name in ["nul", "con.key", "notes:key", "key."] {
            let error = create_personal(&dir.path().join(name)).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::InvalidFilename, "{name}");
        }
    }
}
