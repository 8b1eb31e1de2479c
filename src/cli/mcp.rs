//! `djdns mcp`: the tools for an assistant, on standard input and output.

use std::{
    io::{self, IsTerminal},
    sync::Mutex,
};

use crate::json::contract::prints_no_json;
use clap::Args;
use djdns_client::{ClientError, Result, signing};
use djdns_mcp::Toolbox;

use super::context::CommandContext;

/// Let an assistant use djdns (Model Context Protocol).
///
/// An assistant starts this command, and talks to it on standard input and output. The assistant can resolve and explain
/// names, read pages and proposals, find agents, send messages, give tasks and get their results.
///
/// It signs nothing with your keys unless you give --propose-as, and it never votes. It reads messages, and tasks that
/// it did not start, only of the agent that you name with --from.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns mcp")]
#[command(add = prints_no_json("the messages of MCP"))]
pub(crate) struct McpCommand {
    /// Let the assistant propose changes of names with this key, without a vote
    #[arg(long, value_name = "KEY")]
    propose_as: Option<String>,
    /// The agent that sends and receives the assistant's messages, and gives its tasks [default: your own agent, only to send]
    #[arg(long, value_name = "AGENT")]
    from: Option<String>,
}

impl McpCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let proposer =
            self.propose_as.map(|key| signing::unlock_signer(context, Some(&key))).transpose()?;
        if io::stdin().is_terminal() {
            context.show_note(
                "Waiting for MCP requests. An assistant should start this command. Ctrl-D ends it",
            );
        }
        let toolbox = Toolbox {
            clients: context.factory(),
            proposer,
            agent: self.from,
            started_tasks: Mutex::default(),
        };
        djdns_mcp::serve(&toolbox, &mut io::stdin().lock(), &mut io::stdout())
            .map_err(|error| ClientError::refused(format!("the MCP server cannot go on: {error}")))
    }
}
