//! The query log: the newest [`QUERY_LOG_QUERIES_MAX`] queries with their clients, in memory.
//!
//! It shows what people look at, so it is off by default, and has no memory then. A query takes 40 bytes and its name.
//!
//! The ring consists of shared chunks. A reader holds the lock only to copy the pointers to them, and searches without it. So an
//! answering thread never waits for a search: at most it copies the newest chunk, if a reader still has that.

use std::{
    collections::VecDeque,
    net::IpAddr,
    sync::{
        Arc, Condvar, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use djdns_base::util::mutex::lock;
use djdns_page::record::RecordType;

use crate::{
    Rcode, Source, Transport,
    limits::{QUERY_LOG_CHUNK_QUERIES, QUERY_LOG_QUERIES_MAX},
};

/// A query and its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AnsweredQuery<'a> {
    pub client: IpAddr,
    pub transport: Transport,
    /// The name in lower-case wire form, and the type. `None` if the message had no readable question.
    pub question: Option<(&'a [u8], RecordType)>,
    pub rcode: Rcode,
    pub source: Source,
    pub took: Duration,
}

/// The log, which is off at first.
#[derive(Debug, Default)]
pub struct QueryLog {
    /// Whether `state` has a ring, for threads that take no lock.
    is_on: AtomicBool,
    state: Mutex<LogState>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct LogState {
    ring: Option<QueryRing>,
    /// Whether a reader waits for the next query. A notification costs a system call also if none does.
    is_awaited: bool,
}

/// The queries since the log was turned on, numbered from 0. Clones share the queries, and do not grow.
#[derive(Clone, Debug)]
pub struct QueryRing {
    id: u64,
    clock: fn() -> u64,
    /// All but the last are full.
    chunks: VecDeque<Arc<Chunk>>,
    /// The number of the first query in the first chunk.
    start: u64,
    end: u64,
}

#[derive(Clone, Debug, Default)]
struct Chunk {
    entries: Vec<PackedQuery>,
    /// The names of the entries, one after the other.
    names: Vec<u8>,
}

#[derive(Clone, Copy, Debug)]
struct PackedQuery {
    time: u64,
    microseconds: u32,
    name_start: u32,
    /// 0 without a question.
    name_len: u8,
    qtype: RecordType,
    rcode: Rcode,
    client: IpAddr,
    transport: Transport,
    source: Source,
}

const _: () = assert!(size_of::<PackedQuery>() == 40);

impl QueryLog {
    /// Turns the log on, unless it is on. A random `id` tells its numbers from those of earlier logs. `clock` returns seconds since 1970.
    pub fn start(&self, id: u64, clock: fn() -> u64) {
        let mut state = lock(&self.state);
        state.ring.get_or_insert(QueryRing {
            id,
            clock,
            chunks: VecDeque::new(),
            start: 0,
            end: 0,
        });
        self.is_on.store(true, Ordering::Relaxed);
    }

    /// Turns the log off, and drops its queries.
    pub fn stop(&self) {
        let mut state = lock(&self.state);
        self.is_on.store(false, Ordering::Relaxed);
        let ring = state.ring.take();

        // The memory is freed outside the lock.
        drop(state);
        drop(ring);
        self.changed.notify_all();
    }

    #[inline]
    pub fn is_on(&self) -> bool {
        self.is_on.load(Ordering::Relaxed)
    }

    /// Adds a query, if the log is on.
    pub fn push(&self, query: &AnsweredQuery<'_>) {
        let mut state = lock(&self.state);
        let Some(ring) = &mut state.ring else { return };
        ring.push(query);

        if std::mem::take(&mut state.is_awaited) {
            drop(state);
            self.changed.notify_all();
        }
    }

    /// The queries up to now. `None` if the log is off.
    pub fn snapshot(&self) -> Option<QueryRing> {
        lock(&self.state).ring.clone()
    }

    /// Waits until the log `id` has the query with this number or has ended, at most for `time_limit`.
    pub fn wait_for(&self, id: u64, number: u64, time_limit: Duration) {
        let must_wait = |state: &mut LogState| {
            let is_missing =
                state.ring.as_ref().is_some_and(|ring| ring.id == id && ring.end <= number);
            state.is_awaited |= is_missing;
            is_missing
        };
        drop(self.changed.wait_timeout_while(lock(&self.state), time_limit, must_wait));
    }
}

impl QueryRing {
    /// The `id` with which the log was started.
    pub fn id(&self) -> u64 {
        self.id
    }

    /// The number of the oldest query that is kept.
    pub fn oldest_number(&self) -> u64 {
        self.end.saturating_sub(QUERY_LOG_QUERIES_MAX)
    }

    /// The number that the next query gets.
    pub fn next_number(&self) -> u64 {
        self.end
    }

    /// The kept queries from this number on, oldest first, each with its time in seconds since 1970.
    pub fn queries_from(
        &self,
        number: u64,
    ) -> impl DoubleEndedIterator<Item = (u64, AnsweredQuery<'_>)> {
        (number.max(self.oldest_number())..self.end).map(|number| {
            let at = (number - self.start) as usize;
            self.chunks[at / QUERY_LOG_CHUNK_QUERIES].unpack(at % QUERY_LOG_CHUNK_QUERIES)
        })
    }

    fn push(&mut self, query: &AnsweredQuery<'_>) {
        if self.end.is_multiple_of(QUERY_LOG_CHUNK_QUERIES as u64) {
            self.chunks.push_back(Arc::default());
        }
        let newest = self.chunks.back_mut().expect("the first query has added a chunk");
        Arc::make_mut(newest).pack((self.clock)(), query);
        self.end += 1;

        // A chunk goes once all its queries are too old.
        let second_start = self.start + QUERY_LOG_CHUNK_QUERIES as u64;
        if second_start <= self.oldest_number() {
            self.chunks.pop_front();
            self.start = second_start;
        }
    }
}

impl Chunk {
    fn pack(&mut self, time: u64, query: &AnsweredQuery<'_>) {
        let (name, qtype) = query.question.unwrap_or((&[], RecordType(0)));
        self.entries.push(PackedQuery {
            time,
            microseconds: u32::try_from(query.took.as_micros()).unwrap_or(u32::MAX),
            name_start: self.names.len() as u32,
            name_len: name.len() as u8,
            qtype,
            rcode: query.rcode,
            client: query.client,
            transport: query.transport,
            source: query.source,
        });
        self.names.extend_from_slice(name);

        if self.entries.len() == QUERY_LOG_CHUNK_QUERIES {
            self.entries.shrink_to_fit();
            self.names.shrink_to_fit();
        }
    }

    fn unpack(&self, index: usize) -> (u64, AnsweredQuery<'_>) {
        let entry = &self.entries[index];
        let name = &self.names[entry.name_start as usize..][..usize::from(entry.name_len)];
        let query = AnsweredQuery {
            client: entry.client,
            transport: entry.transport,
            question: (!name.is_empty()).then_some((name, entry.qtype)),
            rcode: entry.rcode,
            source: entry.source,
            took: Duration::from_micros(entry.microseconds.into()),
        };
        (entry.time, query)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A query that has its number as its duration.
    fn query(number: u64) -> AnsweredQuery<'static> {
        let names: [&[u8]; 3] = [b"\x01a\x00", b"\x03www\x07example\x00", b"\x00"];
        AnsweredQuery {
            client: IpAddr::from([192, 0, 2, number as u8]),
            transport: Transport::Tls,
            question: names.get(number as usize % 4).map(|name| (*name, RecordType::AAAA)),
            rcode: Rcode::NXDOMAIN,
            source: Source::Blocked,
            took: Duration::from_micros(number),
        }
    }

    fn log_with(count: u64) -> QueryLog {
        let log = QueryLog::default();
        log.start(7, || 1000);
        (0..count).for_each(|number| log.push(&query(number)));
        log
    }

    #[test]
    fn exactly_the_newest_queries_are_kept() {
        let chunk = QUERY_LOG_CHUNK_QUERIES as u64;
        for extra in [0, 1, chunk - 1, chunk, 3 * chunk + 1] {
            let count = QUERY_LOG_QUERIES_MAX + extra;
            let ring = log_with(count).snapshot().unwrap();
            assert_eq!((ring.oldest_number(), ring.next_number()), (extra, count));
            assert!(ring.queries_from(0).eq((extra..count).map(|number| (1000, query(number)))));

            let stored: usize = ring.chunks.iter().map(|chunk| chunk.entries.len()).sum();
            assert!((stored as u64) < QUERY_LOG_QUERIES_MAX + chunk);
        }
    }

    #[test]
    fn a_snapshot_does_not_change_or_hold_the_lock() {
        let log = log_with(3);
        let ring = log.snapshot().unwrap();
        log.push(&query(3));
        assert!(ring.queries_from(1).map(|(_, query)| query).eq([query(1), query(2)]));
        assert_eq!(ring.queries_from(u64::MAX).count(), 0);
        assert_eq!(log.snapshot().unwrap().queries_from(0).count(), 4);
    }

    #[test]
    fn only_stopping_erases_the_log() {
        let log = log_with(3);
        log.start(8, || 0);
        let chunk = Arc::downgrade(&log.snapshot().unwrap().chunks[0]);
        assert_eq!(log.snapshot().map(|ring| (ring.id(), ring.next_number())), Some((7, 3)));

        log.stop();
        log.push(&query(3));
        assert!(!log.is_on() && log.snapshot().is_none() && chunk.upgrade().is_none());

        log.start(8, || 0);
        assert_eq!(log.snapshot().map(|ring| (ring.id(), ring.next_number())), Some((8, 0)));
    }

    #[test]
    fn a_query_or_the_end_of_the_log_wakes_a_reader() {
        let changes: [fn(&QueryLog); 2] = [|log| log.push(&query(1)), QueryLog::stop];
        for change in changes {
            let log = Arc::new(log_with(1));
            let (woken, wait) = std::sync::mpsc::channel();
            let reader = log.clone();
            std::thread::spawn(move || {
                reader.wait_for(7, 1, Duration::from_hours(1));
                woken.send(())
            });
            while !lock(&log.state).is_awaited {
                std::thread::yield_now();
            }

            change(&log);
            wait.recv_timeout(Duration::from_secs(60)).unwrap();
        }
    }
}
