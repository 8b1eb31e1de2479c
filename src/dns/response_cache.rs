//! A small cache of written responses, one per worker, that keeps each for some seconds.
//!
//! It holds responses from the forwarder's cache. Clients often repeat a query, and then only the message ID, the spelling
//! of the name, the TTLs and the cookie differ; cookies are not stored. After a tenth of its TTL the forwarder's cache is
//! asked again, so that expiring records are refreshed in time. Each worker has its own cache, which needs no lock. The
//! time, in microseconds, is an argument.
//!
//! A lookup waits for memory twice: for its slot, and for the response. The table is not a `HashSet`, so that these waits can
//! overlap for the queries of a batch, as they do for the names of a page.

use std::{hash::BuildHasher, iter, mem, net::IpAddr, ptr};

use djdns_base::util::octets;
use foldhash::quality::RandomState;

use super::{
    Rcode,
    batch::Room,
    fast_path::{
        CookieOption, EMPTY_OPT_BYTES, HEADER_BYTES, SimpleQuery, WrittenAnswer, begins_with_cookie,
    },
    source::Source,
    view::BatchLookup,
    wire,
};
use crate::limits::{DNS_REPLIES_HELD, DNS_REPLIES_PER_WORKER, DNS_REPLY_BYTES_MAX};

/// Responses of the last seconds.
pub(crate) struct ResponseCache {
    /// A table with linear probing. Its length is a power of two, and at least half of the slots are empty.
    slots: Vec<Option<CachedResponse>>,
    /// The number of responses.
    len: usize,
    hasher: RandomState,
    /// Expired responses are not removed again before this time.
    next_sweep: u64,
    /// The resolver's epoch. All responses are dropped when it changes.
    epoch: u64,
}

/// A response with its key.
struct CachedResponse {
    hash: u32,
    /// The key, the whole message without its cookie, and the offsets of its TTLs as pairs of octets. One allocation is one
    /// miss of the processor's cache.
    bytes: Box<[u8]>,
    key_len: u16,
    wire_len: u16,
    /// Offset of the OPT's options in the message, or the end of a message without OPT.
    options: u16,
    since: u64,
    until: u64,
}

/// The length of the table at first.
const SLOTS_MIN: usize = 8;

/// The fields of a query that its forwarded answer depends on.
struct ResponseCacheKey<'q> {
    name: &'q [u8],
    /// The type and the flags.
    rest: [u8; 3],
    hash: u32,
}

impl ResponseCache {
    /// An empty cache.
    pub(crate) fn new() -> ResponseCache {
        let slots = empty_slots(SLOTS_MIN);
        let hasher = RandomState::default();
        ResponseCache { slots, len: 0, hasher, next_sweep: 0, epoch: 0 }
    }

    /// Drops all responses if the epoch has changed.
    pub(crate) fn set_epoch(&mut self, epoch: u64) {
        if self.epoch != epoch {
            *self = ResponseCache { epoch, ..ResponseCache::new() };
        }
    }

    /// Brings the responses to a group of queries into the processor's cache.
    pub(super) fn prefetch_responses(&self, queries: &[Option<SimpleQuery<'_>>]) {
        let mut hashes = [None; BatchLookup::NAMES_MAX];
        for (hash, query) in hashes.iter_mut().zip(queries.iter().flatten()) {
            let Some(key) = ResponseCacheKey::for_query(query, &self.hasher) else { continue };
            octets::prefetch(ptr::from_ref(&self.slots[self.first_slot_for_hash(key.hash)]).cast());
            *hash = Some(key.hash);
        }
        for hash in hashes.into_iter().flatten() {
            if let Some(held) = &self.slots[self.find_slot(hash, |_| true)] {
                octets::prefetch_first_and_last(&held.bytes);
            }
        }
    }

    /// The first slot that a response with this hash may be in.
    #[inline]
    fn first_slot_for_hash(&self, hash: u32) -> usize {
        hash as usize & (self.slots.len() - 1)
    }

    /// The slot of the wanted response with this hash, or else the empty slot for it.
    #[inline]
    fn find_slot(&self, hash: u32, is_wanted: impl Fn(&CachedResponse) -> bool) -> usize {
        let mut at = self.first_slot_for_hash(hash);
        while let Some(held) = &self.slots[at]
            && !(held.hash == hash && is_wanted(held))
        {
            at = (at + 1) & (self.slots.len() - 1);
        }
        at
    }

    #[inline]
    fn find_slot_for_key(&self, key: &ResponseCacheKey<'_>) -> usize {
        self.find_slot(key.hash, |held| held.has_key(key))
    }

    /// Writes the response to this query, if the same query was answered shortly before.
    pub(super) fn write_cached_response(
        &self,
        query: &SimpleQuery<'_>,
        client: IpAddr,
        now: u64,
        buffer: &mut Room,
    ) -> Option<WrittenAnswer> {
        let key = ResponseCacheKey::for_query(query, &self.hasher)?.for_client(client);
        let held =
            self.slots[self.find_slot_for_key(&key)].as_ref().filter(|held| now < held.until)?;
        let cookie = query.opt.as_ref().and_then(|opt| opt.response_cookie());
        let len = held.wire().len() + cookie.map_or(0, |cookie| cookie.len());
        if len > query.answer_size_limit() {
            return None;
        }
        held.copy_to(&mut buffer[..len], cookie);
        held.decrement_ttls(now, buffer);
        buffer[..2].copy_from_slice(&query.header[..2]);
        buffer[HEADER_BYTES..HEADER_BYTES + query.raw.len()].copy_from_slice(query.raw);
        let rcode = Rcode(u16::from(held.wire()[3] & 0x0f));
        Some(WrittenAnswer { len, rcode, source: Source::Cache })
    }

    /// Stores the response to this query, which the forwarder's cache gave, if no TTL in it ends sooner.
    pub(super) fn store_response(
        &mut self,
        query: &SimpleQuery<'_>,
        client: IpAddr,
        wire: &[u8],
        now: u64,
    ) {
        let has_question = wire.len() >= HEADER_BYTES + query.raw.len();
        let ttl = u64::from(wire::smallest_ttl(wire));
        let is_whole = wire.get(2).is_some_and(|flags| flags & FLAG_TC == 0) && ttl > 1;
        let Some(key) =
            ResponseCacheKey::for_query(query, &self.hasher).filter(|_| has_question && is_whole)
        else {
            return;
        };
        let key = key.for_client(client);
        let Some((wire, options)) = strip_cookie(wire, query) else { return };
        let Some(ttls) = wire::ttl_offsets(&wire) else { return };
        if wire.len() > DNS_REPLY_BYTES_MAX {
            return;
        }
        if self.slots[self.find_slot_for_key(&key)].is_none() {
            if !self.try_make_room(now) {
                return;
            }
            self.len += 1;
        }
        let key_len = key.name.len() + key.rest.len();
        let mut bytes = Vec::with_capacity(key_len + wire.len() + 2 * ttls.len());
        bytes.extend(key.name);
        bytes.extend(key.rest);
        bytes.extend(&wire);
        bytes.extend(ttls.iter().flat_map(|at| at.to_ne_bytes()));
        let at = self.find_slot_for_key(&key);
        self.slots[at] = Some(CachedResponse {
            hash: key.hash,
            bytes: bytes.into(),
            key_len: key_len as u16,
            wire_len: wire.len() as u16,
            options: options as u16,
            since: now,
            until: now + MICROS_PER_SECOND * (ttl / 10).clamp(1, DNS_REPLIES_HELD.as_secs()),
        });
    }

    /// Whether another response may be stored. Before the table grows, expired responses are removed. A table that cannot grow is
    /// searched for them at most once a second.
    fn try_make_room(&mut self, now: u64) -> bool {
        if 2 * self.len < self.slots.len() && self.len < DNS_REPLIES_PER_WORKER {
            return true;
        }
        if self.len < DNS_REPLIES_PER_WORKER || now >= self.next_sweep {
            self.rebuild(now);
            self.next_sweep = now + MICROS_PER_SECOND;
        }
        self.len < DNS_REPLIES_PER_WORKER
    }

    /// Moves the valid responses into a table that has capacity for 50 % more, within the limit.
    fn rebuild(&mut self, now: u64) {
        let is_valid = |held: &CachedResponse| now < held.until;
        self.len = self.slots.iter().flatten().filter(|held| is_valid(held)).count();
        let slots = (3 * self.len).clamp(SLOTS_MIN, 2 * DNS_REPLIES_PER_WORKER).next_power_of_two();
        let old = mem::replace(&mut self.slots, empty_slots(slots));
        for held in old.into_iter().flatten().filter(is_valid) {
            let at = self.find_slot(held.hash, |_| false);
            self.slots[at] = Some(held);
        }
    }
}

fn empty_slots(count: usize) -> Vec<Option<CachedResponse>> {
    iter::repeat_with(|| None).take(count).collect()
}

impl CachedResponse {
    #[inline]
    fn has_key(&self, key: &ResponseCacheKey<'_>) -> bool {
        let own = self.bytes[..self.key_len.into()].split_last_chunk();
        own.is_some_and(|(name, rest)| *rest == key.rest && octets::bytes_equal(name, key.name))
    }

    #[inline]
    fn wire(&self) -> &[u8] {
        &self.bytes[self.key_len.into()..][..self.wire_len.into()]
    }

    /// Subtracts the seconds since the response was written from its TTLs.
    fn decrement_ttls(&self, now: u64, buffer: &mut Room) {
        let age = (now.saturating_sub(self.since) / MICROS_PER_SECOND) as u32;
        if age == 0 {
            return;
        }
        let (offsets, _) = self.bytes[usize::from(self.key_len + self.wire_len)..].as_chunks();
        for at in offsets {
            if let Some(ttl) = buffer[u16::from_ne_bytes(*at).into()..].first_chunk_mut::<4>() {
                *ttl = u32::from_be_bytes(*ttl).saturating_sub(age).to_be_bytes();
            }
        }
    }

    /// Copies the message with this cookie into `buffer`, which has the right length.
    fn copy_to(&self, buffer: &mut [u8], cookie: Option<&CookieOption>) {
        let (head, options) = self.wire().split_at(self.options.into());
        let (start, rest) = buffer.split_at_mut(head.len());
        start.copy_from_slice(head);
        let rest = match cookie {
            None => rest,
            Some(cookie) => {
                let len = (options.len() + cookie.len()) as u16;
                start[head.len() - 2..].copy_from_slice(&len.to_be_bytes());
                let (place, rest) = rest.split_at_mut(cookie.len());
                place.copy_from_slice(cookie);
                rest
            }
        };
        rest.copy_from_slice(options);
    }
}

/// In microseconds.
const MICROS_PER_SECOND: u64 = 1_000_000;

/// The message without the client's cookie, and the offset of its OPT's options. The cookie must be the first
/// option, and the OPT the last record. `None` where the message does not match the query.
fn strip_cookie(wire: &[u8], query: &SimpleQuery<'_>) -> Option<(Box<[u8]>, usize)> {
    if query.opt.is_none() {
        return Some((wire.into(), wire.len()));
    }
    let at = wire::last_record_offset(wire)?;
    let (head, options) = wire.split_at_checked(at + EMPTY_OPT_BYTES)?;
    let len = usize::from(u16::from_be_bytes([head[at + 9], head[at + 10]]));
    if head[at..at + 3] != [0, 0, 41] || len != options.len() {
        return None;
    }
    let own = if begins_with_cookie(options) { size_of::<CookieOption>() } else { 0 };
    let mut plain = [head, &options[own..]].concat();
    plain[at + 9..at + EMPTY_OPT_BYTES].copy_from_slice(&((len - own) as u16).to_be_bytes());
    Some((plain.into(), at + EMPTY_OPT_BYTES))
}

impl Default for ResponseCache {
    fn default() -> ResponseCache {
        ResponseCache::new()
    }
}

const FLAG_RD: u8 = 0x01;
const FLAG_TC: u8 = 0x02;
const FLAG_AD: u8 = 0x20;
const FLAG_CD: u8 = 0x10;

impl<'q> ResponseCacheKey<'q> {
    /// `None` without RD, because such a query is never forwarded.
    #[inline]
    fn for_query(query: &SimpleQuery<'q>, hasher: &RandomState) -> Option<ResponseCacheKey<'q>> {
        if query.header[2] & FLAG_RD == 0 {
            return None;
        }
        let edns = query.opt.as_ref().map_or(0, |opt| 1 | u8::from(opt.dnssec_ok) << 1);
        let [high, low] = query.qtype.0.to_be_bytes();
        let name = query.path.wire();
        let rest = [high, low, edns | query.header[3] & (FLAG_AD | FLAG_CD)];
        let hash = hasher.hash_one((name, query.qtype.0, rest[2])) as u32;
        Some(ResponseCacheKey { name, rest, hash })
    }

    /// Keeps the responses for other machines apart, which get no loopback address from the hosts file.
    #[inline]
    fn for_client(mut self, client: IpAddr) -> ResponseCacheKey<'q> {
        self.rest[2] |= u8::from(client.to_canonical().is_loopback()) << 2;
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::query_name::QueryName;

    fn query(name: &[u8], flags: [u8; 2], opt: &[u8]) -> Vec<u8> {
        let head = [7, 8, flags[0], flags[1], 0, 1, 0, 0, 0, 0, 0, u8::from(!opt.is_empty())];
        [&head[..], name, &[0, 1, 0, 1], opt].concat()
    }

    /// A response to a query: the same octets with QR, and a record before the OPT.
    fn reply(query: &[u8]) -> Vec<u8> {
        let (question, opt) = query.split_at(HEADER_BYTES + 13);
        let record = &[0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 9, 0, 4, 192, 0, 2, 1];
        let mut reply = [question, record, opt].concat();
        (reply[2], reply[7]) = (reply[2] | 0x80, 1);
        reply
    }

    fn find(replies: &ResponseCache, query: &[u8], now: u64) -> Option<Vec<u8>> {
        find_with(replies, query, None, now)
    }

    /// The response for a client with this cookie.
    fn find_with(
        replies: &ResponseCache,
        query: &[u8],
        cookie: Option<[u8; 24]>,
        now: u64,
    ) -> Option<Vec<u8>> {
        let mut path = QueryName::ROOT;
        let mut buffer = [0; 1232];
        let mut simple = SimpleQuery::parse(query, &mut path)?;
        if let (Some(cookie), Some(opt)) = (cookie, &mut simple.opt) {
            opt.set_response_cookie(&cookie);
        }
        replies
            .write_cached_response(&simple, [127, 0, 0, 1].into(), now, &mut buffer)
            .map(|written| buffer[..written.len].to_vec())
    }

    fn keep(replies: &mut ResponseCache, query: &[u8], wire: &[u8], now: u64) {
        let mut path = QueryName::ROOT;
        replies.store_response(
            &SimpleQuery::parse(query, &mut path).unwrap(),
            [127, 0, 0, 1].into(),
            wire,
            now,
        );
    }

    const OPT: [u8; 11] = [0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0];
    const RD_ONLY: [u8; 2] = [FLAG_RD, 0];

    #[test]
    fn a_response_is_repeated_for_a_tenth_of_its_ttl() {
        let mut replies = ResponseCache::new();
        let asked = query(b"\x03www\x03org\0", RD_ONLY, &[]);
        keep(&mut replies, &asked, &reply(&asked), 5);
        let mut other = query(b"\x03wWw\x03ORG\0", RD_ONLY, &[]);
        other[0] = 99;
        assert_eq!(find(&replies, &other, 6), Some(reply(&other)));
        let end = 5 + MICROS_PER_SECOND;
        assert_eq!(find(&replies, &other, end - 1), Some(reply(&other)));
        assert_eq!(find(&replies, &other, end), None);
        replies.set_epoch(1);
        assert_eq!(find(&replies, &other, 6), None);
        // The last octet of the TTL, which counts down.
        let ttl = HEADER_BYTES + 13 + 9;
        let mut long = reply(&asked);
        long[ttl] = 60;
        keep(&mut replies, &asked, &long, 0);
        let found = |now| find(&replies, &other, now).map(|reply| reply[ttl]);
        let ttls = [
            MICROS_PER_SECOND - 1,
            3 * MICROS_PER_SECOND,
            6 * MICROS_PER_SECOND - 1,
            6 * MICROS_PER_SECOND,
        ]
        .map(found);
        assert_eq!(ttls, [Some(60), Some(57), Some(55), None]);
    }

    #[test]
    fn another_question_gets_none() {
        let mut replies = ResponseCache::new();
        let name = b"\x03www\x03org\0";
        let asked = query(name, RD_ONLY, &OPT);
        keep(&mut replies, &asked, &reply(&asked), 0);
        let check = |query: Vec<u8>, expect: bool| {
            assert_eq!(find(&replies, &query, 1).is_some(), expect, "{query:02x?}");
        };
        let with = |at: usize, octet: u8| {
            let mut opt = OPT;
            opt[at] = octet;
            query(name, RD_ONLY, &opt)
        };
        check(asked.clone(), true);
        check(query(name, RD_ONLY, &[]), false);
        check(with(7, 0x80), false);
        check(query(name, [0, 0], &OPT), false);
        check(query(name, [FLAG_RD, FLAG_AD], &OPT), false);
        check(query(name, [FLAG_RD, FLAG_CD], &OPT), false);
        check(query(b"\x03wwx\x03org\0", RD_ONLY, &OPT), false);
        let mut aaaa = asked.clone();
        aaaa[22] = 28;
        check(aaaa, false);
    }

    #[test]
    fn truncated_and_long_responses_are_not_stored() {
        let mut replies = ResponseCache::new();
        let asked = query(b"\x03www\x03org\0", RD_ONLY, &[]);
        let mut cut = reply(&asked);
        cut[2] |= FLAG_TC;
        keep(&mut replies, &asked, &cut, 0);
        keep(&mut replies, &asked, &vec![0x80; DNS_REPLY_BYTES_MAX + 1], 0);
        keep(&mut replies, &asked, &[0x80; 12], 0);
        assert_eq!(find(&replies, &asked, 1), None);
        let mut long = reply(&asked);
        long.resize(513, 0);
        keep(&mut replies, &asked, &long, 0);
        assert_eq!(find(&replies, &asked, 1), None);
        keep(&mut replies, &asked, &reply(&asked), 2);
        assert!(find(&replies, &asked, 3).is_some());
    }

    #[test]
    fn the_cache_grows_only_for_valid_responses() {
        let asked = |n: u64| query(format!("\x07{n:07}\0").as_bytes(), RD_ONLY, &[]);
        let mut replies = ResponseCache::new();
        for n in 0..2000 {
            keep(&mut replies, &asked(n), &reply(&asked(n)), n * MICROS_PER_SECOND);
        }
        assert!(replies.slots.len() < 16);
        let now = 2000 * MICROS_PER_SECOND;
        let all = DNS_REPLIES_PER_WORKER as u64;
        (0..=all).for_each(|n| keep(&mut replies, &asked(n), &reply(&asked(n)), now));
        assert!((0..all).all(|n| find(&replies, &asked(n), now).is_some()));
        assert_eq!(find(&replies, &asked(all), now), None);
        keep(&mut replies, &asked(all), &reply(&asked(all)), now + MICROS_PER_SECOND);
        assert_eq!(replies.len, 1);
    }

    /// An OPT with this payload size and these options.
    fn opt(payload: u16, options: &[u8]) -> Vec<u8> {
        let len = (options.len() as u16).to_be_bytes();
        [&[0, 0, 41][..], &payload.to_be_bytes(), &[0; 4], &len, options].concat()
    }

    fn cookie(data: &[u8]) -> Vec<u8> {
        [&[0, 10, 0, data.len() as u8], data].concat()
    }

    #[test]
    fn a_repeated_response_has_the_clients_own_cookie() {
        let name = b"\x03www\x03org\0";
        {
            let answer = |options: &[u8]| reply(&query(name, RD_ONLY, &opt(1232, options)));
            let plain = query(name, RD_ONLY, &OPT);
            let with = query(name, RD_ONLY, &opt(1232, &cookie(&[1; 8])));
            for (asked, first) in [(&plain, vec![]), (&with, cookie(&[1; 24]))] {
                let mut replies = ResponseCache::new();
                keep(&mut replies, asked, &answer(&first), 0);
                assert_eq!(find(&replies, &plain, 1), Some(answer(&[])));
                let given = find_with(&replies, &with, Some([2; 24]), 1);
                assert_eq!(given, Some(answer(&cookie(&[2; 24]))));
                // A server without cookies.
                assert_eq!(find(&replies, &with, 1), Some(answer(&[])));
            }
        }
    }

    #[test]
    fn a_response_is_repeated_if_it_fits_with_its_cookie() {
        let name = b"\x03www\x03org\0";
        let long = |len: usize| {
            let rest = (len - HEADER_BYTES - 13 - 12 - OPT.len()) as u16;
            let data = vec![7; rest.into()];
            let record = [&[0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 9][..], &rest.to_be_bytes(), &data];
            let mut wire = [&query(name, RD_ONLY, &[])[..], &record.concat(), &OPT].concat();
            (wire[2], wire[7], wire[11]) = (0x81, 1, 1);
            wire
        };
        let asked = query(name, RD_ONLY, &opt(512, &cookie(&[1; 8])));
        let check = |len: usize, given: Option<[u8; 24]>, expect: bool| {
            let mut replies = ResponseCache::new();
            assert_eq!(long(len).len(), len);
            keep(&mut replies, &asked, &long(len), 0);
            let found = find_with(&replies, &asked, given, 1);
            assert_eq!(found.is_some(), expect, "{len}");
        };
        check(512, None, true);
        check(513, None, false);
        check(484, Some([1; 24]), true);
        check(485, Some([1; 24]), false);
    }

    #[test]
    fn a_response_without_a_final_opt_is_not_stored() {
        let mut replies = ResponseCache::new();
        let asked = query(b"\x03www\x03org\0", RD_ONLY, &OPT);
        let check = |replies: &mut ResponseCache, wire: &[u8]| {
            keep(replies, &asked, wire, 0);
            assert_eq!(find(replies, &asked, 1), None, "{wire:02x?}");
        };
        let whole = reply(&asked);
        check(&mut replies, &[&whole[..], &[0]].concat());
        check(&mut replies, &whole[..whole.len() - 1]);
        check(&mut replies, &whole[..HEADER_BYTES + 13]);
        let mut other = whole.clone();
        other[11] = 0;
        check(&mut replies, &other);
        keep(&mut replies, &asked, &whole, 0);
        assert!(find(&replies, &asked, 1).is_some());
    }
}
