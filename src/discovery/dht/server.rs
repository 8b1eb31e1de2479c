//! Answers queries of other DHT nodes, and stores their announcements and items for a limited time (D3).

use std::{net::SocketAddr, num::NonZeroUsize};

use djdns_base::{
    id::Id,
    time::{Tick, to_millis},
    util::{
        octets,
        rate_limiter::{Rate, RateLimiter},
    },
};
use lru::LruCache;

use super::{
    krpc::{KrpcBody, MutableItem},
    routing::{DhtKey, RoutingTable},
};
use crate::limits::*;

/// A KRPC error code and its text.
type KrpcError = (i64, &'static str);

const QUERY_RATE_LIMIT: Rate = Rate::per_second(DHT_SERVED_PER_SECOND, DHT_SERVED_PER_SECOND);
const MALFORMED_ERROR: KrpcError = (203, "missing argument or bad token");

/// The state of a node that answers queries. Times are ticks.
pub(crate) struct DhtServer {
    secret: Id,
    queries: RateLimiter,
    /// Addresses with the time of their announcement, oldest first.
    announced: LruCache<DhtKey, Vec<(SocketAddr, Tick)>>,
    items: LruCache<DhtKey, (MutableItem, Tick)>,
}

impl DhtServer {
    pub(crate) fn new(secret: Id, now: Tick) -> DhtServer {
        let capacity = |count| NonZeroUsize::new(count).unwrap_or(NonZeroUsize::MIN);
        DhtServer {
            secret,
            queries: RateLimiter::new(QUERY_RATE_LIMIT, now),
            announced: LruCache::new(capacity(DHT_SERVED_KEYS_MAX)),
            items: LruCache::new(capacity(DHT_SERVED_ITEMS_MAX)),
        }
    }

    /// The response to a query. `None` if the rate limit is exceeded.
    pub(crate) fn answer_query(
        &mut self,
        (name, query): (&str, &KrpcBody),
        from: SocketAddr,
        table: &RoutingTable,
        now: Tick,
    ) -> Option<Result<KrpcBody, KrpcError>> {
        if !self.queries.take(now) {
            return None;
        }
        let own = KrpcBody { id: Some(table.own_id().into()), ..KrpcBody::default() };
        let period = now.0 / to_millis(DHT_TOKEN_PERIOD);
        let tokens = [period, period.wrapping_sub(1)].map(|period| self.write_token(from, period));
        let has_token = query.token.as_ref().is_some_and(|token| tokens.contains(token));
        let key = query.info_hash.or(query.target).map(|key| *key);
        let with_nodes = |key: &DhtKey| {
            let closest = table.closest_nodes(key, false).into_iter();
            let nodes =
                closest.flat_map(|node| [node.id.to_vec(), octets::from_socket(node.address)]);
            KrpcBody { nodes: Some(nodes.flatten().collect::<Vec<u8>>().into()), ..own.clone() }
        };
        let token = Some(tokens[0].clone().into());
        Some(match (name, key) {
            ("ping", _) => Ok(own),
            ("find_node", Some(key)) => Ok(with_nodes(&key)),
            ("get_peers" | "get", Some(key)) => {
                Ok(self.add_stored_values(&key, KrpcBody { token, ..with_nodes(&key) }, now))
            }
            ("announce_peer", Some(key)) if has_token => {
                let is_implied = query.implied_port.is_some_and(|flag| flag != 0);
                let port = if is_implied { Some(from.port()) } else { query.port };
                port.ok_or(MALFORMED_ERROR).map(|port| {
                    self.store_announcement(key, SocketAddr::new(from.ip(), port), now);
                    own
                })
            }
            ("put", _) if has_token => self.store_item(query, now).map(|()| own),
            ("find_node" | "get_peers" | "get" | "announce_peer" | "put", _) => {
                Err(MALFORMED_ERROR)
            }
            _ => Err((204, "unknown method")),
        })
    }

    /// Adds what is stored under a key, and has not expired, to a response.
    pub(crate) fn add_stored_values(&self, key: &DhtKey, body: KrpcBody, now: Tick) -> KrpcBody {
        if let Some(item) = self.stored_item(key, now) {
            return item.add_to_body(body);
        }
        let rows = self.announced.peek(key).into_iter().flatten();
        let fresh = rows.filter(|(_, at)| now < *at + DHT_ANNOUNCEMENT_LIFETIME);
        let values: Vec<_> =
            fresh.map(|(address, _)| octets::from_socket(*address).into()).collect();
        KrpcBody { values: (!values.is_empty()).then_some(values), ..body }
    }

    fn write_token(&self, from: SocketAddr, period: u64) -> Vec<u8> {
        let ip = octets::from_socket(SocketAddr::new(from.ip(), 0));
        let parts = [self.secret.as_bytes(), &ip[..], &period.to_be_bytes()];
        Id::hash(&parts).as_bytes()[..8].to_vec()
    }

    fn stored_item(&self, key: &DhtKey, now: Tick) -> Option<&MutableItem> {
        let (item, at) = self.items.peek(key)?;
        (now < *at + DHT_ITEM_LIFETIME).then_some(item)
    }

    fn store_announcement(&mut self, key: DhtKey, address: SocketAddr, now: Tick) {
        let rows = self.announced.get_or_insert_mut(key, Vec::new);
        rows.retain(|(known, _)| *known != address);
        let has_ip = |(known, _): &(SocketAddr, Tick)| known.ip() == address.ip();
        if rows.iter().filter(|row| has_ip(row)).count() >= DHT_SERVED_PORTS_MAX {
            let oldest = rows.iter().position(has_ip).unwrap_or(0);
            rows.remove(oldest);
        } else if rows.len() >= DHT_SERVED_ADDRESSES_MAX {
            rows.remove(0);
        }
        rows.push((address, now));
    }

    fn store_item(&mut self, query: &KrpcBody, now: Tick) -> Result<(), KrpcError> {
        let salt = query.salt.as_ref().map_or(&[][..], |salt| salt);
        if query.v.as_ref().is_some_and(|value| value.len() > DHT_ITEM_BYTES_MAX) {
            return Err((205, "value too big"));
        }
        if salt.len() > DHT_SALT_BYTES_MAX {
            return Err((207, "salt too big"));
        }
        let item = MutableItem::from_body(query, salt).ok_or((206, "invalid signature"))?;
        let key = MutableItem::storage_key(&item.signer, salt);
        if let Some(stored) = self.stored_item(&key, now) {
            if query.cas.is_some_and(|expected| expected != stored.sequence) {
                return Err((301, "CAS mismatch"));
            }
            if item.sequence <= stored.sequence && item != *stored {
                return Err((302, "sequence number less than current"));
            }
        }
        self.items.put(key, (item, now));
        Ok(())
    }
}
