//! Looks up participants in a light copy: the seats that verify the next seal, and the seats of this machine's users (N12).

use std::sync::Arc;

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::statement::Statement;
use djdns_page::{Page, participant_key, trie};

use super::{LightSync, WantedBucket};
use crate::{
    LookupTerms,
    context::PageContext,
    light_copy::{CopyPolicy, LightCopy, LightStore},
    limits::{LIGHT_FETCH_BUCKETS_MAX, LIGHT_FULL_FETCH_RETRY_DELAY, MISS_SOUGHT},
    page_lookup::PageLookup,
    peer_manager::PeerManager,
};

impl LightSync {
    /// Fetches the known seats under the newest seal, if that is due. Returns whether the copy has changed.
    ///
    /// # Errors
    /// The subtrees to request.
    pub(super) fn update_seats(
        &mut self,
        copy: &mut LightCopy,
        page: &PageContext,
    ) -> Result<bool, Vec<trie::Want>> {
        let LightSync { trie: Some(trie), seats: Some(seats), .. } = self else { return Ok(false) };
        // Peers serve only the state of their newest seal.
        if !page.peers.values().any(|state| state.standing.seal == copy.seal.newest.id) {
            return Ok(false);
        }
        let mut keys = copy.seal.missing_seats();
        let mut wants = Vec::new();
        keys.retain(|key| !seats.contains_key(key));
        for key in keys {
            match trie.leaf(&key) {
                Ok(value) => _ = seats.insert(key, value.map(<[u8]>::to_vec)),
                Err(want) => wants.push(want),
            }
            if wants.len() == LIGHT_FETCH_BUCKETS_MAX {
                break;
            }
        }
        if !wants.is_empty() {
            return Err(wants);
        }
        let leaves = seats.iter().filter_map(|(key, value)| Some((*key, value.as_deref()?)));
        let seal = copy.seal.with_seats(leaves.collect());
        self.seats = None;
        let Some(seal) = seal else { return Ok(false) };
        copy.seal = Arc::new(seal);
        Ok(true)
    }

    /// Fetches the buckets of the user's keys, one at a time. Fetches the whole page if a key is a participant, unless
    /// the user chose the light copy.
    pub(super) fn check_user_membership(
        &mut self,
        copy: &LightCopy,
        page: &mut PageContext,
        manager: &mut PeerManager,
        store: &dyn LightStore,
    ) {
        let now = manager.now.tick();
        if page.lookup.is_some()
            || page.peers.is_empty()
            || self.whole_at > now
            || store.copy_policy(&page.id) != CopyPolicy::BySize
        {
            return;
        }
        let keys = store.own_keys();
        let has_signed = |key: &PublicKey| {
            let seat = copy.buckets.leaves().get(&participant_key(key))?;
            Some(has_signed_presence(seat, key, &page.id))
        };
        if let Some(has_signed) = keys.iter().filter_map(has_signed).max() {
            // Anyone can list any key. Only the user's signature lifts the size limit of pages for queries.
            let name = copy.name.clone();
            let terms = if has_signed {
                LookupTerms::for_chosen_page(name)
            } else {
                LookupTerms::for_query(name)
            };
            self.whole_at = manager.jittered_deadline(LIGHT_FULL_FETCH_RETRY_DELAY);
            page.lookup = Some(PageLookup::new(terms, Vec::new(), now));
            return;
        }
        // New keys may have moved the other keys in the list. The next poll starts again from the first key.
        while self.wanted.is_empty()
            && let Some(key) = keys.get(self.own_keys_checked).map(participant_key)
        {
            self.own_keys_checked += 1;
            if !copy.buckets.covers(&key) {
                self.wanted.insert(key, WantedBucket { until: now + MISS_SOUGHT, prefix: None });
                page.schedule_wakeup(now);
            }
        }
    }
}

/// Whether the leaf of a seat has a presence that the key has signed for this page.
fn has_signed_presence(seat: &[u8], key: &PublicKey, page: &Id) -> bool {
    let presence = Page::presence_in(seat).and_then(|bytes| Statement::admit(&bytes).ok());
    presence.is_some_and(|presence| presence.author() == *key && presence.page() == *page)
}
