//! Keeps the agents of a backup from running tasks until their owner confirms them.

use djdns_api::grants::StoredAccess;
use djdns_node::{Node, hooks::AccessFile};
use djdns_store::files::AGENTS;

use crate::{
    node::{has_agents, with_agents},
    own::OwnAgent,
};

fn to_access(agent: &OwnAgent) -> StoredAccess {
    StoredAccess::Agent { name: agent.name.clone(), key: agent.public() }
}

pub(crate) fn list_agent_access(node: &Node) -> AccessFile {
    if !has_agents(node) {
        return AccessFile { file: AGENTS, entries: Some(Vec::new()) };
    }

    let runs_tasks = |agent: &&OwnAgent| agent.program.is_some() && agent.removed.is_none();
    let entries =
        with_agents(node, |agents| agents.own().filter(runs_tasks).map(to_access).collect());
    AccessFile { file: AGENTS, entries: entries.ok() }
}

pub(crate) fn is_agent_unconfirmed(node: &Node, agent: &OwnAgent) -> bool {
    node.is_unconfirmed(AGENTS, &to_access(agent))
}
