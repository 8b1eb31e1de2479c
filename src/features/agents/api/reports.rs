//! Reports about agents, their messages and their tasks. Serde has the field names of `--json`.

use std::path::PathBuf;

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};

use crate::{Attachment, task::TaskState};

/// An agent of this node.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Agent {
    /// Its name on this node.
    pub name: String,
    /// The key by which other agents know it.
    #[serde(rename = "agent")]
    pub key: PublicKey,
    /// Its domain names in pages.
    #[serde(rename = "listed")]
    pub listed_as: Vec<String>,
    /// Its capabilities.
    pub capabilities: Vec<String>,
    /// The program that runs its tasks.
    pub program: Option<PathBuf>,
    /// The number of unread messages.
    pub unread: usize,
    /// The number of its messages that have neither arrived nor reached all nodes that store them.
    pub(crate) on_the_way: usize,
    /// The nodes that store its messages while this node is offline.
    #[serde(rename = "nodes")]
    pub(crate) stored_at: Vec<PublicKey>,
}

/// An agent that a page lists.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct AgentOffer {
    /// Its domain name.
    pub name: String,
    /// Its key.
    #[serde(rename = "agent")]
    pub key: PublicKey,
    /// The name of the page that lists it.
    pub page: String,
    /// Its capabilities.
    pub capabilities: Vec<String>,
    /// Its description of itself. May be empty.
    #[serde(rename = "words")]
    pub description: String,
    /// Whether it is an agent of this node.
    pub is_own: bool,
    /// Whether it belongs to this machine or to a member of one of the user's clubs. Other agents get a task only if it names them.
    pub is_trusted: bool,
}

/// The progress of a sent message. The node retries for 14 days.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Delivery {
    /// The message id.
    pub id: Id,
    /// The recipient's name or key.
    pub to: String,
    /// How far the message has come.
    pub state: DeliveryState,
    /// The number of nodes that store it for an offline recipient.
    #[serde(rename = "kept_by")]
    pub stored_by: usize,
    /// Why the recipient's node refused it.
    #[serde(rename = "words", serialize_with = "serialize_refusal")]
    #[schemars(with = "String")]
    pub refusal: Option<String>,
}

/// JSON has an empty text in place of `None`.
fn serialize_refusal<S: Serializer>(
    refusal: &Option<String>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    match refusal {
        None if serializer.is_human_readable() => serializer.serialize_str(""),
        _ => refusal.serialize(serializer),
    }
}

/// How far a message has come.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[non_exhaustive]
pub enum DeliveryState {
    /// The recipient's node has it.
    #[serde(rename = "delivered")]
    Delivered,
    /// The recipient is offline, and other nodes store the message.
    #[serde(rename = "kept")]
    Stored,
    /// No other node has it yet.
    #[serde(rename = "on its way")]
    Pending,
}

/// The messages of the user's agents.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Mailbox {
    /// Received messages.
    pub messages: Vec<AgentMessage>,
    /// Sent messages that have not been delivered yet.
    pub undelivered: Vec<Delivery>,
}

/// A message that an agent of this node received.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct AgentMessage {
    #[doc(hidden)]
    pub id: Id,
    /// The name of the receiving agent.
    pub agent: String,
    /// The sender's key.
    pub from: PublicKey,
    /// The sender's name in a stored page.
    #[serde(rename = "name")]
    pub from_name: Option<String>,
    /// When it was written, in seconds since 1970 (UTC).
    pub created: u64,
    #[doc(hidden)]
    pub received: Timestamp,
    /// The text, which may contain control characters.
    pub text: String,
    /// Whether it was read before this call.
    pub(crate) is_read: bool,
    /// Whether it is the agent's own message, returned because it could not be delivered to `from`.
    pub is_returned: bool,
    /// The sender for people: `from_name`, its name on this node, or the participant whose node it is on.
    pub sender_name: Option<String>,
}

/// A task that an agent of this node gave or received.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Task {
    /// The task id.
    pub id: Id,
    /// The agent of this node.
    pub agent: String,
    /// Whether that agent gave the task. Otherwise it received the task.
    pub is_outgoing: bool,
    /// The agents that received the task, or the agent that gave it: names or keys.
    pub other_agents: Vec<String>,
    /// For a received task in `tasks`(djdns_client::Client::tasks), its sender as in [`AgentMessage::sender_name`].
    pub sender_name: Option<String>,
    /// The requested capability.
    pub capability: String,
    /// When the task was created, in seconds since 1970 (UTC).
    pub created: u64,
    /// When it ended. `None` while it is in progress.
    pub ended: Option<u64>,
    /// Its state.
    pub status: TaskStatus,
    /// The reason for that state. May be empty.
    pub reason: String,
    /// The number of nodes that store the task for an offline agent.
    pub stored_by: usize,
    /// The agent that gave a received task, if no stored page lists it.
    pub(crate) unlisted_sender: Option<PublicKey>,
    pub(crate) deadline: Timestamp,
    /// The state in the protocol, of which `status` is a summary.
    #[doc(hidden)]
    pub state: TaskState,
    /// The result, once it is on this machine. A list of tasks leaves it out.
    pub(crate) result: Option<Attachment>,
}

impl Task {
    /// The state as tables and JSON name it.
    pub(crate) fn state_name(&self) -> &'static str {
        let is_fetching = self.state == TaskState::Completed && self.ended.is_none();
        if is_fetching { "fetching the result" } else { self.state.word() }
    }
}

/// The state of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum TaskStatus {
    /// It is being delivered, queued or run.
    InProgress,
    /// It has a result.
    Completed,
    /// The program needs a different input.
    InputRequired,
    /// It was canceled.
    Canceled,
    /// It failed, was rejected or timed out.
    Failed,
}

impl TaskStatus {
    #[doc(hidden)]
    pub fn new(state: TaskState, has_ended: bool) -> TaskStatus {
        match state {
            _ if !has_ended => TaskStatus::InProgress,
            TaskState::Completed => TaskStatus::Completed,
            TaskState::InputRequired => TaskStatus::InputRequired,
            TaskState::Canceled => TaskStatus::Canceled,
            _ => TaskStatus::Failed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_refusal_is_empty_only_in_json() {
        let state = DeliveryState::Stored;
        let sent = Delivery { id: Id::ZERO, to: "a.ct".into(), state, stored_by: 2, refusal: None };

        let expect = serde_json::json!({
            "id": "0".repeat(64), "to": "a.ct", "state": "kept", "kept_by": 2, "words": "",
        });
        assert_eq!(serde_json::to_value(&sent).unwrap(), expect);

        let bytes = rmp_serde::to_vec_named(&sent).unwrap();
        let received: Delivery = rmp_serde::from_slice(&bytes).unwrap();
        assert_eq!((received.state, received.refusal), (state, None));
    }
}
