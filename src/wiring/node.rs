//! The events of a node that features follow.

use djdns_base::{id::Id, util::extensions::Extensions};
use djdns_content::budget::StoredItem;
use djdns_governance::Governance;
use djdns_page::{Page, change::RecordUpdate};
use djdns_store::{Store, migrate::MigrationStep};

use crate::{
    api::space::ReplicationWarning,
    features::{agents, music, services, sites::node::SiteHooks},
    hooks::Features,
    node::{
        Node, dht_memory, doubts,
        hooks::{AccessFile, NodeHooks},
        petitions,
        state::NodeState,
    },
};

impl NodeHooks for Features {
    const MIGRATION_STEPS: &[MigrationStep] = &[
        doubts::migration::RECORD_EARLIER_PEERS,
        dht_memory::migration::INHERIT_PUBLIC_DHT,
        petitions::migration::SEPARATE_WITHDRAWALS,
        music::node::copies::migration::RECORD_HOST_DEFAULT,
        agents::store::migration::CLOSE_STORED_AGENTS,
        services::store::migration::ENCODE_PLAIN_SHARES,
    ];

    fn open_state(store: &Store) -> Extensions {
        let state = Extensions::default();
        state.cell().get_or_init(|| services::node::SharedServices::load(store));
        state
    }

    fn on_page_stored(node: &Node, state: &NodeState, id: &Id, page: Option<&Governance>) {
        node.mark_page_sites_changed(*id);
        node.replication_state().page_changed.notify_one();
        if let Some(page) = page {
            node.shared_services().follow_names(node, state.page(id), page);
        }
        node.shared_services().on_page_changed(id, page);
        node.shared_services().refresh_successors(node, &|other| {
            if other == id { page } else { state.page(other) }.cloned()
        });
        if let Some(successor) = node.direct_migration_target(id) {
            node.shared_services().on_predecessor_changed(successor, page);
        }
    }

    fn on_page_retention_changed(node: &Node, id: Id) {
        node.mark_page_sites_changed(id);
        node.replication_state().page_changed.notify_one();
    }

    fn list_access_files(node: &Node) -> Vec<AccessFile> {
        vec![
            node.list_share_access(),
            node.list_secret_access(),
            node.list_agent_access(),
            node.list_player_access(),
            node.list_pass_access(),
        ]
    }

    fn on_unconfirmed_changed(node: &Node) {
        node.shared_services().refresh_unconfirmed(node);
    }

    fn stored_bytes(node: &Node) -> u64 {
        node.site_store().total_disk_bytes()
    }

    fn stored_items(node: &Node) -> Vec<StoredItem> {
        node.site_store().items()
    }

    fn evict_item(node: &Node, id: &Id) {
        node.site_store().evict(id);
    }

    fn under_replicated_pages(node: &Node) -> Vec<ReplicationWarning> {
        node.music_copy_notes()
    }

    fn on_beacon_changed(node: &Node) {
        // The cards of agents name the beacon.
        node.agent_state().mail.notify_one();
    }

    fn on_clock_jumped(node: &Node) {
        node.agent_state().wake_workers();
    }

    fn apply_own_changes(node: &Node, page: &Id, changes: Vec<RecordUpdate>) -> Result<(), String> {
        node.apply_updates(page, changes).map(drop).map_err(|refusal| refusal.to_string())
    }
}

impl SiteHooks for Features {
    fn serves_publicly(node: &Node, page: &Page) -> bool {
        node.serves_publicly(page)
    }
}

#[cfg(test)]
mod tests {
    use djdns_store::migrate::DATA_FORMAT;

    use super::*;

    #[test]
    fn no_step_is_for_a_later_format() {
        assert!(Features::MIGRATION_STEPS.iter().all(|step| step.format <= DATA_FORMAT));
    }
}
