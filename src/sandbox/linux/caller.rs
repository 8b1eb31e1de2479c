//! A system call that waits for the supervisor, and the thread that made it.
//!
//! Other threads of the program can change the caller's memory, descriptors and files at any time. So the supervisor copies
//! each argument once, checks the copy, and performs the call itself with that copy.

use std::{
    ffi::OsStr,
    fs::{self, File},
    io,
    os::{
        fd::OwnedFd,
        unix::{ffi::OsStrExt, fs::FileExt},
    },
    path::{Path, PathBuf},
};

use libc::{c_int, c_long};
use rustix::{
    fs::{Mode, OFlags},
    io::Errno,
    process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open},
};

use super::paths::descriptor_path;

/// The supervisor's decision. An error makes the call fail.
pub(super) enum SyscallReply {
    /// The kernel performs the call. Only for arguments in registers, or calls that Landlock checks afterwards.
    Continue,
    /// The supervisor has performed the call.
    Done,
    /// The supervisor has performed the call, which returns this number.
    Value(c_int),
    /// The call returns this file as a new descriptor.
    Opened { file: OwnedFd, closes_on_exec: bool },
}

pub(super) struct InterceptedSyscall {
    pub number: c_long,
    pub thread: u32,
    pub arguments: [u64; 6],
}

/// An existing file, and its path without symbolic links.
pub(super) struct ResolvedFile {
    pub file: OwnedFd,
    pub path: PathBuf,
}

impl ResolvedFile {
    /// Opens a path without access to its content.
    pub(crate) fn at(path: &Path, follows_link: bool) -> io::Result<ResolvedFile> {
        let last = if follows_link { OFlags::empty() } else { OFlags::NOFOLLOW };
        let file = rustix::fs::open(path, OFlags::PATH | OFlags::CLOEXEC | last, Mode::empty())?;
        Ok(ResolvedFile { path: fs::read_link(descriptor_path(&file))?, file })
    }
}

impl InterceptedSyscall {
    /// An argument of type `int`.
    pub(crate) fn int_argument(&self, index: usize) -> c_int {
        self.arguments[index] as c_int
    }

    /// Copies the bytes to which an argument points.
    pub(crate) fn bytes(&self, index: usize, count: usize) -> io::Result<Vec<u8>> {
        self.bytes_at(self.arguments[index], count)
    }

    /// Copies bytes of the caller's memory.
    pub(crate) fn bytes_at(&self, address: u64, count: usize) -> io::Result<Vec<u8>> {
        let bytes = if count == 0 { Vec::new() } else { self.read(address, count)? };
        if bytes.len() == count { Ok(bytes) } else { Err(Errno::FAULT.into()) }
    }

    /// Copies the string to which an argument points.
    pub(crate) fn text(&self, index: usize) -> io::Result<PathBuf> {
        let bytes = self.read(self.arguments[index], libc::PATH_MAX as usize)?;
        let length = bytes.iter().position(|byte| *byte == 0).ok_or(Errno::NAMETOOLONG)?;
        Ok(OsStr::from_bytes(&bytes[..length]).into())
    }

    /// Copies up to `count` bytes: fewer at the end of a mapping.
    fn read(&self, address: u64, count: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; count];
        let memory = File::open(self.entry("mem"))?;
        let copied = memory.read_at(&mut bytes, address).map_err(|_| Errno::FAULT)?;
        bytes.truncate(copied);
        Ok(bytes)
    }

    /// The caller's memory. The file stays with this process, even if another process gets its id.
    pub(crate) fn open_memory_for_writing(&self) -> io::Result<File> {
        File::options().write(true).open(self.entry("mem"))
    }

    /// The path by which the supervisor reaches what the caller means. `folder` is a descriptor or `AT_FDCWD`.
    pub(crate) fn resolve_caller_path(&self, folder: c_int, path: &Path) -> PathBuf {
        if let Ok(rest) = path.strip_prefix("/proc/self") {
            return self.entry("").join(rest);
        }
        let base = match folder {
            libc::AT_FDCWD => self.entry("cwd"),
            descriptor => self.entry(&format!("fd/{descriptor}")),
        };
        // An absolute path replaces the base.
        if path.as_os_str().is_empty() { base } else { base.join(path) }
    }

    /// A copy of the descriptor that an argument names.
    pub(crate) fn descriptor(&self, index: usize) -> io::Result<OwnedFd> {
        self.copy_descriptor(self.int_argument(index))
    }

    /// A copy of one of the caller's descriptors.
    pub(crate) fn copy_descriptor(&self, number: c_int) -> io::Result<OwnedFd> {
        let process = self.status("Tgid", 10)?.cast_signed();
        let process = pidfd_open(Pid::from_raw(process).ok_or(Errno::SRCH)?, PidfdFlags::empty())?;
        if number < 0 {
            return Err(Errno::BADF.into());
        }
        Ok(pidfd_getfd(process, number, PidfdGetfdFlags::empty())?)
    }

    /// The mode of a new file: an argument, less the caller's umask.
    pub(crate) fn mode_after_umask(&self, index: usize) -> io::Result<Mode> {
        Ok(Mode::from_raw_mode(self.arguments[index] as u32 & !self.status("Umask", 8)?))
    }

    fn status(&self, field: &str, radix: u32) -> io::Result<u32> {
        let status = fs::read(self.entry("status"))?;
        let status = String::from_utf8_lossy(&status);
        let value = status.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'));
        let value = value.and_then(|value| u32::from_str_radix(value.trim(), radix).ok());
        Ok(value.ok_or(Errno::SRCH)?)
    }

    fn entry(&self, name: &str) -> PathBuf {
        format!("/proc/{}/{name}", self.thread).into()
    }
}
