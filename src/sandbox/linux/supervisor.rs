//! Receives the system calls that the filter hands over, and replies to them (seccomp_unotify(2)).

use std::{
    io,
    os::fd::{AsRawFd, OwnedFd},
    sync::Arc,
    thread,
};

use libc::c_int;
use rustix::{
    event::{PollFd, PollFlags, poll},
    fs::Mode,
    io::Errno,
};

use super::{
    caller::{InterceptedSyscall, SyscallReply},
    file_calls::FileSyscall,
    paths::FileAccess,
    processes, send_calls,
    socket_calls::SocketGuard,
};

/// Calls that connect or send at a time, each in a thread (choice: more than a download manager makes).
const BLOCKING_CALLS_MAX: usize = 128;

/// The access that the supervisor permits.
pub(super) struct SupervisorRules {
    pub files: FileAccess,
    pub sockets: SocketGuard,
    pub file_bytes: u64,
}

struct Supervisor {
    listener: OwnedFd,
    rules: SupervisorRules,
}

/// Replies in a thread until the program and all its children have ended. If this process ends first, their calls fail.
pub(super) fn start(listener: OwnedFd, rules: SupervisorRules) -> io::Result<()> {
    // New files get the umask of the caller.
    rustix::process::umask(Mode::empty());
    let supervisor = Arc::new(Supervisor { listener, rules });
    thread::Builder::new().name("supervisor".to_owned()).spawn(move || supervisor.run()).map(drop)
}

impl Supervisor {
    fn run(self: Arc<Self>) {
        while self.wait_for_call() {
            // The caller may have been interrupted meanwhile.
            let Ok((id, call)) = self.receive() else { continue };
            match call.number {
                libc::SYS_connect | libc::SYS_sendto | libc::SYS_sendmsg | libc::SYS_sendmmsg => {
                    self.perform_in_thread(id, call);
                }
                libc::SYS_listen => self.reply(id, self.rules.sockets.perform_listen(&call)),
                _ => self.reply(id, self.handle_syscall(&call)),
            }
        }
    }

    /// Returns false when no process uses the filter any longer.
    fn wait_for_call(&self) -> bool {
        let mut waited = [PollFd::new(&self.listener, PollFlags::IN)];
        while poll(&mut waited, None) == Err(Errno::INTR) {}
        !waited[0].revents().intersects(PollFlags::HUP | PollFlags::NVAL)
    }

    fn handle_syscall(&self, call: &InterceptedSyscall) -> io::Result<SyscallReply> {
        let target = match call.number {
            libc::SYS_kill
            | libc::SYS_tkill
            | libc::SYS_tgkill
            | libc::SYS_rt_sigqueueinfo
            | libc::SYS_rt_tgsigqueueinfo
            | libc::SYS_prlimit64
            | libc::SYS_sched_setaffinity
            | libc::SYS_sched_setattr
            | libc::SYS_sched_setparam
            | libc::SYS_sched_setscheduler => call.int_argument(0),
            libc::SYS_setpriority | libc::SYS_ioprio_set => call.int_argument(1),
            libc::SYS_fcntl => call.int_argument(2),
            _ => {
                let SupervisorRules { files, file_bytes, .. } = &self.rules;
                return FileSyscall { call, access: files, file_bytes: *file_bytes }.perform();
            }
        };
        processes::check_signal_target(target)?;
        Ok(SyscallReply::Continue)
    }

    /// Performs a call on a socket, which may block.
    fn perform_in_thread(self: &Arc<Self>, id: u64, call: InterceptedSyscall) {
        let supervisor = self.clone();
        let perform = move || {
            let SupervisorRules { files, sockets, .. } = &supervisor.rules;
            let reply = match call.number {
                libc::SYS_connect => sockets.perform_connect(&call, files),
                _ => send_calls::perform_send(&call, sockets),
            };
            supervisor.reply(id, reply);
        };
        if Arc::strong_count(self) > BLOCKING_CALLS_MAX
            || thread::Builder::new().spawn(perform).is_err()
        {
            self.reply(id, Err(Errno::AGAIN.into()));
        }
    }

    fn receive(&self) -> io::Result<(u64, InterceptedSyscall)> {
        let data = libc::seccomp_data { nr: 0, arch: 0, instruction_pointer: 0, args: [0; 6] };
        let mut received = libc::seccomp_notif { id: 0, pid: 0, flags: 0, data };
        self.request(&mut SeccompIoctl::Receive(&mut received))?;
        let libc::seccomp_notif { id, pid, data, .. } = received;
        Ok((id, InterceptedSyscall { number: data.nr.into(), thread: pid, arguments: data.args }))
    }

    fn reply(&self, id: u64, reply: io::Result<SyscallReply>) {
        let outcome = reply.and_then(|reply| match reply {
            SyscallReply::Continue => Ok((0, libc::SECCOMP_USER_NOTIF_FLAG_CONTINUE as u32)),
            SyscallReply::Done => Ok((0, 0)),
            SyscallReply::Value(value) => Ok((value, 0)),
            SyscallReply::Opened { file, closes_on_exec } => {
                let mut added = libc::seccomp_notif_addfd {
                    id,
                    flags: 0,
                    srcfd: file.as_raw_fd().cast_unsigned(),
                    newfd: 0,
                    newfd_flags: if closes_on_exec { libc::O_CLOEXEC.cast_unsigned() } else { 0 },
                };
                Ok((self.request(&mut SeccompIoctl::AddDescriptor(&mut added))?, 0))
            }
        });
        let mut response = libc::seccomp_notif_resp { id, val: 0, error: 0, flags: 0 };
        match outcome {
            Ok((value, flags)) => (response.val, response.flags) = (value.into(), flags),
            Err(error) => response.error = -error.raw_os_error().unwrap_or(libc::EACCES),
        }
        // It fails if the caller has been killed.
        let _ = self.request(&mut SeccompIoctl::Respond(&mut response));
    }

    #[expect(unsafe_code, reason = "no crate in use has seccomp's user notification")]
    fn request(&self, request: &mut SeccompIoctl<'_>) -> io::Result<c_int> {
        let (code, data): (_, *mut libc::c_void) = match request {
            SeccompIoctl::Receive(data) => {
                (libc::SECCOMP_IOCTL_NOTIF_RECV, (&raw mut **data).cast())
            }
            SeccompIoctl::Respond(data) => {
                (libc::SECCOMP_IOCTL_NOTIF_SEND, (&raw mut **data).cast())
            }
            SeccompIoctl::AddDescriptor(data) => {
                (libc::SECCOMP_IOCTL_NOTIF_ADDFD, (&raw mut **data).cast())
            }
        };
        // SAFETY: each code is paired with the structure that it reads or writes, which is borrowed for the call.
        match unsafe { libc::ioctl(self.listener.as_raw_fd(), code, data) } {
            ..0 => Err(io::Error::last_os_error()),
            result => Ok(result),
        }
    }
}

/// An ioctl on the listener.
enum SeccompIoctl<'a> {
    Receive(&'a mut libc::seccomp_notif),
    Respond(&'a mut libc::seccomp_notif_resp),
    AddDescriptor(&'a mut libc::seccomp_notif_addfd),
}
