//! Decides to which peers a page may be named, and reads the masked rows of peers (N21).
//!
//! A page's id is all that a node needs to copy the page. So it goes only to a peer that has shown it, that a seat names, or that can
//! read it as a link in the parent page. Any other peer gets [masks](super::masking).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
};

use djdns_base::{id::Id, key::PublicKey, util::mutex::lock};
use djdns_page::entry::Rdata;

use super::{
    masking::{Direction, page_selector, row_selector},
    message::{MaskedRows, Selector, Standing},
    named_nodes::NamedNodes,
};
use crate::limits::PAGE_CLAIMS_MAX;

/// What each connected peer knows of the pages. A clone shares it.
#[derive(Clone, Default)]
pub struct Audience {
    named: NamedNodes,
    table: Arc<Mutex<AudienceTable>>,
}

#[derive(Default)]
struct AudienceTable {
    /// The pages that are held, light or wanted.
    pages: PageIndex,
    /// The pages that hosted pages link to (D11).
    links: PageIndex,
    /// For a linked page, the page with the link.
    parents: BTreeMap<Id, Id>,
    /// The connected peers.
    peers: BTreeMap<PublicKey, PeerKnowledge>,
    /// Whether a peer has connected or has shown one of these pages, since the driver has last asked.
    has_grown: bool,
}

/// Pages by their selectors at this node.
#[derive(Default)]
struct PageIndex {
    selectors: BTreeMap<Id, Selector>,
    pages: BTreeSet<(Selector, Id)>,
}

#[derive(Default)]
struct PeerKnowledge {
    /// The ids that the peer has shown on this connection.
    pages: BTreeSet<Id>,
    /// Its newest masked standings that fit no page here, with their nonces. A link to such a page may come later.
    unread: BTreeMap<Selector, (u64, Rdata)>,
}

impl PageIndex {
    fn insert(&mut self, me: &PublicKey, page: Id) -> Selector {
        let selector = *self.selectors.entry(page).or_insert_with(|| page_selector(me, &page));
        self.pages.insert((selector, page));
        selector
    }

    fn remove(&mut self, page: &Id) {
        if let Some(selector) = self.selectors.remove(page) {
            self.pages.remove(&(selector, *page));
        }
    }

    fn contains(&self, page: &Id) -> bool {
        self.selectors.contains_key(page)
    }

    fn candidates(&self, selector: Selector) -> impl Iterator<Item = Id> {
        let range = (selector, Id::ZERO)..=(selector, Id::from_bytes([u8::MAX; 32]));
        self.pages.range(range).map(|(_, page)| *page)
    }
}

impl Audience {
    /// The nodes that a page or the user names (N7).
    pub fn named_nodes(&self) -> &NamedNodes {
        &self.named
    }

    /// Whether a page may be named to a peer.
    pub fn may_know(&self, peer: &PublicKey, page: &Id) -> bool {
        let table = lock(&self.table);
        let shown = table.peers.get(peer).map(|knowledge| &knowledge.pages);

        // Beacons do not count: those of a missing page include the hosts of any page above it.
        let knows = |page: &Id| {
            shown.is_some_and(|shown| shown.contains(page)) || self.named.is_member(page, peer)
        };
        knows(page) || table.parents.get(page).is_some_and(knows)
    }

    /// Records that a peer has shown a page's id.
    pub(crate) fn record_shown_page(&self, peer: &PublicKey, page: Id) {
        let mut table = lock(&self.table);
        let is_used_here = table.pages.contains(&page) || table.links.contains(&page);

        // A peer may name a subpage before its link has arrived here, so some other ids are remembered too.
        let Some(PeerKnowledge { pages: shown, .. }) = table.peers.get_mut(peer) else { return };
        let is_new = (is_used_here || shown.len() < PAGE_CLAIMS_MAX) && shown.insert(page);
        table.has_grown |= is_new && is_used_here;
    }

    /// Whether pages may be named to more peers than at the last call.
    pub fn take_growth(&self) -> bool {
        std::mem::take(&mut lock(&self.table).has_grown)
    }

    pub(super) fn add_peer(&self, peer: PublicKey) {
        let mut table = lock(&self.table);
        table.peers.insert(peer, PeerKnowledge::default());
        table.has_grown = true;
    }

    pub(super) fn remove_peer(&self, peer: &PublicKey) {
        lock(&self.table).peers.remove(peer);
    }

    pub fn add_page(&self, me: &PublicKey, page: Id) {
        lock(&self.table).pages.insert(me, page);
    }

    pub(super) fn remove_page(&self, page: &Id) {
        let mut table = lock(&self.table);
        table.pages.remove(page);
        table.parents.remove(page);
    }

    /// Sets the page that has a link to a page.
    pub(super) fn set_parent(&self, page: Id, parent: Option<Id>) {
        let parents = &mut lock(&self.table).parents;
        match parent {
            Some(parent) => parents.insert(page, parent),
            None => parents.remove(&page),
        };
    }

    /// Replaces the pages that hosted pages link to. Returns the standings on new links that peers have sent before.
    pub(super) fn set_links(
        &self,
        me: &PublicKey,
        pages: &BTreeSet<Id>,
    ) -> Vec<(PublicKey, Standing)> {
        let AudienceTable { links, peers, .. } = &mut *lock(&self.table);
        let removed: Vec<Id> =
            links.selectors.keys().filter(|page| !pages.contains(page)).copied().collect();
        for page in &removed {
            links.remove(page);
        }

        let mut standings = Vec::new();
        for page in pages {
            if links.contains(page) {
                continue;
            }

            let selector = links.insert(me, *page);
            for (peer, knowledge) in peers.iter_mut() {
                let Some((nonce, row)) = knowledge.unread.get(&selector) else { continue };
                let direction = Direction { sender: *peer, receiver: *me };
                if let Some(standing) = direction.unmask_standing(page, *nonce, row) {
                    knowledge.pages.insert(*page);
                    standings.push((*peer, standing));
                }
            }
        }
        standings
    }

    /// The standings in a peer's rows whose pages this node knows, sorted.
    pub(super) fn unmask_standings(
        &self,
        direction: Direction,
        masked: &MaskedRows,
    ) -> Vec<Standing> {
        let AudienceTable { pages, links, peers, .. } = &mut *lock(&self.table);
        let Some(PeerKnowledge { unread, .. }) = peers.get_mut(&direction.sender) else {
            return Vec::new();
        };

        let mut standings = BTreeMap::new();
        for row in &masked.rows {
            let Some(selector) = row_selector(row) else { continue };
            let mut candidates = pages.candidates(selector).chain(links.candidates(selector));

            match candidates.find_map(|page| direction.unmask_standing(&page, masked.nonce, row)) {
                Some(standing) => {
                    standings.insert(standing.page, standing);
                }
                None if unread.len() < PAGE_CLAIMS_MAX || unread.contains_key(&selector) => {
                    unread.insert(selector, (masked.nonce, row.clone()));
                }
                None => {}
            }
        }
        standings.into_values().collect()
    }

    /// The pages of this node that a peer's rows are for, sorted.
    pub(super) fn unmask_pages(&self, direction: Direction, masked: &MaskedRows) -> Vec<Id> {
        let mut found = BTreeSet::new();
        for row in &masked.rows {
            let Some(selector) = row_selector(row) else { continue };

            // The engine needs the table too, so it is not locked during the decryption.
            let candidates: Vec<Id> = lock(&self.table).pages.candidates(selector).collect();
            let is_meant = |page: &Id| direction.is_row_for_page(page, masked.nonce, row);
            found.extend(candidates.into_iter().find(is_meant));
        }
        found.into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn key(seed: u8) -> PublicKey {
        SecretKey::from_seed(&[seed; 32]).public()
    }

    fn page(name: &str) -> Id {
        Id::hash(&[name.as_bytes()])
    }

    fn two_peers() -> Audience {
        let audience = Audience::default();
        audience.add_peer(key(1));
        audience.add_peer(key(2));
        audience
    }

    /// N21 accepts: a peer that has shown the page, or the page with its link.
    /// N21 refuses: a peer that has shown only a subpage or another page, and the same peer on a new connection.
    #[test]
    fn a_page_is_named_to_peers_that_know_it() {
        let audience = two_peers();
        audience.set_parent(page("ff.ct"), Some(page("ct")));
        audience.record_shown_page(&key(1), page("ct"));
        audience.record_shown_page(&key(2), page("ff.ct"));

        assert!(audience.may_know(&key(1), &page("ct")));
        assert!(audience.may_know(&key(1), &page("ff.ct")));
        assert!(!audience.may_know(&key(1), &page("unlinked.ct")));
        assert!(!audience.may_know(&key(2), &page("ct")));

        audience.remove_peer(&key(1));
        audience.record_shown_page(&key(1), page("ct"));
        audience.add_peer(key(1));
        assert!(!audience.may_know(&key(1), &page("ct")));
    }

    #[test]
    fn a_later_link_opens_an_earlier_standing() {
        let audience = two_peers();
        let direction = Direction { sender: key(1), receiver: key(0) };
        let standing = Standing { page: page("ff.ct"), height: 3, ..Standing::default() };

        let masked = direction.mask_standings(&[standing], 1);
        assert_eq!(audience.unmask_standings(direction, &masked), []);
        let links = BTreeSet::from([page("ff.ct"), page("music.ct")]);
        assert_eq!(audience.set_links(&key(0), &links), [(key(1), standing)]);
        assert_eq!(audience.set_links(&key(0), &links), []);
        assert_eq!(audience.unmask_standings(direction, &masked), [standing]);
    }

    #[test]
    fn foreign_ids_do_not_displace_own_pages() {
        let audience = two_peers();
        audience.add_page(&key(0), page("club"));
        for number in 0..PAGE_CLAIMS_MAX {
            audience.record_shown_page(&key(1), page(&number.to_string()));
        }

        for (name, is_remembered) in [("foreign", false), ("club", true)] {
            audience.record_shown_page(&key(1), page(name));
            assert_eq!(audience.may_know(&key(1), &page(name)), is_remembered);
        }
    }
}
