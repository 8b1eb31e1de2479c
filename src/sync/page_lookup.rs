//! The search for a page that is wanted and not held (N2): its reason, its timeouts, and its genesis.

use djdns_base::{id::Id, time::Tick, util::backoff::Backoff};
use djdns_beacon::Beacon;
use djdns_page::{genesis::Genesis, name::Name};

use super::{error::SyncError, peer_manager::PeerManager};
use crate::limits::*;

/// What a lookup accepts, for all reasons for which its page is wanted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LookupTerms {
    pub name: Name,
    /// Whether the page may have another name: links disagree (P6), or an endorsement has only its id (G16).
    pub takes_any_name: bool,
    /// Bytes that the page's state may have, unless the user has set a limit.
    pub bytes_max: Option<u64>,
    /// Whether a light copy is not enough (N12).
    pub needs_whole: bool,
    pub is_queried: bool,
    /// Whether the page is wanted even if no query needs it.
    pub is_lasting: bool,
}

impl LookupTerms {
    /// The terms of a page in which a query needs a name.
    pub fn for_query(name: Name) -> LookupTerms {
        LookupTerms {
            name,
            takes_any_name: false,
            bytes_max: Some(ASKED_PAGE_BYTES_MAX),
            needs_whole: false,
            is_queried: true,
            is_lasting: false,
        }
    }

    /// The terms of a page that the user wants whole, whatever its size.
    pub fn for_chosen_page(name: Name) -> LookupTerms {
        LookupTerms {
            name,
            takes_any_name: false,
            bytes_max: None,
            needs_whole: true,
            is_queried: false,
            is_lasting: true,
        }
    }

    /// Adds the terms of another reason. The wider terms hold.
    pub fn merge(&mut self, other: &LookupTerms) {
        self.takes_any_name |= other.takes_any_name || self.name != other.name;
        self.bytes_max = self.bytes_max.zip(other.bytes_max).map(|(a, b)| a.max(b));
        self.needs_whole |= other.needs_whole;
        self.is_queried |= other.is_queried;
        self.is_lasting |= other.is_lasting;
    }

    /// Whether the page is wanted as the subpage of a hosted page (U1), and for no reason that needs it whole.
    pub(super) fn is_for_subpage(&self) -> bool {
        self.is_lasting && !self.needs_whole
    }

    /// Whether a person wants the whole page, whatever its size.
    fn is_chosen_by_user(&self) -> bool {
        self.needs_whole && self.bytes_max.is_none()
    }
}

/// The search for one page.
pub(crate) struct PageLookup {
    pub terms: LookupTerms,
    /// Nodes that may have it, named by the pages that link to it.
    pub beacons: Vec<Beacon>,
    /// When the search ends; none: never.
    until: Option<Tick>,
    /// When all peers are asked again.
    ask_at: Tick,
    rounds: u32,
    /// No download begins before this, in ticks, because the last ones could not be stored.
    paused_until: Tick,
    failed_stores: u32,
}

impl PageLookup {
    pub(crate) fn new(terms: LookupTerms, beacons: Vec<Beacon>, now: Tick) -> PageLookup {
        let until = (!terms.is_lasting).then_some(now + WANT_RESOLVE_TIME);
        PageLookup {
            terms,
            beacons,
            until,
            ask_at: Tick::START,
            rounds: 0,
            paused_until: Tick::START,
            failed_stores: 0,
        }
    }

    pub(crate) fn set_terms(&mut self, terms: LookupTerms, now: Tick) {
        self.until = (!terms.is_lasting).then_some(self.until.unwrap_or(now + WANT_RESOLVE_TIME));

        // A person wants it now, whether there was space for it or not.
        if terms.is_chosen_by_user() && terms.is_queried == self.terms.is_queried {
            self.paused_until = Tick::START;
            self.failed_stores = 0;
        }
        self.terms = terms;
    }

    /// Whether a query wants the page, and the user has not joined it.
    pub(crate) fn is_on_demand(&self) -> bool {
        self.terms.is_queried && !self.terms.is_chosen_by_user()
    }

    /// Whether the time for a search is over.
    pub(crate) fn has_timed_out(&self, now: Tick) -> bool {
        self.until.is_some_and(|until| until <= now)
    }

    /// Whether it is time to ask all peers for their standing. The next time is later each time.
    pub(crate) fn take_due_poll(&mut self, manager: &mut PeerManager) -> bool {
        if self.ask_at > manager.now.tick() {
            return false;
        }
        let span = Backoff::new(LOOKUP_FIRST_PAUSE, PAUSE_MAX).nth_delay(self.rounds);
        self.rounds += 1;
        self.ask_at = manager.jittered_deadline(span);
        true
    }

    /// When the search continues without any event.
    pub(crate) fn next_wakeup(&self, now: Tick) -> Option<Tick> {
        let times = self.until.into_iter().chain([self.ask_at]);
        times.filter(|at| *at > now).min()
    }

    /// Until when no download may begin; none: one may begin now.
    pub(crate) fn download_paused_until(&self, now: Tick) -> Option<Tick> {
        Some(self.paused_until).filter(|until| *until > now)
    }

    /// Puts off the next download, for longer each time, because there was no space for the last one. Returns
    /// the end of the pause.
    pub(crate) fn pause_downloads(&mut self, manager: &mut PeerManager) -> Tick {
        let span = Backoff::new(ROOM_WAIT, ROOM_WAIT_MAX).nth_delay(self.failed_stores);
        self.failed_stores += 1;
        self.paused_until = manager.jittered_deadline(span);
        self.paused_until
    }

    /// Why a page with this genesis is not taken from any peer (P6).
    pub(crate) fn genesis_refusal_reason(&self, genesis: &Genesis) -> Option<String> {
        let raw = genesis.raw();
        if raw.name != self.terms.name && !self.terms.takes_any_name {
            return Some(
                SyncError::OtherName { name: &raw.name, linked_as: &self.terms.name }.to_string(),
            );
        }
        raw.demonstration.then(|| SyncError::Demonstration.to_string())
    }
}

/// Reads the genesis of a page. The page id is its hash, and so its proof.
pub(crate) fn read_genesis(page: &Id, bytes: &[u8]) -> Result<Genesis, String> {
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
    use crate::{FollowPolicy, Pace, context::PageContext};

    #[test]
    fn pages_wanted_by_queries_have_a_size_limit() {
        let check = |terms: fn(Name) -> LookupTerms, chosen, expect: Option<u64>| {
            let mut page = PageContext::new(Id::ZERO);
            page.lookup = Some(PageLookup::new(terms(Name::root()), Vec::new(), Tick::START));
            page.policy =
                FollowPolicy { pace: Pace::Live, bytes_max: chosen, bytes_per_second_max: None };
            assert_eq!(page.bytes_max(), expect);
        };
        check(LookupTerms::for_query, None, Some(ASKED_PAGE_BYTES_MAX));
        check(LookupTerms::for_query, Some(5), Some(5));
        check(LookupTerms::for_query, Some(u64::MAX), Some(u64::MAX));
        check(LookupTerms::for_chosen_page, None, None);
        check(LookupTerms::for_chosen_page, Some(5), Some(5));
    }
}
