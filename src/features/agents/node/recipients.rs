//! Decides which agents may get the input of a task (A5).

use djdns_base::key::{PublicKey, RawKey};
use djdns_governance::Governance;
use djdns_node::{Node, log::former_names, retention::choice::PageChooser};

use super::{ListedAgent, agents_in_pages, recipient, recorded_node};
use crate::{Agents, Recipient, RequestedTask, api::AgentError, asked::Withdrawal, home_proof};

/// Whose agent a page lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AgentOwner {
    /// This machine, or a member of one of the user's clubs.
    Trusted,
    /// The agent gets a task only if the user names it.
    Stranger,
    /// A person who was removed from the page that lists the agent, and has not been left the name. The agent gets no task.
    FormerMember,
}

/// The agents in the stored pages, and the clubs of this machine's user.
pub(crate) struct Recipients<'a> {
    node: &'a Node,
    listed: Vec<ListedAgent>,
    clubs: Vec<Governance>,
}

impl<'a> Recipients<'a> {
    pub(crate) fn load(node: &'a Node) -> Recipients<'a> {
        Recipients { node, listed: agents_in_pages(node), clubs: find_own_clubs(node) }
    }

    /// The listed agents: all, or those with this capability.
    pub(crate) fn offering(&self, capability: Option<&str>) -> Vec<&ListedAgent> {
        let is_meant = |agent: &&ListedAgent| {
            capability
                .is_none_or(|wanted| agent.entry.capabilities.iter().any(|name| name == wanted))
        };
        self.listed.iter().filter(is_meant).collect()
    }

    pub(crate) fn find_owner(&self, agents: &Agents, listed: &ListedAgent) -> AgentOwner {
        let ListedAgent { page, owner, entry, .. } = listed;
        if agents.own_agent(&entry.agent).is_some() {
            return AgentOwner::Trusted;
        }

        // A record can name any machine. The card proves the machine, and no input is sent before the card is here.
        let recorded = recorded_node(entry);
        let card = agents.card_of(&entry.agent);
        let is_members = match card {
            Some(card) => home_proof::verified_home_node(card)
                .is_some_and(|machine| page.is_members_machine(&machine)),
            None => recorded.is_none_or(|machine| page.is_members_machine(&machine)),
        };
        let is_own_club = self.clubs.iter().any(|club| club.page().id() == page.page().id());
        let mut machines = recorded.into_iter().chain(card.map(|card| card.home().key));

        if is_members && is_own_club {
            AgentOwner::Trusted
        } else if !is_members
            && machines.any(|key| former_names::is_closed(self.node, page, owner, &key))
        {
            AgentOwner::FormerMember
        } else {
            AgentOwner::Stranger
        }
    }

    /// The agents that may get a task for which the user has named none.
    pub(crate) fn list_trusted(&self, agents: &Agents, capability: &str) -> Vec<Recipient> {
        let offering = self.offering(Some(capability)).into_iter();
        let trusted =
            offering.filter(|agent| self.find_owner(agents, agent) == AgentOwner::Trusted);
        trusted.map(|agent| recipient(self.node, agent)).collect()
    }

    /// The agents that may get a new task.
    ///
    /// # Errors
    /// If there is none.
    pub(crate) fn list_candidates(
        &self,
        agents: &Agents,
        named: Option<&Recipient>,
        capability: &str,
    ) -> Result<Vec<RawKey>, AgentError> {
        if let Some(named) = named {
            if self.is_of_former_member(agents, named) {
                return Err(AgentError::OfFormerMember { name: named.name.clone() });
            }
            return Ok(vec![named.agent]);
        }

        let mut trusted = Vec::new();
        let mut strangers = Vec::new();
        let mut former = None;
        for agent in self.offering(Some(capability)) {
            match self.find_owner(agents, agent) {
                AgentOwner::Trusted => trusted.push(agent.entry.agent.raw()),
                AgentOwner::Stranger => strangers.push(agent.name.clone()),
                AgentOwner::FormerMember => former = Some(agent.name.clone()),
            }
        }

        let capability = capability.to_owned();
        if !trusted.is_empty() {
            Ok(trusted)
        } else if !strangers.is_empty() {
            Err(AgentError::OfferedByStrangers { capability, names: strangers })
        } else if let Some(name) = former {
            Err(AgentError::OfFormerMember { name })
        } else {
            Err(AgentError::NotOffered { capability })
        }
    }

    /// Why an agent that was chosen for a task may not have it any longer.
    pub(crate) fn find_withdrawal(
        &self,
        agents: &Agents,
        task: &RequestedTask,
        to: &Recipient,
    ) -> Option<Withdrawal> {
        if self.is_of_former_member(agents, to) {
            return Some(Withdrawal::FormerMember);
        }

        let is_trusted = |agent: &ListedAgent| {
            agent.entry.agent.raw() == to.agent
                && self.find_owner(agents, agent) == AgentOwner::Trusted
        };
        (task.only.is_none() && !self.listed.iter().any(is_trusted)).then_some(Withdrawal::NotNamed)
    }

    fn is_of_former_member(&self, agents: &Agents, to: &Recipient) -> bool {
        let is_meant =
            |agent: &&ListedAgent| agent.entry.agent.raw() == to.agent && agent.name == to.name;
        if let Some(listed) = self.listed.iter().find(is_meant) {
            return self.find_owner(agents, listed) == AgentOwner::FormerMember;
        }

        // Her names may have ended together with her membership, while the task was waiting.
        let key = PublicKey::from_prevalidated(to.agent);
        let card = agents.card_of(&key).filter(|_| agents.own_agent(&key).is_none());
        card.is_some_and(|card| {
            let machine = &card.home().key;
            !self.clubs.iter().any(|club| club.is_members_machine(machine))
                && self.clubs.iter().any(|club| is_former_machine(self.node, club, machine))
        })
    }
}

/// Whether a person who has left a page listed this machine, and no member does.
pub(crate) fn is_former_machine(node: &Node, page: &Governance, machine: &PublicKey) -> bool {
    !page.is_members_machine(machine)
        && node.former_members(page).iter().any(|former| former.machines.contains(machine))
}

/// The pages in which this machine's user is a member, and lists this machine.
fn find_own_clubs(node: &Node) -> Vec<Governance> {
    let machine = node.key();
    let mut pages = node.current_pages();
    pages.retain(|page| !page.page().is_demonstration() && page.is_members_machine(&machine));

    // A stranger can list any machine in her own page. So only the pages that the user has chosen say whose machine this is.
    let is_chosen =
        |page: &&Governance| node.who_chose_page(&page.page().id()) == PageChooser::User;
    let users: Vec<PublicKey> = pages
        .iter()
        .filter(is_chosen)
        .flat_map(|page| page.members_with_machine(&machine))
        .collect();
    pages.retain(|page| page.members_with_machine(&machine).iter().any(|key| users.contains(key)));
    pages
}
