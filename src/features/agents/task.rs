//! Tasks: what one agent asks of another, and what became of it (A4).

use std::fmt;

use djdns_base::id::Id;
use serde::{Deserialize, Serialize};

use super::attachment::Attachment;

/// A task as its giver describes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Order {
    /// The giver's name for it, which stays the same when another agent gets it.
    pub id: Id,
    /// The capability that is needed.
    pub capability: String,
    pub input: Attachment,
    /// Until when the result is of use, in seconds since 1970 (UTC).
    pub deadline: u64,
}

/// The outcome of a task.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Report {
    /// The message with the task.
    pub task: Id,
    pub state: TaskState,
    /// A reason, for people; may be empty.
    pub words: String,
    /// The result, or nothing.
    pub result: Vec<Attachment>,
}

/// The state of a task, as in the A2A protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "u8", try_from = "u8")]
pub enum TaskState {
    /// It waits for its turn.
    Submitted = 1,
    Working = 2,
    /// The program needs another input.
    InputRequired = 3,
    Completed = 4,
    Failed = 5,
    Canceled = 6,
    /// The agent does not take it.
    Rejected = 7,
}

impl TaskState {
    const ALL: [TaskState; 7] = [
        TaskState::Submitted,
        TaskState::Working,
        TaskState::InputRequired,
        TaskState::Completed,
        TaskState::Failed,
        TaskState::Canceled,
        TaskState::Rejected,
    ];

    /// Its name in tables and JSON.
    pub fn word(self) -> &'static str {
        match self {
            TaskState::Submitted => "submitted",
            TaskState::Working => "working",
            TaskState::InputRequired => "input required",
            TaskState::Completed => "completed",
            TaskState::Failed => "failed",
            TaskState::Canceled => "canceled",
            TaskState::Rejected => "rejected",
        }
    }

    /// Whether the agent has ended its work.
    pub fn is_final(self) -> bool {
        !matches!(self, TaskState::Submitted | TaskState::Working)
    }
}

impl From<TaskState> for u8 {
    fn from(state: TaskState) -> u8 {
        state as u8
    }
}

impl TryFrom<u8> for TaskState {
    type Error = String;

    fn try_from(tag: u8) -> Result<TaskState, String> {
        let found = TaskState::ALL.into_iter().find(|state| *state as u8 == tag);
        found.ok_or_else(|| format!("{tag} is not the state of a task"))
    }
}

impl fmt::Display for TaskState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}
