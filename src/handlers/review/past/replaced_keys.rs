//! Finds the members behind keys that have been replaced, so that the timeline can still name them.

use djdns_api::{change::ChangeDetails, sentence::ChangeReview};
use djdns_base::{key::PublicKey, util::people::ReplacedKey};
use djdns_governance::{Governance, operation::RosterChange};
use djdns_node::Node;

/// The replaced keys of a page, as far as its log has them.
pub(super) fn list_for_page(node: &Node, page: &Governance) -> Vec<ReplacedKey> {
    let mut replaced: Vec<ReplacedKey> = Vec::new();
    for sealed in node.roster_changes(page) {
        let RosterChange::Replace(keys) = sealed.change else { continue };
        let Ok(old) = PublicKey::admit(keys.old) else { continue };
        let Ok(new) = PublicKey::admit(keys.new) else { continue };

        // The changes come newest first, so a later replacement of the new key is listed already.
        let later = replaced.iter().find(|later| later.old == new);
        let newest = later.map_or(new, |later| later.newest);
        replaced.push(ReplacedKey { old, newest });
    }
    replaced
}

/// The replaced keys that the row of a change mentions.
pub(super) fn filter_mentioned_in_change(
    replaced: &[ReplacedKey],
    change: &ChangeDetails,
) -> Vec<ReplacedKey> {
    if replaced.is_empty() {
        return Vec::new();
    }

    let review = ChangeReview::of(change.clone());
    let people = Vec::from_iter(review.mentioned_keys());
    replaced.iter().filter(|key| people.contains(&key.old)).copied().collect()
}
