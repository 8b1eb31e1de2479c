//! Reports and replaces the settings of an agent, which keeps its key.

use super::{Capability, User, admit_program, change, inbox, owned};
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
    let user = User(user);
    Ok(match request {
        InternalAgentRequest::Settings { name, new } => {
            if let Some(new) = new {
                replace(node, user, &name, *new)?;
            }
            InternalAgentAnswer::Settings(Box::new(change(node, |agents| {
                owned(agents, user, &name).map(settings)
            })?))
        }
        InternalAgentRequest::Inbox { agent, all, bytes_max } => {
            InternalAgentAnswer::Inbox(inbox(node, user, agent.as_deref(), all, bytes_max)?)
        }
    })
}

fn settings(agent: &OwnAgent) -> NewAgent {
    NewAgent {
        name: agent.name.clone(),
        page: agent.page.map(|page| page.to_string()),
        capabilities: agent.capabilities.iter().map(|capability| capability.name.clone()).collect(),
        words: agent
            .capabilities
            .first()
            .map(|capability| capability.words.clone())
            .unwrap_or_default(),
        program: agent.program.as_ref().map(|program| NewProgram {
            path: program.path.display().to_string(),
            time: program.time.as_secs(),
            memory: program.memory,
            files: program.output,
        }),
    }
}

fn replace(node: &Node, user: User, name: &str, new: NewAgent) -> Result<(), Failure> {
    let program = new.program.map(|program| admit_program(user, program)).transpose()?;
    let capabilities = new
        .capabilities
        .into_iter()
        .map(|name| Capability { name, words: new.words.clone() })
        .collect();

    let now = node.timestamp();
    change(node, |agents| {
        let mut agent = owned(agents, user, name)?.clone();
        if agent.program.is_some() != program.is_some() {
            return Err(Failure::refused(
                "an agent cannot gain or lose its program. Create another agent",
            ));
        }
        agent.capabilities = capabilities;
        agent.program = program;
        agents.replace(agent, now).map_err(Failure::refused)
    })?;
    node.agent_state().wake();
    Ok(())
}
