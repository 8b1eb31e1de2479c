//! The sentences about gaps in the confinement of agents' tasks.

use super::advice::{Advice, advice, display_advice};
use crate::os::confinement::{ConfinementGap, UNSUPPORTED_REASON};

display_advice!(ConfinementGap);

/// The access that tasks have although confinement should prevent it, with cause and remedy.
impl ConfinementGap {
    pub(crate) fn advice(&self) -> Advice {
        let signals = |can_signal: bool| if can_signal { "signal the daemon, " } else { "" };
        match *self {
            ConfinementGap::Landlock { is_forbidden } => advice!(
                "agents' tasks can read and change all files of the daemon's user, including keys";
                "{}", if is_forbidden {
                    "The service or container forbids Landlock. Install the djdns.service of this version, or allow the \
                     landlock_* system calls"
                } else {
                    "This kernel has no Landlock. It needs Linux 5.13 or newer, with landlock in the boot option lsm="
                }
            ),
            ConfinementGap::Filter { can_signal } => advice!(
                "agents' tasks can use the control socket and stop the daemon, and --no-network has no effect";
                "They can also {}change the modes and times of files, and connect to the daemon's ports\n\
                 seccomp filters are not available. They need x86-64 or 64-bit ARM, and a service or container \
                 that allows the seccomp system call", signals(can_signal)
            ),
            ConfinementGap::Supervision { can_signal } => advice!(
                "agents' tasks can {}change modes and times of files, and use the daemon's ports", signals(can_signal);
                "djdns cannot supervise their system calls. That needs Linux 5.6, kernel.yama.ptrace_scope below 2, \
                 and no other seccomp supervisor"
            ),
            ConfinementGap::Connections => advice!(
                "agents' tasks can connect to the daemon's TCP ports, unless they have --no-network";
                "The service or container forbids the system call pidfd_getfd"
            ),
            ConfinementGap::System => {
                advice!("the tasks of this node's agents fail"; "{UNSUPPORTED_REASON}")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_name_only_what_is_missing() {
        for (gap, expect) in [
            (ConfinementGap::Landlock { is_forbidden: false }, "Linux 5.13"),
            (ConfinementGap::Landlock { is_forbidden: true }, "djdns.service"),
            (ConfinementGap::Filter { can_signal: true }, "control socket"),
            (ConfinementGap::Supervision { can_signal: true }, "signal the daemon"),
            (ConfinementGap::Connections, "pidfd_getfd"),
        ] {
            let warning = gap.to_string();
            assert!(warning.contains(expect), "{warning}");
            assert!(warning.lines().next().unwrap().len() <= 100, "{warning}");
        }
        assert!(!ConfinementGap::Supervision { can_signal: false }.to_string().contains("signal"));
    }
}
