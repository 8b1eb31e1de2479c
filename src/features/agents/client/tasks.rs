//! Gives tasks to agents, and fetches their results.

use std::{io::Write, path::Path, time::Duration};

use super::{POLL_INTERVAL, attachment};
use crate::{
    client::{Client, ClientError, Result, input::InputSource, report_fields as field},
    clock,
    features::agents::{
        Attachment,
        api::{NewTask, TASK_STATE_FETCHING, TaskReport},
        calls,
        limits::{MAIL_DELIVERY_TIMEOUT, TASK_TIME},
        task::TaskState,
    },
    id::Id,
    key::PublicKey,
    time::Timestamp,
    util::pasted,
};

/// A task that an agent of this node gave or received.
#[derive(Clone, Debug)]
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
    /// For a received task in [`Client::tasks`], its sender as in [`AgentMessage::sender_name`](crate::client::AgentMessage).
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
    pub(crate) deadline: Timestamp,
    /// The state in the protocol, of which `status` is a summary.
    pub(crate) state: TaskState,
    /// The result, once it is on this machine. [`Client::tasks`] leaves it out.
    pub(crate) result: Option<Attachment>,
}

impl Task {
    /// Whether other nodes store it, and the agent's node has had the time to respond.
    pub(crate) fn is_agent_offline(&self) -> bool {
        self.stored_by > 0
            && clock::wall_clock_now() >= Timestamp(self.created) + MAIL_DELIVERY_TIMEOUT
    }

    /// The state as tables and JSON name it.
    pub(crate) fn state_name(&self) -> &'static str {
        let is_fetching = self.state == TaskState::Completed && self.ended.is_none();
        if is_fetching { TASK_STATE_FETCHING } else { self.state.word() }
    }
}

/// The state of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
        task_from_report(self.call(calls::StartTask { task: new })?)
    }

    /// Returns the task that the user gave, by id prefix.
    ///
    /// # Errors
    /// If no task or several tasks have the prefix.
    pub fn task(&mut self, id: &str) -> Result<Task> {
        task_from_report(self.call(calls::FindTask { prefix: id.to_owned() })?)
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
        let reports = self.call(calls::ListTasks)?;
        let mut tasks = reports.into_iter().map(task_from_report).collect::<Result<Vec<_>>>()?;
        let received = tasks.iter_mut().filter(|task| !task.is_outgoing);
        let (senders, unnamed): (Vec<PublicKey>, Vec<&mut Task>) = received
            .filter_map(|task| Some((PublicKey::parse(task.other_agents.first()?).ok()?, task)))
            .unzip();
        let names = self.look_up_sender_names(&senders)?;
        unnamed.into_iter().zip(names).for_each(|(task, name)| task.sender_name = name);
        Ok(tasks)
    }

    /// Cancels a task that one of the user's agents gave or received, by id prefix.
    ///
    /// # Errors
    /// As [`Client::task`].
    pub fn cancel_task(&mut self, id: &str) -> Result<Task> {
        task_from_report(self.call(calls::CancelTask { prefix: id.to_owned() })?)
    }

    /// Deletes the tasks that have ended, with their results, and returns their number.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn clear_tasks(&mut self) -> Result<usize> {
        self.call(calls::ClearTasks)
    }
}

fn task_from_report(report: TaskReport) -> Result<Task> {
    let state = match report.state.as_str() {
        TASK_STATE_FETCHING => TaskState::Completed,
        word => TaskState::from_word(word).ok_or(ClientError::UnexpectedResponse)?,
    };
    let status = match state {
        _ if report.ended.is_none() => TaskStatus::InProgress,
        TaskState::Completed => TaskStatus::Completed,
        TaskState::InputRequired => TaskStatus::InputRequired,
        TaskState::Canceled => TaskStatus::Canceled,
        _ => TaskStatus::Failed,
    };
    let is_sender_name = |name: &&String| !report.is_given && PublicKey::parse(name).is_err();
    let sender_name = report.others.first().filter(is_sender_name).cloned();
    Ok(Task {
        id: field::parse_id(&report.id)?,
        agent: report.agent,
        is_outgoing: report.is_given,
        other_agents: report.others,
        sender_name,
        capability: report.capability,
        created: report.created,
        ended: report.ended,
        status,
        reason: report.words,
        stored_by: report.kept_by,
        deadline: Timestamp(report.deadline),
        state,
        result: report.result,
    })
}
