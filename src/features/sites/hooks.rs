//! The parts of sites in the layers of the core.

use std::{path::Path, sync::Arc};

use djdns_api::{
    carry_over::{PageBoundItem, PageReplacement},
    change::{ChangeDetails, EntryChange},
    failure::Failure,
    problem::Problem,
    proposal::Proposal,
    sentence::ChangeReview,
    timeline::ProposedEntry,
};
use djdns_base::{features::Feature, id::Id, key::PublicKey};
use djdns_cli::{
    context::commands,
    hooks::{CliFeature, CommandSet},
};
use djdns_client::hooks::ClientFeature;
use djdns_config::Config;
use djdns_console::{
    Console, FeatureView,
    hooks::{ConsoleFeature, DownloadHandler},
    server::submission::{FormParseResult, FormSubmission},
};
use djdns_content::budget::StoredItem;
use djdns_daemon::hooks::{DaemonFeature, DaemonParts};
use djdns_governance::Governance;
use djdns_handlers::{
    Api,
    hooks::{EarlierChange, HandlerFeature},
    registry::Handlers,
};
use djdns_node::{Node, hooks::NodeFeature, state::NodeState};
use djdns_page::name::Name;
use djdns_peers::hooks::PeerFeature;
use maud::Html;

use super::{
    cli, console,
    daemon::{SiteManager, hosting},
    handlers, store,
};
use crate::node::{
    has_own_sites, listed_sites, mark_page_sites_changed, may_send_site_part,
    move_sites_to_successor, read_site_part, set_site_settings, site_store,
};

/// The entry for the list of features.
pub const FEATURE: Feature = &[
    &(&Sites as &dyn NodeFeature),
    &(&Sites as &dyn PeerFeature),
    &(&Sites as &dyn DaemonFeature),
    &(&Sites as &dyn HandlerFeature),
    &(&Sites as &dyn ClientFeature),
    &(&Sites as &dyn ConsoleFeature),
    &(&Sites as &dyn CliFeature),
];

struct Sites;

impl NodeFeature for Sites {
    fn apply_settings(&self, node: &Node, config: &Config) -> Option<&'static str> {
        set_site_settings(node, config.features.sites).then_some("the limits of sites")
    }

    fn on_page_stored(&self, node: &Node, _: &NodeState, id: &Id, _: Option<&Governance>) {
        mark_page_sites_changed(node, *id);
    }

    fn on_page_retention_changed(&self, node: &Node, id: Id) {
        mark_page_sites_changed(node, id);
    }

    fn stored_bytes(&self, node: &Node) -> u64 {
        site_store(node).total_disk_bytes()
    }

    fn stored_items(&self, node: &Node) -> Vec<StoredItem> {
        site_store(node).items()
    }

    fn evict_item(&self, node: &Node, id: &Id) {
        site_store(node).evict(id);
    }
}

impl PeerFeature for Sites {
    fn pages_listing_content(&self, node: &Node, content: &Id) -> Vec<Id> {
        let sites = listed_sites(node);
        sites.iter().filter(|site| site.record.root == *content).map(|site| site.page).collect()
    }

    fn piece_size(&self, node: &Node, peer: &PublicKey, root: &Id) -> Option<u32> {
        let part = site_store(node).find(root)?;
        may_send_site_part(node, peer, root).then_some(part.size)
    }

    fn read_piece(&self, node: &Node, root: &Id) -> Option<Vec<u8>> {
        read_site_part(node, &site_store(node).find(root)?)
    }
}

impl DaemonFeature for Sites {
    fn start(&self, parts: &DaemonParts<'_>) {
        let manager: Arc<SiteManager> = SiteManager::start(parts.runtime, parts.node, parts.peers);
        let _ = parts.daemon.extensions.cell().set(manager);
    }
}

impl HandlerFeature for Sites {
    fn register_handlers(&self, handlers: &mut Handlers) {
        handlers::register(handlers);
    }

    fn problems(&self, api: Api<'_>) -> Vec<Problem> {
        let manager = api.daemon.and_then(crate::daemon::find_site_manager);
        manager.into_iter().flat_map(|manager| hosting::collect_problems(manager)).collect()
    }

    fn list_bindings(&self, api: Api<'_>, pages: &PageReplacement) -> Vec<PageBoundItem> {
        Vec::from_iter(has_own_sites(api.node, &pages.old.id).then_some(PageBoundItem::Sites))
    }

    fn carry_over(&self, api: Api<'_>, pages: &PageReplacement) -> Result<(), Failure> {
        move_sites_to_successor(api.node, &pages.old.id, pages.new.id)
    }

    fn preview_url(&self, api: Api<'_>, entry: &EntryChange) -> Option<String> {
        handlers::entry_preview_url(api, entry)
    }

    fn add_change_details(&self, api: Api<'_>, page: &Governance, changes: &mut [ChangeDetails]) {
        handlers::add_site_diffs(api, page, changes);
    }

    fn add_proposal_details(&self, api: Api<'_>, proposals: &mut [(&Governance, &mut Proposal)]) {
        let proposals = proposals.iter_mut().map(|(page, proposal)| (*page, &mut **proposal));
        handlers::add_changed_files(api, proposals.collect());
    }

    fn find_reverted_files(
        &self,
        api: Api<'_>,
        changes: &[EarlierChange],
        entry: &ProposedEntry,
    ) -> Vec<(usize, Vec<String>)> {
        handlers::undone_files::find_reverted_files(api, changes, entry)
    }
}

impl ClientFeature for Sites {
    fn backup_paths(&self, data_dir: &Path) -> Vec<String> {
        store::backup_paths(data_dir)
    }
}

impl ConsoleFeature for Sites {
    fn view(&self) -> Option<&'static FeatureView> {
        Some(&console::VIEW)
    }

    fn render_name_remarks(&self, console: &mut Console<'_>, name: &Name) -> Html {
        console::render_old_versions_notice(console, name)
    }

    fn render_proposal_extras(&self, review: &ChangeReview, _: Option<&str>) -> Html {
        console::render_proposed_sites(review)
    }

    fn find_download(&self, path: &str) -> Option<DownloadHandler> {
        (path == console::DOWNLOAD_PATH).then_some(console::server::serve_zip_download)
    }

    fn parse_form(&self, form: &mut FormSubmission<'_>) -> FormParseResult {
        console::server::parse_form(form)
    }
}

commands! {
    enum Command {
        Site(cli::SiteCommand) in "Sites and services",
    }
}

impl CliFeature for Sites {
    fn commands(&self) -> Option<CommandSet> {
        Some(CommandSet::of::<Command>())
    }
}
