//! Describes the site or the service of a name.

use djdns_base::{
    time::lasted,
    util::plural::{format_count, size},
};

use super::plain_text::sanitize;
use crate::trace::{MachineState, ServiceMachine, WebTarget, WebTargetKind};

impl ServiceMachine {
    /// "ben's machine".
    pub fn title(&self) -> String {
        match (&self.state, &self.owner) {
            (MachineState::Here { .. }, _) => "this machine".to_owned(),
            (_, Some(owner)) => sanitize(&format!("{owner}'s machine")).replace('\n', " "),
            (_, None) => "another member's machine".to_owned(),
        }
    }

    /// Why the service does not open, in a few words for a list. `None` if no reason is known.
    pub fn short_trouble(&self) -> Option<String> {
        Some(match self.state {
            MachineState::Here { is_shared: false, .. } => "no longer shared".to_owned(),
            MachineState::Here { is_listening: false, .. } => {
                "its program is not running".to_owned()
            }
            MachineState::Closed { is_shared: false } => {
                format!("{} no longer shares it", self.title())
            }
            MachineState::Closed { is_shared: true } => {
                format!("its program on {} is not running", self.title())
            }
            MachineState::Away { .. } => format!("{} is off", self.title()),
            _ => return None,
        })
    }

    /// Why the service does not open, and what helps, as sentences. `None` if no reason is known.
    pub fn trouble(&self) -> Option<String> {
        Some(match self.state {
            MachineState::Here { is_shared: false, .. } => {
                "This machine no longer shares it.".to_owned()
            }
            MachineState::Here { is_listening: false, .. } => {
                "Its program is not running. Start that program.".to_owned()
            }
            MachineState::Closed { is_shared: false } => {
                "That machine no longer shares it.".to_owned()
            }
            MachineState::Closed { is_shared: true } => {
                "That machine is on, but the program is not running.".to_owned()
            }
            MachineState::Away { seconds } => {
                let seen =
                    seconds.map(|seconds| format!(", and was last seen {} ago", lasted(seconds)));
                format!(
                    "That machine is off or offline{}. The service opens when it is on again.",
                    seen.unwrap_or_default()
                )
            }
            _ => return None,
        })
    }
}

impl WebTarget {
    /// "www.ourclub is a site with …", without a full stop.
    pub fn summary(&self, host: &str) -> String {
        match &self.kind {
            WebTargetKind::Site { files, bytes, .. } => {
                format!("{host} is a site with {} ({})", format_count(*files, "file"), size(*bytes))
            }
            WebTargetKind::Service(machine) => {
                format!("{host} is a service on {}", machine.title())
            }
        }
    }

    /// Why it does not open, as sentences. `None` if no reason is known.
    pub fn trouble(&self) -> Option<String> {
        match &self.kind {
            WebTargetKind::Site { is_invalid: true, .. } => {
                Some("Its list of files is invalid. A member has to publish it again.".to_owned())
            }
            WebTargetKind::Site { .. } => None,
            WebTargetKind::Service(machine) => machine.trouble(),
        }
    }

    /// Whether it opens, as sentences.
    pub fn state(&self) -> String {
        let state = match &self.kind {
            WebTargetKind::Site { is_complete: true, .. } => "All its files are on this machine.",
            WebTargetKind::Site { .. } => {
                "Its files are fetched from other machines when you open it."
            }
            WebTargetKind::Service(machine) => match machine.state {
                MachineState::Here { .. } => "Its program is running.",
                MachineState::On => "That machine is on.",
                _ => "It opens while that machine is on.",
            },
        };
        self.trouble().unwrap_or_else(|| state.to_owned())
    }

    /// The summary, the state, and the command that opens it, each on a line.
    pub fn lines(&self, host: &str) -> String {
        let open = self
            .trouble()
            .is_none()
            .then(|| format!("\n`djdns open {host}` opens it in a browser"));
        format!("{}\n{}{}", self.summary(host), self.state(), open.unwrap_or_default())
    }
}
