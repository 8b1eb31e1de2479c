//! The rendezvous in the IPv6 DHT (BEP 32), through which a node without IPv4 finds introducers and relays (D4).
//!
//! Only such nodes and reachable nodes with both families use it, so that it costs homes no traffic.

use std::net::{Ipv6Addr, SocketAddr};

use djdns_base::{
    id::Id,
    time::{MonotonicClock, Tick},
    util::backoff::Backoff,
};
use djdns_beacon::{Beacon, limits::*};
use djdns_discovery::{
    dht::{Dht, DhtRole, topic::Topic},
    limits::*,
};
use djdns_os::{clock, random};
use djdns_page::record::RecordType;
use tokio::time::timeout;

use super::DhtSettings;
use crate::{
    PeersContext,
    limits::*,
    lock,
    reachability::{RouterKind, is_global},
};

impl PeersContext {
    /// Never returns.
    pub(super) async fn run_ipv6_dht(&self, settings: &DhtSettings) {
        let mut joined: Option<Dht> = None;
        let mut announced = None;
        let mut searches = 0_u32;
        let mut tries_at = Tick::START;
        loop {
            let now = clock::monotonic_now();
            let slot = Topic::slot(clock::now());
            let reachability = self.reachability();
            let port = self.global_ipv6_address().map(|address| address.port());
            let is_open =
                reachability.router_kind == RouterKind::Open && reachability.is_likely_reachable();
            let offered =
                port.filter(|_| is_open && !self.has_only_ipv6() && announced != Some(slot));
            let is_seeking = self.has_only_ipv6() && self.introducers().len() < INTRODUCERS_WANTED;
            if offered.is_none() && !is_seeking || !self.may_use_bootstrap_hosts(settings) {
                (searches, tries_at) = (0, Tick::START);
            } else if now >= tries_at {
                let pause =
                    Backoff::new(DHT_SEARCH_PAUSE, DHT_SEARCH_PAUSE_MAX).nth_delay(searches);
                tries_at = now + pause;
                searches += 1;
                joined = self.join_ipv6_dht(settings, joined).await;
                match (&joined, offered) {
                    (Some(dht), Some(port)) => {
                        announced = dht.announce(slot, port).await.ok().map(|()| slot);
                    }
                    (Some(dht), None) => {
                        let before = Topic::slot(clock::now().saturating_sub(DHT_SLOT.as_secs()));
                        let find = |topic| self.find_reachable_nodes(dht, topic);
                        tokio::join!(find(slot), find(before));
                    }
                    (None, _) => {}
                }
            }
            let pause = if is_seeking {
                DHT_SEARCH_PAUSE
            } else {
                clock::time_until_next_multiple(DOORBELL_POLL_INTERVAL)
            };
            let _ = timeout(pause, self.dht.wake_ipv6.notified()).await;
        }
    }

    /// Keeps a DHT whose nodes respond, or joins through the shipped entries.
    async fn join_ipv6_dht(&self, settings: &DhtSettings, known: Option<Dht>) -> Option<Dht> {
        if let Some(dht) = known
            && dht.has_joined().await
        {
            return Some(dht);
        }
        let entries = self.resolve_bootstrap_hosts(settings, RecordType::AAAA).await?;
        let address = (Ipv6Addr::UNSPECIFIED, 0).into();
        let seed = Id::from_bytes(random::bytes());
        let dht = Dht::bind(address, DhtRole::Client, seed, MonotonicClock(clock::ticks)).ok()?;
        dht.set_bootstrap_nodes(entries);
        let has_joined = dht.has_joined().await;
        tracing::debug!(has_joined, "tried to join the IPv6 DHT");
        has_joined.then_some(dht)
    }

    /// Whether this machine has a global IPv6 address, and no IPv4 address.
    pub(crate) fn has_only_ipv6(&self) -> bool {
        let is_ipv6 = |own: Beacon| own.addresses().iter().all(SocketAddr::is_ipv6);
        self.global_ipv6_address().is_some() && self.own_beacon().is_some_and(is_ipv6)
    }

    /// Whether a machine without IPv4 has only just begun to look for introducers.
    pub(crate) fn is_bootstrapping_ipv6(&self) -> bool {
        let since = lock(&self.dht.state).entering_since;
        let passed = since.map(|since| clock::monotonic_now().since(since));
        self.has_only_ipv6() && passed.is_some_and(|passed| passed < INVITATION_ADDRESS_TIMEOUT)
    }

    fn global_ipv6_address(&self) -> Option<SocketAddr> {
        self.own_beacon()?.addresses().iter().copied().find(|at| at.is_ipv6() && is_global(at))
    }
}
