//! The changes that make a machine ask djdns: files and commands, as data.
//!
//! Nothing is written here. [`managers`](super::managers) makes the plan.

use std::net::{IpAddr, SocketAddr};

use djdns_base::util::message::{Message, ToMessage, message};
use djdns_client::{ClientError, Result};
use djdns_diagnostics::upstream::CONTAINER_NAMESERVER;
use serde::{Deserialize, Serialize};

use super::files::PathEntry;

/// The first line of every file that djdns writes.
pub(crate) const GENERATED_FILE_HEADER: &str =
    "# Written by `djdns system enable`; `djdns system disable` puts back what was here.\n";

/// How the first line of each of these files begins, after its comment sign.
pub(crate) const GENERATED_FILE_MARKER: &str = "Written by `djdns system enable`";

/// The options of `djdns system enable`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DesiredSetup {
    /// The addresses of djdns.
    pub addresses: Vec<SocketAddr>,
    /// Whether only names below `domains` go to djdns.
    pub split: bool,
    /// Top-level domains of pages, without dots at their ends.
    pub domains: Vec<String>,
    /// Whether systemd-resolved routes these domains to a link of djdns. Only the service does that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub by_link: bool,
    /// The domains that programs append to a short name, after the network's own search domains.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub search: Vec<String>,
    /// Whether resolv.conf lists the containers' relay after djdns. Only the service has the relay.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub with_relay: bool,
}

impl DesiredSetup {
    /// The addresses for `resolv.conf`.
    ///
    /// # Errors
    /// When a port is not 53, which `resolv.conf` cannot express.
    pub(crate) fn resolv_conf_addresses(&self) -> Result<Vec<IpAddr>> {
        match self.addresses.iter().find(|address| address.port() != 53) {
            Some(address) => Err(ClientError::refused(
                message!("resolv.conf supports only port 53, but djdns is at {address}")
                    .step("Run djdns on port 53, for example as a service"),
            )),
            None => {
                let relay = self.with_relay.then_some(IpAddr::V4(CONTAINER_NAMESERVER));
                Ok(self.addresses.iter().map(SocketAddr::ip).chain(relay).collect())
            }
        }
    }
}

/// Planned changes: files to write and commands to run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SetupPlan {
    pub files: Vec<(String, PathEntry)>,
    pub commands: Vec<Vec<String>>,
    /// Remarks for the user.
    pub notes: Vec<Message>,
}

impl SetupPlan {
    pub(crate) fn add_file(&mut self, path: &str, text: String) {
        self.files.push((path.to_owned(), PathEntry::from_text(text)));
    }

    pub(crate) fn add_command(&mut self, command: &str) {
        self.commands.push(command.split(' ').map(str::to_owned).collect());
    }

    pub(crate) fn add_note(&mut self, note: impl ToMessage) {
        self.notes.push(note.to_message());
    }
}

/// Splits commands into those that can run, and remarks about `systemctl` commands on machines without
/// systemd.
pub(crate) fn partition_runnable_commands(
    commands: &[Vec<String>],
    managed: bool,
) -> (Vec<Vec<String>>, Vec<String>) {
    let (left, run): (Vec<_>, Vec<_>) = commands
        .iter()
        .cloned()
        .partition(|command| !managed && command.first().is_some_and(|name| name == "systemctl"));
    let sentence = |command: Vec<String>| {
        let service = command.last().cloned().unwrap_or_default();
        let by_hand = match service.as_str() {
            "unbound" => " (`unbound-control reload`)",
            _ => "",
        };
        format!(
            "`{}` was not run, because systemd does not run here\n\
                 If {service} runs, reload it{by_hand}",
            command.join(" ")
        )
    };
    (run, left.into_iter().map(sentence).collect())
}
