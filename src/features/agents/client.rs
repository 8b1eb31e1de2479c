//! Creates, lists, finds and removes agents: programs that act for people.

use std::{path::PathBuf, time::Duration};

use djdns_client::{
    Risk,
    error::{ClientError, Result},
    session::Client,
};
use djdns_os::file_names;
use djdns_page::rdata::AgentEntry;

pub use super::api::{Agent, AgentOffer};
use super::{
    api::{NewAgent, NewProgram},
    limits::{JOB_MEMORY, JOB_OUTPUT, JOB_TIME},
    policy::PolicyChange,
};
use crate::client::permissions::resolve_permission_change;

pub(crate) mod attachment;
pub(crate) mod edit;
pub mod listing;
pub mod messages;
pub mod permissions;
pub mod tasks;

use permissions::AgentPermissions;

/// Interval at which a task or a message is polled (choice).
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The options of [`new_agent`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct AgentOptions {
    /// The page that is to list the agent: its name or id prefix.
    pub page: Option<String>,
    /// The agent's capabilities. Default: `message`.
    pub capabilities: Vec<String>,
    /// A description for people.
    pub description: String,
    /// The program that runs its tasks. Without a program, the agent only receives messages.
    pub program: Option<AgentProgram>,
}

/// The program of an agent, and its limits for one task.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct AgentProgram {
    /// The executable. It reads the input from standard input, and writes the result to standard output.
    pub path: PathBuf,
    /// The time limit.
    pub time: Duration,
    /// The memory limit in bytes.
    pub memory: u64,
    /// The size limit in bytes, for the input and for everything that the program writes.
    pub max_size: u64,
    /// The permissions of its tasks, and who may give tasks.
    pub permissions: AgentPermissions,
}

impl AgentProgram {
    /// A program with the default limits: 10 minutes, 1 GiB of memory and 64 MiB of data.
    pub fn new(path: impl Into<PathBuf>) -> AgentProgram {
        AgentProgram {
            path: path.into(),
            time: JOB_TIME,
            memory: JOB_MEMORY,
            max_size: JOB_OUTPUT,
            permissions: AgentPermissions::default(),
        }
    }

    fn to_request(&self) -> Result<NewProgram> {
        let path = file_names::real_path(&self.path)
            .map_err(|error| ClientError::from_file_error("read", &self.path, &error))?;
        let path = path.into_os_string().into_string();
        let path = path.map_err(|_| ClientError::invalid("the program's path is not UTF-8"))?;
        Ok(NewProgram {
            path,
            time: self.time.as_secs(),
            memory: self.memory,
            files: self.max_size,
        })
    }
}

/// Creates an agent on this node. Other nodes find it by name once a page has its AGENT record.
pub fn new_agent(client: &mut Client, name: &str, options: &AgentOptions) -> Result<Agent> {
    let new = NewAgent {
        name: name.to_owned(),
        page: options.page.clone(),
        capabilities: match options.capabilities.is_empty() {
            true => vec![AgentEntry::MESSAGE.to_owned()],
            false => options.capabilities.clone(),
        },
        words: options.description.clone(),
        program: options.program.as_ref().map(AgentProgram::to_request).transpose()?,
    };
    let policy = match &options.program {
        Some(program) => resolve_permission_change(client, program.permissions.to_change())?,
        None => PolicyChange::default(),
    };
    client.call(super::calls::CreateAgent { new, policy })
}

/// Returns the agents of this node.
pub fn list_agents(client: &mut Client) -> Result<Vec<Agent>> {
    client.call(super::calls::ListAgents)
}

/// Returns the agents that stored pages list: all, or only agents with this capability.
pub fn find_agents(client: &mut Client, capability: Option<&str>) -> Result<Vec<AgentOffer>> {
    client.call(super::calls::FindAgents { capability: capability.map(str::to_owned) })
}

/// Deletes an agent with its key, messages and tasks. Asks the user first, unless `is_confirmed`.
pub fn remove_agent(
    client: &mut Client,
    name: &str,
    is_confirmed: bool,
) -> Result<Vec<AgentOffer>> {
    let key =
        list_agents(client)?.into_iter().find(|agent| agent.name == name).map(|agent| agent.key);
    let risk = Risk::new(
        format!("the key, messages and tasks of the agent {name} cannot be recovered"),
        format!("Remove the agent {name}?"),
    );
    client.require_consent(&risk, is_confirmed)?;

    let mut listed = find_agents(client, None)?;
    listed.retain(|offer| Some(offer.key) == key);
    client.call(super::calls::RemoveAgent { name: name.to_owned() })?;
    Ok(listed)
}
