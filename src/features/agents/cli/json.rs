//! A task in `--json`.

use djdns_base::{id::Id, time::Timestamp};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{Attachment, api::Task};

/// A [`Task`]. Only some commands print its result and its sender.
#[derive(Serialize, JsonSchema)]
pub(crate) struct TaskJson<'a> {
    id: Id,
    agent: &'a str,
    is_given: bool,
    capability: &'a str,
    others: &'a [String],
    created: u64,
    deadline: Timestamp,
    state: &'static str,
    kept_by: usize,
    words: &'a str,
    ended: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    /// As in the protocol. `djdns agent result` gives its bytes.
    #[schemars(with = "Option<(u8, serde_json::Value)>")]
    result: Option<&'a Attachment>,
    #[serde(skip_serializing_if = "Option::is_none")]
    sender_name: Option<&'a Option<String>>,
}

impl<'a> TaskJson<'a> {
    pub(super) fn new(task: &'a Task) -> TaskJson<'a> {
        TaskJson {
            id: task.id,
            agent: &task.agent,
            is_given: task.is_outgoing,
            capability: &task.capability,
            others: &task.other_agents,
            created: task.created,
            deadline: task.deadline,
            state: task.state_name(),
            kept_by: task.stored_by,
            words: &task.reason,
            ended: task.ended,
            result: None,
            sender_name: None,
        }
    }

    pub(super) fn with_result(task: &'a Task) -> TaskJson<'a> {
        TaskJson { result: task.result.as_ref(), ..TaskJson::new(task) }
    }

    pub(super) fn with_sender(task: &'a Task) -> TaskJson<'a> {
        TaskJson { sender_name: Some(&task.sender_name), ..TaskJson::new(task) }
    }
}
