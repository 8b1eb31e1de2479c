//! The parts of music in the layers of the core.

use std::{any::Any, sync::Arc};

use anyhow::Context as _;
use djdns_api::{
    carry_over::{PageBoundItem, PageReplacement},
    change::{EntryChange, OperationsSummary},
    failure::Failure,
    problem::{BindFailure, Problem},
    report::running::ContentStats,
    sentence::ChangeReview,
    space::ReplicationWarning,
};
use djdns_base::{features::Feature, id::Id};
use djdns_cli::{
    context::commands,
    hooks::{CliFeature, CommandSet},
};
use djdns_client::{
    Client,
    hooks::{ClientFeature, RepeatedEdits},
    propose::plan::EditPlan,
};
use djdns_console::{
    Console, FeatureView,
    hooks::ConsoleFeature,
    server::submission::{FormParseResult, FormSubmission},
};
use djdns_content::claims::StorageOffer;
use djdns_daemon::{
    ServeOptions,
    hooks::{DaemonFeature, DaemonParts, FeatureSockets},
    ports::FallbackPorts,
};
use djdns_dns::Access;
use djdns_governance::Governance;
use djdns_handlers::{Api, grants::GrantSearch, hooks::HandlerFeature, registry::Handlers};
use djdns_http::Http;
use djdns_node::{
    Node,
    hooks::{AccessFile, NodeFeature},
    state::NodeState,
};
use djdns_page::{Page, delta::EntryDelta, name::Owner};
use djdns_peers::{PeersContext, hooks::PeerFeature};
use djdns_store::migrate::MigrationStep;
use maud::Html;

use super::{cli, console, daemon, handlers, node::copies};
use crate::{
    console::player::content_server_url,
    node::{
        copies::{configured_keep_policy, music_copy_notes, replication_offer, replication_state},
        list_player_access, pages_listing_file,
    },
    peers::run_music_replication,
};

/// The entry for the list of features.
pub const FEATURE: Feature = &[
    &(&Music as &dyn NodeFeature),
    &(&Music as &dyn PeerFeature),
    &(&Music as &dyn DaemonFeature),
    &(&Music as &dyn HandlerFeature),
    &(&Music as &dyn ClientFeature),
    &(&Music as &dyn ConsoleFeature),
    &(&Music as &dyn CliFeature),
];

struct Music;

impl NodeFeature for Music {
    fn migration_steps(&self) -> &'static [MigrationStep] {
        &[copies::migration::RECORD_HOST_DEFAULT]
    }

    fn on_page_stored(&self, node: &Node, _: &NodeState, _: &Id, _: Option<&Governance>) {
        replication_state(node).page_changed.notify_one();
    }

    fn on_page_retention_changed(&self, node: &Node, _: Id) {
        replication_state(node).page_changed.notify_one();
    }

    fn list_access_files(&self, node: &Node) -> Vec<AccessFile> {
        vec![list_player_access(node)]
    }

    fn under_replicated_pages(&self, node: &Node) -> Vec<ReplicationWarning> {
        music_copy_notes(node)
    }
}

impl PeerFeature for Music {
    fn start_peer_tasks(&self, peers: &Arc<PeersContext>) {
        peers.runtime.spawn(run_music_replication(peers.clone()));
    }

    fn pages_listing_content(&self, node: &Node, content: &Id) -> Vec<Id> {
        let names = pages_listing_file(node, content);
        let pages = node.pages();
        let listing = pages.iter().map(Governance::page).filter(|page| names.contains(page.name()));
        listing.map(Page::id).collect()
    }

    fn content_offer(&self, node: &Node, page: &Id) -> Option<StorageOffer> {
        Some(replication_offer(node, page))
    }
}

/// The socket for players, if it is configured, or why the default address is not available.
struct PlayerSocket(Result<Option<Http>, BindFailure>);

impl DaemonFeature for Music {
    fn bind_sockets(
        &self,
        options: &ServeOptions,
        _: &mut FallbackPorts,
        access: &Access,
        problems: &mut Vec<Problem>,
    ) -> anyhow::Result<Option<Box<dyn FeatureSockets>>> {
        let socket = daemon::bind_player_socket(options.config.content.door(), access, problems);
        Ok(Some(Box::new(PlayerSocket(socket))))
    }
}

impl FeatureSockets for PlayerSocket {
    fn serve(self: Box<Self>, parts: &DaemonParts<'_>) -> anyhow::Result<Box<dyn Any>> {
        let DaemonParts { node, daemon, config, .. } = *parts;
        let http = self.0.unwrap_or_else(|failure| {
            let _ = daemon.extensions.cell().set(handlers::DefaultAddressBindError(failure));
            None
        });
        let http = http.map(|http| http.with_proxy_names(config.http_names.clone()));
        let server =
            http.map(|http| daemon::serve_players(node, daemon, http, config.access.clone()));
        Ok(Box::new(server.transpose().context("serving content")?))
    }
}

impl HandlerFeature for Music {
    fn register_handlers(&self, handlers: &mut Handlers) {
        handlers::register(handlers);
    }

    fn problems(&self, api: Api<'_>) -> Vec<Problem> {
        Vec::from_iter(handlers::collect_problems(api))
    }

    fn complete_stats(&self, node: &Node, stats: &mut ContentStats) {
        stats.tracks = handlers::track_count(node);
    }

    fn add_local_grants(&self, api: Api<'_>, search: &mut GrantSearch<'_>) {
        handlers::grants::collect_local_grants(api, search);
    }

    fn list_bindings(&self, api: Api<'_>, pages: &PageReplacement) -> Vec<PageBoundItem> {
        Vec::from_iter(
            configured_keep_policy(api.node, &pages.old.id).map(|_| PageBoundItem::MusicCopies),
        )
    }

    fn carry_over(&self, api: Api<'_>, pages: &PageReplacement) -> Result<(), Failure> {
        handlers::move_copies_to_successor(api, &pages.old.id, &pages.new.id)
    }

    fn summarize_batch(
        &self,
        page: &Governance,
        entries: &[&EntryChange],
        into: &mut OperationsSummary,
    ) {
        into.music = handlers::review::summarize_album_changes(page, entries);
    }
}

impl ClientFeature for Music {
    fn repeat_edits(
        &self,
        client: &mut Client,
        plan: &EditPlan,
        edits: &mut [(Owner, EntryDelta)],
    ) -> djdns_client::Result<RepeatedEdits> {
        crate::client::retry::repeat_album_edits(client, plan, edits)
    }
}

impl ConsoleFeature for Music {
    fn view(&self) -> Option<&'static FeatureView> {
        Some(&console::VIEW)
    }

    fn style(&self) -> &'static str {
        console::STYLE
    }

    fn script(&self) -> &'static str {
        console::SCRIPT
    }

    fn render_persistent_footer(&self) -> Html {
        console::player::render_player_bar()
    }

    fn render_proposal_extras(&self, review: &ChangeReview, media: Option<&str>) -> Html {
        console::render_proposed_albums(&review.albums, media)
    }

    fn media_server_url(&self, console: &mut Console<'_>) -> Option<String> {
        content_server_url(console)
    }

    fn parse_form(&self, form: &mut FormSubmission<'_>) -> FormParseResult {
        console::server::parse_form(form)
    }
}

commands! {
    enum Command {
        #[command(visible_alias = "music")]
        Track(cli::TrackCommand) in "Music and agents",
    }
}

impl CliFeature for Music {
    fn commands(&self) -> Option<CommandSet> {
        Some(CommandSet::of::<Command>())
    }
}
