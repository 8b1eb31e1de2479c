//! The log by which an operator follows a change from node to node. `djdns -v serve` shows it.
//!
//! Spans name the peer and the page. Statements and seals have the same ids on every node.
//!
//! `djdns logs` does not keep these lines. A line `next seal` has the round and its step, the power that has signed, the awaited nodes,
//! and why this node waits. Nodes have the same short keys as in `djdns peers`.

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{seal::SealRecord, statement::Statement};
use tracing::{Span, debug, debug_span};

pub const LOG_TARGET: &str = djdns_sync::FLOW_TARGET;

/// Ids that are logged for one change (choice: a large import must not flood the log).
const IDS_MAX: usize = 16;

pub fn peer_span(peer: &PublicKey) -> Span {
    debug_span!(target: LOG_TARGET, "peer", key = %peer.stub())
}

pub fn page_span(page: &Id) -> Span {
    debug_span!(target: LOG_TARGET, "page", id = %page.short())
}

/// Logs statements of a page that are on disk now.
pub(super) fn log_stored_statements(page: &Id, statements: &[Statement]) {
    let _page = page_span(page).entered();

    for statement in statements.iter().take(IDS_MAX) {
        let targets = statement.as_ballot().map(|ballot| ballot.rows.iter().map(|(id, _)| id));
        debug!(
            target: LOG_TARGET,
            kind = ?statement.kind(),
            id = %statement.id().short(),
            author = %statement.author().stub(),
            votes_on = targets.map(format_short_ids),
            "statement stored"
        );
    }
    if statements.len() > IDS_MAX {
        debug!(target: LOG_TARGET, count = statements.len() - IDS_MAX, "more statements stored");
    }
}

/// Logs a seal that is on disk now.
pub(super) fn log_stored_seal(record: &SealRecord, is_decided_here: bool) {
    let _page = page_span(&record.seal.page).entered();

    debug!(
        target: LOG_TARGET,
        height = record.seal.height,
        id = %record.seal.id().short(),
        is_decided_here,
        statements = format_short_ids(record.contents.ids()),
        "seal stored"
    );
}

fn format_short_ids<'a>(mut ids: impl Iterator<Item = &'a Id>) -> String {
    let mut listed: Vec<String> = ids.by_ref().take(IDS_MAX).map(Id::short).collect();
    if ids.next().is_some() {
        listed.push("…".to_owned());
    }
    listed.join(" ")
}
