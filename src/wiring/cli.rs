//! The commands of features, and their tools for `djdns mcp`.

use std::{
    any::Any,
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

use djdns_page::name::Name;

use crate::{
    api::problem::{InternalProblem, Problem},
    cli::{
        context::{CommandContext, commands},
        hooks::CliHooks,
    },
    client::{Client, Result, status::UserStatus},
    daemon::{DaemonSlot, ports::Port53Conflicts},
    features::{agents, gateway, music, services, sites, system, updates},
    hooks::Features,
    mcp::tools::{Tool, ToolHooks},
    node::Node,
};

// The commands of the features, each with its group in `djdns --help`.
commands! {
    pub(crate) enum Command {
        System(system::cli::SystemCommand) in "This machine",
        Site(sites::cli::SiteCommand) in "Sites and services",
        #[command(visible_alias = "music")]
        Track(music::cli::TrackCommand) in "Music and agents",
        Share(services::cli::ShareCommand) in "Sites and services",
        Unshare(services::cli::UnshareCommand) in "Sites and services",
        Pipe(services::cli::pipe::PipeCommand) in "Sites and services",
        Forward(services::cli::forward::ForwardCommand) in "Sites and services",
        Gateway(gateway::cli::GatewayCommand) in "Sites and services",
        Agent(agents::cli::AgentCommand) in "Music and agents",
        #[command(hide = true)]
        Confine(agents::cli::confine::ConfineCommand),
    }
}

// The subcommands that features add to `djdns name`.
commands! {
    pub(crate) enum NameCommand {
        Secret(updates::cli::CreateSecretCommand),
        Secrets(updates::cli::ListSecretsCommand),
        Revoke(updates::cli::RevokeSecretCommand),
    }
}

impl CliHooks for Features {
    type Command = Command;
    type NameCommand = NameCommand;

    fn needs_root(command: &Command) -> bool {
        matches!(command, Command::System(_))
    }

    fn is_run_by_programs(command: &Command) -> bool {
        matches!(command, Command::Confine(_) | Command::Pipe(_))
    }

    fn run_service(dir: &Path, serve: impl FnOnce() -> Result<()> + Send + 'static) -> Result<()> {
        system::cli::runner::run_daemon(dir, serve)
    }

    fn service_dir() -> Option<PathBuf> {
        std::env::var_os(system::daemon::SERVICE_DIR_VARIABLE).map(PathBuf::from)
    }

    fn add_service_addresses(dns: &mut Vec<SocketAddr>, port_53: &Port53Conflicts) {
        system::cli::runner::add_port_53(dns, port_53);
    }

    fn serve_for_service(
        node: &Arc<Node>,
        daemon: DaemonSlot,
        dns: &[SocketAddr],
        dir: PathBuf,
    ) -> io::Result<Box<dyn Any>> {
        let file = dir.join(system::daemon::SUFFIX_LIST_FILE);
        Ok(Box::new(system::daemon::SuffixListPublisher::start(node.clone(), daemon, dns, file)?))
    }

    fn status_rows(status: &UserStatus) -> Vec<(&'static str, String)> {
        gateway::text::status_rows(status.web, status.https.as_ref())
    }

    fn on_problems_shown(client: &mut Client, problems: &[Problem]) {
        let is_closing = |problem: &Problem| {
            matches!(problem.as_internal(), Some(InternalProblem::AgentsClosed { .. }))
        };
        if problems.iter().any(is_closing) {
            // After a failure, as on a full disk, the next `status` says it again.
            let _ = client.mark_agent_closings_reported();
        }
    }

    fn web_url(client: &mut Client, name: &Name) -> Result<String> {
        client.web_url(name)
    }

    fn https_url(client: &mut Client, name: &Name) -> Result<Option<String>> {
        client.https_url(name)
    }
}

impl ToolHooks for Features {
    const TOOLS: &[&[Tool]] = &[agents::mcp::TOOLS];
}

impl music::cli::PlayerHooks for Features {
    fn public_server(client: &mut Client) -> Result<Option<String>> {
        let scope = client.gateway_scope()?;
        Ok(scope.map(|scope| format!("https://{}", scope.domain.to_host())))
    }
}
