//! Reports about agents, their messages and their tasks.

use serde::{Deserialize, Serialize};

use super::{Attachment, policy::Policy};
use crate::{key::RawKey, page::name::Name};

/// The values of [`Delivery::state`].
pub(crate) const DELIVERY_STATE_DELIVERED: &str = "delivered";
pub(crate) const DELIVERY_STATE_STORED: &str = "kept";
pub(crate) const DELIVERY_STATE_PENDING: &str = "on its way";
/// The [`TaskReport::state`] of a completed task whose result has not arrived. The other values are words of `TaskState`.
pub(crate) const TASK_STATE_FETCHING: &str = "fetching the result";

/// Why a request about agents has failed.
#[derive(Debug)]
pub(crate) enum AgentError {
    /// A page lists another agent at this name.
    NameTaken {
        listed_as: String,
        page: Name,
        name: String,
    },
    /// The user may not choose a program.
    ProgramNeedsOperator {
        path: String,
    },
    /// No stored page lists an agent at this name.
    NotListed {
        name: String,
    },
    NotOffered {
        capability: String,
    },
    UnknownTask {
        prefix: String,
    },
    /// Agents with different keys have this name.
    AmbiguousName {
        name: String,
    },
}

/// A remark of the client about an agent.
#[derive(Debug)]
pub(crate) enum AgentNote<'a> {
    /// The command that requests an AGENT record with these strings.
    RequestListing { page: &'a str, name: &'a str, strings: Vec<String> },
}

/// A new agent.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NewAgent {
    pub name: String,
    /// The page that is to list it: its name, or the first digits of its id.
    pub page: Option<String>,
    pub capabilities: Vec<String>,
    /// A description of what it does; may be empty.
    pub words: String,
    pub program: Option<NewProgram>,
}

/// The program that works on an agent's tasks.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NewProgram {
    /// An absolute path.
    pub path: String,
    /// Seconds for one task.
    pub time: u64,
    /// Bytes of memory.
    pub memory: u64,
    /// Bytes of an input, and of all files that the program writes.
    pub files: u64,
}

/// A new task.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NewTask {
    pub from: Option<String>,
    /// The agent that is to do it. None: any that offers the capability.
    pub to: Option<String>,
    pub capability: String,
    pub input: Attachment,
    /// Seconds until the result is of no use.
    pub within: u64,
}

/// The permissions of an agent's tasks.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PolicyReport {
    pub policy: Policy,
    /// Whether tasks read the folder of the program, and not only its file.
    pub reads_program_folder: bool,
}

/// The sender of a message or a task.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SenderReport {
    /// Its name, if it is an agent of this node.
    pub local_name: Option<String>,
    /// The participants who have named its node.
    pub people: Vec<RawKey>,
}

/// An agent of this node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AgentReport {
    pub name: String,
    /// Its key, by which others know it.
    pub agent: String,
    /// Its names in pages.
    pub listed: Vec<String>,
    pub capabilities: Vec<String>,
    /// The program that works on its tasks.
    pub program: Option<String>,
    /// Messages that were not read.
    pub unread: usize,
    /// Its own messages that have neither arrived nor reached all nodes that keep them for their receivers.
    pub on_the_way: usize,
    /// Nodes that keep its messages while this one is away.
    pub nodes: Vec<String>,
}

/// An agent that a page lists.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Offer {
    pub name: String,
    pub agent: String,
    pub page: String,
    pub capabilities: Vec<String>,
    /// Its description of itself; may be empty.
    pub words: String,
    /// Whether it is an agent of this node.
    pub is_own: bool,
}

/// How far a message is.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Delivery {
    pub id: String,
    pub to: String,
    /// `delivered`, `kept` or `on its way`.
    pub state: String,
    /// Nodes that keep it for the receiver.
    pub kept_by: usize,
    /// Why the receiver's node has refused it; may be empty.
    pub words: String,
}

/// The texts of a user's agents.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AgentInbox {
    pub messages: Vec<Letter>,
    /// Own texts that have not been delivered yet.
    pub undelivered: Vec<Delivery>,
}

/// A text.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Letter {
    pub id: String,
    /// The agent that got it.
    pub agent: String,
    /// The sender's key.
    pub from: String,
    /// Its name in a page here, if it has one.
    pub name: Option<String>,
    pub created: u64,
    pub received: u64,
    pub text: String,
    pub is_read: bool,
    /// Whether it is an own text that could not be delivered to `from`.
    pub is_returned: bool,
}

/// A task, given or received.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TaskReport {
    pub id: String,
    /// The agent of this node that gave or got it.
    pub agent: String,
    /// Whether it was given to another agent.
    pub is_given: bool,
    pub capability: String,
    /// The agents that got it, or the one that gave it: names in pages, or keys.
    pub others: Vec<String>,
    pub created: u64,
    pub deadline: u64,
    pub state: String,
    /// Nodes that keep it for the agent that got it last, because that one is away.
    pub kept_by: usize,
    /// Why it is in this state; may be empty.
    pub words: String,
    pub ended: Option<u64>,
    /// The result, once it is on this machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub result: Option<Attachment>,
}
