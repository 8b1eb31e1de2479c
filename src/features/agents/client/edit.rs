//! Changes the settings of an agent, which keeps its key.

use std::{path::PathBuf, time::Duration};

use djdns_client::{
    Client, ClientError, Proposal, ProposeOptions, Result, propose::plan::EditPlan,
};

use super::{Agent, AgentProgram};
use crate::{
    calls,
    client::{find_agents, list_agents, listing::propose_agent_record},
};

/// The settings to change. The other settings stay.
pub(crate) struct AgentEdit {
    pub capabilities: Vec<String>,
    pub description: Option<String>,
    pub program: Option<PathBuf>,
    pub time: Option<Duration>,
    pub memory: Option<u64>,
    pub max_size: Option<u64>,
}

/// Returns the agent, and the proposal for its page if its capabilities have changed.
pub(crate) fn edit_agent(
    client: &mut Client,
    name: &str,
    edit: AgentEdit,
    options: &ProposeOptions,
) -> Result<(Agent, Option<Proposal>)> {
    let name = name.to_lowercase();
    let mut settings = client.call(calls::ConfigureAgent { name: name.clone(), new: None })?;
    settings.words = edit.description.unwrap_or(settings.words);

    let has_limit = edit.time.is_some() || edit.memory.or(edit.max_size).is_some();
    if let Some(program) = &mut settings.program {
        if let Some(path) = edit.program {
            program.path = AgentProgram::new(path).to_request()?.path;
        }
        program.time = edit.time.map_or(program.time, |time| time.as_secs());
        program.memory = edit.memory.unwrap_or(program.memory);
        program.files = edit.max_size.unwrap_or(program.files);
    } else if has_limit || edit.program.is_some() || !edit.capabilities.is_empty() {
        return Err(ClientError::refused(format!(
            "`{name}` has no program, so only its description can change"
        )));
    }

    let mut plan = None;
    if !edit.capabilities.is_empty() {
        // An earlier proposal may have failed, so the page decides what is new.
        let key = list_agents(client)?
            .into_iter()
            .find(|agent| agent.name == name)
            .map(|agent| agent.key);
        let is_new = !find_agents(client, None)?
            .iter()
            .any(|offer| Some(offer.key) == key && offer.capabilities == edit.capabilities);
        let page = settings.page.as_deref().filter(|_| is_new);
        plan = page.map(|page| EditPlan::for_page(client, page, options)).transpose()?;
        settings.capabilities = edit.capabilities;
    }
    client.call(calls::ConfigureAgent { name: name.clone(), new: Some(settings) })?;

    let agent = list_agents(client)?
        .into_iter()
        .find(|agent| agent.name == name)
        .ok_or(ClientError::UnexpectedResponse)?;
    let proposal =
        plan.map(|plan| propose_agent_record(client, &plan, &name, &agent)).transpose()?;
    Ok((agent, proposal.flatten()))
}
