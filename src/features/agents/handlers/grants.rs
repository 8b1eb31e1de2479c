//! Reports who holds the names of agents, and who besides members may give tasks to this machine's agents.

use djdns_api::{
    grants::{GrantHolder, GrantProblem, GrantedRight},
    problem::{InternalProblem, Problem},
};
use djdns_base::key::PublicKey;
use djdns_handlers::{Api, grants::GrantSearch};

use crate::{
    node::{agents_listed_in_pages, has_agents, recorded_node, with_agents},
    own::OwnAgent,
    policy::Sender,
};

pub(crate) fn collect_page_grants(api: Api<'_>, search: &mut GrantSearch<'_>) {
    let pages = search.pages();

    for (page, owner, entry) in agents_listed_in_pages(api.node) {
        let is_searched = pages.iter().any(|searched| searched.page().id() == page.page().id());
        let Some(name) = owner.at(page.page().name()).ok().filter(|_| is_searched) else {
            continue;
        };

        search.add_recorded(&page, &owner, GrantedRight::Agent { name }, recorded_node(&entry));
    }
}

/// The agents that came with a backup, and whose records were written by the old machine.
pub(crate) fn restored_agents_problem(api: Api<'_>) -> Option<Problem> {
    if !has_agents(api.node) {
        return None;
    }

    let own = with_agents(api.node, |agents| {
        let active = agents.own().filter(|agent| agent.removed.is_none());
        active.map(OwnAgent::public).collect::<Vec<_>>()
    });
    let own = own.ok()?;

    let mut names = Vec::new();
    for (page, owner, entry) in agents_listed_in_pages(api.node) {
        if own.contains(&entry.agent) && recorded_node(&entry) != Some(api.node.key()) {
            names.extend(owner.at(page.page().name()).ok());
        }
    }

    if names.is_empty() {
        return None;
    }
    Some(InternalProblem::Grants(GrantProblem::AgentsCopied(names)).into())
}

pub(crate) fn collect_local_grants(api: Api<'_>, search: &mut GrantSearch<'_>) {
    if !has_agents(api.node) {
        return;
    }

    let found = with_agents(api.node, |agents| {
        let mut found = Vec::new();
        for (agent, policy) in agents.workers() {
            found.push((agent.name.clone(), agent.public(), agent.page, policy.only_from));
        }
        found
    });

    // A file that cannot be read is a problem of its own.
    for (agent, own, page, senders) in found.unwrap_or_default() {
        let holders = senders.iter().filter_map(|sender| match sender {
            Sender::Key(key) => {
                PublicKey::admit(*key).ok().filter(|key| *key != own).map(GrantHolder::Key)
            }
            Sender::Anyone => Some(GrantHolder::Anyone),
            Sender::Participants | Sender::ThisMachine => None,
        });

        for holder in holders {
            search.add_local(page, GrantedRight::AgentTasks { agent: agent.clone() }, holder, None);
        }
    }
}
