//! Reports about agents, their messages and their tasks.

mod reports;

use djdns_base::key::RawKey;
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

pub use self::reports::{
    Agent, AgentMessage, AgentOffer, Delivery, DeliveryState, Mailbox, Task, TaskStatus,
};
use super::Attachment;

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
    /// Only agents that the user has to name offer the capability.
    OfferedByStrangers {
        capability: String,
        names: Vec<String>,
    },
    /// The agent runs on the machine of a person who has left the club.
    OfFormerMember {
        name: String,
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
    /// The agent that is to do it. None: any of the user or of her clubs' members that offers the capability.
    pub to: Option<String>,
    pub capability: String,
    pub input: Attachment,
    /// Seconds until the result is of no use.
    pub within: u64,
}

/// The sender of a message or a task.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SenderReport {
    /// Its name, if it is an agent of this node.
    pub local_name: Option<String>,
    /// The participants who have named its node.
    pub people: Vec<RawKey>,
}
