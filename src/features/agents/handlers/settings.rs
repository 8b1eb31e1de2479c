//! Reports and replaces the settings of an agent, which keeps its key.

use djdns_api::failure::Failure;
use djdns_base::util::message::message;
use djdns_handlers::registry::Handlers;
use djdns_node::Node;

use super::{Capability, RequestingUser, authorize_program, find_owned_agent, update_agents};
use crate::{
    api::{NewAgent, NewProgram},
    calls::ConfigureAgent,
    node::agent_state,
    own::OwnAgent,
};

pub(super) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, ConfigureAgent { name, new }| {
        let user = RequestingUser(cx.session.user);
        if let Some(new) = new {
            replace_settings(cx.node, user, &name, *new)?;
        }
        update_agents(cx.node, |agents| {
            Ok(Box::new(report_settings(find_owned_agent(agents, user, &name)?)))
        })
    });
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
                message!("an agent cannot gain or lose its program")
                    .step("Create another agent")
                    .joined(". "),
            ));
        }
        agent.capabilities = capabilities;
        agent.program = program;
        agents.replace_settings(agent, now).map_err(Failure::refused)
    })?;
    agent_state(node).wake_workers();
    Ok(())
}
