//! Performs the system calls on files for which Landlock is not enough.
//!
//! - Landlock does not cover modes, owners and times, nor truncation before Linux 6.2. The supervisor changes them only for
//!   writable files.
//! - Landlock does not cover inotify. The supervisor adds watches only for readable files.
//! - It opens, creates and removes entries in split folders ([`super::paths`]).
//! - It moves named semaphores and shared memory from `/dev/shm`, which all programs share, into the task's folder.
//!
//! Calls of the last two kinds that the supervisor does not perform continue in the kernel, where Landlock decides.

use std::{
    ffi::{OsStr, OsString},
    fs, io,
    os::fd::OwnedFd,
    path::{Path, PathBuf},
};

use libc::{AT_FDCWD, c_int};
use rustix::{
    fs::{
        AtFlags, CWD, FileType, Gid, Mode, OFlags, RenameFlags, Timespec, Timestamps, Uid,
        inotify::{self, WatchFlags},
    },
    io::Errno,
};

use super::{
    caller::{InterceptedSyscall, ResolvedFile, SyscallReply},
    filter::*,
    paths::{FileAccess, descriptor_path, open_without_symlinks},
};

const SHARED_MEMORY_DIR: &str = "/dev/shm";

/// A path argument: the descriptor of its folder, and the argument's index.
type PathArgument = (c_int, usize);

/// A name in a folder, which need not exist.
struct TargetDirEntry {
    /// Without symbolic links.
    path: PathBuf,
    /// Whether Landlock would refuse the call even if it is permitted.
    needs_supervisor: bool,
}

impl TargetDirEntry {
    /// The folder and the name. A link that the program has put in the path since the check makes this fail.
    fn open_folder(&self) -> io::Result<(OwnedFd, &OsStr)> {
        let root = (self.path.as_path(), OsStr::new("."));
        let (folder, name) = self.path.parent().zip(self.path.file_name()).unwrap_or(root);
        Ok((open_without_symlinks(folder)?, name))
    }
}

/// One call, with the rules for it.
pub(super) struct FileSyscall<'a> {
    pub call: &'a InterceptedSyscall,
    pub access: &'a FileAccess,
    /// The greatest length of a file.
    pub file_bytes: u64,
}

impl FileSyscall<'_> {
    pub(crate) fn perform(&self) -> io::Result<SyscallReply> {
        let call = self.call;
        // The path is this argument, or follows the descriptor of its folder.
        let plain = |index: usize| (AT_FDCWD, index);
        let at = |index| (call.int_argument(index), index + 1);
        let creat = libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC;
        let no_link = libc::AT_SYMLINK_NOFOLLOW;
        match call.number {
            SYS_OPEN => self.open(plain(0), call.int_argument(1), 2),
            SYS_CREAT => self.open(plain(0), creat, 1),
            libc::SYS_openat => self.open(at(0), call.int_argument(2), 3),
            SYS_MKDIR => self.make_folder(plain(0), 1),
            libc::SYS_mkdirat => self.make_folder(at(0), 2),
            SYS_UNLINK => self.remove(plain(0), 0),
            SYS_RMDIR => self.remove(plain(0), libc::AT_REMOVEDIR),
            libc::SYS_unlinkat => self.remove(at(0), call.int_argument(2)),
            SYS_RENAME => self.rename(plain(0), plain(1), 0),
            libc::SYS_renameat => self.rename(at(0), at(2), 0),
            libc::SYS_renameat2 => self.rename(at(0), at(2), call.int_argument(4)),
            SYS_LINK => self.link(plain(0), plain(1), 0),
            libc::SYS_linkat => self.link(at(0), at(2), call.int_argument(4)),
            SYS_SYMLINK => self.symlink(plain(1)),
            libc::SYS_symlinkat => self.symlink(at(1)),
            libc::SYS_inotify_add_watch => self.watch(),
            libc::SYS_truncate => self.truncate(&self.open_if_writable(plain(0), 0)?),
            SYS_CHMOD => self.set_mode(&self.open_if_writable(plain(0), 0)?, 1),
            libc::SYS_fchmod => self.set_mode(&self.descriptor_if_writable()?, 1),
            libc::SYS_fchmodat => self.set_mode(&self.open_if_writable(at(0), 0)?, 2),
            SYS_FCHMODAT2 => self.set_mode(&self.open_if_writable(at(0), call.int_argument(3))?, 2),
            SYS_CHOWN => self.set_owner(&self.open_if_writable(plain(0), 0)?, 1),
            SYS_LCHOWN => self.set_owner(&self.open_if_writable(plain(0), no_link)?, 1),
            libc::SYS_fchown => self.set_owner(&self.descriptor_if_writable()?, 1),
            libc::SYS_fchownat => {
                self.set_owner(&self.open_if_writable(at(0), call.int_argument(4))?, 2)
            }
            SYS_UTIME => self.set_times(&self.open_if_writable(plain(0), 0)?, 1, None),
            SYS_UTIMES => self.set_times(&self.open_if_writable(plain(0), 0)?, 1, Some(1000)),
            SYS_FUTIMESAT | libc::SYS_utimensat => {
                let (flags, nanoseconds) = if call.number == SYS_FUTIMESAT {
                    (0, 1000)
                } else {
                    (call.int_argument(3), 1)
                };
                let file = match call.arguments[1] {
                    0 => self.descriptor_if_writable()?,
                    _ => self.open_if_writable(at(0), flags)?,
                };
                self.set_times(&file, 2, Some(nanoseconds))
            }
            _ => Err(Errno::NOSYS.into()),
        }
    }

    /// The entry that an argument names. `None` if the kernel should report the error.
    fn entry(&self, (folder, index): PathArgument, follows_link: bool) -> Option<TargetDirEntry> {
        let text = self.call.text(index).ok()?;
        if text.parent() == Some(Path::new(SHARED_MEMORY_DIR)) && !self.access.may_write(&text) {
            let mut name = OsString::from(".shm.");
            name.push(text.file_name()?);
            return Some(TargetDirEntry {
                path: self.access.folder.join(name),
                needs_supervisor: true,
            });
        }
        let is_special =
            text.as_os_str().is_empty() || text.starts_with("/proc") || text.starts_with("/dev/fd");
        if is_special || !self.access.has_split_folders() {
            return None;
        }
        let located = self.call.resolve_caller_path(folder, &text);
        let path = match ResolvedFile::at(&located, follows_link) {
            Ok(found) => found.path,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                ResolvedFile::at(located.parent()?, true).ok()?.path.join(located.file_name()?)
            }
            Err(_) => return None,
        };
        Some(TargetDirEntry { needs_supervisor: self.access.is_in_split_folder(&path), path })
    }

    /// An entry that may be created, removed or renamed.
    fn resolve_changeable_entry(&self, path: PathArgument) -> Option<TargetDirEntry> {
        self.entry(path, false).filter(|entry| self.access.may_change_entry(&entry.path))
    }

    /// An entry that only the supervisor can change for the program.
    fn resolve_supervised_entry(&self, path: PathArgument) -> Option<TargetDirEntry> {
        self.resolve_changeable_entry(path).filter(|entry| entry.needs_supervisor)
    }

    fn resolve_supervised_pair(
        &self,
        from: PathArgument,
        to: PathArgument,
    ) -> Option<(TargetDirEntry, TargetDirEntry)> {
        let pair = self.resolve_changeable_entry(from).zip(self.resolve_changeable_entry(to));
        pair.filter(|(from, to)| from.needs_supervisor || to.needs_supervisor)
    }

    fn open(&self, path: PathArgument, flags: c_int, mode: usize) -> io::Result<SyscallReply> {
        let flags = OFlags::from_bits_retain(flags.cast_unsigned());
        let follows_link =
            !flags.contains(OFlags::NOFOLLOW) && !flags.contains(OFlags::CREATE | OFlags::EXCL);
        let entry = self.entry(path, follows_link).filter(|entry| entry.needs_supervisor);
        let Some(entry) = entry.filter(|_| !flags.contains(OFlags::PATH)) else {
            return Ok(SyscallReply::Continue);
        };
        let is_permitted = match flags
            .intersects(OFlags::WRONLY | OFlags::RDWR | OFlags::CREATE | OFlags::TRUNC)
        {
            true => self.access.may_write(&entry.path),
            false => self.access.may_read(&entry.path),
        };
        // Opening a pipe or a device may block, or depend on the process.
        let is_special =
            entry.path.symlink_metadata().is_ok_and(|file| !file.is_file() && !file.is_dir());
        if !is_permitted || is_special {
            return Ok(SyscallReply::Continue);
        }
        let creates = flags.contains(OFlags::CREATE) || flags.contains(OFlags::TMPFILE);
        let mode = if creates { self.call.mode_after_umask(mode)? } else { Mode::empty() };
        let (folder, name) = entry.open_folder()?;
        let own = OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
        let file = rustix::fs::openat(folder, name, flags | own, mode)?;
        rustix::fs::fcntl_setfl(&file, flags - OFlags::ASYNC)?;
        Ok(SyscallReply::Opened { file, closes_on_exec: flags.contains(OFlags::CLOEXEC) })
    }

    fn make_folder(&self, path: PathArgument, mode: usize) -> io::Result<SyscallReply> {
        let Some(entry) = self.resolve_supervised_entry(path) else {
            return Ok(SyscallReply::Continue);
        };
        let (folder, name) = entry.open_folder()?;
        done(rustix::fs::mkdirat(folder, name, self.call.mode_after_umask(mode)?))
    }

    fn remove(&self, path: PathArgument, flags: c_int) -> io::Result<SyscallReply> {
        let Some(entry) = self.resolve_supervised_entry(path) else {
            return Ok(SyscallReply::Continue);
        };
        let (folder, name) = entry.open_folder()?;
        done(rustix::fs::unlinkat(folder, name, AtFlags::from_bits_retain(flags.cast_unsigned())))
    }

    fn rename(
        &self,
        from: PathArgument,
        to: PathArgument,
        flags: c_int,
    ) -> io::Result<SyscallReply> {
        let Some((from, to)) = self.resolve_supervised_pair(from, to) else {
            return Ok(SyscallReply::Continue);
        };
        let from = from.open_folder()?;
        let to = to.open_folder()?;
        let flags = RenameFlags::from_bits_retain(flags.cast_unsigned());
        done(rustix::fs::renameat_with(from.0, from.1, to.0, to.1, flags))
    }

    fn link(&self, from: PathArgument, to: PathArgument, flags: c_int) -> io::Result<SyscallReply> {
        let pair = self.resolve_supervised_pair(from, to).filter(|_| flags == 0);
        let Some((from, to)) = pair else { return Ok(SyscallReply::Continue) };
        let from = from.open_folder()?;
        let to = to.open_folder()?;
        done(rustix::fs::linkat(from.0, from.1, to.0, to.1, AtFlags::empty()))
    }

    fn symlink(&self, path: PathArgument) -> io::Result<SyscallReply> {
        let Some(entry) = self.resolve_supervised_entry(path) else {
            return Ok(SyscallReply::Continue);
        };
        let (folder, name) = entry.open_folder()?;
        done(rustix::fs::symlinkat(self.call.text(0)?, folder, name))
    }

    fn watch(&self) -> io::Result<SyscallReply> {
        let flags = WatchFlags::from_bits_retain(self.call.int_argument(2).cast_unsigned());
        let path = self.call.resolve_caller_path(AT_FDCWD, &self.call.text(1)?);
        let found = ResolvedFile::at(&path, !flags.contains(WatchFlags::DONT_FOLLOW))?;
        if !self.access.may_read(&found.path) {
            return Err(Errno::ACCESS.into());
        }
        let events = self.call.descriptor(0)?;
        let flags = flags - WatchFlags::DONT_FOLLOW;
        Ok(SyscallReply::Value(inotify::add_watch(events, descriptor_path(&found.file), flags)?))
    }

    /// The file that an argument names, if it may be changed.
    fn open_if_writable(&self, (folder, index): PathArgument, flags: c_int) -> io::Result<OwnedFd> {
        let text = self.call.text(index)?;
        let is_descriptor = text.as_os_str().is_empty();
        if is_descriptor && flags & libc::AT_EMPTY_PATH == 0 {
            return Err(Errno::NOENT.into());
        }
        let follows_link = is_descriptor || flags & libc::AT_SYMLINK_NOFOLLOW == 0;
        self.check(ResolvedFile::at(&self.call.resolve_caller_path(folder, &text), follows_link)?)
    }

    /// The file of the descriptor in the first argument, if it may be changed.
    fn descriptor_if_writable(&self) -> io::Result<OwnedFd> {
        let found = ResolvedFile::at(
            &self.call.resolve_caller_path(self.call.int_argument(0), Path::new("")),
            true,
        );
        self.check(found.map_err(|_| Errno::BADF)?)
    }

    fn check(&self, ResolvedFile { file, path }: ResolvedFile) -> io::Result<OwnedFd> {
        // Pipes and sockets have names such as `pipe:[7]`.
        let has_no_path = path.is_relative() || path.to_string_lossy().starts_with("/memfd:");
        if has_no_path || self.access.may_write(&path) {
            Ok(file)
        } else {
            Err(Errno::ACCESS.into())
        }
    }

    fn truncate(&self, file: &OwnedFd) -> io::Result<SyscallReply> {
        // A path in /proc can lead to the memory file of another program.
        if !self.access.may_write(&fs::read_link(descriptor_path(file))?) {
            return Err(Errno::ACCESS.into());
        }
        let length = self.call.arguments[1];
        match FileType::from_raw_mode(rustix::fs::fstat(file)?.st_mode) {
            FileType::RegularFile if length > self.file_bytes => Err(Errno::FBIG.into()),
            FileType::RegularFile => {
                let flags = OFlags::WRONLY | OFlags::NONBLOCK | OFlags::CLOEXEC;
                let file = rustix::fs::open(descriptor_path(file), flags, Mode::empty())?;
                done(rustix::fs::ftruncate(file, length))
            }
            FileType::Directory => Err(Errno::ISDIR.into()),
            _ => Err(Errno::INVAL.into()),
        }
    }

    fn set_mode(&self, file: &OwnedFd, mode: usize) -> io::Result<SyscallReply> {
        // Another user could run a set-user-id program with the daemon's rights.
        let mode = Mode::from_raw_mode(self.call.arguments[mode] as u32) - Mode::SUID;
        done(rustix::fs::chmod(descriptor_path(file), mode))
    }

    fn set_owner(&self, file: &OwnedFd, user: usize) -> io::Result<SyscallReply> {
        let id = |index| {
            Some(self.call.int_argument(index).cast_unsigned()).filter(|id| *id != u32::MAX)
        };
        let group = id(user + 1).map(Gid::from_raw);
        let user = id(user).map(Uid::from_raw);
        done(rustix::fs::chownat(file, "", user, group, AtFlags::EMPTY_PATH))
    }

    /// `nanoseconds` is the unit of the fraction that follows each of the two times, if they have one.
    fn set_times(
        &self,
        file: &OwnedFd,
        times: usize,
        nanoseconds: Option<i64>,
    ) -> io::Result<SyscallReply> {
        let now = Timespec { tv_sec: 0, tv_nsec: rustix::fs::UTIME_NOW };
        let mut last_access = now;
        let mut last_modification = now;
        if self.call.arguments[times] != 0 {
            let words = if nanoseconds.is_some() { 2 } else { 1 };
            let bytes = self.call.bytes(times, 2 * words * size_of::<i64>())?;
            let word = |index: usize| i64::from_ne_bytes(bytes.as_chunks::<8>().0[index]);
            let time = |at: usize| Timespec {
                tv_sec: word(at),
                tv_nsec: nanoseconds.map_or(0, |unit| word(at + 1).saturating_mul(unit)) as _,
            };
            (last_access, last_modification) = (time(0), time(words));
        }
        let times = Timestamps { last_access, last_modification };
        done(rustix::fs::utimensat(CWD, descriptor_path(file), &times, AtFlags::empty()))
    }
}

fn done(result: Result<(), Errno>) -> io::Result<SyscallReply> {
    Ok(result.map(|()| SyscallReply::Done)?)
}
