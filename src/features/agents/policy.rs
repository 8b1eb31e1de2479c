//! The permissions of the tasks of an own agent (A7), and who may give tasks (A8).

use std::path::PathBuf;

use djdns_base::{
    key::{PublicKey, RawKey},
    util::sort::CompactSort,
};
use djdns_governance::Governance;
use serde::{Deserialize, Serialize};

/// The choices of an agent's owner.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Policy {
    /// Absolute paths that tasks may read, besides the system and the program.
    pub read: Vec<PathBuf>,
    /// Absolute paths that tasks may read and write, besides their own folder.
    pub write: Vec<PathBuf>,
    /// Whether tasks reach other machines.
    pub has_network: bool,
    /// The ports of this machine to which tasks may connect.
    pub ports: Vec<u16>,
    /// Who may give tasks. An empty list admits no sender.
    pub only_from: Vec<Sender>,
    /// Where the owner keeps identity keys, which the daemon may not know otherwise.
    pub key_dir: Option<PathBuf>,
    /// No task runs, because the agent is older than confinement, and its owner has not chosen its permissions since.
    pub is_paused: bool,
    /// A migration has closed the agent to strangers, and `status` has not said so yet.
    pub is_closing_unreported: bool,
    /// A migration has taken the network and the program's folder from its tasks, and `status` has not said so yet.
    pub is_restriction_unreported: bool,
}

/// Who may give tasks to an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Sender {
    /// The agents of this node, and of the nodes that participants of the agent's page have named.
    Participants,
    /// The agent with this key, the agents of the node with this key, or of a node that the person with this key has named.
    Key(RawKey),
    /// The agents of this node.
    ThisMachine,
    Anyone,
}

/// The settings of a [`Policy`] that its owner names. The other settings stay.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct PolicyChange {
    pub read: Option<Vec<PathBuf>>,
    pub write: Option<Vec<PathBuf>>,
    pub has_network: Option<bool>,
    pub ports: Option<Vec<u16>>,
    /// An empty list stands for [`Sender::default_for`].
    pub only_from: Option<Vec<Sender>>,
    pub key_dir: Option<PathBuf>,
}

impl Policy {
    /// This policy after a choice of its owner.
    pub(crate) fn with_change(self, change: PolicyChange, has_page: bool) -> Policy {
        let is_closing_unreported = self.is_closing_unreported && change.only_from.is_none();
        let mut only_from = change.only_from.unwrap_or(self.only_from);
        if only_from.is_empty() {
            only_from.push(Sender::default_for(has_page));
        }

        Policy {
            read: change.read.unwrap_or(self.read),
            write: change.write.unwrap_or(self.write),
            has_network: change.has_network.unwrap_or(self.has_network),
            ports: change.ports.unwrap_or(self.ports),
            only_from,
            key_dir: change.key_dir.or(self.key_dir),
            is_paused: false,
            is_closing_unreported,
            is_restriction_unreported: self.is_restriction_unreported,
        }
    }

    /// Whether tasks may open TCP connections.
    pub(crate) fn has_sockets(&self) -> bool {
        self.has_network || !self.ports.is_empty()
    }
}

impl Sender {
    /// For whom an agent works unless its owner chooses.
    pub(crate) fn default_for(has_page: bool) -> Sender {
        if has_page { Sender::Participants } else { Sender::ThisMachine }
    }
}

/// The people who have named a node in these pages. The keys of a demonstration are public, and prove nothing.
pub(crate) fn find_node_owners(node: &PublicKey, pages: &[Governance]) -> Vec<PublicKey> {
    let mut people: Vec<PublicKey> = Vec::new();
    for page in pages.iter().filter(|page| !page.page().is_demonstration()) {
        if page.is_named(node) {
            people.extend(page.seats_of(node).into_iter().filter(|key| !page.is_seat_lent(key)));
        }
        // A lender has no sealing node of her own. Her listed machines stand in for it.
        people
            .extend(page.seating().participants_listing(node).filter(|key| page.is_seat_lent(key)));
    }

    people.sort_compact();
    people.dedup();
    people
}
