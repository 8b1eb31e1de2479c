//! Cache of upstream answers, which keeps expired ones for when no upstream answers (RFC 8767).
//!
//! An entry answers exactly one question. Records for other names in a response are never used, which rules
//! out cache poisoning through them. The least recently used entry is evicted first. `now` is in milliseconds.

use std::{num::NonZeroUsize, sync::Arc, time::Duration};

use djdns_base::{id::Id, time::Tick};
use djdns_page::record::RecordType;
use foldhash::quality::RandomState;
use lru::LruCache;

use super::reply::{KeptResponse, allocated};
use crate::{answer::ExtendedError, limits::*, query_name::name_len};

/// The parts of a question that its answer depends on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Key {
    /// Lower-case wire form. For a question to delegated servers, their scope follows it.
    pub name: Box<[u8]>,
    pub qtype: u16,
    /// The DO bit: the answer has signatures.
    pub dnssec_ok: bool,
    /// The CD bit: the upstream does not validate.
    pub checking_disabled: bool,
}

impl Key {
    /// The key of the same question to delegated servers. It equals no key of another scope, or of the upstreams.
    pub(super) fn with_scope(self, scope: &Id) -> Key {
        Key { name: [&self.name[..], scope.as_bytes()].concat().into(), ..self }
    }

    /// The name without a scope.
    pub(super) fn name_without_scope(&self) -> &[u8] {
        &self.name[..name_len(&self.name).unwrap_or(self.name.len())]
    }
}

#[derive(Debug)]
struct AnswerCacheEntry {
    kept: Arc<KeptResponse>,
    since: Tick,
    until: Tick,
    /// Until when no client waits for a newer answer.
    overdue_until: Tick,
}

/// A cached answer.
#[derive(Clone, Debug)]
pub(crate) struct Hit {
    pub kept: Arc<KeptResponse>,
    /// Seconds since the upstream answered.
    pub age: u32,
    pub freshness: Freshness,
}

/// Why the answer to a question is bogus, or why delegated servers gave none.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct FailureReason {
    pub error: ExtendedError,
    /// The index of the upstream whose verdict it is. `None` if it was validated here.
    pub by: Option<usize>,
}

/// Whether a cached answer may be given.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Freshness {
    Fresh,
    /// It may be given, but should be refreshed soon.
    Ending,
    /// It has expired, and may be given only if no upstream answers.
    Stale,
}

/// Cached answers, limited by their size in bytes.
#[derive(Debug)]
pub(crate) struct Cache {
    entries: LruCache<Key, AnswerCacheEntry, RandomState>,
    bytes: usize,
    bytes_max: usize,
    /// Questions without an answer, and until when they are not repeated (RFC 9520).
    failed: LruCache<Key, (Tick, Option<Arc<FailureReason>>), RandomState>,
}

impl Cache {
    /// Creates an empty cache with a limit in bytes.
    pub(crate) fn new(bytes_max: usize) -> Cache {
        let failures = NonZeroUsize::new(FORWARD_FAILURES_MAX).unwrap_or(NonZeroUsize::MIN);
        let entries = LruCache::unbounded_with_hasher(RandomState::default());
        let failed = LruCache::with_hasher(failures, RandomState::default());
        Cache { entries, bytes: 0, bytes_max, failed }
    }

    /// Finds the cached answer to a question.
    pub(crate) fn find(&mut self, key: &Key, now: u64) -> Option<Hit> {
        let entry = self.entries.get(key)?;
        let now = Tick(now);
        let age = now.since(entry.since).as_secs();
        if now >= entry.until + FORWARD_STALE_MAX {
            self.remove(key);
            return None;
        }

        let freshness = match entry.until.since(now) {
            Duration::ZERO => Freshness::Stale,
            left if left * 10 <= entry.until.since(entry.since) => Freshness::Ending,
            _ => Freshness::Fresh,
        };
        Some(Hit { kept: entry.kept.clone(), age: age as u32, freshness })
    }

    /// Stores an answer, unless its TTL is zero. Either way it replaces the old answer, which must not return in an outage.
    pub(crate) fn keep(&mut self, key: Key, kept: Arc<KeptResponse>, now: u64) {
        self.failed.pop(&key);
        self.remove(&key);

        let ttl_max = if kept.is_negative() { FORWARD_NEGATIVE_TTL_MAX } else { FORWARD_TTL_MAX };
        let ttl = Duration::from_secs(kept.ttl().into()).min(ttl_max);
        if ttl.is_zero() {
            return;
        }

        self.bytes += estimate_entry_size(&key, &kept);
        self.entries.put(
            key,
            AnswerCacheEntry {
                kept,
                since: Tick(now),
                until: Tick(now) + ttl,
                overdue_until: Tick::START,
            },
        );

        while self.bytes > self.bytes_max {
            match self.entries.pop_lru() {
                Some((key, entry)) => self.bytes -= estimate_entry_size(&key, &entry.kept),
                None => self.bytes = 0,
            }
        }
    }

    /// Records that a client has waited in vain for a newer answer than the expired one.
    pub(super) fn set_overdue(&mut self, key: &Key, now: Tick) {
        if let Some(entry) = self.entries.peek_mut(key) {
            entry.overdue_until = now + STALE_RECHECK_AFTER;
        }
    }

    /// Whether the next clients get the expired answer without waiting.
    pub(super) fn is_overdue(&self, key: &Key, now: Tick) -> bool {
        self.entries.peek(key).is_some_and(|entry| now < entry.overdue_until)
    }

    /// Records that the upstreams have responded with errors.
    pub(crate) fn fail(&mut self, key: Key, now: u64) {
        self.failed.put(key, (Tick(now) + FORWARD_FAILURE_TTL, None));
    }

    /// Records that the upstreams have refused.
    pub(super) fn record_refusal(&mut self, key: Key, now: Tick) {
        self.failed.put(key, (now + REFUSAL_TTL, None));
    }

    /// Records a failure with its reason.
    pub(super) fn record_rejection(&mut self, key: Key, rejection: Arc<FailureReason>, now: Tick) {
        self.failed.put(key, (now + FORWARD_FAILURE_TTL, Some(rejection)));
    }

    /// Why the last answer to a question was bogus, however long ago.
    pub(super) fn last_rejection(&self, key: &Key) -> Option<Arc<FailureReason>> {
        self.failed.peek(key)?.1.clone()
    }

    /// Whether the question has failed recently and must not be repeated yet.
    pub(crate) fn has_failed(&mut self, key: &Key, now: u64) -> bool {
        self.failed.get(key).is_some_and(|(until, _)| Tick(now) < *until)
    }

    /// Marks all answers as expired, since the network may have changed. Drops those that `is_kept` rejects,
    /// and forgets failures.
    pub(crate) fn outdate(&mut self, now: u64, is_kept: impl Fn(&Key) -> bool) {
        self.failed.clear();

        let dropped: Vec<Key> =
            self.entries.iter().map(|(key, _)| key).filter(|key| !is_kept(key)).cloned().collect();
        for key in &dropped {
            self.remove(key);
        }
        for (_, entry) in &mut self.entries {
            entry.until = entry.until.min(Tick(now));
            entry.overdue_until = Tick::START;
        }
    }

    /// Drops the failures of a name, and all answers that depend on it, in every scope. Returns the number of these answers.
    pub(crate) fn remove_name(&mut self, name: &[u8]) -> usize {
        let failed = self.failed.iter().map(|(key, _)| key);
        let failed: Vec<Key> =
            failed.filter(|key| key.name_without_scope() == name).cloned().collect();
        for key in &failed {
            self.failed.pop(key);
        }

        let answers = self.entries.iter().filter(|(key, entry)| {
            key.name_without_scope() == name || depends_on_name(&entry.kept, name)
        });
        let answers: Vec<Key> = answers.map(|(key, _)| key.clone()).collect();
        for key in &answers {
            // A failure of an alias may be one of its target.
            self.failed.pop(key);
            self.remove(key);
        }
        answers.len()
    }

    /// Number of cached answers, and their approximate size in bytes.
    pub(crate) fn size(&self) -> (usize, usize) {
        (self.entries.len(), self.bytes)
    }

    fn remove(&mut self, key: &Key) {
        if let Some(entry) = self.entries.pop(key) {
            self.bytes -= estimate_entry_size(key, &entry.kept);
        }
    }
}

/// Whether an answer's aliases pass a name or end at it, or a referral has the name's address as glue.
fn depends_on_name(kept: &KeptResponse, name: &[u8]) -> bool {
    let in_answer = kept.answer.iter().any(|record| {
        *record.owner == *name
            || (record.rtype == RecordType::CNAME && record.rdata.eq_ignore_ascii_case(name))
    });
    in_answer
        || kept.authority.iter().any(|record| {
            *record.owner == *name && matches!(record.rtype, RecordType::A | RecordType::AAAA)
        })
}

/// Approximate size of an entry: its list node, its slot in a half-empty hash table, the name and the answer.
fn estimate_entry_size(key: &Key, kept: &KeptResponse) -> usize {
    let node = size_of::<Key>() + size_of::<AnswerCacheEntry>() + 2 * size_of::<usize>();
    let place = 2 * (2 * size_of::<usize>() + 1);
    allocated(node) + place + allocated(key.name.len()) + kept.bytes()
}

#[cfg(test)]
mod tests {
    use super::{super::reply::Record, *};

    fn key(n: u8) -> Key {
        let name = Box::from([1, n, 0]);
        Key { name, qtype: 1, dnssec_ok: false, checking_disabled: false }
    }

    fn kept(ttl: u32) -> Arc<KeptResponse> {
        let owner = Box::from([1, 1, 0]);
        let record = Record { owner, rtype: RecordType::A, ttl, rdata: Box::from([192, 0, 2, 1]) };
        Arc::new(KeptResponse { answer: Box::from([record]), ..KeptResponse::default() })
    }

    fn freshness(cache: &mut Cache, second: u64) -> Option<Freshness> {
        cache.find(&key(1), second * 1000).map(|hit| hit.freshness)
    }

    #[test]
    fn answers_expire_in_steps() {
        let mut cache = Cache::new(10_000);
        cache.keep(key(1), kept(100), 0);
        let stale = FORWARD_STALE_MAX.as_secs();
        let check = |cache: &mut Cache, second, expect| {
            assert_eq!(freshness(cache, second), expect, "{second}");
        };
        check(&mut cache, 0, Some(Freshness::Fresh));
        check(&mut cache, 89, Some(Freshness::Fresh));
        check(&mut cache, 90, Some(Freshness::Ending));
        check(&mut cache, 99, Some(Freshness::Ending));
        check(&mut cache, 100, Some(Freshness::Stale));
        check(&mut cache, 99 + stale, Some(Freshness::Stale));
        check(&mut cache, 100 + stale, None);
        assert_eq!(cache.size(), (0, 0));
    }

    #[test]
    fn zero_ttl_is_not_cached_and_long_ttls_are_capped() {
        let mut cache = Cache::new(10_000);
        cache.keep(key(1), kept(100), 0);
        cache.keep(key(1), kept(0), 0);
        assert_eq!(cache.size(), (0, 0));
        cache.keep(key(1), kept(u32::MAX), 0);
        assert_eq!(freshness(&mut cache, FORWARD_TTL_MAX.as_secs()), Some(Freshness::Stale));
    }

    #[test]
    fn least_recently_used_is_evicted_first() {
        let one = estimate_entry_size(&key(1), &kept(1));
        let mut cache = Cache::new(3 * one);
        (1..=3).for_each(|n| cache.keep(key(n), kept(100), 0));
        assert_eq!(cache.size(), (3, 3 * one));
        assert!(cache.find(&key(1), 1).is_some());
        cache.keep(key(4), kept(100), 2);
        let left = [1, 2, 3, 4].map(|n| cache.find(&key(n), 3).is_some());
        assert_eq!(left, [true, false, true, true]);
    }

    #[test]
    fn network_change_expires_all_answers() {
        let mut cache = Cache::new(10_000);
        (1..=2).for_each(|n| cache.keep(key(n), kept(100), 0));
        cache.fail(key(3), 4000);
        cache.outdate(5000, |cached_key| *cached_key == key(1));
        assert_eq!(freshness(&mut cache, 5), Some(Freshness::Stale));
        assert!(cache.find(&key(2), 5000).is_none());
        assert!(!cache.has_failed(&key(3), 5000));
        assert_eq!(cache.size(), (1, estimate_entry_size(&key(1), &kept(100))));
        // A second change does not extend the time of an expired answer.
        let gone = 5 + FORWARD_STALE_MAX.as_secs();
        cache.outdate((gone - 1) * 1000, |_| true);
        assert_eq!(freshness(&mut cache, gone), None);
    }

    #[test]
    fn a_name_is_removed_with_all_that_depends_on_it() {
        let record = |owner: u8, rtype, target: u8| Record {
            owner: key(owner).name,
            rtype,
            ttl: 100,
            rdata: key(target).name,
        };
        let response = |answer: Vec<Record>, authority: Vec<Record>| {
            let (answer, authority) = (answer.into(), authority.into());
            Arc::new(KeptResponse { answer, authority, ..KeptResponse::default() })
        };
        let address = |owner| response(vec![record(owner, RecordType::A, 0)], Vec::new());
        let name = key(b'n');

        let mut cache = Cache::new(100_000);
        cache.keep(key(2), address(2), 0);
        cache.keep(Key { name: Box::from(*b"\x01w\x01n\x00"), ..key(0) }, address(2), 0);
        // The name's SOA in the answer for another name does not count.
        let soa = record(b'n', RecordType::SOA, 0);
        cache.keep(key(3), response(vec![record(3, RecordType::A, 0)], vec![soa]), 0);
        cache.fail(key(4), 0);
        let others = cache.size();
        assert_eq!(others.0, 3);

        cache.keep(name.clone(), address(b'n'), 0);
        cache.keep(Key { qtype: 28, dnssec_ok: true, ..name.clone() }, address(b'n'), 0);
        cache.keep(name.clone().with_scope(&Id::ZERO), address(b'n'), 0);
        cache.keep(key(5), response(vec![record(5, RecordType::CNAME, b'N')], Vec::new()), 0);
        let referral = vec![record(6, RecordType::NS, b'n'), record(b'n', RecordType::A, 0)];
        cache.keep(key(6), response(Vec::new(), referral), 0);
        let failed = Key { checking_disabled: true, ..name.clone() };
        cache.fail(failed.clone(), 0);

        assert_eq!(cache.remove_name(&name.name), 5);
        assert_eq!(cache.size(), others);
        assert!(!cache.has_failed(&failed, 1) && cache.has_failed(&key(4), 1));
    }

    #[test]
    fn failure_is_remembered_beside_a_stale_answer() {
        let mut cache = Cache::new(10_000);
        cache.keep(key(1), kept(1), 0);
        cache.fail(key(1), 5000);
        let until = 5000 + FORWARD_FAILURE_TTL.as_millis() as u64;
        assert!(cache.has_failed(&key(1), until - 1));
        assert_eq!(freshness(&mut cache, 5), Some(Freshness::Stale));
        assert!(!cache.has_failed(&key(1), until));
        cache.fail(key(1), until);
        cache.keep(key(1), kept(10), until);
        assert!(!cache.has_failed(&key(1), until + 1));
    }
}
