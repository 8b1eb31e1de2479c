//! What calls and reports need from features.

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::Governance;
use djdns_page::{entry::RecordSet, name::Name};

use super::{Api, registry::Handlers};
use crate::{
    api::{
        change::{ChangeDetails, EntryChange, OperationsSummary},
        problem::{Problem, Remedy, RestoreStep},
        proposal::Proposal,
        report::running::ContentStats,
        timeline::ProposedEntry,
        trace::WebTarget,
    },
    node::Node,
};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait HandlerHooks {
    /// Adds the handlers of the features' calls.
    fn register_handlers(handlers: &mut Handlers);

    /// The problems of the features, for `djdns status`, `/health` and the console.
    fn problems(api: Api<'_>) -> Vec<Problem>;

    /// The problems with the settings of features. They are listed earlier, near the problems with the core's settings.
    fn setting_problems(api: Api<'_>) -> Vec<Problem>;

    /// The steps that are left after a restore.
    fn restore_steps(api: Api<'_>) -> Vec<(RestoreStep, Remedy)>;

    /// What other machines have granted to the node key that this node had before a restore.
    fn node_key_problems(api: Api<'_>) -> Vec<Problem>;

    /// The destination that a name opens in a browser.
    fn browser_destination(api: Api<'_>, name: &Name) -> Option<WebTarget>;

    /// Adds the numbers of the features.
    fn complete_stats(node: &Node, stats: &mut ContentStats);
}

/// A change of a name that has taken effect.
pub(crate) struct EarlierChange {
    pub id: Id,
    pub author: PublicKey,
    /// `None` if the log lacks these records.
    pub before: Option<Vec<RecordSet>>,
    pub after: Vec<RecordSet>,
}

/// What the review of a change needs from features.
pub(crate) trait ReviewHooks {
    /// Adds what the changed entries of a batch mean as a whole, such as albums.
    fn summarize_batch(page: &Governance, entries: &[&EntryChange], into: &mut OperationsSummary);

    /// The address at which a browser shows an open change of an entry.
    fn preview_url(api: Api<'_>, entry: &EntryChange) -> Option<String>;

    /// Adds details that may take a moment to fetch, such as the changed files of a site.
    fn add_change_details(api: Api<'_>, page: &Governance, changes: &mut [ChangeDetails]);

    /// Does the same for the lines of open proposals, each with its page.
    fn add_proposal_details(api: Api<'_>, proposals: Vec<(&Governance, &mut Proposal)>);

    /// The files that a proposed entry takes back to an earlier version, with the number of each change that this undoes.
    fn find_reverted_files(
        api: Api<'_>,
        changes: &[EarlierChange],
        entry: &ProposedEntry,
    ) -> Vec<(usize, Vec<String>)>;
}
