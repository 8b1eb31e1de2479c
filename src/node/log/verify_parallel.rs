//! Checks the signatures of many statements on all cores.
//!
//! Nearly all the work of admitting a statement is its signature. The caller handles the first
//! statements while the next ones are checked.

use std::{
    collections::BTreeMap,
    sync::{
        atomic::{AtomicUsize, Ordering},
        mpsc::{self, Receiver, Sender},
    },
    thread,
    vec::IntoIter,
};

use djdns_base::key::KnownKeys;
use djdns_governance::statement::{Statement, StatementRefusal};

/// An admitted statement, or the index and the fault of an invalid one.
pub(crate) type AdmissionResult = Result<Statement, (usize, StatementRefusal)>;

/// [`Statement::admit`] for many, on all cores.
///
/// # Errors
/// The first [`StatementRefusal`] in the order of `all`, with its index.
pub fn admit_all(
    known: &KnownKeys,
    all: &[&[u8]],
) -> Result<Vec<Statement>, (usize, StatementRefusal)> {
    admit_each(known, all, |admitted| admitted.collect())
}

/// [`Statement::admit`] for many, on all cores. `take` receives them in their order, as soon as
/// they are ready.
pub fn admit_each<R>(
    known: &KnownKeys,
    all: &[&[u8]],
    take: impl FnOnce(&mut dyn Iterator<Item = AdmissionResult>) -> R,
) -> R {
    with_checked_statements(&|bytes| Statement::admit_by(known, bytes), all, take)
}

/// [`admit_all`] for statements that come with their seals, so that operations may be covered.
pub(crate) fn admit_all_listed(
    known: &KnownKeys,
    all: &[&[u8]],
) -> Result<Vec<Statement>, (usize, StatementRefusal)> {
    with_checked_statements(&|bytes| Statement::admit_listed(known, bytes), all, |admitted| {
        admitted.collect()
    })
}

/// The check of one statement.
type StatementCheck<'a> = &'a (dyn Fn(&[u8]) -> Result<Statement, StatementRefusal> + Sync);

fn with_checked_statements<R>(
    admit: StatementCheck,
    all: &[&[u8]],
    take: impl FnOnce(&mut dyn Iterator<Item = AdmissionResult>) -> R,
) -> R {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let parts = ChunkQueue { admit, all, next: AtomicUsize::new(0) };
    let helpers = cores.min(all.len() / CHUNK_SIZE).saturating_sub(1);
    thread::scope(|scope| {
        let (sender, receiver) = mpsc::channel();
        for _ in 0..helpers {
            let parts = &parts;
            let sender = sender.clone();
            scope.spawn(move || parts.run_worker(&sender));
        }
        drop(sender);
        let ready = BTreeMap::new();
        let current = Vec::new().into_iter();
        let mut in_order = OrderedResults { parts: &parts, receiver, ready, current, wanted: 0 };
        let result = take(&mut in_order);
        // `take` may have stopped early: the rest is not checked.
        parts.next.store(usize::MAX / 2, Ordering::Relaxed);
        result
    })
}

/// Statements in parts. Each thread takes the next part when it is free.
struct ChunkQueue<'a> {
    admit: StatementCheck<'a>,
    all: &'a [&'a [u8]],
    next: AtomicUsize,
}

type CheckedChunk = (usize, Vec<AdmissionResult>);

impl ChunkQueue<'_> {
    /// Checks the next part that no thread has taken.
    fn check_next_chunk(&self) -> Option<CheckedChunk> {
        let part = self.next.fetch_add(1, Ordering::Relaxed);
        let from = part.checked_mul(CHUNK_SIZE).filter(|from| *from < self.all.len())?;
        let some = &self.all[from..self.all.len().min(from + CHUNK_SIZE)];
        let admit =
            |(n, bytes): (usize, &&[u8])| (self.admit)(bytes).map_err(|why| (from + n, why));
        Some((part, some.iter().enumerate().map(admit).collect()))
    }

    fn run_worker(&self, sender: &Sender<CheckedChunk>) {
        while let Some(part) = self.check_next_chunk() {
            if sender.send(part).is_err() {
                return;
            }
        }
    }
}

/// Puts the parts in order again. The calling thread checks parts itself while the next one is not
/// ready.
struct OrderedResults<'a> {
    parts: &'a ChunkQueue<'a>,
    receiver: Receiver<CheckedChunk>,
    ready: BTreeMap<usize, Vec<AdmissionResult>>,
    current: IntoIter<AdmissionResult>,
    wanted: usize,
}

impl Iterator for OrderedResults<'_> {
    type Item = AdmissionResult;

    fn next(&mut self) -> Option<AdmissionResult> {
        loop {
            if let Some(admitted) = self.current.next() {
                return Some(admitted);
            }
            self.ready.extend(self.receiver.try_iter());
            if let Some(part) = self.ready.remove(&self.wanted) {
                self.wanted += 1;
                self.current = part.into_iter();
                continue;
            }
            let (number, part) = match self.parts.check_next_chunk() {
                Some(part) => part,
                None => self.receiver.recv().ok()?,
            };
            self.ready.insert(number, part);
        }
    }
}

/// Statements in a part (choice). A signature takes 50 us, and starting a thread about as much
/// (measured).
const CHUNK_SIZE: usize = 32;

#[cfg(test)]
mod tests {
    use djdns_base::{id::Id, key::SecretKey};
    use djdns_governance::{
        ballot::{Ballot, Choice},
        statement::Body,
    };

    use super::*;

    fn ballots(count: u64) -> Vec<Vec<u8>> {
        let key = SecretKey::from_seed(&[1; 32]);
        let ballot = |sequence: u64| {
            let rows = vec![(Id::ZERO, Choice::Approve)];
            let voter = key.public().raw();
            let reason = String::new();
            let ballot = Ballot { voter, sequence, rows, reason };
            Statement::sign(&Id::ZERO, Body::Ballot(ballot), &key).unwrap().bytes().to_vec()
        };
        (1..=count).map(ballot).collect()
    }

    fn known() -> KnownKeys {
        let mut known = KnownKeys::default();
        known.learn(SecretKey::from_seed(&[1; 32]).public());
        known
    }

    #[test]
    fn the_first_fault_of_many_statements_is_named() {
        let mut all = ballots(300);
        let admit = |known: &KnownKeys, all: &[Vec<u8>]| {
            let bytes: Vec<&[u8]> = all.iter().map(Vec::as_slice).collect();
            admit_all(known, &bytes)
        };
        for known in [KnownKeys::default(), known()] {
            let admitted = admit(&known, &all).unwrap();
            assert!(admitted.iter().map(Statement::bytes).eq(&all));
        }
        for broken in [297, 40] {
            *all[broken].last_mut().unwrap() ^= 1;
            for known in [KnownKeys::default(), known()] {
                assert_eq!(admit(&known, &all).unwrap_err().0, broken);
            }
        }
        assert_eq!(admit(&known(), &[]), Ok(vec![]));
    }

    #[test]
    fn a_caller_that_stops_early_does_not_wait() {
        let all = ballots(200);
        let bytes: Vec<&[u8]> = all.iter().map(Vec::as_slice).collect();
        let first = admit_each(&known(), &bytes, |each| each.next());
        assert_eq!(first.unwrap().unwrap().bytes(), all[0]);
    }
}
