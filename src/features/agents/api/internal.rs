//! The calls about agents that are not part of the library's interface.

use serde::{Deserialize, Serialize};

use super::{AgentInbox, NewAgent};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum InternalAgentRequest {
    /// Replaces the settings of an agent if there are new settings, and reports the settings.
    Settings { name: String, new: Option<Box<NewAgent>> },
    /// The messages, with a limit for all texts. The messages beyond it stay unread.
    Inbox { agent: Option<String>, all: bool, bytes_max: usize },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum InternalAgentAnswer {
    Settings(Box<NewAgent>),
    Inbox(AgentInbox),
}
