//! The permissions of the tasks of an own agent (A7), and who may give tasks (A8).

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::{
    governance::Governance,
    key::{PublicKey, RawKey},
    util::sort::CompactSort as _,
};

/// The choices of an agent's owner. The default adds no path, and permits the network and all senders.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Policy {
    /// Absolute paths that tasks may read, besides the system and the program's folder.
    pub read: Vec<PathBuf>,
    /// Absolute paths that tasks may read and write, besides their own folder.
    pub write: Vec<PathBuf>,
    pub is_offline: bool,
    /// Who may give tasks. Empty: anyone.
    pub only_from: Vec<Sender>,
    /// Where the owner keeps identity keys, which the daemon may not know otherwise.
    pub key_dir: Option<PathBuf>,
}

/// Who may give tasks to an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Sender {
    /// The agents of this node, and of the nodes that participants of the agent's page have named.
    Participants,
    /// The agent with this key, the agents of the node with this key, or of a node that the person with this key has named.
    Key(RawKey),
}

impl Policy {
    /// The policy of an agent from before there were policies: all files but djdns's own.
    pub(crate) fn for_legacy_agent() -> Policy {
        Policy { write: vec!["/".into()], ..Policy::default() }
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

    people.order();
    people.dedup();
    people
}
