//! The parts of shared services in the layers of the core.

use std::sync::Arc;

use djdns_api::{
    carry_over::{PageBoundItem, PageReplacement},
    failure::Failure,
    grants::{AccessGrant, GrantHolder, GrantedRight},
    problem::{Problem, Remedy, RestoreStep, steps::RemedyStep},
};
use djdns_base::{features::Feature, id::Id, util::extensions::Extensions};
use djdns_cli::{
    context::commands,
    hooks::{CliFeature, CommandSet},
};
use djdns_client::{Client, ClientError, hooks::ClientFeature};
use djdns_console::{
    FeatureView,
    hooks::ConsoleFeature,
    server::submission::{FormParseResult, FormRefusal, FormSubmission},
};
use djdns_daemon::hooks::{DaemonFeature, DaemonParts};
use djdns_governance::Governance;
use djdns_handlers::{Api, grants::GrantSearch, hooks::HandlerFeature, registry::Handlers};
use djdns_network::{Network, hooks::NetworkFeature};
use djdns_node::{
    Node,
    hooks::{AccessFile, NodeFeature},
    state::NodeState,
};
use djdns_page::name::Name;
use djdns_peers::hooks::PeerFeature;
use djdns_store::{Store, migrate::MigrationStep};

use super::{
    cli, console, handlers, network, node::SharedServices, peers::LocalServiceHost, store,
};
use crate::{
    client::revoke_gateway,
    node::{shared_services, unconfirmed::list_share_access},
};

/// The entry for the list of features.
pub const FEATURE: Feature = &[
    &(&Services as &dyn NodeFeature),
    &(&Services as &dyn PeerFeature),
    &(&Services as &dyn DaemonFeature),
    &(&Services as &dyn HandlerFeature),
    &(&Services as &dyn ClientFeature),
    &(&Services as &dyn ConsoleFeature),
    &(&Services as &dyn CliFeature),
    &(&network::ServiceProtocol as &dyn NetworkFeature),
];

struct Services;

impl NodeFeature for Services {
    fn migration_steps(&self) -> &'static [MigrationStep] {
        &[store::migration::ENCODE_PLAIN_SHARES]
    }

    fn open_state(&self, store: &Store, state: &Extensions) {
        state.cell().get_or_init(|| SharedServices::load(store));
    }

    fn on_page_stored(&self, node: &Node, state: &NodeState, id: &Id, page: Option<&Governance>) {
        let services = shared_services(node);
        if let Some(page) = page {
            services.follow_names(node, state.page(id), page);
        }
        services.on_page_changed(id, page);
        services.refresh_successors(node, &|other| {
            if other == id { page } else { state.page(other) }.cloned()
        });
        if let Some(successor) = node.direct_migration_target(id) {
            services.on_predecessor_changed(successor, page);
        }
    }

    fn list_access_files(&self, node: &Node) -> Vec<AccessFile> {
        vec![list_share_access(node)]
    }

    fn on_unconfirmed_changed(&self, node: &Node) {
        shared_services(node).refresh_unconfirmed(node);
    }
}

impl PeerFeature for Services {
    fn accept_streams(&self, node: &Arc<Node>, network: &Network) {
        network::set_service_host(network, Arc::new(LocalServiceHost::new(node)));
    }
}

impl DaemonFeature for Services {
    fn start_tasks(&self, parts: &DaemonParts<'_>) {
        handlers::trials::start_trial_task(parts.runtime, parts.node, parts.daemon);
    }
}

impl HandlerFeature for Services {
    fn register_handlers(&self, handlers: &mut Handlers) {
        handlers::register(handlers);
    }

    fn problems(&self, api: Api<'_>) -> Vec<Problem> {
        let mut problems = Vec::from_iter(handlers::collect_problems(api));
        problems.extend(handlers::ended_share_problems(api));
        problems.extend(handlers::grants::refused_gateway_problems(api));
        problems
    }

    fn restore_steps(&self, api: Api<'_>) -> Vec<(RestoreStep, Remedy)> {
        handlers::restore_steps(api).collect()
    }

    fn add_recorded_grants(&self, _: Api<'_>, search: &mut GrantSearch<'_>) {
        handlers::grants::collect_page_grants(search);
    }

    fn add_local_grants(&self, api: Api<'_>, search: &mut GrantSearch<'_>) {
        handlers::grants::collect_local_grants(api, search);
    }

    fn list_bindings(&self, api: Api<'_>, pages: &PageReplacement) -> Vec<PageBoundItem> {
        shared_services(api.node).bindings(&pages.old.id)
    }

    fn carry_over(&self, api: Api<'_>, pages: &PageReplacement) -> Result<(), Failure> {
        shared_services(api.node).move_to_successor(api.node, pages)
    }
}

impl ClientFeature for Services {
    fn revoke_local_grant(
        &self,
        client: &mut Client,
        grant: &AccessGrant,
    ) -> Result<bool, ClientError> {
        let (GrantedRight::Gateway { service, .. }, GrantHolder::Node(node)) =
            (&grant.right, grant.holder)
        else {
            return Ok(false);
        };
        revoke_gateway(client, service, &node)?;
        Ok(true)
    }
}

impl ConsoleFeature for Services {
    fn parse_form(&self, form: &mut FormSubmission<'_>) -> FormParseResult {
        console::server::parse_form(form)
    }

    fn view(&self) -> Option<&'static FeatureView> {
        Some(&console::VIEW)
    }

    fn take_step(
        &self,
        client: &mut Client,
        form: &mut FormSubmission<'_>,
        step: &RemedyStep,
    ) -> Option<Result<String, FormRefusal>> {
        console::server::take_step(client, form, step)
    }

    fn stop_sharing(&self, client: &mut Client, name: &Name) -> bool {
        console::server::stop_sharing(client, name)
    }
}

commands! {
    enum Command {
        Share(cli::ShareCommand) in "Sites and services",
        Unshare(cli::UnshareCommand) in "Sites and services",
        Pipe(cli::pipe::PipeCommand) in "Sites and services",
        Forward(cli::forward::ForwardCommand) in "Sites and services",
    }
}

impl CliFeature for Services {
    fn commands(&self) -> Option<CommandSet> {
        Some(CommandSet::of::<Command>())
    }

    fn forbids_side_jobs(&self, command: &str) -> bool {
        command == "pipe"
    }
}
