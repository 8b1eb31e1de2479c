//! The events of a node that features follow.

use crate::{
    features::services,
    governance::Governance,
    hooks::{Extensions, Features},
    id::Id,
    node::{Node, hooks::NodeHooks},
    store::Store,
};

impl NodeHooks for Features {
    type Settings = super::config::Settings;

    fn open_state(store: &Store) -> Extensions {
        let state = Extensions::default();
        state.cell().get_or_init(|| services::node::SharedServices::open(store));
        state
    }

    fn page_stored(node: &Node, id: &Id, page: Option<&Governance>) {
        node.note_site_change(*id);
        node.services().note_page(id, page);
    }

    fn page_touched(node: &Node, id: Id) {
        node.note_site_change(id);
    }

    fn beacon_changed(node: &Node) {
        // The cards of agents name the beacon.
        node.agent_state().mail.notify_one();
    }

    fn clock_jumped(node: &Node) {
        node.agent_state().wake();
    }
}
