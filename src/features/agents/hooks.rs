//! The parts of agents in the layers of the core.

use std::sync::Arc;

use djdns_api::{
    carry_over::{PageBoundItem, PageReplacement},
    failure::Failure,
    grants::{AccessGrant, GrantHolder, GrantedRight},
    problem::{InternalProblem, Problem},
};
use djdns_base::{features::Feature, key::PublicKey};
use djdns_cli::{
    context::commands,
    hooks::{CliFeature, CommandSet},
};
use djdns_client::{Client, ClientError, hooks::ClientFeature};
use djdns_console::{Console, hooks::ConsoleFeature};
use djdns_daemon::hooks::{DaemonFeature, DaemonParts};
use djdns_handlers::{Api, grants::GrantSearch, hooks::HandlerFeature, registry::Handlers};
use djdns_mcp::tools::{Tool, ToolFeature};
use djdns_network::Peer;
use djdns_node::{
    Node,
    hooks::{AccessFile, NodeFeature},
};
use djdns_peers::{PeersContext, hooks::PeerFeature};
use djdns_store::migrate::MigrationStep;
use maud::Html;

use super::{cli, daemon, handlers, mcp, store};
use crate::{
    client::permissions::{mark_agent_closings_reported, remove_allowed_sender},
    node::{
        agent_bindings, agent_state, move_agents_to_successor, serve_agents,
        unconfirmed::list_agent_access,
    },
    peers::{flush_mail_on_connect, run_mail_exchange},
};

/// The entry for the list of features.
pub const FEATURE: Feature = &[
    &(&Agents as &dyn NodeFeature),
    &(&Agents as &dyn PeerFeature),
    &(&Agents as &dyn DaemonFeature),
    &(&Agents as &dyn HandlerFeature),
    &(&Agents as &dyn ClientFeature),
    &(&Agents as &dyn ToolFeature),
    &(&Agents as &dyn ConsoleFeature),
    &(&Agents as &dyn CliFeature),
];

struct Agents;

impl NodeFeature for Agents {
    fn migration_steps(&self) -> &'static [MigrationStep] {
        &store::migration::STEPS
    }

    fn list_access_files(&self, node: &Node) -> Vec<AccessFile> {
        vec![list_agent_access(node)]
    }

    fn on_beacon_changed(&self, node: &Node) {
        // The cards of agents name the beacon.
        agent_state(node).mail.notify_one();
    }

    fn on_clock_jumped(&self, node: &Node) {
        agent_state(node).wake_workers();
    }
}

impl PeerFeature for Agents {
    fn answer_peer_request(&self, node: &Node, peer: &Peer, request: &[u8]) -> Option<Vec<u8>> {
        serve_agents(node, peer.key, peer.address.ip(), request)
    }

    fn start_peer_tasks(&self, peers: &Arc<PeersContext>) {
        peers.runtime.spawn(run_mail_exchange(peers.clone()));
    }

    fn on_peer_connected(&self, peers: &PeersContext, peer: &PublicKey) {
        flush_mail_on_connect(peers, peer);
    }
}

impl DaemonFeature for Agents {
    fn start_tasks(&self, parts: &DaemonParts<'_>) {
        let launcher =
            daemon::launch::TaskLauncher { config: parts.config.clone(), dns: parts.dns.to_vec() };
        parts.runtime.spawn(daemon::run_task_loop(
            parts.node.clone(),
            parts.peers.clone(),
            launcher,
        ));
    }
}

impl HandlerFeature for Agents {
    fn register_handlers(&self, handlers: &mut Handlers) {
        handlers::register(handlers);
    }

    fn setting_problems(&self, api: Api<'_>) -> Vec<Problem> {
        handlers::policy::collect_problems(api.node)
    }

    fn node_key_problems(&self, api: Api<'_>) -> Vec<Problem> {
        Vec::from_iter(handlers::grants::restored_agents_problem(api))
    }

    fn add_recorded_grants(&self, api: Api<'_>, search: &mut GrantSearch<'_>) {
        handlers::grants::collect_page_grants(api, search);
    }

    fn add_local_grants(&self, api: Api<'_>, search: &mut GrantSearch<'_>) {
        handlers::grants::collect_local_grants(api, search);
    }

    fn list_bindings(&self, api: Api<'_>, pages: &PageReplacement) -> Vec<PageBoundItem> {
        Vec::from_iter(agent_bindings(api.node, &pages.old.id))
    }

    fn carry_over(&self, api: Api<'_>, pages: &PageReplacement) -> Result<(), Failure> {
        move_agents_to_successor(api.node, &pages.old.id, pages.new.id)
    }
}

impl ClientFeature for Agents {
    fn revoke_local_grant(
        &self,
        client: &mut Client,
        grant: &AccessGrant,
    ) -> Result<bool, ClientError> {
        let (GrantedRight::AgentTasks { agent }, GrantHolder::Key(key)) =
            (&grant.right, grant.holder)
        else {
            return Ok(false);
        };
        remove_allowed_sender(client, agent, &key)?;
        Ok(true)
    }
}

impl ConsoleFeature for Agents {
    fn render_home_notices(&self, console: &mut Console<'_>) -> Html {
        crate::console::render_message_notices(console)
    }
}

impl ToolFeature for Agents {
    fn tools(&self) -> &'static [Tool] {
        mcp::TOOLS
    }
}

commands! {
    enum Command {
        Agent(cli::AgentCommand) in "Music and agents",
        #[command(hide = true)]
        Confine(cli::confine::ConfineCommand),
    }
}

impl CliFeature for Agents {
    fn commands(&self) -> Option<CommandSet> {
        Some(CommandSet::of::<Command>())
    }

    fn forbids_side_jobs(&self, command: &str) -> bool {
        command == "confine"
    }

    fn on_problems_shown(&self, client: &mut Client, problems: &[Problem]) {
        let is_closing = |problem: &Problem| {
            matches!(
                problem.as_internal(),
                Some(
                    InternalProblem::AgentsClosed { .. } | InternalProblem::AgentsRestricted { .. }
                )
            )
        };
        if problems.iter().any(is_closing) {
            // After a failure, as on a full disk, the next `status` says it again.
            let _ = mark_agent_closings_reported(client);
        }
    }
}
