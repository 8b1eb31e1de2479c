//! The nodes of the agents whose messages and tasks are here (A8). They outlast the senders' cards.
//!
//! A sender is shown by its name in a page, or else as the member on whose machine it runs. In JSON that is `sender_name`.

use std::{collections::BTreeSet, sync::Arc};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey, SecretKey},
    time::Timestamp,
};

use super::{
    Agents,
    card::Card,
    home_proof,
    own::OwnAgent,
    rows::{AgentRefusal, Change, Row, agent_row_id},
};

impl Agents {
    /// Puts this node's signature into the cards of its agents.
    ///
    /// # Errors
    /// [`AgentRefusal::Card`].
    pub(crate) fn add_home_proofs_to_cards(
        &mut self,
        node: &SecretKey,
        now: Timestamp,
    ) -> Result<(), AgentRefusal> {
        for (key, agent) in self.own.clone() {
            let mut confirmed = OwnAgent::clone(&agent);
            if confirmed
                .issue_card_with_home_proof(Some(home_proof::sign_agent_key(node, &key)), now)?
            {
                self.own.insert(key, Arc::new(confirmed));
                self.changes.push(Change::Own);
            }
        }
        Ok(())
    }

    /// The node that has confirmed the sender of a message or task as its own.
    pub(crate) fn sender_home_node(&self, sender: &PublicKey) -> Option<PublicKey> {
        self.homes.get(&agent_row_id(sender)).copied().map(PublicKey::from_prevalidated)
    }

    /// Remembers the node in a sender's card, if the node has confirmed it.
    pub(super) fn record_home_node(&mut self, card: &Card) {
        if self.sender_home_node(&card.agent()) != Some(card.home().key)
            && let Some(node) = home_proof::verified_home_node(card)
        {
            self.store_row(Row::Home, agent_row_id(&card.agent()), &node.raw());
            self.homes.insert(agent_row_id(&card.agent()), node.raw());
        }
    }

    /// Forgets the senders that have no message and no task here.
    pub(super) fn expire_home_nodes(&mut self) {
        if self.homes.is_empty() {
            return;
        }
        let of_jobs = self.jobs.values().map(|job| job.from);
        let senders: BTreeSet<RawKey> =
            self.inbox.values().map(|row| row.from).chain(of_jobs).collect();
        let unused = self.homes.keys().filter(|id| !senders.contains(&RawKey(*id.as_bytes())));
        for id in unused.copied().collect::<Vec<Id>>() {
            self.homes.remove(&id);
            self.changes.push(Change::Remove(Row::Home, id));
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::util::quota::Source;
    use djdns_page::entry::Rdata;

    use super::*;
    use crate::{
        Attachment, Body, Capability, NodeContact, TaskState,
        message::Message,
        own::Program,
        policy::{Policy, Sender},
        task::Order,
    };

    const NOW: u64 = 1_000_000;

    fn key(seed: u8) -> SecretKey {
        SecretKey::from_seed(&[seed; 32])
    }

    /// An agent whose card names the node `home`, with the signature of the node `signer`.
    fn agent(seed: u8, home: u8, signer: u8) -> OwnAgent {
        let mut agent = OwnAgent::new(format!("a{seed}"), 0, [seed; 32], NOW);
        agent.capabilities = vec![Capability { name: "x".to_owned(), words: String::new() }];
        let nodes = vec![NodeContact { key: key(home).public(), beacon: None }];
        agent.refresh(nodes, &mut || [seed; 32], NOW).unwrap();
        agent
            .issue_card_with_home_proof(
                Some(home_proof::sign_agent_key(&key(signer), &agent.public())),
                Timestamp(NOW),
            )
            .unwrap();
        agent
    }

    /// A node whose agent takes tasks only from this key.
    fn receiver(only_from: PublicKey) -> Agents {
        let mut agents = Agents::default();
        let mut own = agent(1, 2, 2);
        let time = std::time::Duration::from_secs(1);
        own.program = Some(Program { path: "/bin/cat".into(), time, memory: 1, output: 1 });
        agents.add(own).unwrap();
        let only_from = vec![Sender::Key(only_from.raw())];
        agents.set_policy(&key(1).public(), Policy { only_from, ..Policy::default() });
        agents
    }

    fn give(agents: &mut Agents, from: &OwnAgent) -> TaskState {
        let id = agent_row_id(&from.public());
        let input = Attachment::Inline(Rdata(Box::default()));
        let message = Message {
            id,
            from: from.public(),
            to: key(1).public(),
            created: NOW,
            number: 0,
            answers: None,
            card: from.card().unwrap().clone(),
            body: Body::Task(Order { id, capability: "x".to_owned(), input, deadline: NOW + 9 }),
        };
        agents.accept_message(message, Source::Local, Timestamp(NOW));
        agents.reject_unauthorized_tasks(&Vec::new, &|_, _| false, Timestamp(NOW));
        agents.jobs.values().find(|job| job.task == id).unwrap().state
    }

    /// A8 accepts: a chosen agent, and an agent that a chosen node has confirmed.
    #[test]
    fn chosen_agents_and_nodes_may_give_tasks() {
        let sender = agent(3, 4, 4);
        assert_eq!(give(&mut receiver(sender.public()), &sender), TaskState::Submitted);
        let mut agents = receiver(key(4).public());
        assert_eq!(give(&mut agents, &sender), TaskState::Submitted);
        let mut reopened = Agents::default();
        agents.rows().for_each(|(row, id, bytes)| reopened.restore(row, id, &bytes).unwrap());
        reopened.expire_home_nodes();
        assert_eq!(reopened.sender_home_node(&sender.public()), Some(key(4).public()));
        reopened.drop_job(&reopened.jobs()[0].0);
        reopened.expire_home_nodes();
        assert_eq!(reopened.sender_home_node(&sender.public()), None);
    }

    /// A8 refuses: an agent of another node, and a card that names the chosen node without its signature for that agent.
    #[test]
    fn a_card_cannot_claim_another_node() {
        let mut agents = receiver(key(4).public());
        assert_eq!(give(&mut agents, &agent(5, 6, 6)), TaskState::Rejected);
        assert_eq!(give(&mut agents, &agent(7, 4, 6)), TaskState::Rejected);
        let mut copier = agent(8, 4, 6);
        copier
            .issue_card_with_home_proof(
                home_proof::extract_signature(agent(3, 4, 4).card().unwrap()),
                Timestamp(NOW),
            )
            .unwrap();
        assert_eq!(give(&mut agents, &copier), TaskState::Rejected);
        assert_eq!(agents.sender_home_node(&copier.public()), None);
    }

    /// A8 refuses: an agent of another node, unless the owner has opened the agent. A paused agent refuses everybody.
    #[test]
    fn only_an_opened_agent_works_for_strangers() {
        let check = |only_from: &[Sender], is_paused: bool, expect: TaskState| {
            let mut agents = receiver(key(4).public());
            let policy = Policy { only_from: only_from.to_vec(), is_paused, ..Policy::default() };
            agents.set_policy(&key(1).public(), policy);
            assert_eq!(give(&mut agents, &agent(5, 6, 6)), expect, "{only_from:?}");
        };
        check(&[], false, TaskState::Rejected);
        check(&[Sender::ThisMachine], false, TaskState::Rejected);
        check(&[Sender::Participants], false, TaskState::Rejected);
        check(&[Sender::Anyone], false, TaskState::Submitted);
        check(&[Sender::Anyone], true, TaskState::Rejected);
    }
}
