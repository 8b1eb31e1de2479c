//! Splits a damaged log at its last whole seal (T3).

use std::collections::BTreeSet;

use crate::{
    governance::statement::Statement,
    id::{Id, Kind},
    key::KnownKeys,
    node::log::{
        repair::Repair,
        replay::{self, Cause, Check, Note, PageLog, Step},
        rewrite::{drop_download, height_of, seal_of},
    },
    store::{Record, salvage::Salvaged},
};

/// A damaged log in two parts.
pub(super) struct SplitLog {
    /// The records up to the last whole seal. Empty if even the page's first state is damaged.
    pub whole: Vec<Record>,
    /// Later records that stay as they are: decisions on forks, and notes on the page's origin.
    pub local: Vec<Record>,
    /// Everything else that is readable.
    pub repair: Repair,
}

/// Splits the log of a page. `fault` describes its damage.
pub(super) fn split(page: &Id, salvaged: Salvaged, fault: &str) -> SplitLog {
    let Salvaged { mut whole, later } = salvaged;
    let mut earlier = None;
    for record in whole.extract_if(.., |record| record.kind == replay::REPAIR) {
        Repair::read(&mut earlier, &record.bytes);
    }
    let height = whole_height(&whole);
    let rest = whole.split_off(height.map_or(0, |height| end_of(&whole, height)));
    drop_download(&mut whole);
    let mut repair = Repair::default();
    (repair.height, repair.fault) = (height.unwrap_or(0), fault.to_owned());
    let (mut local, mut causes) = (Vec::new(), BTreeSet::new());
    for (record, is_checked) in rest.into_iter().map(|record| (record, true)).chain(later) {
        // The height in a damaged frame may be wrong, and the page would then wait for ever.
        let is_credible = |height: &u64| is_checked || *height == repair.height + 1;
        repair.height = repair.height.max(height_of(&record).filter(is_credible).unwrap_or(0));
        match record.kind {
            replay::REPAIR if is_checked => Repair::read(&mut earlier, &record.bytes),
            replay::DECISION if is_checked => local.push(record),
            replay::NOTE if is_checked => {
                let cause = Note::read(&record.bytes).and_then(|note| note.cause());
                let is_origin = matches!(cause, Some(Cause::Carried | Cause::Submitted));
                if is_origin && causes.insert(cause.map(String::from)) {
                    local.push(record);
                }
            }
            // The certificate of a seal is checked when the seal is applied.
            kind if is_checked || seal_of(&record).is_some() || is_signed(page, &record) => {
                repair.keep(kind, &record.bytes);
            }
            _ => {}
        }
    }
    earlier.into_iter().for_each(|earlier| repair.merge(earlier));
    SplitLog { whole, local, repair }
}

/// The highest height to which these records replay. None if they give no state at all.
fn whole_height(records: &[Record]) -> Option<u64> {
    let mut log = PageLog::default();
    // The records before an invalid record are enough.
    let _ = records.iter().try_for_each(|record| log.take(record.kind, record.bytes.clone()));
    let start = log.start(Check::Trusted, &mut |_, _, _| {}).ok()?;
    let mut height = start.page.page().height();
    let _ = log.replay_watched(start.page, Check::Trusted, &mut |_, _, _| {}, &mut |step| {
        let (Step::Sealed(.., page) | Step::Jumped(.., page)) = step;
        height = page.page().height();
        Ok(())
    });
    Some(height)
}

/// The number of records that bring the page to this height, and no further.
fn end_of(records: &[Record], height: u64) -> usize {
    let is_later = |record: &Record| {
        Kind::from_tag(record.kind).is_some_and(replay::is_said) || height_of(record) > Some(0)
    };
    let end = match height {
        0 => records.iter().position(is_later),
        _ => records.iter().position(|record| height_of(record) == Some(height)).map(|at| at + 1),
    };
    end.unwrap_or(records.len())
}

/// Whether a record is a statement about this page with a valid signature.
fn is_signed(page: &Id, record: &Record) -> bool {
    let statement = Statement::admit_listed(&KnownKeys::default(), &record.bytes);
    statement.is_ok_and(|statement| statement.page() == *page)
}
