//! Helpers for rewriting a log: after a decision on a fork (T4), and after damage (T3).

use djdns_base::id::Kind;
use djdns_governance::{attestations::Attestations, forks::Forks, seal::SealRecord};
use djdns_page::bundle;
use djdns_store::Record;

use super::replay::{self, PageLog, ReopenedPage, WholeRefusal};

/// The seal in a record, if it has one.
pub fn decode_seal_record(record: &Record) -> Option<SealRecord> {
    let seal = Kind::from_tag(record.kind).filter(|kind| *kind == Kind::Seal);
    seal.and_then(|_| SealRecord::decode(&record.bytes).ok())
}

/// The height to which a record brings its page, if it is a seal or ends a snapshot.
pub fn height_after_record(record: &Record) -> Option<u64> {
    match record.kind {
        bundle::JUMP => bundle::read_landing(&record.bytes).ok().map(|landing| landing.height),
        _ => decode_seal_record(record).map(|record| record.seal.height),
    }
}

/// Removes the parts of a snapshot that was not installed.
///
/// They would become a part of the next snapshot, without the node knowing of them.
pub(crate) fn drop_unfinished_snapshot(records: &mut Vec<Record>) {
    let installed = records.iter().rposition(|record| record.kind == bundle::JUMP);
    let later = records.split_off(installed.map_or(0, |last| last + 1));
    let is_part = |kind: u8| matches!(kind, bundle::LEAVES | bundle::PART | bundle::PASSAGE);
    records.extend(later.into_iter().filter(|record| !is_part(record.kind)));
}

/// Replays a log: returns the page, its forks, and the attestations of its newest seal.
pub(crate) fn replay_records(
    records: &[Record],
) -> Result<(ReopenedPage, Forks, Attestations), WholeRefusal> {
    let mut page_log = PageLog::default();
    records.iter().try_for_each(|record| page_log.take(record.kind, record.bytes.clone()))?;
    let reopened = replay::reopen_taking(&mut page_log, &mut |_, _, _| {})?;
    let attestations = reopened.certified(&page_log);
    Ok((reopened, page_log.forks, attestations))
}
