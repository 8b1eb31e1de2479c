//! What a machine lacks to confine programs.

use djdns_base::util::message::{Message, display_message, message, step};
use serde::{Deserialize, Serialize};

/// Why other systems start no program.
pub const UNSUPPORTED_REASON: &str =
    "djdns cannot confine programs on this system, so an agent can run a program only on Linux";

/// A means of confinement that this machine lacks, so that no task runs. `can_signal` means that a task could also signal the daemon.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ConfinementGap {
    /// Landlock, which the kernel lacks, or a service manager or container forbids.
    Landlock { is_forbidden: bool },
    /// Filters of seccomp.
    Filter { can_signal: bool },
    /// The supervision of system calls.
    Supervision { can_signal: bool },
    /// The system call with which the supervisor connects the sockets of a task. Tasks without the network and ports still run.
    Connections,
    /// The system has no means at all.
    System,
}

display_message!(ConfinementGap);

impl ConfinementGap {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        let fact = message!(
            "this machine runs no tasks, because it cannot confine the programs of agents"
        );
        match *self {
            ConfinementGap::Landlock { is_forbidden: true } => fact
                .cause("The service or container forbids Landlock")
                .step("Install the djdns.service of this version, or allow the landlock_* system calls")
                .joined(". "),
            ConfinementGap::Landlock { is_forbidden: false } => fact.cause(
                "This kernel has no Landlock. It needs Linux 5.13 or newer, with landlock in the boot option lsm=",
            ),
            ConfinementGap::Filter { .. } => fact.cause(
                "seccomp filters are not available. They need x86-64 or 64-bit ARM, and a service or container \
                 that allows the seccomp system call",
            ),
            ConfinementGap::Supervision { .. } => fact.cause(
                "djdns cannot supervise system calls. That needs kernel.yama.ptrace_scope below 2, \
                 and no other seccomp supervisor",
            ),
            ConfinementGap::Connections => {
                message!("this machine runs no task that may use the network, because it cannot confine its connections").step(step!(
                    "Give the agent " {"--no-network"} " and " {"--no-allow-port"}
                    ", or let the service or container allow the system call pidfd_getfd"
                ))
            }
            ConfinementGap::System => fact.cause(UNSUPPORTED_REASON),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_names_what_is_missing() {
        for (gap, expect) in [
            (ConfinementGap::Landlock { is_forbidden: false }, "Linux 5.13"),
            (ConfinementGap::Landlock { is_forbidden: true }, "djdns.service"),
            (ConfinementGap::Filter { can_signal: true }, "seccomp filters"),
            (ConfinementGap::Supervision { can_signal: true }, "ptrace_scope"),
            (ConfinementGap::Connections, "pidfd_getfd"),
        ] {
            let message = gap.to_string();
            assert!(message.contains(expect), "{message}");
            assert!(message.lines().next().unwrap().len() <= 100, "{message}");
        }
    }
}
