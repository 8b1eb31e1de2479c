//! The files that a confined program may read and write.
//!
//! A Landlock rule covers everything below a folder, and has no exceptions. So a permitted folder with a hidden path below it
//! is *split*: its other entries get rules, and the folder itself gets none. The supervisor then lists such a folder and
//! changes its entries for the program.
//!
//! The program cannot rename a split folder, create pipes or sockets directly in it, or run a program that it has just written there.

use std::{
    collections::BTreeSet,
    fs::{self, Metadata},
    io,
    os::{
        fd::{AsRawFd, OwnedFd},
        unix::fs::{FileTypeExt, MetadataExt},
    },
    path::{Path, PathBuf},
};

use landlock::{
    ABI, Access, AccessFs, BitFlags, PathBeneath, Ruleset, RulesetAttr, RulesetCreated,
    RulesetCreatedAttr, Scope,
};
use rustix::fs::{FileType, Mode, OFlags};

use crate::TaskPaths;

/// Programs, libraries, and the data that runtimes read when they start.
const SYSTEM_READ_PATHS: [&str; 21] = [
    "/bin",
    "/sbin",
    "/lib",
    "/lib32",
    "/lib64",
    "/usr",
    "/opt",
    "/nix/store",
    "/gnu/store",
    "/var/cache/fontconfig",
    "/var/lib/ghostscript",
    "/var/lib/texmf",
    // Often a link to a file in /run.
    "/etc/resolv.conf",
    // Landlock hides the memory, environment and descriptors of other processes.
    "/proc",
    "/sys/devices/system/cpu",
    "/sys/devices/system/node",
    "/sys/fs/cgroup",
    "/sys/kernel/mm",
    "/dev/random",
    "/dev/urandom",
    "/dev/zero",
];
/// A program reads the part of it that every user may read.
const SYSTEM_CONFIG_DIR: &str = "/etc";
/// Devices that store nothing.
const SINK_DEVICES: [&str; 3] = ["/dev/null", "/dev/zero", "/dev/full"];
/// Writing here can stop the daemon, and /dev has the disks and the user's terminals.
const KERNEL_FOLDERS: [&str; 3] = ["/proc", "/sys", "/dev"];

/// [`TaskPaths`] with the system's own, and without symbolic links.
pub struct FileAccess {
    pub(super) folder: PathBuf,
    program: PathBuf,
    read: Vec<PathBuf>,
    write: Vec<PathBuf>,
    hidden: Vec<PathBuf>,
    /// `write` as the owner has named it.
    named_writable: Vec<PathBuf>,
    /// Whether `/` was named. `read` or `write` then have its entries instead.
    has_root: bool,
    /// The members of `read` and `write` that have a hidden path below them.
    split: Vec<PathBuf>,
    /// On FAT a file has several names, so hidden files and the folders above them are also recognised by their inodes.
    hidden_files: BTreeSet<FileId>,
    folders_above_hidden: BTreeSet<FileId>,
}

type FileId = (u64, u64);

impl FileAccess {
    pub fn new(paths: &TaskPaths<'_>) -> FileAccess {
        let mut hidden: Vec<PathBuf> = paths.hidden.iter().map(|path| real(path)).collect();
        // If a task removed a link on the way to a hidden path, the link's target would not be hidden from the next task.
        hidden.extend(paths.hidden.iter().flat_map(|path| symlinks_along_path(path)));
        // A task could replace a path below a writable folder with a link, which would lead the next task elsewhere.
        let is_covered = |path: &Path| path.parent().is_some_and(|dir| is_below(dir, paths.write));
        let granted = |paths: &[PathBuf]| -> Vec<PathBuf> {
            let named = paths.iter().filter(|path| is_kernel_path(path) || !is_covered(path));
            let existing = named.filter_map(|path| path.canonicalize().ok());
            existing
                .flat_map(exclude_kernel_paths)
                .filter(|path| !is_below(path, &hidden))
                .collect()
        };
        let mut read: Vec<PathBuf> = SYSTEM_READ_PATHS.iter().map(PathBuf::from).collect();
        read.extend_from_slice(paths.read);
        let has_root = paths.read.iter().chain(paths.write).any(|path| path.parent().is_none());
        read.extend(has_root.then(|| PathBuf::from("/sys")));
        let read = granted(&read);
        let mut write = granted(paths.write);
        // The program may lie in a hidden folder, but must not be a link to a hidden file.
        let program = Some(real(paths.program)).filter(|program| !is_below(program, &hidden));
        write.retain(|path| !path.starts_with("/proc"));
        let is_split = |path: &&PathBuf| is_above(path, &hidden);
        let above = hidden.iter().flat_map(|path| path.ancestors().skip(1));
        FileAccess {
            folder: real(paths.folder),
            program: program.unwrap_or_else(|| paths.program.to_owned()),
            named_writable: paths.write.to_vec(),
            has_root,
            split: read.iter().chain(&write).filter(is_split).cloned().collect(),
            hidden_files: hidden.iter().filter_map(|path| file_id(path)).collect(),
            folders_above_hidden: above.filter_map(file_id).collect(),
            read,
            write,
            hidden,
        }
    }

    pub(super) fn has_split_folders(&self) -> bool {
        !self.split.is_empty()
    }

    /// Whether the Landlock rules may permit less at this real path than [`Self::may_read`] and [`Self::may_write`].
    pub(super) fn is_in_split_folder(&self, path: &Path) -> bool {
        self.is_replaced_by_entries(path)
            || is_below(path, &self.split)
                && !path.starts_with(&self.folder)
                && !path.starts_with("/proc")
    }

    fn is_replaced_by_entries(&self, path: &Path) -> bool {
        self.has_root && (path.parent().is_none() || path == Path::new("/dev"))
    }

    /// Whether the file at a real path may be read.
    pub fn may_read(&self, path: &Path) -> bool {
        path.starts_with(&self.folder)
            || self.is_replaced_by_entries(path)
            || (is_below(path, &self.read) || is_below(path, &self.write)) && !self.is_hidden(path)
    }

    /// Whether the file at a real path may be changed. Renaming a folder above a hidden path would expose that path.
    pub(super) fn may_write(&self, path: &Path) -> bool {
        let is_above_hidden = || {
            is_above(path, &self.hidden)
                || file_id(path).is_some_and(|id| self.folders_above_hidden.contains(&id))
        };
        path.starts_with(&self.folder)
            || is_below(path, &self.write) && !self.is_hidden(path) && !is_above_hidden()
    }

    /// Whether a real path may be created, removed or renamed.
    pub(super) fn may_change_entry(&self, path: &Path) -> bool {
        let is_writable = |dir: &Path| dir.starts_with(&self.folder) || is_below(dir, &self.write);
        // The daemon reads and empties the task's folder, so the program must not replace it with a link.
        path != self.folder && path.parent().is_some_and(is_writable) && self.may_write(path)
    }

    /// Whether exactly this path was named as writable.
    pub(super) fn is_explicitly_writable(&self, path: &Path) -> bool {
        self.named_writable.iter().any(|named| named == path)
    }

    fn is_hidden(&self, path: &Path) -> bool {
        is_below(path, &self.hidden)
            || path.ancestors().filter_map(file_id).any(|id| self.hidden_files.contains(&id))
    }

    /// The rules for this version of Landlock.
    pub(super) fn build_landlock_ruleset(&self, version: u32) -> io::Result<RulesetCreated> {
        // Later versions add rights to devices and sockets, which the filter covers.
        let abi = match version {
            1 => ABI::V1,
            2 => ABI::V2,
            _ => ABI::V3,
        };
        let read = AccessFs::from_read(abi);
        let all = AccessFs::from_all(abi);
        let ruleset = Ruleset::default()
            .handle_access(all)
            .and_then(|ruleset| ruleset.scope(Scope::Signal | Scope::AbstractUnixSocket))
            .and_then(Ruleset::create);
        let mut rules = LandlockRuleBuilder { ruleset: ruleset.map_err(io::Error::other)?, abi };
        rules.allow(&self.folder, all)?;
        rules.allow(&self.program, read)?;
        for path in SINK_DEVICES {
            rules.allow(Path::new(path), all)?;
        }
        for (paths, rights) in [(&self.read, read), (&self.write, all)] {
            paths.iter().try_for_each(|path| rules.allow_except(path, rights, &self.hidden))?;
        }
        let settings = real(Path::new(SYSTEM_CONFIG_DIR));
        let mut private = self.hidden.clone();
        collect_private_entries(&settings, &mut private);
        rules.allow_except(&settings, read, &private)?;
        if !self.folder.starts_with(&settings) {
            rules.allow(&settings, AccessFs::ReadDir.into())?;
        }
        Ok(rules.ruleset)
    }
}

struct LandlockRuleBuilder {
    ruleset: RulesetCreated,
    abi: ABI,
}

impl LandlockRuleBuilder {
    /// Adds a rule, unless the path is missing or has a symbolic link, which another task may just have put there.
    fn allow(&mut self, path: &Path, rights: BitFlags<AccessFs>) -> io::Result<()> {
        let Ok(file) = open_without_symlinks(path) else { return Ok(()) };
        let rights = match FileType::from_raw_mode(rustix::fs::fstat(&file)?.st_mode) {
            FileType::Directory => rights,
            _ => rights & AccessFs::from_file(self.abi),
        };
        let added = (&mut self.ruleset).add_rule(PathBeneath::new(file, rights));
        added.map(drop).map_err(io::Error::other)
    }

    fn allow_except(
        &mut self,
        path: &Path,
        rights: BitFlags<AccessFs>,
        hidden: &[PathBuf],
    ) -> io::Result<()> {
        if is_below(path, hidden) {
            return Ok(());
        }
        if !is_above(path, hidden) {
            return self.allow(path, rights);
        }
        entries(path).try_for_each(|(entry, _)| self.allow_except(&entry, rights, hidden))
    }
}

/// Opens a path that has no symbolic link, without access to its content.
pub(super) fn open_without_symlinks(path: &Path) -> io::Result<OwnedFd> {
    // openat2 could refuse links itself, but systemd's RestrictSUIDSGID forbids that call.
    let file = rustix::fs::open(path, OFlags::PATH | OFlags::CLOEXEC, Mode::empty())?;
    match fs::read_link(descriptor_path(&file))? == path {
        true => Ok(file),
        false => Err(rustix::io::Errno::LOOP.into()),
    }
}

/// A path that leads to the file of a descriptor, whatever happens to the file's name.
pub(super) fn descriptor_path(file: &OwnedFd) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

/// Lets the owner list a folder of a running task, which may replace the folder with a link at any time.
pub fn make_listable(folder: &Path) -> io::Result<()> {
    let folder = open_without_symlinks(folder)?;
    let mode = Mode::from_raw_mode(rustix::fs::fstat(&folder)?.st_mode);
    if !mode.contains(Mode::RUSR | Mode::XUSR) {
        rustix::fs::chmod(descriptor_path(&folder), mode | Mode::RUSR | Mode::XUSR)?;
    }
    Ok(())
}

fn is_below(path: &Path, folders: &[PathBuf]) -> bool {
    folders.iter().any(|folder| path.starts_with(folder))
}

fn is_above(folder: &Path, paths: &[PathBuf]) -> bool {
    paths.iter().any(|path| path.starts_with(folder))
}

fn file_id(path: &Path) -> Option<FileId> {
    path.symlink_metadata().ok().map(|file| (file.dev(), file.ino()))
}

/// A path without symbolic links, as far as it exists.
fn real(path: &Path) -> PathBuf {
    let resolved = |above: &Path| {
        let mut real = above.canonicalize().ok()?;
        real.extend(path.strip_prefix(above).ok()?);
        Some(real)
    };
    path.ancestors().find_map(resolved).unwrap_or_else(|| path.to_owned())
}

/// The symbolic links through which a path leads, each in its real folder.
fn symlinks_along_path(path: &Path) -> Vec<PathBuf> {
    /// The kernel follows no more (path_resolution(7)).
    const LINKS_MAX: usize = 40;
    let mut links = Vec::<PathBuf>::new();
    let mut paths = vec![path.to_owned()];
    while let Some(path) = paths.pop() {
        for step in path.ancestors() {
            let Some((folder, name)) = step.parent().zip(step.file_name()) else { continue };
            let Ok(target) = fs::read_link(folder.join(name)) else { continue };
            let folder = real(folder);
            let link = folder.join(name);
            if links.len() < LINKS_MAX && !links.contains(&link) {
                links.push(link);
                paths.push(folder.join(target));
            }
        }
    }
    links
}

/// The entries of a folder, without symbolic links.
fn entries(folder: &Path) -> impl Iterator<Item = (PathBuf, Metadata)> + use<> {
    let all = fs::read_dir(folder).into_iter().flatten().flatten();
    all.filter_map(|entry| Some((entry.path(), entry.metadata().ok()?)))
        .filter(|(_, metadata)| !metadata.is_symlink())
}

fn is_kernel_path(path: &Path) -> bool {
    KERNEL_FOLDERS.iter().any(|folder| path.starts_with(folder))
}

/// Replaces `/` and `/dev` with their harmless entries.
fn exclude_kernel_paths(path: PathBuf) -> Vec<PathBuf> {
    if path.parent().is_some() && path != Path::new("/dev") {
        return vec![path];
    }
    let is_terminal = |path: &Path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let number = name.strip_prefix("tty");
        name == "pts" || number.is_some_and(|number| number.parse::<u8>().is_ok())
    };
    let devices = entries(Path::new("/dev"))
        .filter(|(path, metadata)| !metadata.file_type().is_block_device() && !is_terminal(path));
    let folders = entries(&path).filter(|(path, _)| !is_kernel_path(path));
    devices.chain(folders).map(|(path, _)| path).collect()
}

/// Collects the entries below a folder that not every user may read.
fn collect_private_entries(folder: &Path, private: &mut Vec<PathBuf>) {
    for (path, metadata) in entries(folder) {
        match (metadata.is_dir(), metadata.mode() & 0o5) {
            (true, 0o5) => collect_private_entries(&path, private),
            (false, 0o4 | 0o5) => {}
            _ => private.push(path),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A7 refuses: hidden paths and the folders above them, also through links and before they exist.
    #[test]
    fn hidden_paths_are_cut_out_of_a_folder() {
        let dir = tempfile::tempdir().unwrap();
        let home = dir.path().canonicalize().unwrap();
        let at = |path: &str| home.join(path);
        for folder in ["share/data/tasks/1", "dotfiles/keys"] {
            fs::create_dir_all(at(folder)).unwrap();
        }
        std::os::unix::fs::symlink(at("dotfiles"), at("config")).unwrap();
        let access = FileAccess::new(&TaskPaths {
            folder: &at("share/data/tasks/1"),
            program: &at("model"),
            read: &[at("share/data")],
            write: std::slice::from_ref(&home),
            hidden: &[at("share/data"), at("config/keys"), at("config/later/keys")],
        });
        let rights = |path: &str| (access.may_read(&at(path)), access.may_change_entry(&at(path)));
        for path in ["notes", "share/other", "dotfiles/keys.txt", "share/data/tasks/1/output"] {
            assert_eq!(rights(path), (true, true), "{path}");
        }
        for path in ["share", "dotfiles", "dotfiles/later", "share/data/tasks/1"] {
            assert_eq!(rights(path), (true, false), "{path}");
        }
        for path in ["share/data", "share/data/tasks/2", "dotfiles/keys/a", "dotfiles/later/keys"] {
            assert_eq!(rights(path), (false, false), "{path}");
        }
    }

    #[test]
    fn links_to_hidden_paths_cannot_be_removed() {
        let dir = tempfile::tempdir().unwrap();
        let home = dir.path().canonicalize().unwrap();
        let at = |path: &str| home.join(path);
        for folder in ["config", "disk/dotfiles/keys"] {
            fs::create_dir_all(at(folder)).unwrap();
        }
        std::os::unix::fs::symlink("../dotfiles/keys", at("config/keys")).unwrap();
        std::os::unix::fs::symlink("disk/dotfiles", at("dotfiles")).unwrap();
        std::os::unix::fs::symlink("circle", at("circle")).unwrap();
        let access = FileAccess::new(&TaskPaths {
            folder: &at("task"),
            program: &at("model"),
            read: &[],
            write: std::slice::from_ref(&home),
            hidden: &[at("config/keys"), at("circle/keys")],
        });
        for path in ["config", "config/keys", "dotfiles", "disk/dotfiles/keys"] {
            assert!(!access.may_change_entry(&at(path)), "{path}");
        }
        for path in ["config/other", "disk/dotfiles/other"] {
            assert!(access.may_change_entry(&at(path)), "{path}");
        }
    }

    #[test]
    fn links_that_a_task_could_plant_give_no_access() {
        let dir = tempfile::tempdir().unwrap();
        let home = dir.path().canonicalize().unwrap();
        let at = |path: &str| home.join(path);
        for folder in ["cache", "letters", "keys"] {
            fs::create_dir(at(folder)).unwrap();
        }
        std::os::unix::fs::symlink(at("letters"), at("cache/part")).unwrap();
        std::os::unix::fs::symlink(at("keys"), at("cache/program")).unwrap();
        let access = FileAccess::new(&TaskPaths {
            folder: &at("task"),
            program: &at("cache/program"),
            read: &[at("cache/part")],
            write: &[at("cache"), at("cache/part")],
            hidden: &[at("keys")],
        });
        assert!(!access.may_read(&at("letters")));
        assert!(open_without_symlinks(&access.program).is_err());
    }

    #[test]
    fn the_root_does_not_include_the_kernel() {
        let root = [PathBuf::from("/")];
        let folder = Path::new("/nonexistent");
        let paths = TaskPaths { folder, program: folder, read: &[], write: &root, hidden: &[] };
        let access = FileAccess::new(&paths);
        assert!(access.may_write(Path::new("/var/log/x")));
        for path in ["/proc/1/oom_score_adj", "/sys/fs/cgroup/cgroup.kill", "/dev/pts/0"] {
            assert!(!access.may_write(Path::new(path)), "{path}");
        }
    }
}
