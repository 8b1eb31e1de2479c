//! What a node needs from features.

use djdns_base::{id::Id, util::extensions::Extensions};
use djdns_content::budget::StoredItem;
use djdns_governance::Governance;
use djdns_page::change::RecordUpdate;
use djdns_store::{Store, files::FileSpec, migrate::MigrationStep};

use super::Node;
use crate::{
    api::{grants::StoredAccess, space::ReplicationWarning},
    config::{Config, SettingRow},
    node::state::NodeState,
};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait NodeHooks {
    /// The migrations of the core and of all features.
    const MIGRATION_STEPS: &[MigrationStep];

    /// Reads the state that has to exist before the first page is loaded.
    fn open_state(store: &Store) -> Extensions;

    /// Notifies the features that a page was stored, or removed if `page` is `None`. The node is locked meanwhile.
    fn on_page_stored(node: &Node, state: &NodeState, id: &Id, page: Option<&Governance>);

    /// Notifies the features that a page was installed from a peer, or that the choice to hold it has changed. The node may be locked.
    fn on_page_retention_changed(node: &Node, id: Id);

    /// The files with which features admit others to this machine.
    fn list_access_files(node: &Node) -> Vec<AccessFile>;

    /// Notifies the features that entries of these files were closed or opened.
    fn on_unconfirmed_changed(node: &Node);

    /// The disk space that features use outside the content store.
    fn stored_bytes(node: &Node) -> u64;

    /// The items in that space.
    fn stored_items(node: &Node) -> Vec<StoredItem>;

    /// Removes one of these items.
    fn evict_item(node: &Node, id: &Id);

    /// The pages whose files have too few copies.
    fn under_replicated_pages(node: &Node) -> Vec<ReplicationWarning>;

    /// Notifies the features that the node's beacon has changed.
    fn on_beacon_changed(node: &Node);

    /// Notifies the features that the clock has jumped, while their timers stood still.
    fn on_clock_jumped(node: &Node);

    /// Signs and applies the daemon's own changes to the page of a name key (U2). Waits for the disk.
    fn apply_own_changes(node: &Node, page: &Id, changes: Vec<RecordUpdate>) -> Result<(), String>;
}

/// The ways into this machine that one file has.
pub(crate) struct AccessFile {
    pub file: &'static FileSpec,
    /// `None` if the file cannot be read.
    pub entries: Option<Vec<StoredAccess>>,
}

/// Implemented by the settings of all features, which are a field of [`Config`].
pub(crate) trait FeatureSettings {
    /// Applies the settings. Returns the names of the changes, for the message of a reload.
    fn apply(&self, node: &Node) -> Vec<&'static str>;

    /// The settings that have changed since the start, and need a restart.
    fn settings_needing_restart(&self, at_start: &Self) -> Vec<&'static str>;

    /// The rows of the settings at the top of the file.
    fn top_level_rows(&self, config: &Config) -> Vec<SettingRow>;

    /// The rows of the settings in `[content]` and in the features' own sections.
    fn content_rows(&self) -> Vec<SettingRow>;
}
