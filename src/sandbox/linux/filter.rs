//! The seccomp filter of a confined program: the system calls that fail, and the calls that the supervisor decides.

use std::{
    io,
    os::fd::{FromRawFd, OwnedFd},
};

use libc::{c_int, c_long, sock_filter};

/// The first version of Landlock that covers truncation (Linux 6.2).
const LANDLOCK_TRUNCATE_VERSION: u32 = 3;
/// The first version of Landlock that covers signals (Linux 6.12).
pub(super) const LANDLOCK_SIGNAL_VERSION: u32 = 6;

/// `AUDIT_ARCH_*` of this program. 32-bit systems have further system calls, which the lists here do not cover.
const ARCHITECTURE: Option<u32> = match () {
    () if cfg!(all(target_arch = "x86_64", target_pointer_width = "64")) => Some(0xc000_003e),
    () if cfg!(all(target_arch = "aarch64", target_endian = "little")) => Some(0xc000_00b7),
    () => None,
};
/// This and all later system calls are unknown to the filter, and so appear missing. It is setxattrat of Linux 6.13.
const FIRST_UNKNOWN_CALL: u32 = 463;

pub(super) const SYS_FCHMODAT2: c_long = 452;

/// System calls that newer architectures have only in their `*at` form. There they get numbers that no call has.
macro_rules! older_calls {
    ($($name:ident = $call:ident or $unused:literal,)*) => {$(
        #[cfg(target_arch = "x86_64")]
        pub(super) const $name: c_long = libc::$call;
        #[cfg(not(target_arch = "x86_64"))]
        pub(super) const $name: c_long = $unused;
    )*};
}

older_calls! {
    SYS_OPEN = SYS_open or -2,
    SYS_CREAT = SYS_creat or -3,
    SYS_MKDIR = SYS_mkdir or -4,
    SYS_RMDIR = SYS_rmdir or -5,
    SYS_UNLINK = SYS_unlink or -6,
    SYS_RENAME = SYS_rename or -7,
    SYS_LINK = SYS_link or -8,
    SYS_SYMLINK = SYS_symlink or -9,
    SYS_CHMOD = SYS_chmod or -10,
    SYS_CHOWN = SYS_chown or -11,
    SYS_LCHOWN = SYS_lchown or -12,
    SYS_UTIME = SYS_utime or -13,
    SYS_UTIMES = SYS_utimes or -14,
    SYS_FUTIMESAT = SYS_futimesat or -15,
}

/// The system calls that the filter has to cover.
pub(super) struct FilterRequirements {
    /// The version of Landlock.
    pub landlock: u32,
    pub can_connect: bool,
    /// Whether the program has TCP, for the network or for ports of this machine.
    pub has_sockets: bool,
    pub has_network: bool,
    /// Whether a permitted folder has a hidden path below it.
    pub has_split_folders: bool,
}

#[derive(Clone, Copy)]
enum SeccompAction {
    Allow,
    /// Fails with this error. With 0 the call succeeds and does nothing.
    Fail(c_int),
    Supervise,
}

/// Whether the masked lower half of an argument has a value. The kernel ignores the upper half of all tested arguments.
#[derive(Clone, Copy)]
struct ArgumentCondition {
    argument: u32,
    mask: u32,
    value: u32,
    is_equal: bool,
}

fn is(argument: u32, value: c_int) -> ArgumentCondition {
    masked_argument_equals(argument, -1, value)
}

fn argument_differs(argument: u32, value: c_int) -> ArgumentCondition {
    ArgumentCondition { is_equal: false, ..is(argument, value) }
}

fn masked_argument_equals(argument: u32, mask: c_int, value: c_int) -> ArgumentCondition {
    ArgumentCondition {
        argument,
        mask: mask.cast_unsigned(),
        value: value.cast_unsigned(),
        is_equal: true,
    }
}

fn argument_has_any_bit(argument: u32, bits: c_int) -> ArgumentCondition {
    ArgumentCondition { is_equal: false, ..masked_argument_equals(argument, bits, 0) }
}

/// A program in classic BPF. The first rule that matches decides, and calls without a rule are allowed.
pub(super) struct SeccompFilter {
    code: Vec<sock_filter>,
    is_supervised: bool,
}

// Offsets in `struct seccomp_data`.
const SYSCALL_NUMBER_OFFSET: u32 = 0;
const ARCHITECTURE_OFFSET: u32 = 4;
const ARGUMENTS_OFFSET: u32 = 16;

impl SeccompFilter {
    /// A filter without rules.
    pub(crate) fn empty(is_supervised: bool) -> SeccompFilter {
        let code = vec![
            load(ARCHITECTURE_OFFSET),
            jump_instruction(libc::BPF_JEQ, ARCHITECTURE.unwrap_or(0), 1, 0),
            return_instruction(SeccompAction::Fail(libc::ENOSYS)),
            load(SYSCALL_NUMBER_OFFSET),
            jump_instruction(libc::BPF_JGE, FIRST_UNKNOWN_CALL, 0, 1),
            return_instruction(SeccompAction::Fail(libc::ENOSYS)),
        ];
        SeccompFilter { code, is_supervised }
    }

    pub(crate) fn new(needs: &FilterRequirements) -> SeccompFilter {
        let mut filter = SeccompFilter::empty(true);
        filter.add_bypass_rules();
        filter.add_socket_rules(needs);
        filter.add_process_rules(needs);
        filter.add_file_rules(needs);
        filter
    }

    /// Interfaces that bypass the other rules, share state with the user's other programs, or escape the measurements.
    fn add_bypass_rules(&mut self) {
        // Libraries fall back to older calls. The first three keep their arguments where a filter cannot read them.
        let missing = [
            libc::SYS_io_uring_setup,
            libc::SYS_openat2,
            libc::SYS_clone3,
            libc::SYS_fanotify_init,
            libc::SYS_add_key,
            libc::SYS_request_key,
            libc::SYS_keyctl,
            libc::SYS_mq_open,
            libc::SYS_mq_unlink,
            libc::SYS_msgget,
            libc::SYS_msgctl,
            libc::SYS_msgsnd,
            libc::SYS_msgrcv,
            libc::SYS_semget,
            libc::SYS_semctl,
            libc::SYS_semop,
            libc::SYS_semtimedop,
            libc::SYS_shmget,
            libc::SYS_shmctl,
            libc::SYS_shmat,
        ];
        self.rules(&missing, &[], SeccompAction::Fail(libc::ENOSYS));
        let refused = SeccompAction::Fail(libc::EPERM);
        let calls = [libc::SYS_unshare, libc::SYS_setns, libc::SYS_bpf, libc::SYS_perf_event_open];
        self.rules(&calls, &[], refused);
        self.rule(libc::SYS_clone, &[argument_has_any_bit(0, libc::CLONE_NEWUSER)], refused);
        // A process that is not dumpable cannot be measured.
        self.rule(libc::SYS_prctl, &[is(0, libc::PR_SET_DUMPABLE)], SeccompAction::Fail(0));
        // It would fill a disk between two measurements.
        self.rule(libc::SYS_fallocate, &[], SeccompAction::Fail(libc::EOPNOTSUPP));
    }

    fn add_socket_rules(&mut self, needs: &FilterRequirements) {
        const TYPE_MASK: c_int = 0xf;
        let refused = SeccompAction::Fail(libc::EACCES);
        let socket = libc::SYS_socket;
        // A Unix datagram socket can send to any address without connecting.
        for kind in [libc::SOCK_STREAM, libc::SOCK_SEQPACKET] {
            let is_local = [is(0, libc::AF_UNIX), masked_argument_equals(1, TYPE_MASK, kind)];
            self.rule(libc::SYS_socketpair, &is_local, SeccompAction::Allow);
            if needs.can_connect {
                self.rule(socket, &is_local, SeccompAction::Allow);
            }
        }
        if needs.has_sockets {
            for family in [libc::AF_INET, libc::AF_INET6] {
                if needs.has_network {
                    let is_udp =
                        [is(0, family), masked_argument_equals(1, TYPE_MASK, libc::SOCK_DGRAM)];
                    self.rule(socket, &is_udp, SeccompAction::Allow);
                }
                for protocol in [0, libc::IPPROTO_TCP] {
                    let is_tcp = [
                        is(0, family),
                        masked_argument_equals(1, TYPE_MASK, libc::SOCK_STREAM),
                        is(2, protocol),
                    ];
                    self.rule(socket, &is_tcp, SeccompAction::Allow);
                }
            }
            // For getifaddrs and getaddrinfo.
            let is_route = [is(0, libc::AF_NETLINK), is(2, libc::NETLINK_ROUTE)];
            self.rule(socket, &is_route, SeccompAction::Allow);
        }
        self.rules(&[socket, libc::SYS_socketpair], &[], refused);
        if needs.can_connect {
            self.rule(libc::SYS_connect, &[], SeccompAction::Supervise);
        }
        // TCP Fast Open connects without calling connect.
        for (call, flags) in
            [(libc::SYS_sendto, 3), (libc::SYS_sendmsg, 2), (libc::SYS_sendmmsg, 3)]
        {
            self.rule(
                call,
                &[argument_has_any_bit(flags, libc::MSG_FASTOPEN)],
                SeccompAction::Fail(libc::EOPNOTSUPP),
            );
        }
        if needs.has_sockets {
            self.rule(libc::SYS_listen, &[], SeccompAction::Supervise);
        }
        // A datagram can name its destination without connect.
        if needs.has_network {
            self.rule(libc::SYS_sendto, &[argument_differs(5, 0)], SeccompAction::Supervise);
            self.rules(&[libc::SYS_sendmsg, libc::SYS_sendmmsg], &[], SeccompAction::Supervise);
        }
        // Through the loopback interface, every IPv4 address leads to this machine.
        for (level, option) in [
            (libc::SOL_SOCKET, libc::SO_BINDTODEVICE),
            (libc::SOL_SOCKET, libc::SO_BINDTOIFINDEX),
            (libc::IPPROTO_IP, libc::IP_UNICAST_IF),
        ] {
            self.rule(libc::SYS_setsockopt, &[is(1, level), is(2, option)], refused);
        }
        // With it, a program of the same user gets a share of the daemon's DNS queries.
        let shares_port = [is(1, libc::SOL_SOCKET), is(2, libc::SO_REUSEPORT)];
        self.rule(libc::SYS_setsockopt, &shares_port, SeccompAction::Fail(0));
    }

    /// Calls that act on another process of the same user.
    fn add_process_rules(&mut self, needs: &FilterRequirements) {
        const IOPRIO_WHO_PROCESS: c_int = 1;
        const F_SETOWN_EX: c_int = 15;
        const FIOSETOWN: c_int = 0x8901;
        const SIOCSPGRP: c_int = 0x8902;
        let refused = SeccompAction::Fail(libc::EPERM);
        let calls = [
            libc::SYS_prlimit64,
            libc::SYS_sched_setaffinity,
            libc::SYS_sched_setattr,
            libc::SYS_sched_setparam,
            libc::SYS_sched_setscheduler,
        ];
        self.rules(&calls, &[argument_differs(0, 0)], SeccompAction::Supervise);
        for (call, one_process) in
            [(libc::SYS_setpriority, 0), (libc::SYS_ioprio_set, IOPRIO_WHO_PROCESS)]
        {
            self.rule(call, &[argument_differs(0, one_process)], refused);
            self.rule(call, &[argument_differs(1, 0)], SeccompAction::Supervise);
        }
        if needs.landlock >= LANDLOCK_SIGNAL_VERSION {
            return;
        }
        let signals = [
            libc::SYS_kill,
            libc::SYS_tkill,
            libc::SYS_tgkill,
            libc::SYS_rt_sigqueueinfo,
            libc::SYS_rt_tgsigqueueinfo,
        ];
        self.rules(&signals, &[argument_differs(0, 0)], SeccompAction::Supervise);
        self.rule(libc::SYS_pidfd_send_signal, &[], SeccompAction::Fail(libc::ENOSYS));
        // The owner of a descriptor gets a signal when the descriptor is ready.
        self.rule(
            libc::SYS_fcntl,
            &[is(1, libc::F_SETOWN), argument_differs(2, 0)],
            SeccompAction::Supervise,
        );
        self.rule(libc::SYS_fcntl, &[is(1, F_SETOWN_EX)], refused);
        for request in [FIOSETOWN, SIOCSPGRP] {
            self.rule(libc::SYS_ioctl, &[is(1, request)], refused);
        }
    }

    /// Covers the access that Landlock does not cover, or that its rules cannot express.
    fn add_file_rules(&mut self, needs: &FilterRequirements) {
        /// TIOCSTI, FS_IOC_SETFLAGS, FS_IOC_FSSETXATTR, FS_IOC_ENABLE_VERITY and FS_IOC_SET_ENCRYPTION_POLICY.
        const MODIFYING_IOCTLS: [u32; 5] =
            [0x5412, 0x4008_6602, 0x401c_5820, 0x4080_6685, 0x800c_6613];
        const ACCESS_MODE: c_int = 3;
        let refused = SeccompAction::Fail(libc::EACCES);
        for request in MODIFYING_IOCTLS {
            self.rule(
                libc::SYS_ioctl,
                &[is(1, request.cast_signed())],
                SeccompAction::Fail(libc::EPERM),
            );
        }
        // A lease on a readable file would make other programs wait to open it.
        self.rule(libc::SYS_fcntl, &[is(1, libc::F_SETLEASE)], refused);
        let extended_attributes = [
            libc::SYS_getxattr,
            libc::SYS_lgetxattr,
            libc::SYS_fgetxattr,
            libc::SYS_listxattr,
            libc::SYS_llistxattr,
            libc::SYS_flistxattr,
            libc::SYS_setxattr,
            libc::SYS_lsetxattr,
            libc::SYS_fsetxattr,
            libc::SYS_removexattr,
            libc::SYS_lremovexattr,
            libc::SYS_fremovexattr,
        ];
        self.rules(&extended_attributes, &[], SeccompAction::Fail(libc::EOPNOTSUPP));
        // The events of a folder name its files. The supervisor needs the caller's descriptor, as for a connection.
        let watch = if needs.can_connect { SeccompAction::Supervise } else { refused };
        self.rule(libc::SYS_inotify_add_watch, &[], watch);
        let opens = [(SYS_OPEN, 1), (libc::SYS_openat, 2)];
        for (call, flags) in opens {
            // Landlock checks no right for a file that is opened neither for reading nor for writing.
            self.rule(call, &[masked_argument_equals(flags, ACCESS_MODE, ACCESS_MODE)], refused);
            self.rule(
                call,
                &[masked_argument_equals(flags, ACCESS_MODE | libc::O_TRUNC, libc::O_TRUNC)],
                refused,
            );
        }
        if needs.landlock < LANDLOCK_TRUNCATE_VERSION || needs.has_split_folders {
            self.rule(libc::SYS_truncate, &[], SeccompAction::Supervise);
        }
        let attributes = [
            SYS_CHMOD,
            libc::SYS_fchmod,
            libc::SYS_fchmodat,
            SYS_FCHMODAT2,
            SYS_CHOWN,
            SYS_LCHOWN,
            libc::SYS_fchown,
            libc::SYS_fchownat,
            SYS_UTIME,
            SYS_UTIMES,
            SYS_FUTIMESAT,
            libc::SYS_utimensat,
        ];
        self.rules(&attributes, &[], SeccompAction::Supervise);
        // sem_open and shm_open use these calls and flags in /dev/shm.
        let links = [SYS_LINK, libc::SYS_linkat, SYS_UNLINK, libc::SYS_unlinkat];
        self.rules(&links, &[], SeccompAction::Supervise);
        for (call, flags) in opens {
            let is_shared_memory = [
                masked_argument_equals(flags, ACCESS_MODE, libc::O_RDWR),
                argument_has_any_bit(flags, libc::O_EXCL | libc::O_NOFOLLOW),
            ];
            self.rule(call, &is_shared_memory, SeccompAction::Supervise);
        }
        if needs.has_split_folders {
            let entries = [
                SYS_OPEN,
                libc::SYS_openat,
                SYS_CREAT,
                SYS_MKDIR,
                libc::SYS_mkdirat,
                SYS_RMDIR,
                SYS_RENAME,
                libc::SYS_renameat,
                libc::SYS_renameat2,
                SYS_SYMLINK,
                libc::SYS_symlinkat,
            ];
            self.rules(&entries, &[], SeccompAction::Supervise);
        }
    }

    fn rules(&mut self, calls: &[c_long], tests: &[ArgumentCondition], action: SeccompAction) {
        calls.iter().for_each(|call| self.rule(*call, tests, action));
    }

    fn rule(&mut self, call: c_long, tests: &[ArgumentCondition], action: SeccompAction) {
        let Ok(call) = u32::try_from(call) else { return };
        // Each test has three instructions. A mismatch skips the remaining tests and the action.
        let skipped = |tests_done: usize| (3 * (tests.len() - tests_done) + 1) as u8;
        self.code.extend([
            load(SYSCALL_NUMBER_OFFSET),
            jump_instruction(libc::BPF_JEQ, call, 0, skipped(0)),
        ]);
        for (index, test) in tests.iter().enumerate() {
            let skip = skipped(index + 1);
            let (if_equal, otherwise) = if test.is_equal { (0, skip) } else { (skip, 0) };
            self.code.extend([
                load(ARGUMENTS_OFFSET + 8 * test.argument),
                instruction(libc::BPF_ALU | libc::BPF_AND | libc::BPF_K, test.mask),
                jump_instruction(libc::BPF_JEQ, test.value, if_equal, otherwise),
            ]);
        }
        self.code.push(return_instruction(action));
    }

    /// Applies the filter to this thread and its future children. Returns the descriptor for the supervisor, if there is one.
    pub(crate) fn install(&self) -> io::Result<Option<OwnedFd>> {
        const NEW_LISTENER: libc::c_uint = 1 << 3;
        // Linux 5.19: a signal cannot restart a call that the supervisor is performing.
        const WAIT_KILLABLE: libc::c_uint = 1 << 5;
        if ARCHITECTURE.is_none() {
            return Err(io::ErrorKind::Unsupported.into());
        }
        match self.is_supervised {
            true => self.load(NEW_LISTENER | WAIT_KILLABLE).or_else(|_| self.load(NEW_LISTENER)),
            false => self.load(0),
        }
    }

    #[expect(unsafe_code, reason = "no crate in use has seccomp's user notification")]
    fn load(&self, flags: libc::c_uint) -> io::Result<Option<OwnedFd>> {
        const SET_MODE_FILTER: libc::c_uint = 1;
        let mut code = [&self.code[..], &[return_instruction(SeccompAction::Allow)]].concat();
        let program = libc::sock_fprog { len: code.len() as u16, filter: code.as_mut_ptr() };
        // SAFETY: the kernel copies the program, which lives until the call returns.
        match unsafe {
            libc::syscall(libc::SYS_seccomp, SET_MODE_FILTER, flags, &raw const program)
        } {
            ..0 => Err(io::Error::last_os_error()),
            _ if !self.is_supervised => Ok(None),
            // SAFETY: the call has returned a new descriptor.
            listener => Ok(Some(unsafe { OwnedFd::from_raw_fd(listener as c_int) })),
        }
    }
}

fn instruction(code: u32, operand: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k: operand }
}

fn load(offset: u32) -> sock_filter {
    instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, offset)
}

/// Compares with a value, and skips a number of instructions for each outcome.
fn jump_instruction(comparison: u32, value: u32, if_true: u8, if_false: u8) -> sock_filter {
    let compare = instruction(libc::BPF_JMP | comparison | libc::BPF_K, value);
    sock_filter { jt: if_true, jf: if_false, ..compare }
}

fn return_instruction(action: SeccompAction) -> sock_filter {
    let result = match action {
        SeccompAction::Allow => libc::SECCOMP_RET_ALLOW,
        SeccompAction::Fail(error) => libc::SECCOMP_RET_ERRNO | error.cast_unsigned(),
        SeccompAction::Supervise => libc::SECCOMP_RET_USER_NOTIF,
    };
    instruction(libc::BPF_RET | libc::BPF_K, result)
}
