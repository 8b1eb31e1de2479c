//! Finds out which means of confinement this process may use, by trying them.
//!
//! The kernel's version is not enough: Landlock can be turned off, and service managers and containers forbid system calls.

use std::{fs::File, io, sync::OnceLock, thread};

use djdns_diagnostics::confinement::ConfinementGap;
use rustix::{
    process::{
        Pid, PidfdFlags, PidfdGetfdFlags, Signal, WaitOptions, kill_process, pidfd_getfd,
        pidfd_open, waitpid,
    },
    thread::set_no_new_privs,
};

use super::filter::{LANDLOCK_SIGNAL_VERSION, SeccompFilter};

/// The means of confinement.
#[derive(Clone, Copy, Debug)]
pub struct ConfinementSupport {
    /// The version of Landlock's interface.
    pub(super) landlock: Option<u32>,
    /// Whether a filter of a service manager or container refuses Landlock.
    is_landlock_forbidden: bool,
    /// Whether a seccomp filter can be installed.
    has_filter: bool,
    /// Whether a filter can hand system calls to this process, which can read their arguments.
    can_supervise: bool,
    /// Whether this process can connect the sockets of a child.
    pub(super) can_connect: bool,
}

impl ConfinementSupport {
    /// Tries the means at the first call.
    pub fn get() -> ConfinementSupport {
        static SUPPORT: OnceLock<ConfinementSupport> = OnceLock::new();
        *SUPPORT.get_or_init(|| {
            let landlock = landlock_version();
            let (reads_memory, gets_descriptors) = probe_child_access();
            // Both imply Linux 5.6, which can let a supervised call continue.
            let is_recent = landlock.is_ok() || gets_descriptors;
            let can_supervise = is_recent && reads_memory && can_install_filter(true);
            ConfinementSupport {
                landlock: landlock.as_ref().ok().copied(),
                is_landlock_forbidden: landlock
                    .is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied),
                has_filter: can_supervise || can_install_filter(false),
                can_supervise,
                can_connect: can_supervise && gets_descriptors,
            }
        })
    }

    /// The first missing means that a task needs.
    pub fn find_gap(&self, has_sockets: bool) -> Option<ConfinementGap> {
        let can_signal = self.landlock < Some(LANDLOCK_SIGNAL_VERSION);
        if self.landlock.is_none() {
            Some(ConfinementGap::Landlock { is_forbidden: self.is_landlock_forbidden })
        } else if !self.has_filter {
            Some(ConfinementGap::Filter { can_signal })
        } else if !self.can_supervise {
            Some(ConfinementGap::Supervision { can_signal })
        } else {
            (has_sockets && !self.can_connect).then_some(ConfinementGap::Connections)
        }
    }
}

#[expect(unsafe_code, reason = "the landlock crate reports neither the version nor the error")]
fn landlock_version() -> io::Result<u32> {
    const CREATE_RULESET_VERSION: libc::c_uint = 1;
    let none = std::ptr::null::<libc::c_void>();
    // SAFETY: with this flag the call reads no memory and creates nothing.
    let version = unsafe {
        libc::syscall(libc::SYS_landlock_create_ruleset, none, 0_usize, CREATE_RULESET_VERSION)
    };
    u32::try_from(version).map_err(|_| io::Error::last_os_error())
}

/// Installs a filter that allows everything, in a thread that then ends.
fn can_install_filter(is_supervised: bool) -> bool {
    let install = move || {
        set_no_new_privs(true).is_ok() && SeccompFilter::empty(is_supervised).install().is_ok()
    };
    thread::Builder::new().spawn(install).is_ok_and(|thread| thread.join().unwrap_or(false))
}

/// Whether this process may read the memory of a child, and copy its descriptors.
#[expect(unsafe_code, reason = "no program is sure to be there that could be the child")]
fn probe_child_access() -> (bool, bool) {
    // SAFETY: the child calls only functions that are async-signal-safe, and never returns.
    let child = unsafe {
        let child = libc::fork();
        if child == 0 {
            libc::sleep(60);
            libc::_exit(0);
        }
        child
    };
    let Some(pid) = Pid::from_raw(child.max(0)) else { return (false, false) };
    let reads_memory = File::open(format!("/proc/{child}/mem")).is_ok();
    let gets_descriptors = pidfd_open(pid, PidfdFlags::empty())
        .and_then(|process| pidfd_getfd(process, 0, PidfdGetfdFlags::empty()))
        .is_ok();
    let _ = kill_process(pid, Signal::KILL);
    let _ = rustix::io::retry_on_intr(|| waitpid(Some(pid), WaitOptions::empty()));
    (reads_memory, gets_descriptors)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_name_only_what_is_missing() {
        let full = ConfinementSupport {
            landlock: Some(1),
            is_landlock_forbidden: false,
            has_filter: true,
            can_supervise: true,
            can_connect: true,
        };
        assert_eq!(full.find_gap(true), None);
        let forbidden = ConfinementSupport { landlock: None, is_landlock_forbidden: true, ..full };
        assert_eq!(
            forbidden.find_gap(false),
            Some(ConfinementGap::Landlock { is_forbidden: true })
        );
        let unconnected = ConfinementSupport { can_connect: false, ..full };
        assert_eq!(unconnected.find_gap(true), Some(ConfinementGap::Connections));
        assert_eq!(unconnected.find_gap(false), None);
        let unsupervised = ConfinementSupport { can_supervise: false, ..unconnected };
        assert_eq!(
            unsupervised.find_gap(false),
            Some(ConfinementGap::Supervision { can_signal: true })
        );
        let unfiltered =
            ConfinementSupport { landlock: Some(6), has_filter: false, ..unsupervised };
        assert_eq!(unfiltered.find_gap(false), Some(ConfinementGap::Filter { can_signal: false }));
    }
}
