//! Keeps the last attestation of each node of a page on disk, and exchanges them with peers (S8).

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::{attest::Attestation, limits::LAST_SEEN_UPTIME_MIN};
use djdns_store::page_files::PageFile;
use djdns_sync::last_heard::{LastSeenRequest, LastSeenTable, read_response};

use super::{Node, NodeState, sentence};
use crate::limits::LAST_SEEN_CONNECTED_TIME_MIN;

impl Node {
    /// When the nodes of a page were last online. None if the page is not here.
    pub fn last_seen_times(&self, id: &Id) -> Option<LastSeenTable> {
        self.load_last_seen(&mut self.lock_state(), id).cloned()
    }

    /// Whether this node has listened long enough, since it started or woke up, to call other nodes of a page lost.
    pub fn has_listened_long_enough(&self, id: &Id) -> bool {
        let awake = self.clock_steady_for();
        let now = self.timestamp();
        let connected = self.lock_state().pages.get(id).map(|held| held.sealing.connected_for(now));
        awake >= LAST_SEEN_UPTIME_MIN
            || awake.min(connected.unwrap_or_default()) >= LAST_SEEN_CONNECTED_TIME_MIN
    }

    /// The request for a peer that holds a page. None if all nodes of the page were heard of lately.
    pub fn build_last_seen_request(&self, id: &Id, peer: &PublicKey) -> Option<LastSeenRequest> {
        let page = self.page(id)?;
        let own = self.key();
        let nodes = page.speakers().map(|speaker| speaker.node);
        let nodes: Vec<PublicKey> = nodes.filter(|node| *node != own && node != peer).collect();
        if nodes.is_empty() {
            return None;
        }
        self.load_last_seen(&mut self.lock_state(), id)?.build_request(
            *id,
            &nodes,
            self.timestamp(),
        )
    }

    /// Responds to the request of a peer. None if it is malformed.
    pub fn serve_last_seen_request(&self, request: &[u8]) -> Option<Vec<u8>> {
        let request = LastSeenRequest::decode(request)?;
        let mut state = self.lock_state();
        let nothing = LastSeenTable::new(Timestamp::EPOCH);
        Some(
            self.load_last_seen(&mut state, &request.page)
                .map_or(&nothing, |table| table)
                .build_response(&request),
        )
    }

    /// Takes the response of a peer.
    pub fn on_last_seen_response(&self, id: &Id, response: &[u8]) {
        let attestations = read_response(response);
        self.record_last_seen(&mut self.lock_state(), id, &attestations);
    }

    /// Keeps each of these attestations that is newer than the stored attestation of its node.
    pub(super) fn record_last_seen(
        &self,
        state: &mut NodeState,
        id: &Id,
        attestations: &[Attestation],
    ) {
        if attestations.is_empty() {
            return;
        }
        self.load_last_seen(state, id);
        let Some(held) = state.pages.get_mut(id) else { return };
        let (Some(page), Some(heard)) = (&held.governance, &mut held.heard) else { return };
        for attestation in attestations {
            held.is_heard_unsaved |= heard.record_attestation(page, attestation, self.timestamp());
        }
    }

    /// Stores what has changed on all pages.
    pub(super) fn save_all_last_seen(&self, state: &mut NodeState) {
        for (id, held) in state.pages.iter_mut().filter(|(_, held)| held.is_heard_unsaved) {
            held.is_heard_unsaved = false;
            let content = held.heard.as_ref().map(LastSeenTable::encode);
            if let Err(error) = self.store.set_page_file(id, PageFile::Heard, content.as_deref()) {
                let why = sentence(error).to_string();
                tracing::info!(page = %id, "the signed records of when the page's nodes \
                    were last online could not be stored: {why}");
            }
        }
    }

    /// The record of a page, which is read from disk on first use.
    fn load_last_seen<'s>(&self, state: &'s mut NodeState, id: &Id) -> Option<&'s LastSeenTable> {
        let held = state.pages.get_mut(id).filter(|held| held.governance.is_some())?;
        if held.heard.is_none() {
            let stored = self.store.read_page_file(id, PageFile::Heard);
            held.heard = stored.and_then(|stored| LastSeenTable::decode(&stored));
            // The time of the first use has to survive a restart.
            held.is_heard_unsaved = held.heard.is_none();
        }
        Some(held.heard.get_or_insert_with(|| LastSeenTable::new(self.timestamp())))
    }
}
