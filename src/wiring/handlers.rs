//! The calls of features, and their parts of reports and reviews.

use djdns_governance::Governance;
use djdns_page::name::Name;

use crate::{
    api::{
        carry_over::{PageBoundItem, PageReplacement},
        change::{ChangeDetails, EntryChange, OperationsSummary},
        failure::Failure,
        problem::{Problem, Remedy, RestoreStep},
        proposal::Proposal,
        report::running::ContentStats,
        timeline::ProposedEntry,
        trace::WebTarget,
    },
    daemon::{
        handle::DaemonHandle,
        handlers::{
            Api,
            carry_over::CarryOverHooks,
            grants::{GrantHooks, GrantSearch},
            hooks::{EarlierChange, HandlerHooks, ReviewHooks},
            registry::Handlers,
        },
    },
    features::{agents, gateway, music, services, sites, updates},
    hooks::Features,
    node::Node,
};

impl HandlerHooks for Features {
    fn register_handlers(handlers: &mut Handlers) {
        agents::handlers::register(handlers);
        gateway::handlers::register(handlers);
        music::handlers::register(handlers);
        services::handlers::register(handlers);
        sites::handlers::register(handlers);
        updates::handlers::register(handlers);
    }

    fn problems(api: Api<'_>) -> Vec<Problem> {
        let mut problems = Vec::new();
        if let Some(sites) = api.daemon.and_then(DaemonHandle::sites) {
            problems.extend(sites::daemon::hosting::collect_problems(sites));
        }
        problems.extend(services::handlers::collect_problems(api));
        problems.extend(services::handlers::ended_share_problems(api));
        problems.extend(services::handlers::grants::refused_gateway_problems(api));
        problems.extend(gateway::handlers::public::collect_problems(api));
        problems.extend(music::handlers::collect_problems(api));
        problems.extend(api.node.task_failures());
        problems
    }

    fn setting_problems(api: Api<'_>) -> Vec<Problem> {
        agents::handlers::policy::collect_problems(api.node)
    }

    fn restore_steps(api: Api<'_>) -> Vec<(RestoreStep, Remedy)> {
        services::handlers::restore_steps(api).collect()
    }

    fn node_key_problems(api: Api<'_>) -> Vec<Problem> {
        let mut problems = Vec::from_iter(gateway::handlers::grants::changed_node_key_problem(api));
        problems.extend(agents::handlers::grants::restored_agents_problem(api));
        problems
    }

    fn browser_destination(api: Api<'_>, name: &Name) -> Option<WebTarget> {
        gateway::handlers::look_up_site_or_service(api, name)
    }

    fn complete_stats(node: &Node, stats: &mut ContentStats) {
        stats.tracks = music::handlers::track_count(node);
    }
}

impl GrantHooks for Features {
    fn add_recorded_grants(api: Api<'_>, search: &mut GrantSearch<'_>) {
        agents::handlers::grants::collect_page_grants(api, search);
        services::handlers::grants::collect_page_grants(search);
    }

    fn add_local_grants(api: Api<'_>, search: &mut GrantSearch<'_>) {
        updates::handlers::collect_grants(api, search);
        music::handlers::grants::collect_local_grants(api, search);
        agents::handlers::grants::collect_local_grants(api, search);
        services::handlers::grants::collect_local_grants(api, search);
        gateway::handlers::grants::collect_local_grants(api, search);
    }
}

impl CarryOverHooks for Features {
    fn list_bindings(api: Api<'_>, pages: &PageReplacement) -> Vec<PageBoundItem> {
        let node = api.node;
        let old = &pages.old;

        let mut found = node.shared_services().bindings(&old.id);
        found.extend(node.agent_bindings(&old.id));
        found.extend(node.has_own_sites(&old.id).then_some(PageBoundItem::Sites));
        found.extend(node.configured_keep_policy(&old.id).map(|_| PageBoundItem::MusicCopies));
        if pages.is_renaming()
            && node.public_settings().is_some_and(|settings| settings.pages.contains(&old.name))
        {
            found.push(PageBoundItem::GatewaySetting);
        }
        found
    }

    fn carry_over(api: Api<'_>, pages: &PageReplacement) -> Result<(), Failure> {
        let node = api.node;
        let PageReplacement { old, new } = pages;

        // One damaged file must not keep the other features open to the members who were left out.
        let results = [
            node.shared_services().move_to_successor(node, pages),
            node.move_agents_to_successor(&old.id, new.id),
            node.move_sites_to_successor(&old.id, new.id),
            music::handlers::move_copies_to_successor(api, &old.id, &new.id),
        ];
        results.into_iter().collect()
    }
}

impl ReviewHooks for Features {
    fn summarize_batch(page: &Governance, entries: &[&EntryChange], into: &mut OperationsSummary) {
        into.music = music::handlers::review::summarize_album_changes(page, entries);
    }

    fn preview_url(api: Api<'_>, entry: &EntryChange) -> Option<String> {
        sites::handlers::entry_preview_url(api, entry)
    }

    fn add_change_details(api: Api<'_>, page: &Governance, changes: &mut [ChangeDetails]) {
        sites::handlers::add_site_diffs(api, page, changes);
    }

    fn add_proposal_details(api: Api<'_>, proposals: Vec<(&Governance, &mut Proposal)>) {
        sites::handlers::add_changed_files(api, proposals);
    }

    fn find_reverted_files(
        api: Api<'_>,
        changes: &[EarlierChange],
        entry: &ProposedEntry,
    ) -> Vec<(usize, Vec<String>)> {
        sites::handlers::undone_files::find_reverted_files(api, changes, entry)
    }
}
