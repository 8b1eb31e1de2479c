//! Decides which web addresses are dialled, and which pages are cut off (N17).

use std::collections::BTreeSet;

use super::{policy::Role, state::Call};
use crate::{
    beacon::{scope::is_global, web_address::WebAddress},
    id::Id,
    key::PublicKey,
    limits::*,
    sync::{
        How,
        book::{WebEntries, WebEntry, WebSource},
        engine::SyncEngine,
        introduction::Way,
        page::Page,
        peer_manager::Peer,
    },
    util::{collect::CollectTree as _, sort::Order as _},
};

impl SyncEngine {
    /// The web addresses of the address book, for a change.
    pub(crate) fn web_entries(&mut self) -> &mut WebEntries {
        self.review_soon();
        &mut self.manager.book.web
    }

    /// Takes the result of a [`Call::Stream`], or of the user's own call.
    pub(crate) fn on_stream(&mut self, address: &WebAddress, result: Result<PublicKey, String>) {
        let now = self.manager.now;
        if let Ok(key) = result {
            self.manager.peers.entry(key).and_modify(|peer| peer.ties.is_called = true);
            // The other nodes can now be reached through this peer.
            if !self.has_udp() {
                self.retry_now();
            }
        }
        self.manager.book.on_dialled(address, result, now);
        self.review_soon();
    }

    pub(super) fn dial_streams(&mut self) {
        let now = self.manager.now.tick();
        self.note_connected_entries();

        let mut order: Vec<usize> = (0..self.manager.book.web.all.len()).collect();
        order.order_by_key(|at| self.manager.book.web.all[*at].failures());
        for at in order {
            let entry = &self.manager.book.web.all[at];
            let is_wanted =
                !entry.is_dialled && self.peer_at(entry).is_none() && self.is_worth_dialling(entry);
            let has_place = is_wanted && self.has_stream_place(entry);

            let entry = &mut self.manager.book.web.all[at];
            entry.wanted_since = is_wanted.then(|| entry.wanted_since.unwrap_or(now));
            let Some(since) = entry.wanted_since.filter(|_| has_place) else { continue };

            // UDP gets a head start, unless the user has asked for this address.
            let earliest =
                if entry.source == WebSource::User { since } else { since + WEB_DIAL_AFTER };
            if self.dialler.is_due(earliest.max(entry.retry_at()), now) {
                entry.is_dialled = true;
                self.dialler.push(Call::Stream(
                    entry.address.clone(),
                    entry.source,
                    entry.verified_ip,
                ));
            }
        }
    }

    /// Learns which pages the connected nodes have, and closes the streams that only stood in for UDP.
    fn note_connected_entries(&mut self) {
        let now = self.manager.now.tick();
        for at in 0..self.manager.book.web.all.len() {
            let entry = &self.manager.book.web.all[at];
            let Some((key, peer)) = entry.node.zip(self.peer_at(entry)) else { continue };
            let is_stream = peer.outbound && Way::of(peer.address) == Way::Stream;
            let since = peer.since.tick();
            let source = entry.source;
            if !self.dialler.is_due(since + WEB_DIAL_AFTER, now) {
                continue;
            }

            let pages: BTreeSet<Id> = self.pages_of(&key).collect_tree();
            let is_spare =
                is_stream && pages.is_empty() && source != WebSource::User && self.has_udp();
            let has_lasted = self.dialler.is_due(since + STREAM_IDLE, now);
            self.manager.book.web.all[at].on_connected(pages, has_lasted, now);
            if is_spare {
                self.close(key, "this node has returned to UDP");
            }
        }
    }

    /// The node of an address, if it responds without a relay.
    fn peer_at(&self, entry: &WebEntry) -> Option<&Peer> {
        let key = entry.node.filter(|key| !self.dialler.facts.silent.contains(key))?;
        self.manager.peers.get(&key).filter(|peer| Way::of(peer.address) != Way::Relay)
    }

    fn has_udp(&self) -> bool {
        let mut responding =
            self.manager.peers.iter().filter(|(key, _)| !self.dialler.facts.silent.contains(key));
        responding.any(|(_, peer)| Way::of(peer.address) == Way::Udp && self.is_remote(peer))
    }

    fn is_worth_dialling(&self, entry: &WebEntry) -> bool {
        let is_own = self.dialler.facts.web_address.as_ref() == Some(&entry.address);
        if is_own || entry.node.is_some_and(|key| self.manager.refuses(&key).is_some()) {
            return false;
        }
        entry.source == WebSource::User
            || self.pages_that_want(entry).next().is_some()
            || self.needs_any_stream()
    }

    /// Without UDP even a node with other pages is of use, as a relay.
    fn needs_any_stream(&self) -> bool {
        let mut pages =
            self.pages.values().filter(|page| page.supply.role != Role::Guest).peekable();
        (pages.peek().is_none() || pages.any(|page| page.supply.remote_sources == 0))
            && !self.has_udp()
    }

    fn pages_that_want<'a>(&'a self, entry: &'a WebEntry) -> impl Iterator<Item = &'a Id> {
        let wanting = self.pages.iter().filter(|(id, page)| {
            entry.source > WebSource::Stranger
                && page.supply.role != Role::Guest
                && entry.may_have(id, self.manager.now.tick())
                && page.supply.wants_stream(entry.source >= WebSource::Club)
        });
        wanting.map(|(id, _)| id)
    }

    /// Each page has places of its own. A less trusted address takes no place from a more trusted address.
    fn has_stream_place(&self, entry: &WebEntry) -> bool {
        let now = self.manager.now.tick();
        let is_streamed = |other: &WebEntry| {
            self.peer_at(other).is_some_and(|peer| Way::of(peer.address) == Way::Stream)
        };
        let entries = self.manager.book.web.all.iter().filter(|other| other.source >= entry.source);
        let active: Vec<&WebEntry> =
            entries.filter(|other| other.is_dialled || is_streamed(other)).collect();

        let has_place = |id: &Id| {
            active.iter().filter(|other| other.may_have(id, now)).count() < PAGE_STREAMS_MAX
        };
        entry.source == WebSource::User
            || active.len() < PAGE_STREAMS_MAX
            || self.pages_that_want(entry).any(has_place)
    }

    /// The nodes with web addresses that a page would dial again if they were disconnected.
    pub(super) fn gateways(&self) -> impl Iterator<Item = PublicKey> {
        let entries = self.manager.book.web.all.iter();
        let wanted = entries.filter(|entry| {
            entry.source == WebSource::User || self.pages_that_want(entry).next().is_some()
        });
        wanted.filter_map(|entry| entry.node)
    }

    /// The user's pages that have nodes on the internet, and no responding peer there.
    pub(crate) fn cut_off_pages(&self) -> Vec<Id> {
        let pages = self.pages.values().filter(|page| page.supply.role != Role::Guest);
        let cut_off =
            pages.filter(|page| !self.has_peer_outside(page) && self.has_absent_node_outside(page));
        cut_off.map(|page| page.context.id).collect()
    }

    fn has_peer_outside(&self, page: &Page) -> bool {
        let responding =
            page.context.peers.keys().filter(|key| !self.dialler.facts.silent.contains(key));
        let mut peers = responding.filter_map(|key| self.manager.peers.get(key));
        peers.any(|peer| Way::of(peer.address) != Way::Udp || is_global(peer.address.ip()))
    }

    fn has_absent_node_outside(&self, page: &Page) -> bool {
        let id = &page.context.id;
        let book = &self.manager.book;
        let is_absent = |key: &PublicKey| {
            !self.manager.peers.contains_key(key) || self.dialler.facts.silent.contains(key)
        };

        let has_absent_node = book.nodes().any(|(key, known)| {
            let is_inviter = page.supply.role == Role::Reader
                && !page.supply.has_host
                && known.hows.contains(&How::Told);
            is_absent(key)
                && (is_inviter || self.manager.named.page_names(id, key))
                && known.addresses().iter().any(|address| is_global(address.ip()))
        });
        has_absent_node || self.web_failure(Some(id)).is_some()
    }

    /// The most trusted web address that has failed, with the cause. `page` leaves out the addresses of other pages.
    pub(crate) fn web_failure(&self, page: Option<&Id>) -> Option<String> {
        let is_meant = |entry: &&WebEntry| {
            page.is_none_or(|id| {
                entry.source > WebSource::Stranger && entry.may_have(id, self.manager.now.tick())
            })
        };
        let mut entries = self.manager.book.web.all.iter().filter(is_meant);
        entries.find_map(|entry| Some(format!("{} ({})", entry.address, entry.error.as_ref()?)))
    }
}
