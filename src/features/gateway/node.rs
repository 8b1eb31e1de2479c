//! The settings of the public gateway that are in force (W6), and its passes.

pub(crate) mod passes;

use std::sync::{Arc, Mutex};

use arc_swap::ArcSwapOption;
use djdns_config::gateway::public::PublicSettings;
use djdns_node::Node;
use djdns_page::Page;

/// The state that the gateway keeps in a node.
#[derive(Default)]
pub(crate) struct GatewayState {
    public: ArcSwapOption<PublicSettings>,
    /// Held while the list of passes is changed. The store keeps its bytes in memory.
    writing_passes: Mutex<()>,
}

/// `None` unless this machine is a public gateway.
pub(crate) fn public_settings(node: &Node) -> Option<Arc<PublicSettings>> {
    gateway_state(node).public.load_full()
}

/// Whether the public gateway serves a page. Its sites then have to be here while their publishers are away.
pub(crate) fn serves_publicly(node: &Node, page: &Page) -> bool {
    public_settings(node).is_some_and(|settings| settings.pages.contains(page.name()))
        && node.is_linked(page)
}

/// Returns whether the domain or the pages have changed.
pub(crate) fn set_public_settings(node: &Node, settings: Option<&PublicSettings>) -> bool {
    let before = gateway_state(node).public.swap(settings.cloned().map(Arc::new));
    before.as_ref().map(|settings| (&settings.domain, &settings.pages))
        != settings.map(|settings| (&settings.domain, &settings.pages))
}

pub(crate) fn gateway_state(node: &Node) -> &GatewayState {
    node.extensions.get_or_default()
}
