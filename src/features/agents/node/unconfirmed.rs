//! Keeps the agents of a backup from running tasks until their owner confirms them.

use djdns_store::files::AGENTS;

use crate::{
    api::grants::StoredAccess,
    features::agents::own::OwnAgent,
    node::{Node, hooks::AccessFile},
};

fn to_access(agent: &OwnAgent) -> StoredAccess {
    StoredAccess::Agent { name: agent.name.clone(), key: agent.public() }
}

impl Node {
    pub(crate) fn list_agent_access(&self) -> AccessFile {
        if !self.has_agents() {
            return AccessFile { file: AGENTS, entries: Some(Vec::new()) };
        }

        let runs_tasks = |agent: &&OwnAgent| agent.program.is_some() && agent.removed.is_none();
        let entries =
            self.with_agents(|agents| agents.own().filter(runs_tasks).map(to_access).collect());
        AccessFile { file: AGENTS, entries: entries.ok() }
    }

    pub(crate) fn is_agent_unconfirmed(&self, agent: &OwnAgent) -> bool {
        self.is_unconfirmed(AGENTS, &to_access(agent))
    }
}
