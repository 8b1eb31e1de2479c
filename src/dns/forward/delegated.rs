//! Resolves names below zone cuts in pages, by the servers that the page names.
//!
//! They are asked for their own zone alone, without recursion. Their answers have a cache of their own, so that no such
//! name is ever refreshed at a resolver.

use std::{
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};

use tokio::time::timeout;

use super::{
    Ambient,
    cache::{Cache, Freshness},
    exchange::{ExchangeError, Plain},
    give, network,
};
use crate::{
    dns::{
        Answer, Rcode, Source, answer::EDE_NO_REACHABLE_AUTHORITY, service::Wanted, source::Told,
    },
    limits::{DELEGATED_ATTEMPT, DELEGATED_CACHE_BYTES},
    util::mutex::lock,
};

/// Answers of servers that pages name.
pub struct Delegated {
    cache: Mutex<Cache>,
    ambient: Ambient,
}

impl Delegated {
    /// Starts with an empty cache.
    pub fn new(ambient: Ambient) -> Delegated {
        Delegated { cache: Mutex::new(Cache::new(DELEGATED_CACHE_BYTES)), ambient }
    }

    /// Replaces the cache by an empty one, and returns it.
    pub fn take_cache(&self) -> Cache {
        let empty = Cache::new(DELEGATED_CACHE_BYTES);
        std::mem::replace(&mut *lock(&self.cache), empty)
    }

    /// Asks the servers in turn. If none answers, an expired answer is given, or SERVFAIL with the reason.
    pub async fn answer(&self, wanted: &Wanted, servers: &[SocketAddr]) -> Answer<'static> {
        let (name, key) = (&wanted.name, network::key(wanted));
        let hit = lock(&self.cache).find(&key, (self.ambient.now)());
        if let Some(hit) = hit.as_ref().filter(|hit| hit.freshness != Freshness::Stale) {
            return give(name, hit);
        }
        let question = network::question(&key);
        let mut trouble = "none of its name servers has an address".to_owned();
        for server in servers {
            let plain = Plain::authoritative(*server);
            let asked =
                timeout(DELEGATED_ATTEMPT, plain.ask(&question, &self.ambient.random)).await;
            match asked.unwrap_or(Err(ExchangeError::Timeout)) {
                Ok(mut kept) if kept.is_answer() => {
                    kept.authentic = false;
                    let answer = kept.answer(name, 0);
                    lock(&self.cache).keep(key, Arc::new(kept), (self.ambient.now)());
                    let told = Some(Told { by: server.ip().to_string().into(), age: 0 });
                    return Answer { source: Source::Forwarded, told, ..answer };
                }
                Ok(kept) => trouble = format!("{} responds with {}", server.ip(), kept.rcode),
                Err(error) => trouble = format!("{}: {error}", server.ip()),
            }
        }
        if let Some(hit) = hit {
            return give(name, &hit);
        }
        let text =
            format!("the page delegates this name, and no delegated server responds: {trouble}");
        let answer = Answer::failed(Rcode::SERVFAIL, EDE_NO_REACHABLE_AUTHORITY, text);
        Answer { source: Source::Failed, ..answer }
    }
}

const _: () = assert!(DELEGATED_ATTEMPT.as_millis() > Duration::from_secs(1).as_millis());
