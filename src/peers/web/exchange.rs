//! Asks peers for web addresses, and responds to their requests (N17).

use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use djdns_base::{
    key::PublicKey, limits::*, util::backoff::Backoff, wire::connection_path::ConnectionPath,
};
use djdns_beacon::{limits::*, scope::is_global, web_address::WebAddress};
use djdns_os::runtime::spawn_blocking;
use djdns_page::{codec, codec::tagged};
use djdns_sync::{WebAddressSource, limits::*};
use tokio::{net::lookup_host, time::sleep};

use crate::{PeersContext, limits::*};

const RESPONSE_BYTES_MAX: usize = 2048;
/// The pauses between the requests to one peer (choice). A new peer may soon join a page, or learn an address.
const REQUEST_BACKOFF: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(1800));

tagged! {
    pub(crate) enum RawRequest {
        /// With the number of other nodes' addresses that are wanted.
        36 => WebAddresses(u32),
    }
}

/// The node's own address or none, and the addresses of other nodes.
type WebAddressesResponse = (Vec<WebAddress>, Vec<WebAddress>);

pub(crate) fn answer_address_request(
    shared: &PeersContext,
    peer: &PublicKey,
    request: &[u8],
) -> Option<Vec<u8>> {
    let RawRequest::WebAddresses(count) = codec::decode(request, REQUEST_BYTES_MAX).ok()?;

    // The addresses would tell a stranger which clubs this node is in.
    let count = if shared.network()?.is_own_node(peer) { count as usize } else { 0 };
    let vouched = if count > 0 { super::addresses_to_share(shared) } else { Vec::new() };
    let others = vouched
        .into_iter()
        .map(|(address, _)| address)
        .take(count.min(WEB_ADDRESSES_SENT_MAX))
        .collect();
    let response: WebAddressesResponse = (Vec::from_iter(super::own_web_address(shared)), others);
    Some(codec::encode(&response))
}

/// Runs until the task is aborted, at the end of the connection.
pub(super) async fn poll_web_addresses(shared: Arc<PeersContext>, peer: PublicKey, at: SocketAddr) {
    for earlier in 0..u32::MAX {
        sleep(REQUEST_BACKOFF.nth_delay(earlier)).await;
        request_web_addresses(&shared, peer, at).await;
    }
}

async fn request_web_addresses(
    shared: &Arc<PeersContext>,
    peer: PublicKey,
    at: SocketAddr,
) -> Option<()> {
    let is_member = shared.network()?.is_own_node(&peer);
    let count = if is_member { WEB_ADDRESSES_SENT_MAX } else { 0 };
    let request = codec::encode(&RawRequest::WebAddresses(count as u32));
    let response = shared.ask_peer(&peer, request, RESPONSE_BYTES_MAX, ASK_PATIENCE).await?;
    let (mut own, others): WebAddressesResponse =
        codec::decode(&response, RESPONSE_BYTES_MAX).ok()?;

    let own = own.pop();
    let is_named =
        is_member || shared.handed.load().named_nodes().is_named_by_user(Some(&peer), &at);
    let verified_ip = match &own {
        Some(address) if !is_named => verify_peer_web_ip(shared, peer, at, address).await,
        _ => None,
    };
    let source = match verified_ip {
        _ if is_named => WebAddressSource::Club,
        Some(_) => WebAddressSource::Follower,
        None => WebAddressSource::Stranger,
    };

    shared.queue.try_push_closure(move |engine| {
        let addresses = engine.web_addresses_mut();
        addresses.set_own_address(peer, own.clone(), source);
        if let Some(entry) = own.and_then(|own| addresses.get(&own)) {
            entry.verified_ip = verified_ip.filter(|ip| is_global(*ip)).or(entry.verified_ip);
        }
        for address in others.into_iter().take(count) {
            addresses.add(address, WebAddressSource::Club);
        }
    });
    Some(())
}

/// The IP address of a peer, if it has a page in common with this node, and its web address leads to its own machine.
async fn verify_peer_web_ip(
    shared: &Arc<PeersContext>,
    peer: PublicKey,
    at: SocketAddr,
    address: &WebAddress,
) -> Option<IpAddr> {
    // Such a peer has the address of a relay, a web server or a proxy.
    if ConnectionPath::from_address(at) != ConnectionPath::Udp {
        return None;
    }

    // The name of a gateway on this LAN leads to the common router.
    let router = shared.confirmed_public_ip().filter(|_| !is_global(at.ip()));
    let shared = shared.clone();
    let reports =
        spawn_blocking(move || shared.query_engine(PEERS_LOOK_PATIENCE, |engine| engine.peers()));
    let reports = reports.await.ok().flatten().unwrap_or_default();
    if !reports.iter().any(|report| report.key == peer && !report.pages.is_empty()) {
        return None;
    }

    let ip = router.map_or(at.ip(), IpAddr::V4);
    let mut found = lookup_host((address.host(), address.port())).await.ok()?;
    found.any(|found| found.ip() == at.ip() || found.ip() == ip).then_some(ip)
}
