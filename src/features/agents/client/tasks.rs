//! Gives tasks to agents, and fetches their results.

use std::{io::Write, path::Path, time::Duration};

use djdns_base::{key::PublicKey, time::Timestamp, util::pasted};
use djdns_client::{Client, ClientError, Result, input::InputSource};
use djdns_os::clock;

use super::{POLL_INTERVAL, attachment};
pub use crate::api::{Task, TaskStatus};
use crate::{
    Attachment,
    api::NewTask,
    calls,
    client::permissions::look_up_sender_names,
    limits::{MAIL_DELIVERY_TIMEOUT, TASK_TIME},
};

impl Task {
    /// Whether other nodes store it, and the agent's node has had the time to respond.
    pub(crate) fn is_agent_offline(&self) -> bool {
        self.stored_by > 0
            && clock::wall_clock_now() >= Timestamp(self.created) + MAIL_DELIVERY_TIMEOUT
    }
}

/// The input of a task.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum TaskInput<'a> {
    /// These bytes, which may be empty.
    Bytes(&'a [u8]),
    /// The contents of this file.
    File(&'a Path),
}

/// The options of [`start_task`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct TaskOptions {
    /// The name or key of the agent that is to run the task. Default: any agent with the capability that belongs to the user or to
    /// a member of one of her clubs.
    pub to: Option<String>,
    /// The agent that gives the task. Default: the user's only agent without a program.
    pub from: Option<String>,
    /// The time after which the task fails. Default: one hour.
    pub within: Option<Duration>,
}

/// Gives a task to an agent with this capability, and returns without waiting for the result.
pub fn start_task(
    client: &mut Client,
    capability: &str,
    input: TaskInput,
    options: &TaskOptions,
) -> Result<Task> {
    let source = match input {
        TaskInput::Bytes(bytes) => attachment::TaskInputSource::Bytes(bytes),
        TaskInput::File(path) => attachment::TaskInputSource::Stream(InputSource::open_file(path)?),
    };
    submit_task(client, capability, source, options)
}

/// As [`start_task`], with an open file or pipe.
pub(crate) fn start_task_from_stream(
    client: &mut Client,
    capability: &str,
    input: InputSource,
    options: &TaskOptions,
) -> Result<Task> {
    submit_task(client, capability, attachment::TaskInputSource::Stream(input), options)
}

fn submit_task(
    client: &mut Client,
    capability: &str,
    source: attachment::TaskInputSource,
    options: &TaskOptions,
) -> Result<Task> {
    client.require_daemon()?;
    let to = options.to.as_deref().map(pasted::key);
    let input = attachment::attach_input(client, source, capability, to.as_deref())?;
    let from = options.from.clone();
    let within = options.within.unwrap_or(TASK_TIME).as_secs();
    let new = NewTask { from, to, capability: capability.to_owned(), input, within };
    client.call(calls::StartTask { task: new })
}

/// Returns the task that the user gave, by id prefix.
pub fn read_task(client: &mut Client, id: &str) -> Result<Task> {
    client.call(calls::FindTask { prefix: id.to_owned() })
}

/// Waits until a task has ended. Calls `on_poll` with the task's state until then.
pub fn wait_for_task(
    client: &mut Client,
    mut task: Task,
    on_poll: &mut dyn FnMut(&Client, &Task),
) -> Result<Task> {
    while task.ended.is_none() {
        on_poll(client, &task);
        clock::pause(POLL_INTERVAL);
        task = read_task(client, &task.id.to_string())?;
    }
    Ok(task)
}

/// Writes the result of a task. Returns `false` if the task has no result.
pub fn write_task_result(client: &mut Client, task: &Task, out: &mut dyn Write) -> Result<bool> {
    let Some(result) = &task.result else { return Ok(false) };
    let failed = |error| ClientError::refused(format!("cannot write the result: {error}"));
    read_attachment(client, result, &mut |bytes| out.write_all(bytes).map_err(failed))?;
    Ok(true)
}

/// Passes the decrypted bytes of an attachment to `write`, part by part.
pub(crate) fn read_attachment(
    client: &mut Client,
    attached: &Attachment,
    write: &mut dyn FnMut(&[u8]) -> Result<()>,
) -> Result<()> {
    attachment::read_decrypted(client, attached, write)
}

/// Returns all tasks that the user's agents gave or received.
pub fn list_tasks(client: &mut Client) -> Result<Vec<Task>> {
    let mut tasks = client.call(calls::ListTasks)?;
    let (senders, unnamed): (Vec<PublicKey>, Vec<&mut Task>) =
        tasks.iter_mut().filter_map(|task| Some((task.unlisted_sender?, task))).unzip();
    let names = look_up_sender_names(client, &senders)?;
    unnamed.into_iter().zip(names).for_each(|(task, name)| task.sender_name = name);
    Ok(tasks)
}

/// Cancels a task that one of the user's agents gave or received, by id prefix.
pub fn cancel_task(client: &mut Client, id: &str) -> Result<Task> {
    client.call(calls::CancelTask { prefix: id.to_owned() })
}

/// Deletes the tasks that have ended, with their results, and returns their number.
pub fn clear_tasks(client: &mut Client) -> Result<usize> {
    client.call(calls::ClearTasks)
}
