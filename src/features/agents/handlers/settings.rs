//! Reports and replaces the settings of an agent, which keeps its key.

use super::{
    Capability, RequestingUser, authorize_program, find_owned_agent, read_inbox, update_agents,
};
use crate::{
    api::request::Failure,
    features::agents::{
        api::{
            NewAgent, NewProgram,
            internal::{InternalAgentAnswer, InternalAgentRequest},
        },
        own::OwnAgent,
    },
    node::Node,
};

pub(crate) fn handle(
    node: &Node,
    user: u32,
    request: InternalAgentRequest,
) -> Result<InternalAgentAnswer, Failure> {
    let user = RequestingUser(user);
    Ok(match request {
        InternalAgentRequest::Settings { name, new } => {
            if let Some(new) = new {
                replace_settings(node, user, &name, *new)?;
            }
            InternalAgentAnswer::Settings(Box::new(update_agents(node, |agents| {
                find_owned_agent(agents, user, &name).map(report_settings)
            })?))
        }
        InternalAgentRequest::Inbox { agent, all, bytes_max } => {
            InternalAgentAnswer::Inbox(read_inbox(node, user, agent.as_deref(), all, bytes_max)?)
        }
    })
}

fn report_settings(agent: &OwnAgent) -> NewAgent {
    NewAgent {
        name: agent.name.clone(),
        page: agent.page.map(|page| page.to_string()),
        capabilities: agent.capabilities.iter().map(|capability| capability.name.clone()).collect(),
        words: agent.capabilities.first().map_or_default(|capability| capability.words.clone()),
        program: agent.program.as_ref().map(|program| NewProgram {
            path: program.path.display().to_string(),
            time: program.time.as_secs(),
            memory: program.memory,
            files: program.output,
        }),
    }
}

fn replace_settings(
    node: &Node,
    user: RequestingUser,
    name: &str,
    new: NewAgent,
) -> Result<(), Failure> {
    let program = new.program.map(|program| authorize_program(user, program)).transpose()?;
    let capabilities = new
        .capabilities
        .into_iter()
        .map(|name| Capability { name, words: new.words.clone() })
        .collect();

    let now = node.timestamp();
    update_agents(node, |agents| {
        let mut agent = find_owned_agent(agents, user, name)?.clone();
        if agent.program.is_some() != program.is_some() {
            return Err(Failure::refused(
                "an agent cannot gain or lose its program. Create another agent",
            ));
        }
        agent.capabilities = capabilities;
        agent.program = program;
        agents.replace_settings(agent, now).map_err(Failure::refused)
    })?;
    node.agent_state().wake_workers();
    Ok(())
}
