//! The settings of the public gateway that are in force (W6), and its passes.

mod passes;

use std::sync::{Arc, Mutex};

use arc_swap::ArcSwapOption;
use djdns_page::Page;

use super::public::PublicSettings;
use crate::node::Node;

/// The state that the gateway keeps in a node.
#[derive(Default)]
pub(crate) struct GatewayState {
    public: ArcSwapOption<PublicSettings>,
    /// Held while the list of passes is changed. The store keeps its bytes in memory.
    writing_passes: Mutex<()>,
}

impl Node {
    /// `None` unless this machine is a public gateway.
    pub(crate) fn public_settings(&self) -> Option<Arc<PublicSettings>> {
        self.gateway_state().public.load_full()
    }

    /// Whether the public gateway serves a page. Its sites then have to be here while their publishers are away.
    pub(crate) fn serves_publicly(&self, page: &Page) -> bool {
        self.public_settings().is_some_and(|settings| settings.pages.contains(page.name()))
            && self.is_linked(page)
    }

    /// Returns whether the domain or the pages have changed.
    pub(crate) fn set_public_settings(&self, settings: Option<&PublicSettings>) -> bool {
        let before = self.gateway_state().public.swap(settings.cloned().map(Arc::new));
        before.as_ref().map(|settings| (&settings.domain, &settings.pages))
            != settings.map(|settings| (&settings.domain, &settings.pages))
    }
}

impl Node {
    pub(crate) fn gateway_state(&self) -> &GatewayState {
        self.features.get_or_default()
    }
}
