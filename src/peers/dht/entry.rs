//! Decides whether this node may enter the DHT, and finds the nodes through which it does (D3).

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4},
    sync::Arc,
};

use djdns_api::{failure::Failure, peers::DhtState};
use djdns_base::util::octets;
use djdns_config::dht::{DhtNode, USUAL};
use djdns_discovery::{
    dht::{Dht, as_ipv4, is_global, message},
    limits::*,
};
use djdns_dns::{OutsideQuery, Resolver, answer::Part, query_name::QueryName};
use djdns_node::dht_memory::PublicDhtPermission;
use djdns_os::clock;
use djdns_page::{name::Name, record::RecordType};
use futures_util::future::join_all;
use tokio::{
    net::lookup_host,
    runtime::Handle,
    time::{sleep, timeout},
};

use super::DhtSettings;
use crate::{PeersContext, PeersService, limits::*, lock};

/// The notice that the user gets once, when the node enters the public DHT.
const PUBLIC_DHT_NOTICE: &str = "this machine now uses BitTorrent's public DHT to find friends on other networks\n\
                      Strangers can see its address and key there. To forbid this, set `dht = \"off\"` below [peers]";

/// The daemon's upstream resolvers. The system's resolver may be this daemon, which would answer from pages.
#[derive(Clone)]
pub struct BootstrapResolver {
    pub resolver: Arc<dyn Resolver>,
    /// The runtime to which the resolver's sockets and timers belong.
    pub runtime: Handle,
}

impl BootstrapResolver {
    async fn resolve_host(&self, host: &str, qtype: RecordType) -> Vec<IpAddr> {
        let Ok(name) = Name::parse(host) else { return Vec::new() };
        let name = QueryName::from(&name);
        let wanted = OutsideQuery { name, qtype, dnssec_ok: false, checking_disabled: false };
        let resolver = self.resolver.clone();
        let answer = self.runtime.spawn(async move { resolver.resolve(wanted).await }).await;
        let sets = answer.iter().flat_map(|answer| &answer.answer).filter(|set| set.rtype == qtype);
        let records = sets.flat_map(Part::iter);
        records.filter_map(|record| octets::to_ip(record.rdata)).collect()
    }
}

impl PeersService {
    /// Provides the resolvers for the names of the DHT's public entries.
    pub fn set_bootstrap_resolver(&self, upstreams: BootstrapResolver) {
        self.shared.dht.upstreams.send_replace(Some(upstreams));
    }

    /// Permits entering the public DHT. Returns the notice for the user, the first time that the permission has an effect.
    pub fn permit_public_dht(&self) -> Result<Option<&'static str>, Failure> {
        let shared = &self.shared;
        let has_effect = shared
            .dht
            .settings
            .as_ref()
            .is_some_and(|own| shared.uses_default_bootstrap_hosts(own));
        let permission =
            if has_effect { PublicDhtPermission::Explained } else { PublicDhtPermission::Given };
        let before = shared.node.update_dht_memory(|memory| {
            let before = memory.permission;
            memory.permission = before.max(permission);
            before
        })?;
        if before < PublicDhtPermission::Given {
            let mut state = lock(&shared.dht.state);
            (state.entering_since, state.trouble) = (Some(clock::monotonic_now()), None);
        }
        shared.dht.wake();
        shared.dht.wake_ipv6.notify_one();
        Ok((has_effect && before != PublicDhtPermission::Explained).then_some(PUBLIC_DHT_NOTICE))
    }
}

impl PeersContext {
    /// Whether this node may send queries to DHT nodes that it learns of or remembers.
    pub(super) fn may_use_dht(&self, settings: &DhtSettings) -> bool {
        let memory = self.node.dht_memory();
        let is_configured = settings.address != USUAL
            || !settings.nodes.is_empty()
            || !lock(&self.contacts).is_empty();
        is_configured || memory.permission >= PublicDhtPermission::Given || !memory.nodes.is_empty()
    }

    /// Whether the shipped entries apply: no entry is configured, and other machines can be peers.
    fn uses_default_bootstrap_hosts(&self, settings: &DhtSettings) -> bool {
        let listening = self.listen_addresses();
        settings.nodes.is_empty()
            && !settings.address.ip().is_loopback()
            && listening.iter().any(|address| !address.ip().is_loopback())
    }

    /// Joins through configured, handed-on and remembered nodes. False: no node has responded.
    pub(super) async fn join_dht_via_known_nodes(&self, settings: &DhtSettings, dht: &Dht) -> bool {
        let mut nodes = Vec::new();
        for node in &settings.nodes {
            match node {
                DhtNode::Address(address) => nodes.push(*address),
                DhtNode::Host(name, port) => {
                    let found = lookup_host((name.to_string(), *port)).await;
                    let found =
                        found.inspect_err(|error| tracing::debug!(%name, %error, "not found"));
                    nodes.extend(found.into_iter().flatten().filter_map(as_ipv4));
                }
            }
        }
        let own = own_dht_addresses(settings.address);
        let state = self.dht.state();
        let is_own =
            |node: &SocketAddrV4| state.serves_at == Some(node.port()) && own.contains(node.ip());
        nodes.extend(
            self.request_dht_nodes_from_peers().await.into_iter().filter(|node| !is_own(node)),
        );
        let memory = self.node.dht_memory();
        // A peer must not lead this node into the public DHT.
        let is_configured = settings.address != USUAL || !settings.nodes.is_empty();
        dht.set_private(memory.permission == PublicDhtPermission::None && !is_configured);
        nodes.extend(memory.nodes);
        // An invitation does not lead a node with configured entries into another DHT.
        nodes.splice(..0, state.hinted.into_iter().filter(|_| settings.nodes.is_empty()));
        let mut seen = BTreeSet::new();
        nodes.retain(|node| seen.insert(*node));
        nodes.truncate(DHT_REMEMBERED_MAX);
        self.join_dht_via(dht, nodes.into_iter().map(SocketAddr::V4).collect()).await
    }

    /// Joins through the shipped entries, if that is permitted. False: no node has responded.
    pub(super) async fn join_dht_via_bootstrap_hosts(
        &self,
        settings: &DhtSettings,
        dht: &Dht,
    ) -> bool {
        let Some(nodes) = self.resolve_bootstrap_hosts(settings, RecordType::A).await else {
            return false;
        };
        dht.set_private(false);
        if nodes.is_empty() {
            lock(&self.dht.state).trouble = Some(DhtState::NoBootstrap);
            return false;
        }
        self.join_dht_via(dht, nodes).await
    }

    /// The addresses of the shipped entries, of type A or AAAA. `None` if they must not be used.
    pub(super) async fn resolve_bootstrap_hosts(
        &self,
        settings: &DhtSettings,
        qtype: RecordType,
    ) -> Option<Vec<SocketAddr>> {
        if !self.may_use_bootstrap_hosts(settings) {
            return None;
        }
        if self.node.dht_memory().permission == PublicDhtPermission::Given {
            self.update_stored_dht_state(|memory| {
                memory.permission = PublicDhtPermission::Explained;
            });
            tracing::warn!("{PUBLIC_DHT_NOTICE}");
        }
        let mut upstreams = self.dht.upstreams.subscribe();
        let provided = async { upstreams.wait_for(Option::is_some).await.ok()?.clone() };
        let upstreams = &timeout(DHT_JOIN_TIME, provided).await.ok()??;
        let resolve = |(host, port)| async move {
            let ips =
                upstreams.resolve_host(host, qtype).await.into_iter().filter(|ip| is_global(*ip));
            ips.take(DHT_ADDRESSES_PER_BOOTSTRAP_HOST)
                .map(|ip| SocketAddr::new(ip, port))
                .collect::<Vec<_>>()
        };
        Some(join_all(DHT_BOOTSTRAP_HOSTS.map(resolve)).await.concat())
    }

    pub(super) fn may_use_bootstrap_hosts(&self, settings: &DhtSettings) -> bool {
        self.node.dht_memory().permission >= PublicDhtPermission::Given
            && self.uses_default_bootstrap_hosts(settings)
    }

    async fn join_dht_via(&self, dht: &Dht, nodes: Vec<SocketAddr>) -> bool {
        dht.set_bootstrap_nodes(nodes);
        let before = dht.nodes().await.len();
        // A whole lookup in the public DHT takes long, and a few nodes are enough to begin.
        let has_enough = async {
            while dht.nodes().await.len() < before + DHT_BUCKET_SIZE {
                sleep(DHT_TIMER_RESOLUTION).await;
            }
        };
        tokio::select! {
            has_joined = dht.has_joined() => has_joined,
            _ = timeout(DHT_JOIN_TIME, has_enough) => dht.nodes().await.len() > before,
        }
    }

    async fn request_dht_nodes_from_peers(&self) -> Vec<SocketAddrV4> {
        let peers = self.connected_keys();
        let looks = self.connected_peers();
        let ask = async |peer| {
            let request = message::Request::Nodes(DHT_HANDED_MAX as u8).encode();
            let time_limit = INTRODUCTION_PATIENCE;
            let answer = self.ask_peer(peer, request, 256, time_limit).await?;
            let look = looks.iter().find(|look| look.key == *peer)?;
            Some(message::read_nodes(&answer, look.address))
        };
        let mut nodes = Vec::new();
        for peer in peers.iter().take(DHT_PEERS_ASKED) {
            nodes.extend(ask(peer).await.into_iter().flatten());
        }
        nodes
    }

    /// Answers a request about the DHT. `None` if it is malformed.
    pub(crate) fn answer_dht_request(&self, request: &[u8]) -> Option<Vec<u8>> {
        let message::Request::Nodes(wanted) = message::Request::decode(request)?;
        let state = self.dht.state();
        let itself = state.serves_at.map(|port| SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, port));
        let nodes: Vec<SocketAddrV4> =
            itself.into_iter().chain(state.nodes).take(usize::from(wanted)).collect();
        Some(message::write_nodes(&nodes))
    }
}

/// The addresses of this machine at which the DHT listens.
pub(super) fn own_dht_addresses(listening: SocketAddrV4) -> Vec<Ipv4Addr> {
    let own = djdns_discovery::own_addresses(&[listening.into()]);
    own.into_iter().filter_map(as_ipv4).map(|address| *address.ip()).collect()
}
