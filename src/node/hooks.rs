//! What a node needs from features.

use djdns_api::{grants::StoredAccess, space::ReplicationWarning};
use djdns_base::{features::FeatureList, id::Id, util::extensions::Extensions};
use djdns_config::Config;
use djdns_content::budget::StoredItem;
use djdns_governance::Governance;
use djdns_page::change::RecordUpdate;
use djdns_store::{Store, files::FileSpec, migrate::MigrationStep};

use super::{Node, dht_memory, doubts, petitions};
use crate::state::NodeState;

/// The part of a feature in a node.
pub trait NodeFeature: Sync {
    /// The steps that convert the feature's files from earlier formats.
    fn migration_steps(&self) -> &'static [MigrationStep] {
        &[]
    }

    /// Reads the state that has to exist before the first page is loaded.
    fn open_state(&self, _store: &Store, _state: &Extensions) {}

    /// Applies the feature's settings. Returns the name of a change, for the message of a reload.
    fn apply_settings(&self, _node: &Node, _config: &Config) -> Option<&'static str> {
        None
    }

    /// Notifies the feature that a page was stored, or removed if `page` is `None`. The node is locked meanwhile.
    fn on_page_stored(
        &self,
        _node: &Node,
        _state: &NodeState,
        _id: &Id,
        _page: Option<&Governance>,
    ) {
    }

    /// Notifies the feature that a page was installed from a peer, or that the choice to hold it has changed. The node may be locked.
    fn on_page_retention_changed(&self, _node: &Node, _id: Id) {}

    /// The files with which the feature admits others to this machine.
    fn list_access_files(&self, _node: &Node) -> Vec<AccessFile> {
        Vec::new()
    }

    /// Notifies the feature that entries of these files were closed or opened.
    fn on_unconfirmed_changed(&self, _node: &Node) {}

    /// The disk space that the feature uses outside the content store.
    fn stored_bytes(&self, _node: &Node) -> u64 {
        0
    }

    /// The items in that space.
    fn stored_items(&self, _node: &Node) -> Vec<StoredItem> {
        Vec::new()
    }

    /// Removes an item, if it is one of these.
    fn evict_item(&self, _node: &Node, _id: &Id) {}

    /// The pages whose files have too few copies.
    fn under_replicated_pages(&self, _node: &Node) -> Vec<ReplicationWarning> {
        Vec::new()
    }

    /// Notifies the feature that the node's beacon has changed.
    fn on_beacon_changed(&self, _node: &Node) {}

    /// Notifies the feature that the clock has jumped, while their timers stood still.
    fn on_clock_jumped(&self, _node: &Node) {}

    /// Signs and applies the daemon's own changes to the page of a name key (U2). Waits for the disk. `None` if
    /// this is not the feature's job.
    fn apply_own_changes(
        &self,
        _node: &Node,
        _page: &Id,
        _changes: &[RecordUpdate],
    ) -> Option<Result<(), String>> {
        None
    }
}

/// The ways into this machine that one file has.
pub struct AccessFile {
    pub file: &'static FileSpec,
    /// `None` if the file cannot be read.
    pub entries: Option<Vec<StoredAccess>>,
}

impl Node {
    /// The features with which the node was opened.
    pub fn feature_list(&self) -> FeatureList {
        self.env.features
    }

    pub fn features(&self) -> impl Iterator<Item = &'static dyn NodeFeature> + use<> {
        self.feature_list().parts()
    }

    /// Applies the settings of all features. Returns the names of the changes.
    pub fn apply_feature_settings(&self, config: &Config) -> Vec<&'static str> {
        self.features().filter_map(|feature| feature.apply_settings(self, config)).collect()
    }

    /// Signs and applies the daemon's own changes to the page of a name key (U2). Waits for the disk.
    ///
    /// # Errors
    /// Why nothing was changed.
    pub fn apply_own_changes(&self, page: &Id, changes: &[RecordUpdate]) -> Result<(), String> {
        let result =
            self.features().find_map(|feature| feature.apply_own_changes(self, page, changes));
        result.unwrap_or_else(|| Err("this program has no dynamic updates".to_owned()))
    }
}

/// The migrations of the node's own files, and of those of the features.
pub(crate) fn list_migration_steps(features: FeatureList) -> Vec<MigrationStep> {
    let mut steps = vec![
        doubts::migration::RECORD_EARLIER_PEERS,
        dht_memory::migration::INHERIT_PUBLIC_DHT,
        petitions::migration::SEPARATE_WITHDRAWALS,
    ];
    for feature in features.parts::<dyn NodeFeature>() {
        steps.extend_from_slice(feature.migration_steps());
    }
    steps
}
