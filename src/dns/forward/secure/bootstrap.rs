//! Connects to an encrypted upstream that is written with a host name and without an address.
//!
//! The address that worked last is tried first. Then the name is looked up in plain DNS at other resolvers, never through djdns. These
//! answers need no trust: an address counts only if the server there has a valid certificate for the name.

use std::{
    future::ready,
    mem,
    net::{IpAddr, SocketAddr},
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_base::{time::MonotonicClock, util::mutex::lock};
use djdns_page::{name::Name, record::RecordType};
use futures_util::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use tokio::{
    net::TcpStream,
    time::{sleep, timeout},
};
use tokio_rustls::client::TlsStream;

use super::{CONNECT_TIMEOUT_MESSAGE, Trouble, UpstreamTlsClient};
use crate::{
    Upstream, Upstreams,
    answer::CLASS_IN,
    forward::{
        Ambient,
        exchange::{ExchangeError, LetterCase, Plain, Question},
        reply::{KeptResponse, Record},
    },
    limits::*,
    upstream::{Transport, is_invalid_server_address},
};

/// The ways to find the address of one upstream.
pub(super) struct HostnameConnector {
    host: Name,
    port: u16,
    /// The addresses of a local name. If there are any, no resolver is asked.
    fixed: Vec<IpAddr>,
    resolvers: Vec<(SocketAddr, Arc<Plain>)>,
    last_good: Mutex<Option<IpAddr>>,
    ambient: Ambient,
}

/// A finished step on the way to a connection.
enum ConnectEvent {
    LookupDue,
    /// The addresses of one lookup, or why it has none.
    LookedUp(Result<Vec<IpAddr>, String>),
    Connected(IpAddr, Box<TlsStream<TcpStream>>),
    /// The error of a connection, and how long the attempt took.
    Failed(Trouble, Duration),
}

/// The errors so far.
#[derive(Default)]
struct BootstrapErrors {
    lookup: Option<String>,
    has_address: bool,
    /// The error of the slowest attempt, which got furthest. An address family without a route fails at once.
    connection: Option<(Trouble, Duration)>,
}

impl HostnameConnector {
    /// Returns `None` for an upstream with an address.
    pub(crate) fn new(
        upstream: &Upstream,
        upstreams: &Upstreams,
        ambient: Ambient,
    ) -> Option<HostnameConnector> {
        let host = upstream.host_to_look_up()?;
        let fixed = upstreams.host_addresses.iter().filter(|(name, _)| *name == host);
        let fixed = fixed.map(|(_, ip)| *ip).collect();

        let configured = upstreams.for_name(host.wire()).iter();
        let plain = configured.filter(|upstream| upstream.transport == Transport::Plain);
        let mut resolvers: Vec<(SocketAddr, Arc<Plain>)> = Vec::new();
        for address in plain.chain(&upstreams.home.resolvers).map(|upstream| upstream.address) {
            if resolvers.iter().all(|(known, _)| *known != address) {
                let case = LetterCase::for_server(address.ip(), false);
                let resolver = Plain::for_upstream(address, case, MonotonicClock(ambient.now));
                resolvers.push((address, Arc::new(resolver)));
            }
        }
        resolvers.truncate(BOOTSTRAP_RESOLVERS_MAX);

        let port = upstream.address.port();
        Some(HostnameConnector {
            host,
            port,
            fixed,
            resolvers,
            last_good: Mutex::default(),
            ambient,
        })
    }

    /// Takes over the address that worked in the previous network, since the new network's resolver may not tell it.
    pub(crate) fn inherit_address(&self, old: &HostnameConnector) {
        let address = *lock(&old.last_good);
        *lock(&self.last_good) =
            address.filter(|ip| self.fixed.is_empty() || self.fixed.contains(ip));
    }

    /// Opens a TLS connection to the first address that passes the handshake.
    pub(crate) async fn connect(
        &self,
        meeting: &UpstreamTlsClient,
    ) -> Result<TlsStream<TcpStream>, Trouble> {
        let mut errors = BootstrapErrors::default();
        let stream =
            timeout(BOOTSTRAP_TIMEOUT, self.race_lookups_and_connects(meeting, &mut errors)).await;
        stream.ok().flatten().ok_or_else(|| self.summarize_errors(errors))
    }

    async fn race_lookups_and_connects(
        &self,
        meeting: &UpstreamTlsClient,
        errors: &mut BootstrapErrors,
    ) -> Option<TlsStream<TcpStream>> {
        let mut events: FuturesUnordered<BoxFuture<'_, ConnectEvent>> = FuturesUnordered::new();
        let mut tried: Vec<IpAddr> = Vec::new();
        let mut has_looked_up = false;

        let last_good = *lock(&self.last_good);
        if let Some(ip) = last_good {
            events.push(Box::pin(ready(ConnectEvent::LookedUp(Ok(vec![ip])))));
            events.push(Box::pin(async {
                sleep(BOOTSTRAP_HEAD_START).await;
                ConnectEvent::LookupDue
            }));
        } else {
            events.push(Box::pin(ready(ConnectEvent::LookupDue)));
        }

        loop {
            match events.next().await? {
                ConnectEvent::LookupDue => {
                    if !mem::replace(&mut has_looked_up, true) {
                        for lookup in self.start_address_lookups() {
                            events.push(lookup);
                        }
                    }
                }
                ConnectEvent::LookedUp(Ok(addresses)) => {
                    errors.has_address = true;
                    for ip in addresses {
                        if tried.len() < BOOTSTRAP_ADDRESSES_MAX && !tried.contains(&ip) {
                            tried.push(ip);
                            events.push(Box::pin(self.try_address(meeting, ip)));
                        }
                    }
                }
                ConnectEvent::LookedUp(Err(why)) => errors.lookup = Some(why),
                ConnectEvent::Connected(ip, stream) => {
                    tracing::debug!(host = %self.host, %ip, "found the address of an upstream");
                    *lock(&self.last_good) = Some(ip);
                    return Some(*stream);
                }
                ConnectEvent::Failed(trouble, took) => {
                    if errors.connection.as_ref().is_none_or(|(_, slowest)| took >= *slowest) {
                        errors.connection = Some((trouble, took));
                    }
                    events.push(Box::pin(ready(ConnectEvent::LookupDue)));
                }
            }
        }
    }

    async fn try_address(&self, meeting: &UpstreamTlsClient, ip: IpAddr) -> ConnectEvent {
        let started = self.ambient.current_tick();
        match meeting.connect(SocketAddr::new(ip, self.port)).await {
            Ok(stream) => ConnectEvent::Connected(ip, Box::new(stream)),
            Err(trouble) => {
                ConnectEvent::Failed(trouble, self.ambient.current_tick().since(started))
            }
        }
    }

    /// The lookups of both address types at every resolver. One resolver may block the name, or belong to a portal.
    fn start_address_lookups(&self) -> Vec<BoxFuture<'static, ConnectEvent>> {
        let mut lookups: Vec<BoxFuture<'static, ConnectEvent>> = Vec::new();
        if !self.fixed.is_empty() {
            lookups.push(Box::pin(ready(ConnectEvent::LookedUp(Ok(self.fixed.clone())))));
            return lookups;
        }

        for (address, resolver) in &self.resolvers {
            for qtype in [RecordType::A, RecordType::AAAA] {
                let raw =
                    [self.host.wire(), &qtype.0.to_be_bytes(), &CLASS_IN.to_be_bytes()].concat();
                let question =
                    Question { raw: raw.into(), dnssec_ok: false, checking_disabled: false };
                lookups.push(Box::pin(look_up_address(
                    *address,
                    resolver.clone(),
                    question,
                    self.ambient,
                )));
            }
        }
        lookups
    }

    fn summarize_errors(&self, errors: BootstrapErrors) -> Trouble {
        if let Some((trouble, _)) = errors.connection {
            return trouble;
        }
        if errors.has_address {
            return Trouble::Connect(CONNECT_TIMEOUT_MESSAGE.to_owned());
        }

        let why = errors.lookup.as_deref().unwrap_or("this machine knows no resolver to ask");
        Trouble::Connect(format!(
            "its address is unknown: {why}. If the network is up, write the address after `#`"
        ))
    }
}

async fn look_up_address(
    address: SocketAddr,
    resolver: Arc<Plain>,
    question: Question,
    ambient: Ambient,
) -> ConnectEvent {
    let asking = Box::pin(resolver.ask(&question, &ambient.random));
    let response = match timeout(BOOTSTRAP_LOOKUP_TIMEOUT, asking).await {
        Ok(Ok(kept)) if !kept.is_answer() => Err(ExchangeError::Refusal(kept.rcode)),
        Ok(response) => response,
        Err(_) => Err(ExchangeError::Timeout),
    };

    let resolver = Upstream { address, transport: Transport::Plain };
    ConnectEvent::LookedUp(match response.as_ref().map(extract_usable_addresses) {
        Ok(found) if found.is_empty() => Err(format!("{resolver} has none for its name")),
        Ok(found) => Ok(found),
        Err(error) => Err(format!("the lookup at {resolver} failed ({error})")),
    })
}

/// The first addresses in a response that a server can have.
fn extract_usable_addresses(kept: &KeptResponse) -> Vec<IpAddr> {
    let address = |record: &Record| match record.rtype {
        RecordType::A => <[u8; 4]>::try_from(&record.rdata[..]).ok().map(IpAddr::from),
        RecordType::AAAA => <[u8; 16]>::try_from(&record.rdata[..]).ok().map(IpAddr::from),
        _ => None,
    };
    let usable =
        kept.answer.iter().filter_map(address).filter(|ip| !is_invalid_server_address(*ip));
    usable.take(BOOTSTRAP_ADDRESSES_PER_RESPONSE).collect()
}
