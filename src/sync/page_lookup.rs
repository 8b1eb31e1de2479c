//! The search for a page that is wanted and not held (N2): its reason, its timeouts, and its genesis.

use super::{Want, error::SyncError, peer_manager::PeerManager};
use crate::{
    beacon::Beacon,
    id::Id,
    limits::*,
    page::{genesis::Genesis, name::Name},
    time::Tick,
    util::backoff::Backoff,
};

/// Why a page is wanted, and how long it is looked for.
pub struct PageLookup {
    pub name: Name,
    /// Whether it is also wanted under another name. One of the links is wrong then, and the genesis shows which (P6).
    pub has_other_name: bool,
    pub why: Want,
    /// Whether a DNS query has asked for it.
    is_queried: bool,
    /// Its size limit while only a link wants it.
    linked_bytes_max: Option<u64>,
    /// Its size limit, if a followed tree wants it and no person does (N14).
    pub tree_bytes_max: Option<u64>,
    /// Nodes that may have it, named by the pages that link to it.
    pub beacons: Vec<Beacon>,
    /// When the search ends; none: never.
    until: Option<Tick>,
    /// When all peers are asked again.
    ask_at: Tick,
    rounds: u32,
    /// No download begins before this, in ticks, because the last ones could not be stored.
    rests_until: Tick,
    rests: u32,
}

impl PageLookup {
    pub fn new(
        name: Name,
        why: Want,
        beacons: Vec<Beacon>,
        manager: &mut PeerManager,
    ) -> PageLookup {
        let until = (why == Want::Resolve).then(|| manager.now.tick() + WANT_RESOLVE_TIME);
        let is_queried = why == Want::Resolve;
        PageLookup {
            name,
            has_other_name: false,
            why,
            is_queried,
            linked_bytes_max: manager.linked_bytes_max,
            tree_bytes_max: None,
            beacons,
            until,
            ask_at: Tick::START,
            rounds: 0,
            rests_until: Tick::START,
            rests: 0,
        }
    }

    /// Notes that the page is wanted again, maybe for a stronger reason.
    pub fn want(&mut self, why: Want) {
        self.why = self.why.max(why);
        self.is_queried |= why == Want::Resolve;
        if why != Want::Resolve {
            self.until = None;
        }
        // A person wants it now, whether there was space for it or not.
        if why == Want::Anchor {
            (self.rests_until, self.rests) = (Tick::START, 0);
            self.tree_bytes_max = None;
        }
    }

    /// Bytes that the page's state may have, unless the user has set a limit (N2, U1).
    pub fn bytes_max(&self) -> Option<u64> {
        match self.why {
            Want::Anchor if self.is_queried => {
                self.tree_bytes_max.map(|max| max.max(ASKED_PAGE_BYTES_MAX))
            }
            Want::Anchor => self.tree_bytes_max,
            Want::Resolve => Some(ASKED_PAGE_BYTES_MAX),
            Want::Link if self.is_queried => self.linked_bytes_max.and(Some(ASKED_PAGE_BYTES_MAX)),
            Want::Link => self.linked_bytes_max,
        }
    }

    /// Whether a query wants the page, and the user has not joined it.
    pub fn is_on_demand(&self) -> bool {
        self.is_queried && (self.why != Want::Anchor || self.tree_bytes_max.is_some())
    }

    /// Whether the time for a search is over.
    pub fn is_over(&self, now: Tick) -> bool {
        self.until.is_some_and(|until| until <= now)
    }

    /// Whether it is time to ask all peers for their standing. The next time is later each time.
    pub fn asks_now(&mut self, manager: &mut PeerManager) -> bool {
        if self.ask_at > manager.now.tick() {
            return false;
        }
        let span = Backoff::new(WANT_ASK_FIRST, PAUSE_MAX).pause(self.rounds);
        self.rounds += 1;
        self.ask_at = manager.after(span);
        true
    }

    /// When the search continues without any event.
    pub fn wake_at(&self, now: Tick) -> Option<Tick> {
        let times = self.until.into_iter().chain([self.ask_at]);
        times.filter(|at| *at > now).min()
    }

    /// Until when no download may begin; none: one may begin now.
    pub fn rests_until(&self, now: Tick) -> Option<Tick> {
        Some(self.rests_until).filter(|until| *until > now)
    }

    /// Puts off the next download, for longer each time, because there was no space for the last one. Returns
    /// the end of the pause.
    pub fn rest(&mut self, manager: &mut PeerManager) -> Tick {
        let span = Backoff::new(ROOM_WAIT, ROOM_WAIT_MAX).pause(self.rests);
        self.rests += 1;
        self.rests_until = manager.after(span);
        self.rests_until
    }

    /// Why a page with this genesis is not taken from any peer (P6).
    pub fn refuses(&self, genesis: &Genesis) -> Option<String> {
        let raw = genesis.raw();
        if raw.name != self.name && !self.has_other_name {
            return Some(
                SyncError::OtherName { name: &raw.name, linked_as: &self.name }.to_string(),
            );
        }
        raw.demonstration.then(|| SyncError::Demonstration.to_string())
    }
}

/// Reads the genesis of a page. The page id is its hash, and so its proof.
pub fn read_genesis(page: &Id, bytes: &[u8]) -> Result<Genesis, String> {
    let genesis = Genesis::decode(bytes).map_err(|why| format!("invalid genesis: {why}"))?;
    match genesis.id() == *page {
        true => Ok(genesis),
        false => {
            Err(format!("it sent the genesis of page {} instead of page {page}", genesis.id()))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        key::SecretKey,
        sync::{Pace, Wish, book::Book, context::PageContext},
    };

    #[test]
    fn pages_wanted_by_queries_have_a_size_limit() {
        let me = SecretKey::from_seed(&[1; 32]).public();
        let mut manager = PeerManager::new(me, 1, Book::new(me, 1));
        manager.linked_bytes_max = Some(KEPT_SUBPAGE_BYTES_MAX);
        let mut check = |why, chosen, expect: Option<u64>| {
            let mut page = PageContext::new(Id::ZERO);
            page.lookup = Some(PageLookup::new(Name::root(), why, Vec::new(), &mut manager));
            page.policy = Wish { pace: Pace::Live, bytes_max: chosen, bytes_per_second_max: None };
            assert_eq!(page.bytes_max(), expect);
        };
        check(Want::Resolve, None, Some(ASKED_PAGE_BYTES_MAX));
        check(Want::Resolve, Some(5), Some(5));
        check(Want::Resolve, Some(u64::MAX), Some(u64::MAX));
        check(Want::Anchor, None, None);
        check(Want::Link, None, Some(KEPT_SUBPAGE_BYTES_MAX));
        check(Want::Anchor, Some(5), Some(5));
    }
}
