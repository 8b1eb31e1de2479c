//! The rows that a node stores of agents, and the reasons for refusals.

use std::{collections::BTreeMap, sync::Arc};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::quota::Source,
};
use djdns_page::{codec, entry::Rdata};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    attachment::Attachment,
    card::{Card, CardRefusal, NodeContact},
    limits::{MAIL_PLACE_BYTES, TASK_ACCEPT_PATIENCE, TASK_AWAY_PATIENCE},
    message::{Body, SealedMessage},
    task::{Order, TaskState},
};

/// The kinds of stored rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub(crate) enum Row {
    Card = 1,
    Outgoing = 2,
    Held = 3,
    Received = 4,
    Seen = 5,
    Job = 6,
    Asked = 7,
    Home = 8,
}

/// Something that has to be stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    Put(Row, Id, Vec<u8>),
    Remove(Row, Id),
    /// The node's own agents, with their keys.
    Own,
    /// The change of [`Change::Own`] may close an agent, so it has to be stored on a full disk too.
    Restriction,
    /// A content is not needed any longer.
    Forget(Id),
    /// Removed data must not stay readable on the disk.
    Erase,
}

/// Why something cannot be done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum AgentRefusal {
    /// This node has no agent with this name.
    Unknown(String),
    /// This node has an agent with this name.
    Taken(String),
    /// The name is invalid.
    Name(String),
    /// The node has the most agents.
    Many,
    /// This many messages wait, which is the limit.
    OutgoingFull(usize),
    TooLong,
    /// This many tasks are open, which is the limit.
    ManyTasks(usize),
    /// The recipient's inbox is full. The name is released.
    NoRoom,
    Refused(String),
    /// The task has ended.
    NoTask(String),
    Card(CardRefusal),
}

impl From<CardRefusal> for AgentRefusal {
    fn from(refusal: CardRefusal) -> AgentRefusal {
        AgentRefusal::Card(refusal)
    }
}

/// Why an agent takes no tasks from a sender. The sender gets the sentence.
#[derive(Clone, Copy, Debug)]
pub(super) enum SenderRefusal {
    NotParticipant,
    NotChosen,
    OtherMachine,
    /// Its owner has to choose its permissions first.
    Paused,
}

impl Row {
    const ALL: [Row; 8] = [
        Row::Card,
        Row::Outgoing,
        Row::Held,
        Row::Received,
        Row::Seen,
        Row::Job,
        Row::Asked,
        Row::Home,
    ];

    /// The kind with this tag.
    pub(crate) fn from_tag(tag: u8) -> Option<Row> {
        Row::ALL.into_iter().find(|row| *row as u8 == tag)
    }
}

/// The places that so many bytes take.
pub(super) fn bytes_to_quota_units(bytes: usize) -> usize {
    bytes.div_ceil(MAIL_PLACE_BYTES).max(1)
}

/// The id of an agent's rows.
pub(super) fn agent_row_id(agent: &PublicKey) -> Id {
    Id::from_bytes(*agent.as_bytes())
}

/// Encodes a row for this node's disk.
pub(super) fn encode_row<T: Serialize>(row: &T) -> Vec<u8> {
    // Plain data encodes into memory.
    codec::encode(row)
}

pub(super) fn decode_row<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    codec::reader::from_slice(bytes).map_err(|error| error.to_string())
}

/// The card of an agent of another node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RemoteAgentCard {
    pub card: Card,
    /// Whether this node keeps messages for the agent. Else the card is here to write to it.
    pub is_kept: bool,
    /// Whether a page that this node hosts lists the agent.
    pub is_listed: bool,
    /// The address from which it came; empty: an own agent asked for it.
    pub source: Rdata,
}

/// A message that waits for its receiver.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct HeldMessage {
    pub message: SealedMessage,
    /// The node that delivered it.
    pub peer: RawKey,
    pub source: Rdata,
}

impl HeldMessage {
    /// The node that delivered it, and its address.
    pub(super) fn sender(&self) -> (PublicKey, Source) {
        let source = Source::read(&self.source.0).unwrap_or(Source::Local);
        (PublicKey::from_prevalidated(self.peer), source)
    }
}

/// An agent to which something is written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Recipient {
    pub agent: RawKey,
    /// Its name, for people.
    pub name: String,
    /// Nodes that may have its card.
    pub hints: Vec<NodeContact>,
}

/// A message that waits for its delivery.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct OutgoingMessage {
    pub id: Id,
    /// The own agent that wrote it.
    pub from: RawKey,
    pub to: Recipient,
    pub created: u64,
    pub(super) number: u64,
    pub answers: Option<Id>,
    pub body: Body,
    pub(super) sealed: Option<EncryptedCopy>,
    /// Nodes that keep it for the receiver.
    pub kept_by: Vec<RawKey>,
    /// Why the receiver's node has refused it; empty if it has not.
    pub refusal: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct EncryptedCopy {
    pub(super) mail_key: Rdata,
    pub(super) message: Rdata,
}

/// The state of the exchange with a node that keeps messages for this node's agents.
#[derive(Clone, Debug, Default)]
pub(crate) struct RelayState {
    /// When the card of each agent was issued that it got last, and whether it keeps it.
    pub(super) cards: BTreeMap<PublicKey, (Timestamp, bool)>,
    /// When messages were fetched last. The default makes that due.
    pub(super) fetched: Timestamp,
    /// The fetches in a row that got no answer.
    pub(super) unanswered: u32,
    /// Messages that have arrived here.
    pub(super) done: Vec<Id>,
    /// The last message of an answer that had not all.
    pub(super) after: Id,
    /// Whether the inbox had no space for some.
    pub(super) is_full: bool,
    /// The node, and when a card last named it.
    pub(super) named: Option<(NodeContact, Timestamp)>,
}

/// The hosts of pages, and what they have accepted. It is not stored: after a restart the hosts get everything again.
#[derive(Clone, Default)]
pub(crate) struct HostHandoverState {
    /// The hosts of each agent's page, most power first.
    pub(super) hosts: Arc<BTreeMap<PublicKey, Vec<NodeContact>>>,
    /// The hosts that have accepted a card, each with the card's agent.
    pub(super) cards: imbl::OrdSet<(PublicKey, PublicKey)>,
    /// The held messages that a host has accepted, by message and host.
    pub(super) messages: imbl::OrdSet<(Id, PublicKey)>,
}

impl OutgoingMessage {
    /// Whether a node keeps the message as it is sealed to this card.
    pub(super) fn is_stored_by(&self, host: &PublicKey, card: &Card) -> bool {
        let is_current =
            self.sealed.as_ref().is_some_and(|sealed| *sealed.mail_key.0 == card.body().mail_key);
        is_current && self.kept_by.contains(&host.raw())
    }
}

/// A text for the owner of an agent.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ReceivedText {
    /// The message, as its sender named it.
    pub id: Id,
    pub from: RawKey,
    pub to: RawKey,
    pub created: u64,
    pub(super) number: u64,
    pub received: u64,
    pub answers: Option<Id>,
    pub text: String,
    pub is_read: bool,
    /// Whether it is an own text that `from` did not get in its time.
    pub is_returned: bool,
    pub(super) source: Rdata,
}

/// A task for an own agent.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Job {
    /// The message with the task.
    pub task: Id,
    pub agent: RawKey,
    pub from: RawKey,
    pub order: Order,
    pub received: u64,
    pub state: TaskState,
    /// For the owner of the agent.
    pub words: String,
    /// When it ended.
    pub ended: Option<u64>,
    pub result: Option<Attachment>,
}

/// A task of an own agent.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RequestedTask {
    pub id: Id,
    pub from: RawKey,
    pub capability: String,
    pub(super) input: Option<Attachment>,
    pub created: u64,
    pub deadline: u64,
    /// The one agent that may do it, if its giver has named one.
    pub(super) only: Option<Recipient>,
    pub attempts: Vec<Attempt>,
    pub state: TaskState,
    /// Why it is in this state; may be empty.
    pub words: String,
    pub result: Option<Attachment>,
    /// Whether the result is on this machine.
    pub is_here: bool,
    pub ended: Option<u64>,
}

/// An agent that got a task.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Attempt {
    pub to: Recipient,
    /// The message with the task.
    pub task: Id,
    pub since: u64,
    /// None: it has not answered.
    pub state: Option<TaskState>,
    pub words: String,
}

impl RequestedTask {
    /// Whether an agent may still do it, or its result is on the way.
    pub(crate) fn is_open(&self) -> bool {
        !self.state.is_final() || self.state == TaskState::Completed && !self.is_here
    }

    /// Whether the next agent should get it. `others`: whether there is one.
    pub(super) fn is_next_attempt_due(&self, others: bool, is_away: bool, now: Timestamp) -> bool {
        let Some(last) = self.attempts.last() else { return true };
        let since = Timestamp(last.since);
        match last.state {
            Some(state) if state.is_final() => true,
            None => {
                let time_limit = if is_away { TASK_AWAY_PATIENCE } else { TASK_ACCEPT_PATIENCE };
                others && now >= since + time_limit
            }
            // Half of the time that was left.
            Some(_) => others && now >= since + Timestamp(self.deadline).since(since) / 2,
        }
    }
}
