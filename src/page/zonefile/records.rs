//! Collects the records of a zone file and turns them into encoded entries.
//!
//! A file may have millions of records: owners and data lie in one buffer each, and names are
//! sorted by a key that compares bytewise instead of being hashed.

use std::collections::BTreeMap;

use super::{
    EntryCallback, FaultAtOffset, WARNINGS_MAX, ZoneContents, ZoneFault, include::Place, order,
};
use crate::{
    entry::{EntryRef, RecordSets, copy_sets, encoded},
    name::{Name, Owner},
    rdata,
    record::RecordType,
};

/// Records in the order of the file, in runs of one owner.
#[derive(Default)]
pub(super) struct RecordCollector {
    /// Labels of the runs' owners, lower-case.
    owners: Vec<u8>,
    /// Sort keys of the runs' owners, see [`order::push_sort_key`].
    keys: Vec<u8>,
    /// Record data, one after the other.
    pub rdata: Vec<u8>,
    runs: Vec<OwnerRun>,
    records: Vec<CollectedRecord>,
}

/// Consecutive records of one owner.
struct OwnerRun {
    owner_end: usize,
    key_end: usize,
    /// Index of the first record; the run ends where the next one starts.
    first: usize,
}

struct CollectedRecord {
    rtype: RecordType,
    ttl: u32,
    rdata_end: usize,
    /// Offset in the text.
    at: usize,
}

impl RecordCollector {
    /// Reserves memory for a text, so that buffers do not move while it is read.
    /// Returns `None` if there is not enough memory.
    pub(crate) fn try_reserve_for_text(text: &[u8]) -> Option<RecordCollector> {
        let mut all = RecordCollector::default();
        // Estimates: each line is a record, unless lines are shorter than most records can be.
        let lines = (memchr::memchr_iter(b'\n', text).count() + 1).min(text.len() / 16);
        all.owners.try_reserve_exact(text.len() / 2).ok()?;
        all.keys.try_reserve_exact(text.len() / 2).ok()?;
        all.rdata.try_reserve_exact(text.len() / 3).ok()?;
        all.runs.try_reserve_exact(lines).ok()?;
        all.records.try_reserve_exact(lines).ok()?;
        Some(all)
    }

    /// Starts a run of records at this owner, given as labels in lower-case wire form.
    pub(crate) fn start_run(&mut self, owner: &[u8]) {
        self.drop_empty_run();
        self.owners.extend_from_slice(owner);
        order::push_sort_key(owner, &mut self.keys);
        let first = self.records.len();
        self.runs.push(OwnerRun { owner_end: self.owners.len(), key_end: self.keys.len(), first });
    }

    /// Whether no record is stored.
    pub(crate) fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// Whether an owner has records. Looks through all of them.
    pub(crate) fn has_owner(&self, owner: &[u8]) -> bool {
        (0..self.runs.len()).any(|run| self.owner_of_run(run) == owner)
    }

    /// The owner of the current run.
    pub(crate) fn current_owner(&self) -> Option<&[u8]> {
        self.runs.len().checked_sub(1).map(|run| self.owner_of_run(run))
    }

    /// Adds a record whose data was appended to `rdata` already.
    pub(crate) fn push(&mut self, rtype: RecordType, ttl: u32, at: usize) {
        self.records.push(CollectedRecord { rtype, ttl, rdata_end: self.rdata.len(), at });
    }

    /// Removes data that was appended but is not stored.
    pub(crate) fn discard_pending_rdata(&mut self) {
        self.rdata.truncate(self.records.last().map_or(0, |record| record.rdata_end));
    }

    fn drop_empty_run(&mut self) {
        if self.runs.last().is_some_and(|run| run.first == self.records.len()) {
            self.runs.pop();
            let (owner, key) = self.runs.last().map_or((0, 0), |run| (run.owner_end, run.key_end));
            self.owners.truncate(owner);
            self.keys.truncate(key);
        }
    }

    /// Sorts the runs and checks each owner's records together. Passes the valid entries to `each` in canonical order.
    ///
    /// # Errors
    /// The fault that comes first in the file, over all owners.
    pub(crate) fn sort_and_emit_entries(
        mut self,
        page: &Name,
        text: &[u8],
        contents: &mut ZoneContents,
        each: EntryCallback,
    ) -> Result<(), FaultAtOffset> {
        self.drop_empty_run();
        let runs = self.sorted_runs();
        let same = |a: &u32, b: &u32| {
            self.sort_key_of_run(*a as usize) == self.sort_key_of_run(*b as usize)
        };
        let mut first_fault: Option<FaultAtOffset> = None;
        let mut records = Vec::new();
        let mut entry = Vec::new();
        for group in runs.chunk_by(same) {
            records.clear();
            group.iter().for_each(|run| records.extend(self.record_range_of_run(*run as usize)));
            let at = self.records[records[0]].at;
            let owner = self.owner_of_run(group[0] as usize);
            self.encode_entry(owner, &mut records, text, contents, &mut entry);
            match check_entry(owner, &entry, page) {
                Ok(()) => each(&entry),
                Err(fault) if first_fault.as_ref().is_none_or(|first| at < first.0) => {
                    first_fault = Some((at, fault));
                }
                Err(_) => {}
            }
        }
        first_fault.map_or(Ok(()), Err)
    }

    /// Replaces `entry` by the records of one owner: sorted sets, each record once, with the smallest TTL of its set
    /// (RFC 2181 section 5.2). The sets match [`RecordSets::gather`].
    fn encode_entry(
        &self,
        owner: &[u8],
        records: &mut Vec<usize>,
        text: &[u8],
        contents: &mut ZoneContents,
        entry: &mut Vec<u8>,
    ) {
        if records.len() > 1 {
            let order = |i: &usize| (self.records[*i].rtype, self.rdata_of_record(*i));
            records.sort_by(|a, b| order(a).cmp(&order(b)));
            self.drop_other_spellings(records);
        }
        let same_set = |a: &usize, b: &usize| self.records[*a].rtype == self.records[*b].rtype;
        entry.clear();
        encoded::write_initial_entry_header(owner, records.chunk_by(same_set).count(), entry);
        for set in records.chunk_by(same_set) {
            let ttl = self.least_ttl(set, owner, text, contents);
            let copies = set.chunk_by(|a, b| self.rdata_of_record(*a) == self.rdata_of_record(*b));
            let data = copies.map(|copies| self.rdata_of_record(copies[0]));
            encoded::write_set(self.records[set[0]].rtype, ttl, data, entry);
        }
    }

    /// Removes the records that differ from an earlier one only in the letter case of a name.
    fn drop_other_spellings(&self, records: &mut Vec<usize>) {
        let has_capitals = |record: &usize| {
            rdata::has_target(self.records[*record].rtype)
                && self.rdata_of_record(*record).iter().any(u8::is_ascii_uppercase)
        };
        if !records.iter().any(has_capitals) {
            return;
        }

        let mut spellings = BTreeMap::new();
        records.retain(|record| {
            let rtype = self.records[*record].rtype;
            let data = self.rdata_of_record(*record);
            *spellings.entry((rtype, rdata::lowercase_names(rtype, data))).or_insert(data) == data
        });
    }

    /// The runs in canonical order of their owners, runs of one owner in the order of the file.
    fn sorted_runs(&self) -> Vec<u32> {
        // A run takes at least one byte of text, and texts of 4 GiB are refused before.
        let all = 0..self.runs.len() as u32;
        let key_of = |run: u32| self.sort_key_of_run(run as usize);
        // Most large files were written by a server, in this order.
        if all.clone().is_sorted_by_key(key_of) {
            return all.collect();
        }
        // The first octets of a key usually decide.
        let with_prefix = |run: u32| {
            let mut prefix = [0; 16];
            let len = key_of(run).len().min(16);
            prefix[..len].copy_from_slice(&key_of(run)[..len]);
            (u128::from_be_bytes(prefix), run)
        };
        let mut runs: Vec<(u128, u32)> = all.map(with_prefix).collect();
        runs.sort_by(|a, b| a.0.cmp(&b.0).then_with(|| key_of(a.1).cmp(key_of(b.1))));
        runs.iter().map(|(_, run)| *run).collect()
    }

    fn owner_of_run(&self, run: usize) -> &[u8] {
        let start = run.checked_sub(1).map_or(0, |before| self.runs[before].owner_end);
        &self.owners[start..self.runs[run].owner_end]
    }

    fn sort_key_of_run(&self, run: usize) -> &[u8] {
        let start = run.checked_sub(1).map_or(0, |before| self.runs[before].key_end);
        &self.keys[start..self.runs[run].key_end]
    }

    fn record_range_of_run(&self, run: usize) -> std::ops::Range<usize> {
        let end = self.runs.get(run + 1).map_or(self.records.len(), |next| next.first);
        self.runs[run].first..end
    }

    fn rdata_of_record(&self, record: usize) -> &[u8] {
        let start = record.checked_sub(1).map_or(0, |before| self.records[before].rdata_end);
        &self.rdata[start..self.records[record].rdata_end]
    }

    /// The smallest TTL of a set, with a warning when there are others.
    fn least_ttl(
        &self,
        set: &[usize],
        owner: &[u8],
        text: &[u8],
        contents: &mut ZoneContents,
    ) -> u32 {
        let mut least = &self.records[set[0]];
        let mut most = &self.records[set[0]];
        for i in &set[1..] {
            let record = &self.records[*i];
            least = if record.ttl < least.ttl { record } else { least };
            most = if record.ttl > most.ttl { record } else { most };
        }
        if least.ttl == most.ttl {
            return least.ttl;
        }
        if contents.warnings.len() == WARNINGS_MAX {
            contents.more_warnings += 1;
            return least.ttl;
        }
        let place = Place::find(text, most.at);
        let owner = Owner::from_wire(owner).unwrap_or_default();
        contents.warnings.push(format!(
            "{place}: {} at `{owner}` has TTLs from {} to {} s. The smallest is used",
            most.rtype, least.ttl, most.ttl,
        ));
        least.ttl
    }
}

/// Checks the rules of P8 for an encoded entry.
fn check_entry(owner: &[u8], entry: &[u8], page: &Name) -> Result<(), ZoneFault> {
    if EntryRef::is_plain(entry, page) {
        return Ok(());
    }
    // The owner was read within its page, so it fits.
    let owner = Owner::from_wire(owner).map_err(ZoneFault::Owner)?;
    let sets = copy_sets(&EntryRef::read(entry).ok_or(ZoneFault::TooLong)?);
    let admitted = RecordSets::admit(sets, &owner, page);
    admitted.map(drop).map_err(|refusal| ZoneFault::Entry { owner: owner.to_string(), refusal })
}
