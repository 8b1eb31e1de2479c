//! Runs a program that takes input from strangers, so that it cannot harm djdns or its user (A7).
//!
//! It knows nothing of agents or their messages: its caller supplies the program and its permissions.
//!
//! Only Linux can confine a program. Other systems have a [`refusal`], and start no program. Nor does a Linux with a
//! [`ConfinementGap`](djdns_diagnostics::confinement::ConfinementGap).

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::path::{Path, PathBuf};

#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod linux;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
mod portable;

#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub use linux::*;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
pub use portable::*;

/// The permissions of a program.
pub struct ConfinementRules {
    pub files: FileAccess,
    pub network: NetworkAccess,
    /// The kernel refuses to make a file longer than this.
    pub file_bytes: u64,
    /// The kernel refuses to start many more threads and processes than this, unless the user is root.
    pub threads: u64,
}

/// Where a program may connect to.
#[derive(Clone, Debug, Default)]
pub struct NetworkAccess {
    /// Whether it reaches other machines, and this machine's nameserver.
    pub has_network: bool,
    /// The ports of this machine that its owner has named.
    pub local_ports: Vec<u16>,
    /// The ports on which djdns answers DNS queries. Its other TCP ports stay closed, even if they are named.
    pub dns_ports: Vec<u16>,
}

impl NetworkAccess {
    /// Whether the program may create a TCP socket.
    pub fn has_sockets(&self) -> bool {
        self.has_network || !self.local_ports.is_empty()
    }
}

/// The paths of a task.
pub struct TaskPaths<'a> {
    /// The task's folder. It is writable even below a hidden path.
    pub folder: &'a Path,
    /// The program. It is readable even below a hidden path.
    pub program: &'a Path,
    pub read: &'a [PathBuf],
    pub write: &'a [PathBuf],
    /// Paths that are neither readable nor writable, whatever `read` and `write` have. They need not exist.
    pub hidden: &'a [PathBuf],
}

/// How a program has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitReason {
    Status(i32),
    /// It wrote past the greatest length of a file.
    FileTooLong,
    /// Another signal killed it.
    Signal(i32),
}

/// The resources that the processes use at one moment.
#[derive(Debug, Default)]
pub struct ResourceUsage {
    pub processes: usize,
    pub threads: usize,
    /// Bytes of memory and swap, without the cache of files. A page that several processes share counts once.
    pub memory: u64,
    /// Bytes of open files that have no name.
    pub deleted_files: u64,
    /// Whether the kernel hides the memory of a process, as it does for a program that its user may not read.
    pub has_hidden_process: bool,
}
