//! Agents that act for people: their cards, their messages, and their confined tasks (A1 to A8).
//!
//! It does not know sites, services or the gateway.
//!
//! [`Agents`] has all that a node keeps of them: its own agents, other agents' cards, and messages on their way. It decides
//! what is sent to which node, what is accepted, and who works on a task. Calls take the time and random octets, and collect
//! what has to be stored as [`Change`]s. Clones are cheap, so that a change that cannot be stored is dropped.

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    limits::CLOCK_SET_BACK_MIN,
    time::Timestamp,
    util::{quota::QuotaUsage, retries::HostRetrySchedule},
};
use imbl::OrdMap;
use serde::Serialize;

use crate::limits::{AGENT_NAME_CHARS_MAX, AGENTS_MAX, MAIL_KEY_LIFE};

mod api;
mod asked;
mod attachment;
pub mod calls;
mod card;
mod cli;
pub mod client;
mod console;
pub mod daemon;
pub mod exchange;
mod handlers;
mod holding;
mod home_proof;
mod hooks;
mod jobs;
pub(crate) mod limits;
mod mcp;
mod message;
mod node;
mod outgoing;
mod own;
mod peers;
mod policies;
mod policy;
mod receiving;
mod rows;
mod senders;
mod store;
mod task;
mod text;

pub(crate) use attachment::Attachment;
pub(crate) use card::{Capability, NodeContact};
pub(crate) use message::Body;
pub(crate) use own::OwnAgent;
pub(crate) use rows::{
    AgentRefusal, Attempt, Change, Job, OutgoingMessage, ReceivedText, Recipient, RequestedTask,
    Row,
};
use rows::{
    HeldMessage, HostHandoverState, RelayState, RemoteAgentCard, agent_row_id, decode_row,
    encode_row,
};
pub(crate) use task::TaskState;

pub use self::hooks::FEATURE;

/// All state of agents on a node.
#[derive(Clone, Default)]
pub(crate) struct Agents {
    own: OrdMap<PublicKey, Arc<OwnAgent>>,
    /// The policies of its agents with programs.
    policies: BTreeMap<RawKey, Arc<policy::Policy>>,
    /// Cards of agents of other nodes.
    cards: OrdMap<PublicKey, Arc<RemoteAgentCard>>,
    /// Messages of its agents that wait for their delivery.
    outgoing: OrdMap<Id, Arc<OutgoingMessage>>,
    outgoing_places: usize,
    /// Messages that it keeps for agents of other nodes.
    held: OrdMap<Id, Arc<HeldMessage>>,
    held_places: usize,
    held_from: QuotaUsage,
    /// Messages for people.
    inbox: OrdMap<Id, Arc<ReceivedText>>,
    inbox_places: usize,
    inbox_from: QuotaUsage,
    /// Messages that have arrived, and until when they could be repeated.
    seen: OrdMap<Id, Timestamp>,
    /// Tasks that its agents have received.
    jobs: OrdMap<Id, Arc<Job>>,
    /// Tasks that its agents gave to other agents.
    asked: OrdMap<Id, Arc<RequestedTask>>,
    /// The nodes of the senders of `inbox` and `jobs`, by sender.
    homes: OrdMap<Id, RawKey>,

    // Not stored.
    /// Nodes that have not answered.
    retries: HostRetrySchedule,
    handover: HostHandoverState,
    relays: BTreeMap<PublicKey, RelayState>,
    /// When a node that had no space for an agent's messages may get some again.
    pauses: BTreeMap<(PublicKey, PublicKey), Timestamp>,
    /// When a node may be asked again for the card of an agent.
    card_pauses: BTreeMap<(PublicKey, PublicKey), Timestamp>,
    expired_at: Timestamp,
    /// Counts the messages that were sent since the start.
    sent: u64,
    changes: Vec<Change>,
}

/// Seconds of a day, after which removed rows leave the disk.
const SECONDS_PER_DAY: u64 = 86_400;
/// The pause between two searches for expired rows (choice: a minute is nothing in two weeks).
const EXPIRY_INTERVAL: Duration = Duration::from_secs(60);

impl Agents {
    /// The changes to store since the last call.
    pub(crate) fn take_changes(&mut self) -> Vec<Change> {
        let mut changes = std::mem::take(&mut self.changes);
        // Both ends of a task between two agents of this node refer to the same files.
        changes.retain(
            |change| !matches!(change, Change::Forget(file) if self.is_content_needed(file)),
        );
        changes
    }

    /// Whether a task is unfinished, or its result has not arrived.
    pub(crate) fn has_unfinished_tasks(&self) -> bool {
        self.has_open_tasks()
            || self.jobs.values().any(|job| !job.state.is_final())
            || !self.wanted_results().is_empty()
    }

    /// Whether a task still needs a content as its input or result.
    fn is_content_needed(&self, content: &Id) -> bool {
        let of_asked = self.asked.values().flat_map(|task| task.input.iter().chain(&task.result));
        let of_jobs = self.jobs.values().flat_map(|job| {
            let input = (!job.state.is_final()).then_some(&job.order.input);
            input.into_iter().chain(&job.result)
        });
        of_asked
            .chain(of_jobs)
            .filter_map(Attachment::content)
            .any(|sealed| sealed.content == *content)
    }

    /// The agents of this node.
    pub(crate) fn own(&self) -> impl Iterator<Item = &OwnAgent> {
        self.own.values().map(|agent| &**agent).filter(|agent| agent.removed.is_none())
    }

    /// The agent of this node with this name.
    ///
    /// # Errors
    /// [`AgentRefusal::Unknown`].
    pub(crate) fn named(&self, name: &str) -> Result<&OwnAgent, AgentRefusal> {
        let found = self.own().find(|agent| agent.name == name);
        found.ok_or_else(|| AgentRefusal::Unknown(name.to_owned()))
    }

    /// The agent of this node with this key.
    pub(crate) fn own_agent(&self, agent: &PublicKey) -> Option<&OwnAgent> {
        self.own.get(agent).map(|agent| &**agent)
    }

    /// Adds an agent, which is refreshed next. One of this name that no page lists yet keeps its key and messages.
    ///
    /// # Errors
    /// [`AgentRefusal`]. Nothing has changed then.
    pub(crate) fn add(&mut self, agent: OwnAgent) -> Result<(), AgentRefusal> {
        let name = &agent.name;
        let is_name = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
        if !(1..=AGENT_NAME_CHARS_MAX).contains(&name.len()) || !name.chars().all(is_name) {
            return Err(AgentRefusal::Name(name.clone()));
        }
        agent.capabilities.iter().try_for_each(Capability::check)?;
        let known = self.own().find(|other| other.name == *name).cloned();
        if let Some(mut other) = known {
            if other.page.is_some() || agent.page.is_none() || other.owner != agent.owner {
                return Err(AgentRefusal::Taken(name.clone()));
            }
            (other.page, other.program) = (agent.page, agent.program.clone());
            other.capabilities.clone_from(&agent.capabilities);
            self.own.insert(other.public(), Arc::new(other));
            self.changes.push(Change::Own);
            return Ok(());
        }
        if self.own().count() >= AGENTS_MAX {
            return Err(AgentRefusal::Many);
        }
        self.own.insert(agent.public(), Arc::new(agent));
        self.changes.push(Change::Own);
        Ok(())
    }

    /// Removes an agent with its messages and tasks. Its key follows when the givers of its tasks know.
    ///
    /// # Errors
    /// [`AgentRefusal::Unknown`].
    pub(crate) fn remove(&mut self, name: &str, now: u64) -> Result<(), AgentRefusal> {
        let mut own = self.named(name)?.clone();
        let agent = own.public();
        let raw = own.public().raw();
        let of = |is_its: bool, id: &Id| is_its.then_some(*id);
        let asked = self.asked.iter().filter_map(|(id, row)| of(row.from == raw, id));
        for id in asked.collect::<Vec<_>>() {
            // One that has ended is only dropped.
            let _ = self.cancel_asked(&id, now);
            self.drop_asked(&id);
        }
        let jobs = self.jobs.iter().filter_map(|(id, row)| of(row.agent == raw, id));
        for id in jobs.collect::<Vec<_>>() {
            self.reject_job(&id, "the agent was removed", now);
            self.drop_job(&id);
        }
        let inbox = self.inbox.iter().filter_map(|(id, row)| of(row.to == raw, id));
        inbox.collect::<Vec<_>>().iter().for_each(|id| self.drop_received_message(id));
        (own.removed, own.program) = (Some(now), None);
        self.own.insert(agent, Arc::new(own));
        self.changes.extend([Change::Own, Change::Restriction, Change::Erase]);
        Ok(())
    }

    /// Deletes the keys of removed agents that have nothing left to say.
    fn expire_removed_agents(&mut self, now: Timestamp) {
        let is_over = |(key, own): &(&PublicKey, &Arc<OwnAgent>)| {
            let is_silent = !self.outgoing.values().any(|row| row.from == key.raw());
            own.removed.is_some_and(|at| is_silent || now >= Timestamp(at) + MAIL_KEY_LIFE)
        };
        let over: Vec<PublicKey> = self.own.iter().filter(is_over).map(|(key, _)| *key).collect();
        for key in over {
            self.own.remove(&key);
            self.policies.remove(&key.raw());
            self.changes.push(Change::Own);
            let left = self.outgoing.iter().filter(|(_, row)| row.from == key.raw());
            let left: Vec<Id> = left.map(|(id, _)| *id).collect();
            left.iter().for_each(|id| self.drop_outgoing(id));
        }
    }

    /// Stores the new settings of an agent, and signs a card with them.
    pub(crate) fn replace_settings(
        &mut self,
        mut agent: OwnAgent,
        now: Timestamp,
    ) -> Result<(), AgentRefusal> {
        agent.capabilities.iter().try_for_each(Capability::check)?;
        agent.issue_card(now)?;
        self.own.insert(agent.public(), Arc::new(agent));
        self.changes.push(Change::Own);
        Ok(())
    }

    /// Renews the keys and cards of all agents. `nodes`: this node, and the nodes that the page names.
    ///
    /// # Errors
    /// [`AgentRefusal::Card`].
    pub(crate) fn refresh(
        &mut self,
        nodes: &dyn Fn(Option<&Id>) -> Vec<NodeContact>,
        random: &mut dyn FnMut() -> [u8; 32],
        now: u64,
    ) -> Result<(), AgentRefusal> {
        let all: Vec<PublicKey> = self.own.keys().copied().collect();
        for key in all {
            let Some(agent) = self.own.get(&key) else { continue };
            let mut renewed = OwnAgent::clone(agent);
            if renewed.refresh(nodes(agent.page.as_ref()), random, now)? {
                self.own.insert(key, Arc::new(renewed));
                self.changes.push(Change::Own);
            }
        }
        Ok(())
    }

    /// The own agents and their policies in stored form. It has their keys.
    pub(crate) fn encode_own(&self) -> Vec<u8> {
        encode_row(&(self.own.values().collect::<Vec<_>>(), &self.policies))
    }

    /// Restores the own agents.
    ///
    /// # Errors
    /// Why the bytes are not agents.
    pub(crate) fn restore_own(&mut self, bytes: &[u8]) -> Result<(), String> {
        let (agents, policies): (Vec<OwnAgent>, _) = decode_row(bytes)?;
        self.policies = policies;
        self.own = agents.into_iter().map(|agent| (agent.public(), Arc::new(agent))).collect();
        Ok(())
    }

    /// Restores a stored row.
    ///
    /// # Errors
    /// Why the bytes are not such a row.
    pub(crate) fn restore(&mut self, row: Row, id: Id, bytes: &[u8]) -> Result<(), String> {
        match row {
            Row::Card => {
                let known: RemoteAgentCard = decode_row(bytes)?;
                self.cards.insert(known.card.agent(), Arc::new(known));
            }
            Row::Outgoing => self.store_outgoing(id, decode_row(bytes)?),
            Row::Held => self.store_held_message(id, decode_row(bytes)?),
            Row::Received => self.store_received_message(id, decode_row(bytes)?),
            Row::Seen => drop(self.seen.insert(id, decode_row(bytes)?)),
            Row::Job => drop(self.jobs.insert(id, Arc::new(decode_row(bytes)?))),
            Row::Home => drop(self.homes.insert(id, decode_row(bytes)?)),
            Row::Asked => drop(self.asked.insert(id, Arc::new(decode_row(bytes)?))),
        }
        self.changes.clear();
        Ok(())
    }

    /// All rows in stored form.
    pub(crate) fn rows(&self) -> impl Iterator<Item = (Row, Id, Vec<u8>)> {
        fn encode_rows<T: Serialize>(
            row: Row,
            rows: &OrdMap<Id, T>,
        ) -> impl Iterator<Item = (Row, Id, Vec<u8>)> {
            rows.iter().map(move |(id, value)| (row, *id, encode_row(value)))
        }
        let cards =
            self.cards.iter().map(|(key, card)| (Row::Card, agent_row_id(key), encode_row(card)));
        cards
            .chain(encode_rows(Row::Outgoing, &self.outgoing))
            .chain(encode_rows(Row::Held, &self.held))
            .chain(encode_rows(Row::Received, &self.inbox))
            .chain(encode_rows(Row::Seen, &self.seen))
            .chain(encode_rows(Row::Job, &self.jobs))
            .chain(encode_rows(Row::Asked, &self.asked))
            .chain(encode_rows(Row::Home, &self.homes))
    }

    fn store_row<T: Serialize>(&mut self, row: Row, id: Id, value: &T) {
        self.changes.push(Change::Put(row, id, encode_row(value)));
    }

    /// Drops rows whose time is over.
    fn expire_rows(&mut self, now: Timestamp) {
        if now < self.expired_at + EXPIRY_INTERVAL && now >= self.expired_at {
            return;
        }
        if self.expired_at.since(now) > CLOCK_SET_BACK_MIN {
            // These hold times of the wrong clock.
            self.pauses.clear();
            self.card_pauses.clear();
            self.relays.clear();
        }
        if now.0 / SECONDS_PER_DAY != self.expired_at.0 / SECONDS_PER_DAY {
            self.changes.push(Change::Erase);
        }
        self.expired_at = now;
        self.expire_removed_agents(now);
        let held = self.held.iter().filter(|(_, held)| now.0 >= held.message.until);
        held.map(|(id, _)| *id)
            .collect::<Vec<_>>()
            .iter()
            .for_each(|id| self.drop_held_message(id));
        let seen = self.seen.iter().filter(|(_, until)| now >= **until).map(|(id, _)| *id);
        for id in seen.collect::<Vec<_>>() {
            self.seen.remove(&id);
            self.changes.push(Change::Remove(Row::Seen, id));
        }
        self.pauses.retain(|_, until| now < *until);
        self.card_pauses.retain(|_, until| now < *until);
        self.expire_cards(now);
        self.expire_outgoing(now);
        self.expire_jobs(now);
        self.expire_sent_tasks(now);
        self.expire_home_nodes();
    }
}
