//! A node of the DHT without I/O: it takes datagrams and the time, and returns datagrams and results (D3).

#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, VecDeque},
    net::{IpAddr, Ipv4Addr, SocketAddr},
    num::NonZeroUsize,
    time::Duration,
};

use djdns_base::{
    id::Id,
    limits::DHT_PORT,
    time::Tick,
    util::{
        rate_limiter::{Rate, RateLimiter},
        sort::CompactSort,
    },
};
use lru::LruCache;

use super::{
    is_global, is_public,
    krpc::{KrpcBody, KrpcMessage, KrpcQuery, parse_compact_address},
    lookup::{IterativeLookup, RespondingNode},
    routing::{DhtContact, DhtKey, RoutingTable, derive_bep42_id},
    server::DhtServer,
};
use crate::limits::*;

/// A node's role towards other nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DhtRole {
    /// It answers no queries (BEP 43).
    Client,
    /// It answers queries, but stays out of the routing tables of BitTorrent clients, whose queries would cost hundreds of
    /// megabytes a day.
    ServerForDjdns,
    Server,
}

/// Which job is served first when a node's rate limit is near.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobPriority {
    /// A connection waits for it.
    Urgent,
    Routine,
}

pub(crate) type JobId = u64;

/// An action for the driver.
#[derive(Debug)]
pub(crate) enum DhtOutput {
    Send(SocketAddr, Vec<u8>),
    /// A response for a job.
    Response(JobId, Box<KrpcBody>),
    /// A job has ended. A lookup names the closest nodes.
    Done(JobId, Vec<RespondingNode>),
}

pub(crate) struct DhtEngine {
    role: DhtRole,
    seed: Id,
    /// Counts job ids and pseudorandom numbers.
    counter: u64,
    table: RoutingTable,
    server: Option<DhtServer>,
    /// Addresses to start from while the routing table is almost empty.
    entries: Vec<SocketAddr>,
    /// Whether lookups leave out nodes on other ports than djdns' default, and so stay out of the public DHT.
    is_private: bool,
    /// The results of recent lookups, by the first octets of their keys. A repeated lookup starts there.
    recent: LruCache<[u8; 8], Vec<DhtContact>>,
    jobs: BTreeMap<JobId, (DhtJob, JobPriority)>,
    /// Queries that await a response, by transaction id.
    pending: BTreeMap<[u8; 4], OutstandingQuery>,
    /// The rate limit of queries to each node.
    query_rates: LruCache<SocketAddr, RateLimiter>,
    /// The smoothed round-trip time in milliseconds.
    round_trip: Duration,
    /// The latest responders, and the address that each saw.
    seen_as: VecDeque<(IpAddr, Ipv4Addr)>,
    maintains_at: Tick,
    outputs: Vec<DhtOutput>,
}

enum DhtJob {
    Lookup(IterativeLookup, Box<KrpcQuery>),
    /// Queries that are not sent yet.
    Batch(Vec<(SocketAddr, KrpcQuery)>),
}

struct OutstandingQuery {
    job: Option<JobId>,
    to: SocketAddr,
    sent_at: Tick,
}

impl DhtEngine {
    /// `seed` must be secret and random. Times are milliseconds of a monotonic clock.
    pub(crate) fn new(role: DhtRole, seed: Id, now: Tick) -> DhtEngine {
        let derive = |label: &[u8]| Id::hash(&[seed.as_bytes(), label]);
        let own = derive(b"id");
        let capacity = NonZeroUsize::new(DHT_CACHED_MAX).unwrap_or(NonZeroUsize::MIN);
        DhtEngine {
            role,
            seed,
            counter: 0,
            table: RoutingTable::new(std::array::from_fn(|n| own.as_bytes()[n])),
            server: (role != DhtRole::Client).then(|| DhtServer::new(derive(b"tokens"), now)),
            entries: Vec::new(),
            is_private: false,
            recent: LruCache::new(capacity),
            jobs: BTreeMap::new(),
            pending: BTreeMap::new(),
            query_rates: LruCache::new(capacity),
            round_trip: Duration::ZERO,
            seen_as: VecDeque::new(),
            maintains_at: now,
            outputs: Vec::new(),
        }
    }

    pub(crate) fn routing_table(&self) -> &RoutingTable {
        &self.table
    }

    /// The next pseudorandom number.
    pub(crate) fn next_random_id(&mut self) -> Id {
        self.counter += 1;
        Id::hash(&[self.seed.as_bytes(), &self.counter.to_be_bytes()])
    }

    pub(crate) fn is_server(&self) -> bool {
        self.server.is_some()
    }

    /// Replaces the addresses from which lookups start while few nodes are known.
    pub(crate) fn set_bootstrap_nodes(&mut self, entries: Vec<SocketAddr>) {
        self.entries = entries;
    }

    /// Restricts lookups to djdns nodes, or lifts that restriction.
    pub(crate) fn set_private(&mut self, is_private: bool) {
        self.is_private = is_private;
    }

    /// The closest nodes that the last lookup of this key, or of a key with the same beginning, found.
    pub(crate) fn recent_closest_nodes(&mut self, key: &DhtKey) -> Vec<DhtContact> {
        self.recent.get(&key_prefix(key)).cloned().unwrap_or_default()
    }

    /// Starts a lookup that sends `query` to ever closer nodes.
    pub(crate) fn start_lookup(
        &mut self,
        key: DhtKey,
        query: KrpcQuery,
        priority: JobPriority,
        now: Tick,
    ) -> JobId {
        let mut lookup = IterativeLookup::new(key);
        for contact in
            self.recent_closest_nodes(&key).into_iter().chain(self.table.closest_nodes(&key, true))
        {
            lookup.add_candidate(Some(contact.id), contact.address);
        }
        let is_join = matches!(query, KrpcQuery::FindNode(_));
        if is_join || self.table.responsive_nodes().next().is_none() {
            let entries =
                self.entries.iter().filter(|at| !self.is_private || at.port() == DHT_PORT);
            entries.for_each(|entry| lookup.add_candidate(None, *entry));
        }
        let job = self.add_job(DhtJob::Lookup(lookup, Box::new(query)), priority);
        let stored =
            self.server.as_ref().map(|own| own.add_stored_values(&key, KrpcBody::default(), now));
        self.outputs.extend(stored.map(|body| DhtOutput::Response(job, Box::new(body))));
        job
    }

    /// Starts a job that sends each query to its node.
    pub(crate) fn start_query_batch(
        &mut self,
        queries: Vec<(SocketAddr, KrpcQuery)>,
        priority: JobPriority,
    ) -> JobId {
        self.add_job(DhtJob::Batch(queries), priority)
    }

    pub(crate) fn cancel(&mut self, job: JobId) {
        self.jobs.remove(&job);
    }

    /// Handles a datagram.
    pub(crate) fn on_datagram(&mut self, datagram: &[u8], from: SocketAddr, now: Tick) {
        let Some(message) = KrpcMessage::decode(datagram) else { return };
        if message.y == "q" {
            return self.answer_query(message, from, now);
        }
        let Ok(transaction) = <[u8; 4]>::try_from(&message.t[..]) else { return };
        if self.pending.get(&transaction).is_none_or(|pending| pending.to != from) {
            return;
        }
        let Some(OutstandingQuery { job, sent_at, .. }) = self.pending.remove(&transaction) else {
            return;
        };
        self.round_trip = (self.round_trip * 7 + now.since(sent_at)) / 8;
        let seen_as = message.observed_address();
        let Some((id, mut body)) = message.r.and_then(|body| Some((*body.id?, body))) else {
            return self.on_query_failed(job, from);
        };
        let contact = DhtContact { id, address: from };
        self.table.record_response(contact, now);
        if let Some(SocketAddr::V4(seen_as)) = seen_as {
            self.record_own_address(from.ip(), *seen_as.ip(), now);
        }
        // A node on the internet cannot direct queries or calls into this machine's networks.
        let is_allowed =
            |ip: IpAddr| ip.is_ipv4() == from.is_ipv4() && (is_global(ip) || !is_global(from.ip()));
        if let Some(values) = &mut body.values {
            values
                .retain(|value| parse_compact_address(value).is_some_and(|at| is_allowed(at.ip())));
        }
        let own = self.table.own_id();
        let Some((id, (job, _))) = job.and_then(|id| Some((id, self.jobs.get_mut(&id)?))) else {
            return;
        };
        if let DhtJob::Lookup(lookup, _) = job {
            lookup.record_response(contact, body.token.as_ref().map(|token| token.to_vec()));
            let named = body.contacts().take(2 * DHT_BUCKET_SIZE);
            let named = named.filter(|node| node.id != own && is_allowed(node.address.ip()));
            let named = named.filter(|node| !self.is_private || node.address.port() == DHT_PORT);
            named.for_each(|node| lookup.add_candidate(Some(node.id), node.address));
        }
        self.outputs.push(DhtOutput::Response(id, Box::new(body)));
    }

    /// Handles timeouts, sends what is due, and returns all outputs since the last call.
    pub(crate) fn advance(&mut self, now: Tick) -> Vec<DhtOutput> {
        let expired =
            self.pending.extract_if(.., |_, pending| now >= pending.sent_at + DHT_QUERY_TIMEOUT);
        for (_, OutstandingQuery { job, to, .. }) in expired.collect::<Vec<_>>() {
            self.table.record_timeout(to);
            self.on_query_failed(job, to);
        }
        let mut jobs: Vec<_> = std::mem::take(&mut self.jobs).into_iter().collect();
        jobs.sort_compact_by_key(|(_, (_, priority))| *priority == JobPriority::Routine);
        for (id, (mut job, priority)) in jobs {
            match self.advance_job(id, &mut job, priority, now) {
                Some(closest) => self.outputs.push(DhtOutput::Done(id, closest)),
                None => _ = self.jobs.insert(id, (job, priority)),
            }
        }
        if self.is_server() && now >= self.maintains_at {
            self.maintains_at = now + DHT_PING_INTERVAL;
            let before = now - DHT_SLOT;
            if let Some(stale) = self.table.take_stale_node(before, now) {
                self.send_query(None, stale, &KrpcQuery::Ping, now);
            }
        }
        std::mem::take(&mut self.outputs)
    }

    /// Milliseconds until [`DhtEngine::advance`] has to be called, if no datagram arrives. `None`: never.
    pub(crate) fn next_timeout(&self) -> Option<Duration> {
        let is_busy = !self.jobs.is_empty() || !self.pending.is_empty();
        let idle = self.is_server().then_some(DHT_PING_INTERVAL);
        is_busy.then_some(DHT_TIMER_RESOLUTION).or(idle)
    }

    fn add_job(&mut self, job: DhtJob, priority: JobPriority) -> JobId {
        self.counter += 1;
        self.jobs.insert(self.counter, (job, priority));
        self.counter
    }

    /// Sends the queries of a job that are due. Returns its result if it has ended.
    fn advance_job(
        &mut self,
        id: JobId,
        job: &mut DhtJob,
        priority: JobPriority,
        now: Tick,
    ) -> Option<Vec<RespondingNode>> {
        match job {
            DhtJob::Lookup(lookup, query) => {
                let overdue_at = now + (3 * self.round_trip).max(DHT_OVERDUE_AFTER_MIN);
                for to in lookup.take_nodes_to_query(now, overdue_at, |to| {
                    self.take_rate_limit_permit(to, priority, now)
                }) {
                    self.send_query(Some(id), to, query, now);
                }
                let closest = lookup.is_done(now).then(|| lookup.closest_responders())?;
                if !closest.is_empty() {
                    let contacts = closest.iter().map(|(contact, _)| *contact).collect();
                    self.recent.put(key_prefix(&lookup.key()), contacts);
                }
                Some(closest)
            }
            DhtJob::Batch(queries) => {
                queries.retain(|(to, query)| {
                    let may_send = self.take_rate_limit_permit(*to, priority, now);
                    if may_send {
                        self.send_query(Some(id), *to, query, now);
                    }
                    !may_send
                });
                let is_waiting = self.pending.values().any(|pending| pending.job == Some(id));
                (queries.is_empty() && !is_waiting).then(Vec::new)
            }
        }
    }

    /// Counts a query to a node. False: it has to wait. libtorrent bans an address after 50 packets in 10 s.
    fn take_rate_limit_permit(&mut self, to: SocketAddr, priority: JobPriority, now: Tick) -> bool {
        let reserved = match priority {
            JobPriority::Urgent => 0,
            JobPriority::Routine => DHT_QUERY_BURST / 2,
        };
        let full = || RateLimiter::new(Rate::one_per(DHT_QUERY_BURST, DHT_QUERY_INTERVAL), now);
        self.query_rates.get_or_insert_mut(to, full).try_take_above_reserve(reserved, now)
    }

    fn send_query(&mut self, job: Option<JobId>, to: SocketAddr, query: &KrpcQuery, now: Tick) {
        let random = self.next_random_id();
        // Some implementations accept transaction ids of 4 octets only.
        let transaction = std::array::from_fn(|n| random.as_bytes()[n]);
        let is_read_only = match self.role {
            DhtRole::Client => true,
            DhtRole::ServerForDjdns => to.port() != DHT_PORT,
            DhtRole::Server => false,
        };
        let datagram = query.encode(&transaction, self.table.own_id(), is_read_only);
        self.pending.insert(transaction, OutstandingQuery { job, to, sent_at: now });
        self.outputs.push(DhtOutput::Send(to, datagram));
    }

    fn on_query_failed(&mut self, job: Option<JobId>, address: SocketAddr) {
        if let Some((DhtJob::Lookup(lookup, _), _)) = job.and_then(|id| self.jobs.get_mut(&id)) {
            lookup.record_failure(address);
        }
    }

    fn answer_query(&mut self, message: KrpcMessage, from: SocketAddr, now: Tick) {
        let (Some(server), Some(name), Some(query)) = (&mut self.server, &message.q, &message.a)
        else {
            return;
        };
        if message.t.len() > DHT_TRANSACTION_BYTES_MAX {
            return;
        }
        let Some(result) = server.answer_query((name, query), from, &self.table, now) else {
            return;
        };
        self.outputs
            .push(DhtOutput::Send(from, KrpcMessage::new_reply(message.t, from, result).encode()));
        // The source address may be forged, so the sender is listed only after it has answered a ping.
        let sender = query.id.filter(|_| message.ro != Some(1));
        if sender.is_some_and(|id| self.table.would_add(&DhtContact { id: *id, address: from }))
            && self.pending.len() < DHT_LOOKUP_QUERIES_MAX
            && self.pending.values().all(|pending| pending.to != from)
        {
            self.send_query(None, from, &KrpcQuery::Ping, now);
        }
    }

    /// Takes the id that BEP 42 requires, once several nodes agree on the public address.
    fn record_own_address(&mut self, responder: IpAddr, own: Ipv4Addr, now: Tick) {
        if self.role != DhtRole::Server || !is_public(own) {
            return;
        }
        self.seen_as.retain(|(known, _)| *known != responder);
        self.seen_as.push_front((responder, own));
        self.seen_as.truncate(DHT_BUCKET_SIZE);
        let votes = self.seen_as.iter().filter(|(_, seen)| *seen == own).count();
        let id = derive_bep42_id(own, self.table.own_id());
        if votes > DHT_BUCKET_SIZE / 2 && id != self.table.own_id() {
            self.table.set_own_id(id);
            self.start_lookup(id, KrpcQuery::FindNode(id), JobPriority::Routine, now);
        }
    }
}

fn key_prefix(key: &DhtKey) -> [u8; 8] {
    std::array::from_fn(|n| key[n])
}
