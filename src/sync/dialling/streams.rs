//! Decides which web addresses are dialled, and which pages are cut off (N17).

use std::collections::BTreeSet;

use djdns_base::{
    id::Id, key::PublicKey, util::sort::CompactSort, wire::connection_path::ConnectionPath,
};
use djdns_beacon::{
    PeerSource, limits::STREAM_IDLE_TIMEOUT, scope::is_global, web_address::WebAddress,
};

use super::policy::LocalPageRole;
use crate::{
    Output,
    book::{WebAddressBook, WebAddressEntry, WebAddressSource},
    engine::SyncEngine,
    limits::*,
    page::PageSync,
    peer_manager::ConnectedPeer,
};

impl SyncEngine {
    /// The web addresses of the address book, for a change.
    pub fn web_addresses_mut(&mut self) -> &mut WebAddressBook {
        self.schedule_peer_review();
        &mut self.manager.book.web
    }

    /// Takes the result of an [`Output::Stream`], or of the user's own call.
    pub fn on_stream_result(&mut self, address: &WebAddress, result: Result<PublicKey, String>) {
        let now = self.manager.now;
        if let Ok(key) = result {
            self.manager.peers.entry(key).and_modify(|peer| peer.ties.is_called = true);
            // The other nodes can now be reached through this peer.
            if !self.has_udp() {
                self.redial_known_nodes();
            }
        }
        self.manager.book.on_web_dial_result(address, result, now);
        self.schedule_peer_review();
    }

    pub(super) fn dial_streams(&mut self) {
        let now = self.manager.now.tick();
        self.update_connected_web_entries();

        let mut order: Vec<usize> = (0..self.manager.book.web.all.len()).collect();
        order.sort_compact_by_cached_key(|at| self.manager.book.web.all[*at].failures());
        for at in order {
            let entry = &self.manager.book.web.all[at];
            let is_wanted = !entry.is_dialled
                && self.peer_at_web_address(entry).is_none()
                && self.is_worth_dialling(entry);
            let has_place = is_wanted && self.has_stream_capacity(entry);

            let entry = &mut self.manager.book.web.all[at];
            entry.wanted_since = is_wanted.then(|| entry.wanted_since.unwrap_or(now));
            let Some(since) = entry.wanted_since.filter(|_| has_place) else { continue };

            // UDP gets a head start, unless the user has asked for this address.
            let earliest =
                if entry.source == WebAddressSource::User { since } else { since + WEB_DIAL_AFTER };
            if self.dialler.check_due_or_schedule(earliest.max(entry.retry_at()), now) {
                entry.is_dialled = true;
                let stream = Output::Stream {
                    address: entry.address.clone(),
                    source: entry.source,
                    ip: entry.verified_ip,
                };
                self.manager.push_output(stream);
            }
        }
    }

    /// Learns which pages the connected nodes have, and closes the streams that only stood in for UDP.
    fn update_connected_web_entries(&mut self) {
        let now = self.manager.now.tick();
        for at in 0..self.manager.book.web.all.len() {
            let entry = &self.manager.book.web.all[at];
            let Some((key, peer)) = entry.node.zip(self.peer_at_web_address(entry)) else {
                continue;
            };
            let is_stream = peer.outbound
                && ConnectionPath::from_address(peer.address) == ConnectionPath::Stream;
            let since = peer.since.tick();
            let source = entry.source;
            if !self.dialler.check_due_or_schedule(since + WEB_DIAL_AFTER, now) {
                continue;
            }

            let pages: BTreeSet<Id> = self.pages_of_peer(&key).collect();
            let is_spare =
                is_stream && pages.is_empty() && source != WebAddressSource::User && self.has_udp();
            let has_lasted = self.dialler.check_due_or_schedule(since + STREAM_IDLE_TIMEOUT, now);
            self.manager.book.web.all[at].on_connected(pages, has_lasted, now);
            if is_spare {
                self.disconnect_peer(key, "this node has returned to UDP");
            }
        }
    }

    /// The node of an address, if it responds without a relay.
    fn peer_at_web_address(&self, entry: &WebAddressEntry) -> Option<&ConnectedPeer> {
        let key = entry.node.filter(|key| !self.dialler.facts.silent.contains(key))?;
        self.manager
            .peers
            .get(&key)
            .filter(|peer| ConnectionPath::from_address(peer.address) != ConnectionPath::Relay)
    }

    fn has_udp(&self) -> bool {
        let mut responding =
            self.manager.peers.iter().filter(|(key, _)| !self.dialler.facts.silent.contains(key));
        responding.any(|(_, peer)| {
            ConnectionPath::from_address(peer.address) == ConnectionPath::Udp
                && self.is_remote_peer(peer)
        })
    }

    fn is_worth_dialling(&self, entry: &WebAddressEntry) -> bool {
        let is_own = self.dialler.facts.web_address.as_ref() == Some(&entry.address);
        if is_own
            || entry.node.is_some_and(|key| self.manager.connection_refusal_reason(&key).is_some())
        {
            return false;
        }
        entry.source == WebAddressSource::User
            || self.pages_wanting_stream(entry).next().is_some()
            || self.needs_any_stream()
    }

    /// Without UDP even a node with other pages is of use, as a relay.
    fn needs_any_stream(&self) -> bool {
        let mut pages =
            self.pages.values().filter(|page| page.supply.role != LocalPageRole::Guest).peekable();
        (pages.peek().is_none() || pages.any(|page| page.supply.remote_sources == 0))
            && !self.has_udp()
    }

    fn pages_wanting_stream<'a>(
        &'a self,
        entry: &'a WebAddressEntry,
    ) -> impl Iterator<Item = &'a Id> {
        let wanting = self.pages.iter().filter(|(id, page)| {
            entry.source > WebAddressSource::Stranger
                && page.supply.role != LocalPageRole::Guest
                && entry.may_have_page(id, self.manager.now.tick())
                && page.supply.wants_web_stream(entry.source >= WebAddressSource::Club)
        });
        wanting.map(|(id, _)| id)
    }

    /// Each page has places of its own. A less trusted address takes no place from a more trusted address.
    fn has_stream_capacity(&self, entry: &WebAddressEntry) -> bool {
        let now = self.manager.now.tick();
        let is_streamed = |other: &WebAddressEntry| {
            self.peer_at_web_address(other).is_some_and(|peer| {
                ConnectionPath::from_address(peer.address) == ConnectionPath::Stream
            })
        };
        let entries = self.manager.book.web.all.iter().filter(|other| other.source >= entry.source);
        let active: Vec<&WebAddressEntry> =
            entries.filter(|other| other.is_dialled || is_streamed(other)).collect();

        let has_place = |id: &Id| {
            active.iter().filter(|other| other.may_have_page(id, now)).count() < PAGE_STREAMS_MAX
        };
        entry.source == WebAddressSource::User
            || active.len() < PAGE_STREAMS_MAX
            || self.pages_wanting_stream(entry).any(has_place)
    }

    /// The nodes with web addresses that a page would dial again if they were disconnected.
    pub(super) fn needed_gateways(&self) -> impl Iterator<Item = PublicKey> {
        let entries = self.manager.book.web.all.iter();
        let wanted = entries.filter(|entry| {
            entry.source == WebAddressSource::User
                || self.pages_wanting_stream(entry).next().is_some()
        });
        wanted.filter_map(|entry| entry.node)
    }

    /// The user's pages that have nodes on the internet, and no responding peer there.
    pub fn cut_off_pages(&self) -> Vec<Id> {
        let pages = self.pages.values().filter(|page| page.supply.role != LocalPageRole::Guest);
        let cut_off = pages
            .filter(|page| !self.has_internet_peer(page) && self.has_absent_internet_node(page));
        cut_off.map(|page| page.context.id).collect()
    }

    fn has_internet_peer(&self, page: &PageSync) -> bool {
        let responding =
            page.context.peers.keys().filter(|key| !self.dialler.facts.silent.contains(key));
        let mut peers = responding.filter_map(|key| self.manager.peers.get(key));
        peers.any(|peer| {
            ConnectionPath::from_address(peer.address) != ConnectionPath::Udp
                || is_global(peer.address.ip())
        })
    }

    fn has_absent_internet_node(&self, page: &PageSync) -> bool {
        let id = &page.context.id;
        let book = &self.manager.book;
        let is_absent = |key: &PublicKey| {
            !self.manager.peers.contains_key(key) || self.dialler.facts.silent.contains(key)
        };

        let has_absent_node = book.nodes().any(|(key, known)| {
            let is_inviter = page.supply.role == LocalPageRole::Reader
                && !page.supply.has_host
                && known.hows.contains(&PeerSource::Told);
            is_absent(key)
                && (is_inviter || self.manager.named.is_named_by_page(id, key))
                && known.addresses().iter().any(|address| is_global(address.ip()))
        });
        has_absent_node || self.describe_web_dial_failure(Some(id)).is_some()
    }

    /// The most trusted web address that has failed, with the cause. `page` leaves out the addresses of other pages.
    pub fn describe_web_dial_failure(&self, page: Option<&Id>) -> Option<String> {
        let is_meant = |entry: &&WebAddressEntry| {
            page.is_none_or(|id| {
                entry.source > WebAddressSource::Stranger
                    && entry.may_have_page(id, self.manager.now.tick())
            })
        };
        let mut entries = self.manager.book.web.all.iter().filter(is_meant);
        entries.find_map(|entry| Some(format!("{} ({})", entry.address, entry.error.as_ref()?)))
    }
}
