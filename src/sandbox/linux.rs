//! Confinement on Linux.
//!
//! Three mechanisms work together. None needs privileges or namespaces.
//!
//! - Landlock limits the files that the program opens, creates and removes ([`paths`]).
//! - A seccomp filter refuses the system calls that lead around Landlock ([`filter`]).
//! - The filter hands this process the calls that depend on a path, an address or a process id ([`supervisor`]).
//!
//! So the first version of Landlock gives the same guarantees as the newest. If [`ConfinementSupport`] misses a mechanism, no program starts.
//!
//! With the network, the program reaches other machines, this machine's nameserver, and the TCP sockets on which it listens itself. Any
//! other port of this machine has to be named. Broadcast and multicast would arrive here too, so they are refused.
//!
//! The program can connect to a Unix socket only where it may write, and never to an abstract socket. It cannot use namespaces,
//! io_uring, System V IPC, extended attributes, fanotify, Unix datagram sockets or 32-bit programs. In a container that does not let
//! the supervisor connect sockets, it has no network and no Unix sockets.
//!
//! Some things cannot be hidden: the mounted file systems, the command lines and sockets of other processes, and the size, owner, times
//! and link target of a path that the program guesses.

use std::{
    fs,
    io::{self, IoSlice, IoSliceMut},
    mem::MaybeUninit,
    os::{
        fd::{AsFd, OwnedFd},
        unix::{net::UnixStream, process::CommandExt},
    },
    process::Command,
    sync::mpsc,
    thread,
};

use rustix::{
    net::{
        RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
        SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
    },
    process::{
        Resource, Rlimit, Signal, getpid, getrlimit, set_child_subreaper,
        set_parent_process_death_signal, setpriority_process, setrlimit, setsid,
    },
    thread::set_no_new_privs,
};

mod caller;
mod file_calls;
mod filter;
mod paths;
mod processes;
mod send_calls;
mod socket_calls;
mod supervisor;
mod support;

pub use paths::{FileAccess, make_listable};
pub use processes::ConfinedProcesses;
pub use support::ConfinementSupport;

use super::ConfinementRules;

/// Why this operating system runs no program. [`ConfinementSupport::find_gap`] checks the kernel.
pub fn refusal() -> Option<String> {
    None
}

/// Whether writing below a path can stop other processes.
pub fn controls_processes(path: &std::path::Path) -> bool {
    path.starts_with("/proc")
}

/// The niceness of a confined program (choice: the daemon and the measurements stay prompt under full load).
const NICENESS: i32 = 10;

/// Starts a confined program. This process must have no other threads and no other children.
///
/// # Errors
/// If the program cannot be started, or a mechanism is missing or fails.
#[expect(unsafe_code, reason = "the child confines itself between fork and exec")]
pub fn start(command: &mut Command, rules: ConfinementRules) -> io::Result<ConfinedProcesses> {
    // Processes whose parent ends become children of this one, so that none escapes.
    set_child_subreaper(Some(getpid()))?;
    let support = ConfinementSupport::get();
    let (None, Some(landlock)) = (support.find_gap(rules.network.has_sockets()), support.landlock)
    else {
        return Err(io::Error::other("this machine cannot confine it"));
    };
    let mut ruleset = Some(rules.files.build_landlock_ruleset(landlock)?);
    let filter = filter::SeccompFilter::new(&filter::FilterRequirements {
        landlock,
        can_connect: support.can_connect,
        has_sockets: rules.network.has_sockets(),
        has_network: rules.network.has_network,
        has_split_folders: rules.files.has_split_folders(),
    });
    let limits = [
        (Resource::Core, 0),
        (Resource::Fsize, rules.file_bytes),
        (Resource::Nproc, estimate_user_threads().saturating_add(rules.threads)),
    ];
    let (receiver, sender) = UnixStream::pair()?;
    let confine = move || {
        // The program then shares no process group and no terminal with djdns.
        setsid()?;
        set_no_new_privs(true)?;
        // A service may be forbidden the following calls. The caller measures as well.
        let _ = set_parent_process_death_signal(Some(Signal::KILL));
        let _ = setpriority_process(None, NICENESS);
        // If the machine runs out of memory, the kernel kills the program first.
        let _ = fs::write("/proc/self/oom_score_adj", "1000");
        for (resource, most) in limits {
            let most = Some(getrlimit(resource).maximum.map_or(most, |hard| hard.min(most)));
            let _ = setrlimit(resource, Rlimit { current: most, maximum: most });
        }
        // The filter may hand sendmsg to the supervisor, which does not run yet. So a thread without the filter sends the listener.
        thread::scope(|scope| {
            let (listeners, installed) = mpsc::channel();
            let sender = &sender;
            let send = move || {
                installed.iter().try_for_each(|listener| send_descriptor(sender, &listener))
            };
            let courier = thread::Builder::new().spawn_scoped(scope, send)?;
            if let Some(ruleset) = ruleset.take() {
                ruleset.restrict_self().map_err(io::Error::other)?;
            }
            if let Some(listener) = filter.install()? {
                listeners.send(listener).map_err(io::Error::other)?;
            }
            drop(listeners);
            courier.join().map_err(|_| io::Error::other("the listener was not sent"))?
        })
    };
    // SAFETY: this process has one thread, so the child inherits no lock that is held, and may allocate and start a thread.
    let child = unsafe { command.pre_exec(confine) }.spawn()?;
    let processes = ConfinedProcesses::for_program(&child);
    let ConfinementRules { files, network, file_bytes, .. } = rules;
    let sockets = socket_calls::SocketGuard::new(network);
    let listener = receive_descriptor(&receiver)?;
    supervisor::start(listener, supervisor::SupervisorRules { files, sockets, file_bytes })?;
    Ok(processes)
}

/// A little more than the number of threads that `RLIMIT_NPROC` counts for this user now.
///
/// `/proc` does not show the user's threads in other containers, so this searches for the lowest limit that permits a thread.
fn estimate_user_threads() -> u64 {
    const PRECISION: u64 = 64;
    const THREADS_MAX: u64 = 1 << 22;
    let before = getrlimit(Resource::Nproc);
    let mut refused = 0;
    let mut permitted = before.current.unwrap_or(u64::MAX).min(THREADS_MAX);
    while permitted - refused > PRECISION {
        let tried = refused.midpoint(permitted);
        if setrlimit(Resource::Nproc, Rlimit { current: Some(tried), ..before }).is_err() {
            break;
        }
        match thread::Builder::new().spawn(|| ()).is_ok_and(|thread| thread.join().is_ok()) {
            true => permitted = tried,
            false => refused = tried,
        }
    }
    let _ = setrlimit(Resource::Nproc, before);
    permitted
}

fn send_descriptor(socket: &UnixStream, descriptor: &OwnedFd) -> io::Result<()> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let descriptors = [descriptor.as_fd()];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&descriptors));
    sendmsg(socket, &[IoSlice::new(&[0])], &mut control, SendFlags::empty())?;
    Ok(())
}

fn receive_descriptor(socket: &UnixStream) -> io::Result<OwnedFd> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let flags = RecvFlags::CMSG_CLOEXEC | RecvFlags::DONTWAIT;
    recvmsg(socket, &mut [IoSliceMut::new(&mut [0])], &mut control, flags)?;
    let received = control.drain().find_map(|message| match message {
        RecvAncillaryMessage::ScmRights(mut descriptors) => descriptors.next(),
        _ => None,
    });
    received.ok_or_else(|| io::Error::other("the program's system calls cannot be supervised"))
}
