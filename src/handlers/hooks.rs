//! What calls and reports need from features.

use djdns_api::{
    carry_over::{PageBoundItem, PageReplacement},
    change::{ChangeDetails, EntryChange, OperationsSummary},
    failure::Failure,
    problem::{Problem, Remedy, RestoreStep},
    proposal::Proposal,
    report::running::ContentStats,
    timeline::ProposedEntry,
    trace::WebTarget,
};
use djdns_base::{features::FeatureList, id::Id, key::PublicKey};
use djdns_governance::Governance;
use djdns_node::Node;
use djdns_page::{entry::RecordSet, name::Name};

use super::{Api, grants::GrantSearch, registry::Handlers};

/// The part of a feature in calls, reports and reviews.
pub trait HandlerFeature: Sync {
    /// Adds the handlers of the feature's calls.
    fn register_handlers(&self, _handlers: &mut Handlers) {}

    /// The problems of the feature, for `djdns status`, `/health` and the console.
    fn problems(&self, _api: Api<'_>) -> Vec<Problem> {
        Vec::new()
    }

    /// The problems with the settings of the feature. They are listed earlier, near the problems with the core's settings.
    fn setting_problems(&self, _api: Api<'_>) -> Vec<Problem> {
        Vec::new()
    }

    /// The steps that are left after a restore.
    fn restore_steps(&self, _api: Api<'_>) -> Vec<(RestoreStep, Remedy)> {
        Vec::new()
    }

    /// What other machines have granted to the node key that this node had before a restore.
    fn node_key_problems(&self, _api: Api<'_>) -> Vec<Problem> {
        Vec::new()
    }

    /// The destination that a name opens in a browser.
    fn browser_destination(&self, _api: Api<'_>, _name: &Name) -> Option<WebTarget> {
        None
    }

    /// Adds the numbers of the feature.
    fn complete_stats(&self, _node: &Node, _stats: &mut ContentStats) {}

    /// Reports the rights that the records of the feature give, such as a name that leads to a service.
    fn add_recorded_grants(&self, _api: Api<'_>, _search: &mut GrantSearch<'_>) {}

    /// Reports the rights that this machine's settings and secrets give.
    fn add_local_grants(&self, _api: Api<'_>, _search: &mut GrantSearch<'_>) {}

    /// The settings and stored items of the feature that belong to the old page.
    fn list_bindings(&self, _api: Api<'_>, _pages: &PageReplacement) -> Vec<PageBoundItem> {
        Vec::new()
    }

    /// Moves these bindings to the new page, as far as that is possible.
    fn carry_over(&self, _api: Api<'_>, _pages: &PageReplacement) -> Result<(), Failure> {
        Ok(())
    }

    /// Adds what the changed entries of a batch mean as a whole, such as albums.
    fn summarize_batch(
        &self,
        _page: &Governance,
        _entries: &[&EntryChange],
        _into: &mut OperationsSummary,
    ) {
    }

    /// The address at which a browser shows an open change of an entry.
    fn preview_url(&self, _api: Api<'_>, _entry: &EntryChange) -> Option<String> {
        None
    }

    /// Adds details that may take a moment to fetch, such as the changed files of a site.
    fn add_change_details(
        &self,
        _api: Api<'_>,
        _page: &Governance,
        _changes: &mut [ChangeDetails],
    ) {
    }

    /// Does the same for the lines of open proposals, each with its page.
    fn add_proposal_details(&self, _api: Api<'_>, _proposals: &mut [(&Governance, &mut Proposal)]) {
    }

    /// The files that a proposed entry takes back to an earlier version, with the number of each change that this undoes.
    fn find_reverted_files(
        &self,
        _api: Api<'_>,
        _changes: &[EarlierChange],
        _entry: &ProposedEntry,
    ) -> Vec<(usize, Vec<String>)> {
        Vec::new()
    }
}

/// A change of a name that has taken effect.
pub struct EarlierChange {
    pub id: Id,
    pub author: PublicKey,
    /// `None` if the log lacks these records.
    pub before: Option<Vec<RecordSet>>,
    pub after: Vec<RecordSet>,
}

impl Api<'_> {
    pub(crate) fn features(self) -> impl Iterator<Item = &'static dyn HandlerFeature> + use<> {
        self.node.feature_list().parts()
    }
}

/// Lets all features add their details to the lines of open proposals, each with its page.
pub(crate) fn add_proposal_details(api: Api<'_>, mut proposals: Vec<(&Governance, &mut Proposal)>) {
    for feature in api.features() {
        feature.add_proposal_details(api, &mut proposals);
    }
}

impl Handlers {
    /// The handlers of the core and of these features.
    pub fn new(features: FeatureList) -> Handlers {
        let mut handlers = Handlers::default();
        super::register(&mut handlers);
        for feature in features.parts::<dyn HandlerFeature>() {
            feature.register_handlers(&mut handlers);
        }
        handlers
    }
}
