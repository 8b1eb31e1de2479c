//! Asks peers for web addresses, and responds to their requests (N17).

use std::{net::SocketAddr, sync::Arc, time::Duration};

use tokio::{net::lookup_host, time::sleep};

use super::addresses::Source;
use crate::{
    beacon::web_address::WebAddress,
    key::PublicKey,
    limits::*,
    page::codec::{self, tagged},
    peers::{Shared, ability::Family, lock},
    runtime::spawn_blocking,
    util::backoff::Backoff,
};

const RESPONSE_BYTES_MAX: usize = 2048;
/// The pauses between the requests to one peer (choice). A new peer may soon join a page, or learn an address.
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(1800));

tagged! {
    pub enum RawRequest {
        /// With the number of other nodes' addresses that are wanted.
        36 => WebAddresses(u32),
    }
}

/// The node's own address or none, and the addresses of other nodes.
type Response = (Vec<WebAddress>, Vec<WebAddress>);

pub(in crate::peers) fn respond(
    shared: &Shared,
    peer: &PublicKey,
    request: &[u8],
) -> Option<Vec<u8>> {
    let RawRequest::WebAddresses(count) = codec::decode(request, REQUEST_BYTES_MAX).ok()?;

    // The addresses would tell a stranger which clubs this node is in.
    let count = if shared.network()?.is_own_node(peer) { count as usize } else { 0 };
    let vouched = lock(&shared.web.addresses).vouched().into_iter().map(|(address, _)| address);
    let others = vouched.take(count.min(WEB_ADDRESSES_SENT_MAX)).collect();
    let response: Response = (Vec::from_iter(super::own_address(shared)), others);
    Some(codec::encode(&response))
}

/// Runs until the task is aborted, at the end of the connection.
pub(super) async fn keep_asking(shared: Arc<Shared>, peer: PublicKey, at: SocketAddr) {
    for earlier in 0.. {
        sleep(BACKOFF.pause(earlier)).await;
        ask(&shared, peer, at).await;
    }
}

async fn ask(shared: &Arc<Shared>, peer: PublicKey, at: SocketAddr) -> Option<()> {
    let is_member = shared.network()?.is_own_node(&peer);
    let count = if is_member { WEB_ADDRESSES_SENT_MAX } else { 0 };
    let request = codec::encode(&RawRequest::WebAddresses(count as u32));
    let response = shared
        .ask_newer(&peer, Family::WebAddresses, request, RESPONSE_BYTES_MAX, ASK_PATIENCE)
        .await?;
    let (mut own, others): Response = codec::decode(&response, RESPONSE_BYTES_MAX).ok()?;

    let own = own.pop();
    let is_named = is_member || shared.handed.load().named().is_named_by_user(Some(&peer), &at);
    let source = match &own {
        _ if is_named => Source::Club,
        Some(address) if is_follower_at(shared, peer, at, address).await => Source::Follower,
        _ => Source::Stranger,
    };

    super::change(shared, |addresses| {
        addresses.set_own_address(peer, own, source);
        for address in others.into_iter().take(count) {
            addresses.add(address, Source::Club);
        }
    });
    Some(())
}

/// Whether a peer has a page in common with this node, and the address that it names leads to its own machine.
async fn is_follower_at(
    shared: &Arc<Shared>,
    peer: PublicKey,
    at: SocketAddr,
    address: &WebAddress,
) -> bool {
    let shared = shared.clone();
    let reports =
        spawn_blocking(move || shared.query_engine(PEERS_LOOK_PATIENCE, |engine| engine.peers()));
    let reports = reports.await.ok().flatten().unwrap_or_default();
    if !reports.iter().any(|report| report.key == peer && !report.pages.is_empty()) {
        return false;
    }

    let found = lookup_host((address.host(), address.port())).await;
    found.is_ok_and(|mut found| found.any(|found| found.ip() == at.ip()))
}
