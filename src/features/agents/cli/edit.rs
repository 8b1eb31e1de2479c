//! `djdns agent edit`.

use std::{path::PathBuf, time::Duration};

use clap::{ArgGroup, Args};
use djdns_cli::json::contract::prints;
use djdns_cli::{args, context::CommandContext, output, propose, propose::ProposerArgs};
use djdns_client::Result;

use super::{DisplayNames, NewAgentJson};
use crate::client::edit::{AgentEdit, edit_agent};

/// Change the program, limits, capabilities or description of an agent.
///
/// The agent keeps its key, messages and other settings. Only new capabilities need a vote in its page.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns agent edit modeller --time 30m", group(ArgGroup::new("setting").required(true).multiple(true)))]
#[command(add = prints::<NewAgentJson>())]
pub(super) struct AgentEditCommand {
    /// Its name on this node
    name: String,
    /// Its capabilities from now on; may be repeated
    #[arg(long = "capability", value_name = "C", group = "setting")]
    capabilities: Vec<String>,
    /// A description for people
    #[arg(long, value_name = "TEXT", group = "setting")]
    words: Option<String>,
    /// The program that handles its tasks
    #[arg(long, value_name = "PROGRAM", group = "setting")]
    run: Option<PathBuf>,
    /// Time limit for one task
    #[arg(long, value_name = "T", value_parser = args::parse_duration, group = "setting")]
    time: Option<Duration>,
    /// Memory limit for one task
    #[arg(long, value_name = "S", value_parser = args::size, group = "setting")]
    memory: Option<u64>,
    /// Size limit for the input, and for what a task writes
    #[arg(long, value_name = "S", value_parser = args::size, group = "setting")]
    max_size: Option<u64>,
    #[command(flatten)]
    casting: ProposerArgs,
}

impl AgentEditCommand {
    pub(super) fn run(self, context: &mut CommandContext) -> Result<()> {
        let AgentEditCommand { name, capabilities, words, run, time, memory, max_size, casting } =
            self;
        let edit =
            AgentEdit { capabilities, description: words, program: run, time, memory, max_size };
        let (agent, proposal) = edit_agent(context, &name, edit, &casting.options())?;
        if context.json {
            return output::print_json(&NewAgentJson {
                agent,
                operation: proposal.as_ref().map(Into::into),
            });
        }

        context.show_note(format!("{} is changed, and keeps its key", agent.name));
        if let Some(proposal) = proposal {
            context.show_note(format!(
                "{} {}",
                proposal.id.short(),
                propose::describe_proposal_state(&proposal, &DisplayNames::unnamed())
            ));
        }
        Ok(())
    }
}
