//! Logs which peers were asked for a missing page.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{id::Id, key::PublicKey};
use djdns_node::flow;
use djdns_sync::message::Request;
use tracing::{Level, debug};

/// Peers that are named for one search (choice: more than a node connects to by itself).
const PEERS_MAX: usize = 32;

/// The running searches, each with the peers that were asked. It stays empty unless the log is shown.
#[derive(Default)]
pub(super) struct SearchLog(BTreeMap<Id, BTreeSet<PublicKey>>);

impl SearchLog {
    pub(crate) fn begin_search(&mut self, page: Id) {
        if tracing::enabled!(target: flow::LOG_TARGET, Level::DEBUG) {
            let _page = flow::page_span(&page).entered();
            debug!(target: flow::LOG_TARGET, "searching for the page");
            self.0.entry(page).or_default();
        }
    }

    /// Logs the first request to a peer about each missing page.
    pub(crate) fn on_request(&mut self, peer: &PublicKey, request: &Request) {
        if self.0.is_empty() {
            return;
        }
        let pages = match request {
            Request::Standings(pages) => pages.clone(),
            request => Vec::from_iter(request.page()),
        };

        let _peer = flow::peer_span(peer).entered();
        for page in pages {
            let Some(asked) = self.0.get_mut(&page) else { continue };
            if asked.len() < PEERS_MAX && asked.insert(*peer) {
                let _page = flow::page_span(&page).entered();
                debug!(target: flow::LOG_TARGET, "asking for the page");
            }
        }
    }

    pub(crate) fn end_search(&mut self, page: &Id, has_arrived: bool) {
        let Some(asked) = self.0.remove(page) else { return };
        let asked: Vec<String> = asked.iter().map(PublicKey::stub).collect();

        let _page = flow::page_span(page).entered();
        debug!(target: flow::LOG_TARGET, has_arrived, ?asked, "the search has ended");
    }
}
