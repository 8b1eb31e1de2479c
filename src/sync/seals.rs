//! Reads and checks the seals that peers send (N3, T4).

use std::collections::VecDeque;

use djdns_base::id::{Id, Kind};
use djdns_governance::{
    Governance,
    seal::{Contents, SealRecord},
    statement::Statement,
};
use djdns_page::entry::Rdata;

use super::{LocalPage, Replica};

/// Reads seals that follow each other above a height.
pub(crate) fn read_seals(
    page: &Id,
    above: u64,
    items: &[Rdata],
) -> Result<VecDeque<SealRecord>, String> {
    let mut records: VecDeque<SealRecord> = VecDeque::new();
    for item in items {
        let record = SealRecord::decode(&item.0).map_err(|why| format!("invalid seal: {why}"))?;
        let height = above.saturating_add(records.len() as u64 + 1);
        let follows = records.back().is_none_or(|last| record.seal.previous == last.seal.id());
        if record.seal.page != *page || record.seal.height != height || !follows {
            return Err(
                "the seals that the peer sent do not follow each other in the page's history"
                    .to_owned(),
            );
        }
        records.push_back(record);
    }
    Ok(records)
}

/// Checks the next seal's list of statements and its certificate.
pub(crate) fn check_next_seal(record: &SealRecord, page: &Governance) -> Result<(), String> {
    if record.seal.contents != record.contents.root() {
        return Err(
            "the list of proposals and votes does not match the hash in the seal".to_owned()
        );
    }
    page.check_certificate(record).map_err(|why| why.to_string())
}

/// The ids of all statements that a seal lists.
pub(crate) fn listed_statement_ids(contents: &Contents) -> impl Iterator<Item = &Id> {
    let operations = contents.presences.iter().chain(&contents.operations);
    operations.chain(&contents.batches).chain(&contents.ballots)
}

/// The kind of an encoded statement; none for a seal record.
pub(crate) fn statement_kind(bytes: &[u8]) -> Option<Kind> {
    // A statement is an array of four that begins with its kind. A seal record is not.
    let kind = bytes.strip_prefix(&[0x94])?.first()?;
    Kind::from_tag(*kind)
}

/// The operations in a batch; none for other statements.
pub(crate) fn batch_operations(bytes: &[u8]) -> Option<Vec<Id>> {
    statement_kind(bytes).filter(|kind| *kind == Kind::Batch)?;
    let batch = Statement::reopen(bytes).ok()?;
    batch.as_batch().map(|batch| batch.operations.clone())
}

/// Whether a seal is an ancestor of the newest one here: its record is stored, or it is in the window of a
/// state that was taken over (N5).
pub(crate) fn is_ancestor(held: &LocalPage, seal: &Id, replica: &dyn Replica) -> bool {
    let page = held.governance.page().id();
    let is_other = held.forks.has(seal);
    *seal == page
        || held.governance.known_seal(seal).is_some()
        || !is_other && replica.stored(&page, seal).is_some()
}
