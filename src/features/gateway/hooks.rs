//! The parts of the gateway in the layers of the core.

use std::{
    any::Any,
    net::{SocketAddr, TcpListener},
    sync::Arc,
};

use anyhow::Context as _;
use djdns_api::{
    carry_over::{PageBoundItem, PageReplacement},
    features::gateway::HttpsReport,
    problem::Problem,
    report::PageSummary,
    trace::WebTarget,
};
use djdns_base::features::Feature;
use djdns_beacon::web_address::WebAddress;
use djdns_cli::{
    context::commands,
    hooks::{CliFeature, CommandSet},
};
use djdns_client::{
    Client, ClientError,
    hooks::{ClientFeature, ClubUrlFn},
    status::UserStatus,
};
use djdns_config::{Config, gateway::public::start_page_url, web};
use djdns_console::{
    Console, FeatureView, OwnKey,
    hooks::{ConsoleFeature, NameButtons},
    server::submission::{FormParseResult, FormSubmission},
};
use djdns_daemon::{
    ServeOptions,
    handle::{DaemonHandle, ListenerFeature},
    hooks::{DaemonFeature, DaemonParts, FeatureSockets, ListenerExtensions},
    ports::{FallbackPorts, ListenerTransport},
};
use djdns_dns::Access;
use djdns_handlers::{Api, grants::GrantSearch, hooks::HandlerFeature, registry::Handlers};
use djdns_music::cli::PlayerServer;
use djdns_node::{
    Node,
    hooks::{AccessFile, NodeFeature},
};
use djdns_os::runtime::Spawner;
use djdns_page::{Page, name::Name};
use djdns_peers::hooks::PeerFeature;
use djdns_services::client::forward::WebNames;
use djdns_sites::node::{PublicServer, set_site_settings};
use djdns_web::host;
use maud::Html;

use super::{cli, console, daemon, daemon::https::HttpsServer, dns, handlers, text};
use crate::{
    client::{gateway_address, passes::gateway_scope, web_links},
    node::{passes::list_pass_access, public_settings, set_public_settings},
};

/// The entry for the list of features.
pub const FEATURE: Feature = &[
    &(&Gateway as &dyn NodeFeature),
    &(&Gateway as &dyn PublicServer),
    &(&Gateway as &dyn PeerFeature),
    &(&Gateway as &dyn DaemonFeature),
    &(&Gateway as &dyn ListenerFeature),
    &(&Gateway as &dyn HandlerFeature),
    &(&Gateway as &dyn ClientFeature),
    &(&Gateway as &dyn WebNames),
    &(&Gateway as &dyn PlayerServer),
    &(&Gateway as &dyn ConsoleFeature),
    &(&Gateway as &dyn CliFeature),
];

struct Gateway;

impl NodeFeature for Gateway {
    fn apply_settings(&self, node: &Node, config: &Config) -> Option<&'static str> {
        let has_changed = set_public_settings(node, config.features.public.as_ref());
        // With these settings, the sites of the gateway's new pages are fetched.
        set_site_settings(node, config.features.sites);
        has_changed.then_some("gateway")
    }

    fn list_access_files(&self, node: &Node) -> Vec<AccessFile> {
        vec![list_pass_access(node)]
    }
}

impl PublicServer for Gateway {
    fn serves_publicly(&self, node: &Node, page: &Page) -> bool {
        crate::node::serves_publicly(node, page)
    }
}

impl PeerFeature for Gateway {
    fn web_address(&self, node: &Node) -> Option<WebAddress> {
        format!("https://{}", public_settings(node)?.domain.to_host()).parse().ok()
    }
}

struct GatewaySockets {
    /// For `NAME.localhost`.
    web: Vec<TcpListener>,
    public: Option<daemon::public::PublicBindResult>,
}

impl DaemonFeature for Gateway {
    fn bind_sockets(
        &self,
        options: &ServeOptions,
        ports: &mut FallbackPorts,
        access: &Access,
        problems: &mut Vec<Problem>,
    ) -> anyhow::Result<Option<Box<dyn FeatureSockets>>> {
        let settings = &options.config.features;
        let configured = options.web.or(settings.web);
        let mut addresses = web::listen_addresses(configured, options.http);
        if configured.is_none() {
            addresses = ports
                .choose_addresses(web::SETTING_NAME, ListenerTransport::Tcp, &addresses)
                .unwrap_or(addresses);
        }
        let web = daemon::bind_listeners(&addresses, access, problems)?;
        let public = settings
            .public
            .as_ref()
            .map(|public| daemon::public::bind_listener(public, access))
            .transpose()?;
        Ok(Some(Box::new(GatewaySockets { web, public })))
    }

    fn extend_listeners(
        &self,
        _: &Spawner,
        _: &Arc<Node>,
        extensions: &mut ListenerExtensions,
    ) -> anyhow::Result<()> {
        extensions.answer_override = Some(dns::gateway_answer);
        Ok(())
    }

    fn startup_message_line(&self, daemon: &DaemonHandle) -> Option<String> {
        let port = daemon.web_address()?.port();
        Some(format!("open: {}", host::introduction_url(port)))
    }
}

impl ListenerFeature for Gateway {
    fn listener_problems(&self, daemon: &DaemonHandle) -> Vec<Problem> {
        daemon::https::find_https_server(daemon)
            .iter()
            .flat_map(|https| https.problems())
            .map(Problem::from)
            .collect()
    }

    fn serves_https(&self, daemon: &DaemonHandle) -> bool {
        daemon::https::find_https_server(daemon).is_some_and(HttpsServer::is_serving)
    }
}

impl FeatureSockets for GatewaySockets {
    fn web_addresses(&self) -> Vec<SocketAddr> {
        self.web.iter().flat_map(TcpListener::local_addr).collect()
    }

    fn serve(self: Box<Self>, parts: &DaemonParts<'_>) -> anyhow::Result<Box<dyn Any>> {
        let DaemonParts { runtime, node, daemon, config, .. } = *parts;
        let (gateway, web) = daemon::start_gateway(node, daemon, self.web, config.access.clone())
            .context("serving sites")?;
        let public = self.public.map(|socket| {
            daemon::public::start_listener(node, daemon, &gateway, socket, config.access.clone())
        });
        let public = public.transpose().context("serving the public gateway")?;
        let _ = daemon.extensions.cell::<HttpsServer>().set(HttpsServer::start(node, gateway));
        runtime.spawn(daemon::https::wait_for_address(node.clone(), daemon.clone()));
        Ok(Box::new((web, public)))
    }
}

impl HandlerFeature for Gateway {
    fn register_handlers(&self, handlers: &mut Handlers) {
        handlers::register(handlers);
    }

    fn problems(&self, api: Api<'_>) -> Vec<Problem> {
        Vec::from_iter(handlers::public::collect_problems(api))
    }

    fn node_key_problems(&self, api: Api<'_>) -> Vec<Problem> {
        Vec::from_iter(handlers::grants::changed_node_key_problem(api))
    }

    fn browser_destination(&self, api: Api<'_>, name: &Name) -> Option<WebTarget> {
        handlers::look_up_site_or_service(api, name)
    }

    fn add_local_grants(&self, api: Api<'_>, search: &mut GrantSearch<'_>) {
        handlers::grants::collect_local_grants(api, search);
    }

    fn list_bindings(&self, api: Api<'_>, pages: &PageReplacement) -> Vec<PageBoundItem> {
        let is_named = pages.is_renaming()
            && public_settings(api.node)
                .is_some_and(|settings| settings.pages.contains(&pages.old.name));
        Vec::from_iter(is_named.then_some(PageBoundItem::GatewaySetting))
    }
}

impl ClientFeature for Gateway {
    fn club_links(&self, client: &mut Client) -> Result<Option<ClubUrlFn>, ClientError> {
        let Some(scope) = gateway_scope(client)? else { return Ok(None) };
        Ok(Some(Box::new(move |club| {
            scope.pages.contains(club).then(|| start_page_url(&scope.domain))
        })))
    }

    fn has_https(&self, client: &mut Client) -> Result<bool, ClientError> {
        crate::client::has_https(client)
    }

    fn web_address(&self, client: &mut Client) -> Result<Option<SocketAddr>, ClientError> {
        gateway_address(client)
    }

    fn https_report(&self, client: &mut Client) -> Result<Option<HttpsReport>, ClientError> {
        crate::client::https_report(client)
    }
}

impl WebNames for Gateway {
    fn is_service(&self, client: &mut Client, name: &Name) -> Result<bool, ClientError> {
        Ok(web_links(client)?.iter().any(|link| link.is_service && link.name == *name))
    }

    fn is_web_host(&self, client: &mut Client, host: &str) -> Result<bool, ClientError> {
        Ok(web_links(client)?.iter().any(|link| link.name.to_host() == host))
    }
}

impl PlayerServer for Gateway {
    fn public_server(&self, client: &mut Client) -> Result<Option<String>, ClientError> {
        let scope = gateway_scope(client)?;
        Ok(scope.map(|scope| format!("https://{}", scope.domain.to_host())))
    }
}

impl ConsoleFeature for Gateway {
    fn view(&self) -> Option<&'static FeatureView> {
        Some(&console::passes::VIEW)
    }

    fn name_buttons(&self, console: &mut Console<'_>) -> Option<Box<dyn NameButtons>> {
        Some(Box::new(console::OpenSiteButtons::new(console)))
    }

    fn home_sections(
        &self,
        console: &mut Console<'_>,
        clubs: &[(&PageSummary, Vec<OwnKey>)],
    ) -> Option<(Html, Option<String>)> {
        Some(console::render_home_section(console, clubs))
    }

    fn club_buttons(&self, club: &PageSummary, seats: &[OwnKey]) -> Html {
        console::render_add_site_button(club, seats)
    }

    fn render_name_destination(&self, console: &mut Console<'_>, name: &Name) -> Option<Html> {
        let web = console.load_or_default(|client| client.find_web_target(name))?;
        Some(console::render_web_status_card(console, name, &web))
    }

    fn parse_form(&self, form: &mut FormSubmission<'_>) -> FormParseResult {
        console::server::parse_pass_form(form)
    }
}

commands! {
    enum Command {
        Gateway(cli::GatewayCommand) in "Sites and services",
    }
}

impl CliFeature for Gateway {
    fn commands(&self) -> Option<CommandSet> {
        Some(CommandSet::of::<Command>())
    }

    fn status_rows(&self, status: &UserStatus) -> Vec<(&'static str, String)> {
        text::status_rows(status.web, status.https.as_ref())
    }

    fn web_url(&self, client: &mut Client, name: &Name) -> Result<Option<String>, ClientError> {
        crate::client::web_url(client, name).map(Some)
    }
}
