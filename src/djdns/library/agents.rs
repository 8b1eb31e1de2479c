//! The documented methods for agents.

use std::io::Write;

use super::Client;
use crate::client::{
    Agent, AgentOffer, AgentOptions, AgentPermissions, ClientError, Delivery, Mailbox, Proposal,
    ProposeOptions, Result, Task, TaskInput, TaskOptions,
};

impl Client {
    /// Creates an agent on this node. Other nodes find it by name once a page has its AGENT record.
    ///
    /// # Errors
    /// If the name, a capability or the program is unusable, the page is not stored here, or this machine cannot confine the program.
    pub fn new_agent(&mut self, name: &str, options: &AgentOptions) -> Result<Agent> {
        djdns_agents::client::new_agent(&mut self.0, name, options)
            .map_err(ClientError::into_variant)
    }

    /// Returns the agents of this node.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn agents(&mut self) -> Result<Vec<Agent>> {
        djdns_agents::client::list_agents(&mut self.0).map_err(ClientError::into_variant)
    }

    /// Returns the agents that stored pages list: all, or only agents with this capability.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn find_agents(&mut self, capability: Option<&str>) -> Result<Vec<AgentOffer>> {
        djdns_agents::client::find_agents(&mut self.0, capability)
            .map_err(ClientError::into_variant)
    }

    /// Deletes an agent with its key, messages and tasks. Asks the user first, unless `is_confirmed`.
    ///
    /// Returns the records that still list the agent.
    ///
    /// # Errors
    /// If there is no such agent, or the user does not consent.
    pub fn remove_agent(&mut self, name: &str, is_confirmed: bool) -> Result<Vec<AgentOffer>> {
        djdns_agents::client::remove_agent(&mut self.0, name, is_confirmed)
            .map_err(ClientError::into_variant)
    }

    /// Proposes that a page lists an agent at a name. Returns `None` if the user is no participant of the page, and suggests
    /// the command that requests the record instead.
    ///
    /// # Errors
    /// As [`Client::propose`].
    pub fn list_agent(
        &mut self,
        page: &str,
        name: &str,
        agent: &Agent,
        options: &ProposeOptions,
    ) -> Result<Option<Proposal>> {
        djdns_agents::client::listing::list_agent(&mut self.0, page, name, agent, options)
            .map_err(ClientError::into_variant)
    }

    /// Sends a message to an agent, given by name or key, and waits a few seconds for its delivery.
    ///
    /// `from` is the sending agent. The default is the user's only agent without a program, which is created if needed.
    ///
    /// # Errors
    /// If the text is empty or too long, or an agent is unknown.
    pub fn send_message(&mut self, to: &str, text: &str, from: Option<&str>) -> Result<Delivery> {
        djdns_agents::client::messages::send_message(&mut self.0, to, text, from)
            .map_err(ClientError::into_variant)
    }

    /// Returns the unread messages of one agent or of all agents, and marks them as read.
    ///
    /// # Errors
    /// If there is no such agent.
    pub fn messages(&mut self, agent: Option<&str>, include_read: bool) -> Result<Mailbox> {
        djdns_agents::client::messages::list_messages(&mut self.0, agent, include_read)
            .map_err(ClientError::into_variant)
    }

    /// Deletes the read messages of one agent or of all agents, and returns their number.
    ///
    /// # Errors
    /// If there is no such agent.
    pub fn clear_messages(&mut self, agent: Option<&str>) -> Result<usize> {
        djdns_agents::client::messages::clear_messages(&mut self.0, agent)
            .map_err(ClientError::into_variant)
    }

    /// Returns the permissions of an agent with a program.
    ///
    /// # Errors
    /// If there is no such agent, or it has no program.
    pub fn agent_permissions(&mut self, name: &str) -> Result<AgentPermissions> {
        djdns_agents::client::permissions::agent_permissions(&mut self.0, name)
            .map_err(ClientError::into_variant)
    }

    /// Changes the permissions of an agent with a program, and returns all of them. Running tasks keep their access.
    ///
    /// A value that began as [`AgentPermissions::default`] changes only the fields that you have set. To lift a restriction or to
    /// empty a list, edit the value from [`Client::agent_permissions`], which replaces every field.
    ///
    /// # Errors
    /// As [`Client::agent_permissions`], and if a path or a sender is unusable.
    pub fn restrict_agent(
        &mut self,
        name: &str,
        permissions: &AgentPermissions,
    ) -> Result<AgentPermissions> {
        djdns_agents::client::permissions::restrict_agent(&mut self.0, name, permissions)
            .map_err(ClientError::into_variant)
    }

    /// Gives a task to an agent with this capability, and returns without waiting for the result.
    ///
    /// The agent's owner can read the input. So the task goes to an agent of the user or of a member of her clubs, unless
    /// [`TaskOptions::to`] names another. The agent of a former member gets no task.
    ///
    /// # Errors
    /// If no daemon runs, no such agent has the capability, or the input is unreadable or too large.
    pub fn start_task(
        &mut self,
        capability: &str,
        input: TaskInput,
        options: &TaskOptions,
    ) -> Result<Task> {
        djdns_agents::client::tasks::start_task(&mut self.0, capability, input, options)
            .map_err(ClientError::into_variant)
    }

    /// Returns the task that the user gave, by id prefix.
    ///
    /// # Errors
    /// If no task or several tasks have the prefix.
    pub fn task(&mut self, id: &str) -> Result<Task> {
        djdns_agents::client::tasks::read_task(&mut self.0, id).map_err(ClientError::into_variant)
    }

    /// Waits until a task has ended. Calls `on_poll` with the task's state until then.
    ///
    /// # Errors
    /// If the node cannot be reached. A failed task is no error: see [`Task::status`].
    pub fn wait_for_task(
        &mut self,
        task: Task,
        on_poll: &mut dyn FnMut(&Client, &Task),
    ) -> Result<Task> {
        let for_callback = Client(self.0.new_sharing_connection_and_ui());
        djdns_agents::client::tasks::wait_for_task(&mut self.0, task, &mut |_, task| {
            on_poll(&for_callback, task);
        })
        .map_err(ClientError::into_variant)
    }

    /// Writes the result of a task. Returns `false` if the task has no result.
    ///
    /// # Errors
    /// If the result is damaged, or cannot be read or written.
    pub fn write_task_result(&mut self, task: &Task, out: &mut dyn Write) -> Result<bool> {
        djdns_agents::client::tasks::write_task_result(&mut self.0, task, out)
            .map_err(ClientError::into_variant)
    }

    /// Returns all tasks that the user's agents gave or received.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn tasks(&mut self) -> Result<Vec<Task>> {
        djdns_agents::client::tasks::list_tasks(&mut self.0).map_err(ClientError::into_variant)
    }

    /// Cancels a task that one of the user's agents gave or received, by id prefix.
    ///
    /// # Errors
    /// As [`Client::task`].
    pub fn cancel_task(&mut self, id: &str) -> Result<Task> {
        djdns_agents::client::tasks::cancel_task(&mut self.0, id).map_err(ClientError::into_variant)
    }

    /// Deletes the tasks that have ended, with their results, and returns their number.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn clear_tasks(&mut self) -> Result<usize> {
        djdns_agents::client::tasks::clear_tasks(&mut self.0).map_err(ClientError::into_variant)
    }
}
