//! Splits a damaged log at its last whole seal (T3).

use std::collections::{BTreeSet, HashSet};

use djdns_api::report::history::Cause;
use djdns_base::{
    id::{Id, Kind},
    key::KnownKeys,
};
use djdns_governance::{Governance, statement::Statement};
use djdns_page::bundle;
use djdns_store::{Record, salvage::SalvagedRecords};

use crate::log::{
    repair::RepairState,
    replay,
    replay::{Check, Note, PageLog, Step},
    rewrite::{decode_seal_record, drop_unfinished_snapshot, height_after_record},
};

/// A damaged log in two parts.
pub(super) struct SplitLog {
    /// The records up to the last whole seal. Empty if even the page's first state is damaged.
    pub whole: Vec<Record>,
    /// Later records that stay as they are: decisions on forks, and notes on the page's origin.
    pub local: Vec<Record>,
    /// Everything else that is readable.
    pub repair: RepairState,
}

/// Splits the log of a page. `fault` describes its damage.
pub(super) fn split_damaged_log(page: &Id, salvaged: SalvagedRecords, fault: &str) -> SplitLog {
    let SalvagedRecords { mut whole, later, has_fault } = salvaged;
    let mut earlier = None;
    for record in whole.extract_if(.., |record| record.kind == replay::REPAIR_RECORD_KIND) {
        RepairState::apply_record(&mut earlier, &record.bytes);
    }
    let last = last_intact_state(&whole);
    let height = last.as_ref().map(|last| last.page().height());
    let rest = whole.split_off(height.map_or(0, |height| count_records_to_height(&whole, height)));
    drop_unfinished_snapshot(&mut whole);
    let mut repair = RepairState::default();
    repair.height = highest_height(page, last.as_ref(), &rest, &later);
    repair.is_incomplete = has_fault;
    fault.clone_into(&mut repair.fault);
    let mut local = Vec::new();
    let mut causes = BTreeSet::new();
    for (record, is_checked) in rest.into_iter().map(|record| (record, true)).chain(later) {
        match record.kind {
            replay::REPAIR_RECORD_KIND if is_checked => {
                RepairState::apply_record(&mut earlier, &record.bytes);
            }
            replay::DECISION if is_checked => local.push(record),
            replay::NOTE if is_checked => {
                let cause = Note::read(&record.bytes).and_then(|note| note.cause());
                let is_origin = matches!(cause, Some(Cause::Carried | Cause::Submitted));
                if is_origin && causes.insert(cause.map(Cause::word)) {
                    local.push(record);
                }
            }
            // The certificate of a seal is checked when the seal is applied.
            kind if is_checked
                || decode_seal_record(&record).is_some()
                || is_validly_signed_statement(page, &record) =>
            {
                repair.salvage_record(kind, &record.bytes);
            }
            _ => {}
        }
    }
    earlier.into_iter().for_each(|earlier| repair.merge(earlier));
    SplitLog { whole, local, repair }
}

/// The highest height that a log had. `rest` follows its last whole state, and `later` its first damaged frame.
///
/// A height in a damaged frame is not read, since the page would wait for a wrong height for ever. A seal there counts as
/// the next seal, and so does a seal that is known only as the base of a statement.
fn highest_height(
    page: &Id,
    last: Option<&Governance>,
    rest: &[Record],
    later: &[(Record, bool)],
) -> u64 {
    let whole = last.map(|last| last.page().height());
    let mut height = rest.iter().filter_map(height_after_record).chain(whole).max().unwrap_or(0);
    let all = || rest.iter().chain(later.iter().map(|(record, _)| record));
    let known = last.into_iter().flat_map(Governance::known_seals).map(|head| head.seal);
    let stored = all().filter_map(decode_seal_record).map(|record| record.seal.id());
    let bases: HashSet<Id> = known.chain(stored).chain([*page]).collect();
    // The window of a later snapshot has bases as well.
    let knows_all_bases = all().all(|record| record.kind != bundle::JUMP);
    let mut may_hide_seal = true;
    for (record, is_checked) in later {
        let base = Statement::reopen(&record.bytes).map(|statement| statement.base());
        let is_seal = record.kind == Kind::Seal as u8 && record.is_named() && base.is_err();
        let has_lost_base = base.is_ok_and(|base| base.is_some_and(|base| !bases.contains(&base)));
        match height_after_record(record).filter(|_| *is_checked) {
            Some(found) => (height, may_hide_seal) = (height.max(found), false),
            None if is_seal || has_lost_base && *is_checked && may_hide_seal && knows_all_bases => {
                (height, may_hide_seal) = (height + 1, false);
            }
            None => {}
        }
    }
    height
}

/// The page under the last seal to which these records replay. None if they give no state at all.
fn last_intact_state(records: &[Record]) -> Option<Governance> {
    let mut log = PageLog::default();
    // The records before an invalid record are enough.
    let _ = records.iter().try_for_each(|record| log.take(record.kind, record.bytes.clone()));
    let start = log.start(Check::Trusted, &mut |_, _, _| {}).ok()?;
    let mut last = start.page.clone();
    let _ = log.replay_watched(start.page, Check::Trusted, &mut |_, _, _| {}, &mut |step| {
        let (Step::Sealed(.., page) | Step::Jumped(.., page)) = step;
        last = page.clone();
        Ok(())
    });
    Some(last)
}

/// The number of records that bring the page to this height, and no further.
fn count_records_to_height(records: &[Record], height: u64) -> usize {
    let is_later = |record: &Record| {
        Kind::from_tag(record.kind).is_some_and(Kind::is_said)
            || height_after_record(record) > Some(0)
    };
    let end = match height {
        0 => records.iter().position(is_later),
        _ => records
            .iter()
            .position(|record| height_after_record(record) == Some(height))
            .map(|at| at + 1),
    };
    end.unwrap_or(records.len())
}

/// Whether a record is a statement about this page with a valid signature.
fn is_validly_signed_statement(page: &Id, record: &Record) -> bool {
    let statement = Statement::admit_listed(&KnownKeys::default(), &record.bytes);
    statement.is_ok_and(|statement| statement.page() == *page)
}
