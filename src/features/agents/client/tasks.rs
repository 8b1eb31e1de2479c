//! Gives tasks to agents, and fetches their results.

use std::{io::Write, path::Path, time::Duration};

use djdns_base::{key::PublicKey, time::Timestamp, util::pasted};

use super::{POLL_INTERVAL, attachment};
pub use crate::features::agents::api::{Task, TaskStatus};
use crate::{
    client::{Client, ClientError, Result, input::InputSource},
    clock,
    features::agents::{
        Attachment,
        api::NewTask,
        calls,
        limits::{MAIL_DELIVERY_TIMEOUT, TASK_TIME},
    },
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

/// The options of [`Client::start_task`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct TaskOptions {
    /// The name or key of the agent that is to run the task. Default: any agent with the capability.
    pub to: Option<String>,
    /// The agent that gives the task. Default: the user's only agent without a program.
    pub from: Option<String>,
    /// The time after which the task fails. Default: one hour.
    pub within: Option<Duration>,
}

impl Client {
    /// Gives a task to an agent with this capability, and returns without waiting for the result.
    ///
    /// # Errors
    /// If no daemon runs, no agent has the capability, or the input is unreadable or too large.
    pub fn start_task(
        &mut self,
        capability: &str,
        input: TaskInput,
        options: &TaskOptions,
    ) -> Result<Task> {
        let source = match input {
            TaskInput::Bytes(bytes) => attachment::TaskInputSource::Bytes(bytes),
            TaskInput::File(path) => {
                attachment::TaskInputSource::Stream(InputSource::open_file(path)?)
            }
        };
        self.submit_task(capability, source, options)
    }

    /// As [`Client::start_task`], with an open file or pipe.
    pub(crate) fn start_task_from_stream(
        &mut self,
        capability: &str,
        input: InputSource,
        options: &TaskOptions,
    ) -> Result<Task> {
        self.submit_task(capability, attachment::TaskInputSource::Stream(input), options)
    }

    fn submit_task(
        &mut self,
        capability: &str,
        source: attachment::TaskInputSource,
        options: &TaskOptions,
    ) -> Result<Task> {
        self.require_daemon()?;
        let to = options.to.as_deref().map(pasted::key);
        let input = attachment::attach_input(self, source, capability, to.as_deref())?;
        let from = options.from.clone();
        let within = options.within.unwrap_or(TASK_TIME).as_secs();
        let new = NewTask { from, to, capability: capability.to_owned(), input, within };
        self.call(calls::StartTask { task: new })
    }

    /// Returns the task that the user gave, by id prefix.
    ///
    /// # Errors
    /// If no task or several tasks have the prefix.
    pub fn task(&mut self, id: &str) -> Result<Task> {
        self.call(calls::FindTask { prefix: id.to_owned() })
    }

    /// Waits until a task has ended. Calls `on_poll` with the task's state until then.
    ///
    /// # Errors
    /// If the node cannot be reached. A failed task is no error: see [`Task::status`].
    pub fn wait_for_task(
        &mut self,
        mut task: Task,
        on_poll: &mut dyn FnMut(&Client, &Task),
    ) -> Result<Task> {
        while task.ended.is_none() {
            on_poll(self, &task);
            clock::pause(POLL_INTERVAL);
            task = self.task(&task.id.to_string())?;
        }
        Ok(task)
    }

    /// Writes the result of a task. Returns `false` if the task has no result.
    ///
    /// # Errors
    /// If the result is damaged, or cannot be read or written.
    pub fn write_task_result(&mut self, task: &Task, out: &mut dyn Write) -> Result<bool> {
        let Some(result) = &task.result else { return Ok(false) };
        let failed = |error| ClientError::refused(format!("cannot write the result: {error}"));
        self.read_attachment(result, &mut |bytes| out.write_all(bytes).map_err(failed))?;
        Ok(true)
    }

    /// Passes the decrypted bytes of an attachment to `write`, part by part.
    pub(crate) fn read_attachment(
        &mut self,
        attached: &Attachment,
        write: &mut dyn FnMut(&[u8]) -> Result<()>,
    ) -> Result<()> {
        attachment::read_decrypted(self, attached, write)
    }

    /// Returns all tasks that the user's agents gave or received.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn tasks(&mut self) -> Result<Vec<Task>> {
        let mut tasks = self.call(calls::ListTasks)?;
        let (senders, unnamed): (Vec<PublicKey>, Vec<&mut Task>) =
            tasks.iter_mut().filter_map(|task| Some((task.unlisted_sender?, task))).unzip();
        let names = self.look_up_sender_names(&senders)?;
        unnamed.into_iter().zip(names).for_each(|(task, name)| task.sender_name = name);
        Ok(tasks)
    }

    /// Cancels a task that one of the user's agents gave or received, by id prefix.
    ///
    /// # Errors
    /// As [`Client::task`].
    pub fn cancel_task(&mut self, id: &str) -> Result<Task> {
        self.call(calls::CancelTask { prefix: id.to_owned() })
    }

    /// Deletes the tasks that have ended, with their results, and returns their number.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn clear_tasks(&mut self) -> Result<usize> {
        self.call(calls::ClearTasks)
    }
}
