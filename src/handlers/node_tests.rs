//! Tests of the node that also need its peers or the handlers of calls.

mod light;
mod remote;

use djdns_base::{id::Kind, key::PublicKey};
use djdns_governance::Governance;

/// The lowest slot that is free for an operation of this author.
fn first_free_slot(page: &Governance, author: &PublicKey) -> u32 {
    page.free_slots_from(author, Kind::Operation, &page.page().seal(), 0).next().unwrap()
}
