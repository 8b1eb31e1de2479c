//! The parts of the machine's set-up in the layers of the core.

use std::{
    any::Any,
    env, io,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

use djdns_api::{problem::Problem, uninstall::InstalledItemKind};
use djdns_base::features::Feature;
use djdns_cli::{
    context::commands,
    hooks::{CliFeature, CommandSet, SystemService},
};
use djdns_client::{
    Client, ClientError,
    hooks::{ClientFeature, SystemInstalledItem},
    options::SystemOptions,
};
use djdns_console::{MachineDnsSetup, hooks::ConsoleFeature};
use djdns_daemon::{DaemonSlot, ports::Port53Conflicts};
use djdns_node::Node;
use djdns_page::name::Name;

use super::{api::SystemState, cli, client, console, daemon};
use crate::client::{system_status, system_uninstall};

/// The entry for the list of features.
pub const FEATURE: Feature = &[
    &(&System as &dyn ClientFeature),
    &(&System as &dyn ConsoleFeature),
    &(&System as &dyn SystemService),
    &(&System as &dyn CliFeature),
];

struct System;

impl ClientFeature for System {
    fn check_may_serve(&self, data_dir: &Path) -> Result<(), ClientError> {
        client::check_no_service_for_data_dir(data_dir)
    }

    fn restart_service(&self, client: &mut Client, program: &Path) -> Result<bool, ClientError> {
        client::restart_service(client, program)
    }

    fn is_nameserver(&self, data_dir: &Path) -> bool {
        client::problem::is_set_up(data_dir)
    }

    fn find_resolver_problem(
        &self,
        data_dir: &Path,
        name: &Name,
        is_page: bool,
    ) -> Option<Problem> {
        client::problem::diagnose_name(data_dir, name, is_page)
    }

    fn machine_problems(&self, data_dir: &Path) -> Option<Problem> {
        client::problem::find_worst_problem(data_dir)
    }

    fn system_items(
        &self,
        client: &Client,
        options: &SystemOptions,
    ) -> Result<Vec<SystemInstalledItem>, ClientError> {
        let status = system_status(client, options)?;

        let mut items = Vec::new();
        if status.state != SystemState::Off || status.service.is_some() {
            let data_dir = status.service.map(|service| service.data_dir);
            items.push(SystemInstalledItem {
                kind: InstalledItemKind::Nameserver,
                data_dir,
                dns: status.addresses,
            });
        }
        if let Some(https) = status.https {
            let data_dir = Some(https.data_dir);
            items.push(SystemInstalledItem {
                kind: InstalledItemKind::HttpsRoot,
                data_dir,
                dns: Vec::new(),
            });
        }
        Ok(items)
    }

    fn remove_system_items(
        &self,
        client: &Client,
        options: &SystemOptions,
    ) -> Result<(), ClientError> {
        system_uninstall(client, options).map(drop)
    }
}

impl ConsoleFeature for System {
    fn machine_dns_setup(&self, client: &mut Client) -> Option<MachineDnsSetup> {
        console::inspect_machine(client)
    }
}

impl SystemService for System {
    fn dir_from_environment(&self) -> Option<PathBuf> {
        env::var_os(daemon::SERVICE_DIR_VARIABLE).map(PathBuf::from)
    }

    fn run(
        &self,
        dir: &Path,
        serve: Box<dyn FnOnce() -> Result<(), ClientError> + Send>,
    ) -> Result<(), ClientError> {
        cli::runner::run_daemon(dir, serve)
    }

    fn add_addresses(&self, dns: &mut Vec<SocketAddr>, port_53: &Port53Conflicts) {
        cli::runner::add_port_53(dns, port_53);
    }

    fn start(
        &self,
        node: &Arc<Node>,
        daemon: DaemonSlot,
        dns: &[SocketAddr],
        dir: &Path,
    ) -> io::Result<Box<dyn Any>> {
        let file = dir.join(daemon::SUFFIX_LIST_FILE);
        Ok(Box::new(daemon::SuffixListPublisher::start(node.clone(), daemon, dns, file)?))
    }
}

commands! {
    enum Command {
        System(cli::SystemCommand) in "This machine",
    }
}

impl CliFeature for System {
    fn commands(&self) -> Option<CommandSet> {
        Some(CommandSet::of::<Command>())
    }

    fn https_url(&self, client: &mut Client, name: &Name) -> Result<Option<String>, ClientError> {
        client::https::https_url(client, name)
    }

    fn forbids_side_jobs(&self, command: &str) -> bool {
        command == "system"
    }
}
