//! A node of the DHT without I/O: it takes datagrams and the time, and returns datagrams and results (D3).

#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, VecDeque},
    net::{IpAddr, Ipv4Addr, SocketAddr},
    num::NonZeroUsize,
    time::Duration,
};

use lru::LruCache;

use super::{
    is_global, is_public,
    krpc::{Body, Message, Query, read_address},
    lookup::{Lookup, Responder},
    routing::{Contact, Key, RoutingTable, id_for},
    server::Server,
};
use crate::{
    id::Id,
    limits::*,
    time::Tick,
    util::{
        rate_limiter::{Rate, RateLimiter},
        sort::Order as _,
    },
};

/// A node's role towards other nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// It answers no queries (BEP 43).
    Client,
    /// It answers queries, but stays out of the routing tables of BitTorrent clients, whose queries would cost hundreds of
    /// megabytes a day.
    ServerForDjdns,
    Server,
}

/// Which job is served first when a node's rate limit is near.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Priority {
    /// A connection waits for it.
    Urgent,
    Routine,
}

pub(crate) type JobId = u64;

/// An action for the driver.
#[derive(Debug)]
pub(crate) enum Output {
    Send(SocketAddr, Vec<u8>),
    /// A response for a job.
    Response(JobId, Box<Body>),
    /// A job has ended. A lookup names the closest nodes.
    Done(JobId, Vec<Responder>),
}

pub(crate) struct Engine {
    role: Role,
    seed: Id,
    /// Counts job ids and pseudorandom numbers.
    counter: u64,
    table: RoutingTable,
    server: Option<Server>,
    /// Addresses to start from while the routing table is almost empty.
    entries: Vec<SocketAddr>,
    /// Whether lookups leave out nodes on other ports than djdns' default, and so stay out of the public DHT.
    is_private: bool,
    /// The results of recent lookups, by the first octets of their keys. A repeated lookup starts there.
    recent: LruCache<[u8; 8], Vec<Contact>>,
    jobs: BTreeMap<JobId, (Job, Priority)>,
    /// Queries that await a response, by transaction id.
    pending: BTreeMap<[u8; 4], Pending>,
    /// The rate limit of queries to each node.
    query_rates: LruCache<SocketAddr, RateLimiter>,
    /// The smoothed round-trip time in milliseconds.
    round_trip: Duration,
    /// The latest responders, and the address that each saw.
    seen_as: VecDeque<(IpAddr, Ipv4Addr)>,
    maintains_at: Tick,
    outputs: Vec<Output>,
}

enum Job {
    Lookup(Lookup, Box<Query>),
    /// Queries that are not sent yet.
    Batch(Vec<(SocketAddr, Query)>),
}

struct Pending {
    job: Option<JobId>,
    to: SocketAddr,
    sent_at: Tick,
}

impl Engine {
    /// `seed` must be secret and random. Times are milliseconds of a monotonic clock.
    pub(crate) fn new(role: Role, seed: Id, now: Tick) -> Engine {
        let derive = |label: &[u8]| Id::hash(&[seed.as_bytes(), label]);
        let own = derive(b"id");
        let capacity = NonZeroUsize::new(DHT_CACHED_MAX).unwrap_or(NonZeroUsize::MIN);
        Engine {
            role,
            seed,
            counter: 0,
            table: RoutingTable::new(std::array::from_fn(|n| own.as_bytes()[n])),
            server: (role != Role::Client).then(|| Server::new(derive(b"tokens"), now)),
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

    pub(crate) fn table(&self) -> &RoutingTable {
        &self.table
    }

    /// The next pseudorandom number.
    pub(crate) fn random(&mut self) -> Id {
        self.counter += 1;
        Id::hash(&[self.seed.as_bytes(), &self.counter.to_be_bytes()])
    }

    pub(crate) fn serves(&self) -> bool {
        self.server.is_some()
    }

    /// Replaces the addresses from which lookups start while few nodes are known.
    pub(crate) fn set_entries(&mut self, entries: Vec<SocketAddr>) {
        self.entries = entries;
    }

    /// Restricts lookups to djdns nodes, or lifts that restriction.
    pub(crate) fn set_private(&mut self, is_private: bool) {
        self.is_private = is_private;
    }

    /// The closest nodes that the last lookup of this key, or of a key with the same beginning, found.
    pub(crate) fn recent(&mut self, key: &Key) -> Vec<Contact> {
        self.recent.get(&prefix(key)).cloned().unwrap_or_default()
    }

    /// Starts a lookup that sends `query` to ever closer nodes.
    pub(crate) fn look_up(&mut self, key: Key, query: Query, priority: Priority, now: Tick) -> JobId {
        let mut lookup = Lookup::new(key);
        for contact in self.recent(&key).into_iter().chain(self.table.closest(&key, true)) {
            lookup.add(Some(contact.id), contact.address);
        }
        let is_join = matches!(query, Query::FindNode(_));
        if is_join || self.table.working().next().is_none() {
            let entries =
                self.entries.iter().filter(|at| !self.is_private || at.port() == DHT_PORT);
            entries.for_each(|entry| lookup.add(None, *entry));
        }
        let job = self.add(Job::Lookup(lookup, Box::new(query)), priority);
        let stored = self.server.as_ref().map(|own| own.add_stored(&key, Body::default(), now));
        self.outputs.extend(stored.map(|body| Output::Response(job, Box::new(body))));
        job
    }

    /// Starts a job that sends each query to its node.
    pub(crate) fn send_all(&mut self, queries: Vec<(SocketAddr, Query)>, priority: Priority) -> JobId {
        self.add(Job::Batch(queries), priority)
    }

    pub(crate) fn cancel(&mut self, job: JobId) {
        self.jobs.remove(&job);
    }

    /// Handles a datagram.
    pub(crate) fn receive(&mut self, datagram: &[u8], from: SocketAddr, now: Tick) {
        let Some(message) = Message::decode(datagram) else { return };
        if message.y == "q" {
            return self.serve(message, from, now);
        }
        let Ok(transaction) = <[u8; 4]>::try_from(&message.t[..]) else { return };
        if self.pending.get(&transaction).is_none_or(|pending| pending.to != from) {
            return;
        }
        let Some(Pending { job, sent_at, .. }) = self.pending.remove(&transaction) else { return };
        self.round_trip = (self.round_trip * 7 + now.since(sent_at)) / 8;
        let seen_as = message.seen_as();
        let Some((id, mut body)) = message.r.and_then(|body| Some((*body.id?, body))) else {
            return self.fail(job, from);
        };
        let contact = Contact { id, address: from };
        self.table.responded(contact, now);
        if let Some(SocketAddr::V4(seen_as)) = seen_as {
            self.note_own_address(from.ip(), *seen_as.ip(), now);
        }
        // A node on the internet cannot direct queries or calls into this machine's networks.
        let is_allowed =
            |ip: IpAddr| ip.is_ipv4() == from.is_ipv4() && (is_global(ip) || !is_global(from.ip()));
        if let Some(values) = &mut body.values {
            values.retain(|value| read_address(value).is_some_and(|at| is_allowed(at.ip())));
        }
        let own = self.table.own_id();
        let Some((id, (job, _))) = job.and_then(|id| Some((id, self.jobs.get_mut(&id)?))) else {
            return;
        };
        if let Job::Lookup(lookup, _) = job {
            lookup.responded(contact, body.token.as_ref().map(|token| token.to_vec()));
            let named = body.contacts().take(2 * DHT_BUCKET);
            let named = named.filter(|node| node.id != own && is_allowed(node.address.ip()));
            let named = named.filter(|node| !self.is_private || node.address.port() == DHT_PORT);
            named.for_each(|node| lookup.add(Some(node.id), node.address));
        }
        self.outputs.push(Output::Response(id, Box::new(body)));
    }

    /// Handles timeouts, sends what is due, and returns all outputs since the last call.
    pub(crate) fn advance(&mut self, now: Tick) -> Vec<Output> {
        let expired =
            self.pending.extract_if(.., |_, pending| now >= pending.sent_at + DHT_QUERY_TIMEOUT);
        for (_, Pending { job, to, .. }) in expired.collect::<Vec<_>>() {
            self.table.failed(to);
            self.fail(job, to);
        }
        let mut jobs: Vec<_> = std::mem::take(&mut self.jobs).into_iter().collect();
        jobs.order_by_key(|(_, (_, priority))| *priority == Priority::Routine);
        for (id, (mut job, priority)) in jobs {
            match self.step(id, &mut job, priority, now) {
                Some(closest) => self.outputs.push(Output::Done(id, closest)),
                None => _ = self.jobs.insert(id, (job, priority)),
            }
        }
        if self.serves() && now >= self.maintains_at {
            self.maintains_at = now + DHT_CHECK_EVERY;
            let before = now - DHT_SLOT;
            if let Some(stale) = self.table.take_stale(before, now) {
                self.send(None, stale, &Query::Ping, now);
            }
        }
        std::mem::take(&mut self.outputs)
    }

    /// Milliseconds until [`Engine::advance`] has to be called, if no datagram arrives. `None`: never.
    pub(crate) fn patience(&self) -> Option<Duration> {
        let is_busy = !self.jobs.is_empty() || !self.pending.is_empty();
        let idle = self.serves().then_some(DHT_CHECK_EVERY);
        is_busy.then_some(DHT_TICK).or(idle)
    }

    fn add(&mut self, job: Job, priority: Priority) -> JobId {
        self.counter += 1;
        self.jobs.insert(self.counter, (job, priority));
        self.counter
    }

    /// Sends the queries of a job that are due. Returns its result if it has ended.
    fn step(
        &mut self,
        id: JobId,
        job: &mut Job,
        priority: Priority,
        now: Tick,
    ) -> Option<Vec<Responder>> {
        match job {
            Job::Lookup(lookup, query) => {
                let overdue_at = now + (3 * self.round_trip).max(DHT_OVERDUE);
                for to in lookup.next(now, overdue_at, |to| self.take_permit(to, priority, now)) {
                    self.send(Some(id), to, query, now);
                }
                let closest = lookup.is_done(now).then(|| lookup.closest())?;
                if !closest.is_empty() {
                    let contacts = closest.iter().map(|(contact, _)| *contact).collect();
                    self.recent.put(prefix(&lookup.key()), contacts);
                }
                Some(closest)
            }
            Job::Batch(queries) => {
                queries.retain(|(to, query)| {
                    let may_send = self.take_permit(*to, priority, now);
                    if may_send {
                        self.send(Some(id), *to, query, now);
                    }
                    !may_send
                });
                let is_waiting = self.pending.values().any(|pending| pending.job == Some(id));
                (queries.is_empty() && !is_waiting).then(Vec::new)
            }
        }
    }

    /// Counts a query to a node. False: it has to wait. libtorrent bans an address after 50 packets in 10 s.
    fn take_permit(&mut self, to: SocketAddr, priority: Priority, now: Tick) -> bool {
        let reserved = match priority {
            Priority::Urgent => 0,
            Priority::Routine => DHT_QUERY_BURST / 2,
        };
        let full = || RateLimiter::new(Rate::one_per(DHT_QUERY_BURST, DHT_QUERY_EVERY), now);
        self.query_rates.get_or_insert_mut(to, full).take_above(reserved, now)
    }

    fn send(&mut self, job: Option<JobId>, to: SocketAddr, query: &Query, now: Tick) {
        let random = self.random();
        // Earlier djdns nodes accept transaction ids of 4 octets only.
        let transaction = std::array::from_fn(|n| random.as_bytes()[n]);
        let is_read_only = match self.role {
            Role::Client => true,
            Role::ServerForDjdns => to.port() != DHT_PORT,
            Role::Server => false,
        };
        let datagram = query.encode(&transaction, self.table.own_id(), is_read_only);
        self.pending.insert(transaction, Pending { job, to, sent_at: now });
        self.outputs.push(Output::Send(to, datagram));
    }

    fn fail(&mut self, job: Option<JobId>, address: SocketAddr) {
        if let Some((Job::Lookup(lookup, _), _)) = job.and_then(|id| self.jobs.get_mut(&id)) {
            lookup.failed(address);
        }
    }

    fn serve(&mut self, message: Message, from: SocketAddr, now: Tick) {
        let (Some(server), Some(name), Some(query)) = (&mut self.server, &message.q, &message.a)
        else {
            return;
        };
        if message.t.len() > DHT_TRANSACTION_BYTES_MAX {
            return;
        }
        let Some(result) = server.answer((name, query), from, &self.table, now) else { return };
        self.outputs.push(Output::Send(from, Message::reply(message.t, from, result).encode()));
        // The source address may be forged, so the sender is listed only after it has answered a ping.
        let sender = query.id.filter(|_| message.ro != Some(1));
        if sender.is_some_and(|id| self.table.wants(&Contact { id: *id, address: from }))
            && self.pending.len() < DHT_LOOKUP_QUERIES_MAX
            && self.pending.values().all(|pending| pending.to != from)
        {
            self.send(None, from, &Query::Ping, now);
        }
    }

    /// Takes the id that BEP 42 requires, once several nodes agree on the public address.
    fn note_own_address(&mut self, responder: IpAddr, own: Ipv4Addr, now: Tick) {
        if self.role != Role::Server || !is_public(own) {
            return;
        }
        self.seen_as.retain(|(known, _)| *known != responder);
        self.seen_as.push_front((responder, own));
        self.seen_as.truncate(DHT_BUCKET);
        let votes = self.seen_as.iter().filter(|(_, seen)| *seen == own).count();
        let id = id_for(own, self.table.own_id());
        if votes > DHT_BUCKET / 2 && id != self.table.own_id() {
            self.table.set_own_id(id);
            self.look_up(id, Query::FindNode(id), Priority::Routine, now);
        }
    }
}

fn prefix(key: &Key) -> [u8; 8] {
    std::array::from_fn(|n| key[n])
}
