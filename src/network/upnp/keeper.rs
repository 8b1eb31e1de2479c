//! Keeps an IPv4 mapping and an IPv6 pinhole alive: chooses the protocol, renews, and retries (D7).

use std::{
    net::SocketAddr,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use djdns_base::{
    time::{MonotonicClock, Tick},
    util::sort::CompactSort,
};
use tokio::{
    sync::{Notify, oneshot, watch},
    time::{sleep, timeout},
};

use super::{
    MappingSettings, MappingTarget, MappingTargets, NoMapping, Routers, State, announcements,
    igd::IgdRouter,
    pcp::{GrantedMapping, MappingDenial, MappingProtocol, PcpClient},
    pinhole::RouterFirewall,
};
use crate::limits::{
    MAPPING_LOOK, MAPPING_QUICK_RETRIES, MAPPING_RENEW_INTERVAL, MAPPING_SILENCE_TIMEOUT,
    PINHOLE_RETRY_DELAY_MAX,
};

/// Keeps both mappings until `stop` fires, and then deletes them. `states` are for IPv4 and IPv6.
pub(super) async fn maintain_mappings(
    settings: MappingSettings,
    mut targets: watch::Receiver<MappingTargets>,
    states: [watch::Sender<State>; 2],
    mut stop: oneshot::Receiver<()>,
) {
    let [mut v4, mut v6] = states.map(MappingMaintainer::new);
    v4.port = settings.port;
    loop {
        let current = *targets.borrow_and_update();
        let signals = RenewalSignals::default();
        let keep = async {
            tokio::join!(
                v4.maintain_mapping(current.v4, &settings, &signals),
                v6.maintain_mapping(current.v6, &settings, &signals),
                signals.listen_for_announcements(current.v4, &settings),
            )
        };
        tokio::select! {
            _ = Box::pin(keep) => {}
            Ok(()) = targets.changed() => {}
            _ = &mut stop => break,
        }
    }
    tokio::join!(v4.delete_mapping(), v6.delete_mapping());
}

/// The state that the keepers of both families share.
#[derive(Default)]
struct RenewalSignals {
    /// Each is notified when the router may have lost its mappings.
    v4: Notify,
    v6: Notify,
    /// Whether the IPv4 mapping is polled. That shows a restart, so the pinhole needs no polling.
    is_v4_polled: AtomicBool,
}

impl RenewalSignals {
    /// Listens to the router's announcements. Never returns.
    async fn listen_for_announcements(
        &self,
        target: Option<MappingTarget>,
        settings: &MappingSettings,
    ) {
        let Some(MappingTarget { inside: SocketAddr::V4(own), router }) = target else {
            return std::future::pending().await;
        };
        // Where the system names no gateway, a private address shows that there is a router.
        let is_behind_router =
            own.ip().is_private() && settings.routers.search_at.ip().is_multicast();
        if router.is_none() && !is_behind_router {
            return std::future::pending().await;
        }
        let restarted = || [&self.v4, &self.v6].into_iter().for_each(Notify::notify_one);
        let router = router.map(|router| router.ip());
        announcements::watch_for_router_restarts(
            *own.ip(),
            router,
            MonotonicClock(settings.ticks),
            restarted,
        )
        .await;
    }
}

/// A mapping on a router.
enum MappingLease {
    Pcp(PcpClient, MappingProtocol, GrantedMapping),
    Upnp(IgdRouter, SocketAddr),
    Pinhole(RouterFirewall, u16, SocketAddr),
}

impl MappingLease {
    fn external_address(&self) -> SocketAddr {
        match self {
            MappingLease::Pcp(.., grant) => grant.outside,
            MappingLease::Upnp(_, outside) | MappingLease::Pinhole(.., outside) => *outside,
        }
    }

    fn pcp_grant(&self) -> Option<GrantedMapping> {
        match self {
            MappingLease::Pcp(.., grant) => Some(*grant),
            MappingLease::Upnp(..) | MappingLease::Pinhole(..) => None,
        }
    }
}

/// Keeps the mapping of one address family.
struct MappingMaintainer {
    state: watch::Sender<State>,
    target: Option<MappingTarget>,
    lease: Option<MappingLease>,
    /// The external port of the last mapping.
    port: Option<u16>,
    /// The router that the last search found. A search takes ten times the bytes of a request.
    gateway: Option<IgdRouter>,
    /// The last error of the PCP server, and the end of its lifetime.
    pcp_error: Option<(NoMapping, Tick)>,
}

impl MappingMaintainer {
    fn new(state: watch::Sender<State>) -> MappingMaintainer {
        MappingMaintainer {
            state,
            target: None,
            lease: None,
            port: None,
            gateway: None,
            pcp_error: None,
        }
    }

    /// Creates and renews the mapping. May be cancelled at any point.
    async fn maintain_mapping(
        &mut self,
        target: Option<MappingTarget>,
        settings: &MappingSettings,
        signals: &RenewalSignals,
    ) {
        if std::mem::replace(&mut self.target, target) != target {
            // The machine is in another network. The old mapping expires by its lease.
            (self.lease, self.gateway) = (None, None);
            publish_state(&self.state, State::Asking);
        }
        let Some(target) = target else {
            return publish_state(&self.state, State::None(NoMapping::NoAddress));
        };
        let routers = &settings.routers;
        let is_v6 = target.is_pinhole();
        let (restarted, retry_max) = if is_v6 {
            (&signals.v6, PINHOLE_RETRY_DELAY_MAX)
        } else {
            (&signals.v4, routers.retry)
        };
        let mut backoff = Backoff::new(retry_max);
        self.pcp_error = None;
        loop {
            let before = self.lease.as_ref().and_then(MappingLease::pcp_grant);
            self.request_and_publish(target, settings).await;
            let grant = self.lease.as_ref().and_then(MappingLease::pcp_grant);
            if !is_v6 {
                let was_polled = signals.is_v4_polled.swap(grant.is_some(), Ordering::Relaxed);
                let epochs = before.zip(grant).map(|(before, now)| (before.epoch, now.epoch));
                if was_polled != grant.is_some() || epochs.is_some_and(|(old, new)| new < old) {
                    signals.v6.notify_one();
                }
            }
            let pause = if self.lease.is_some() {
                backoff.on_success();
                let is_covered = is_v6 && signals.is_v4_polled.load(Ordering::Relaxed);
                renewal_pause(grant, is_covered, routers)
            } else {
                backoff.next_delay()
            };
            if timeout(pause, restarted.notified()).await.is_ok() {
                backoff.reset();
                self.pcp_error = None;
            }
        }
    }

    /// Requests the mapping once, and publishes the result.
    async fn request_and_publish(&mut self, target: MappingTarget, settings: &MappingSettings) {
        let state = self.state.clone();
        let had_lease = self.lease.is_some();
        let result = {
            let mut request = Box::pin(self.request_by_any_protocol(target, settings));
            tokio::select! {
                result = &mut request => result,
                () = sleep(MAPPING_SILENCE_TIMEOUT), if had_lease => {
                    publish_state(&state, State::Asking);
                    request.await
                }
            }
        };
        let outside = result.as_ref().map(MappingLease::external_address).map_err(NoMapping::clone);
        self.lease = result.ok();
        if let (Ok(outside), false) = (&outside, target.is_pinhole()) {
            self.port = Some(outside.port());
        }
        publish_state(&state, outside.map_or_else(State::None, State::At));
    }

    /// Tries each protocol, beginning with the protocol of the current mapping.
    async fn request_by_any_protocol(
        &mut self,
        target: MappingTarget,
        settings: &MappingSettings,
    ) -> Result<MappingLease, NoMapping> {
        // `None` is UPnP.
        let mut protocols = vec![Some(MappingProtocol::Pcp), Some(MappingProtocol::NatPmp), None];
        protocols
            .retain(|protocol| !target.is_pinhole() || *protocol != Some(MappingProtocol::NatPmp));
        match &self.lease {
            Some(MappingLease::Pcp(_, current, _)) => {
                protocols.sort_compact_by_key(|p| *p != Some(*current));
            }
            Some(_) => protocols.rotate_right(1),
            None => {}
        }
        let port = self.port.unwrap_or(target.inside.port());
        let mut failure = NoMapping::NoRouter;
        for protocol in protocols {
            let result = match (protocol, target.router) {
                (Some(protocol), Some(server)) => {
                    let client = PcpClient::new(target.inside, server, &settings.secret);
                    self.map_by_pcp(client, protocol, port, MonotonicClock(settings.ticks)).await
                }
                (Some(_), None) => continue,
                (None, _) if target.is_pinhole() => {
                    self.open_pinhole(target, &settings.routers).await
                }
                (None, _) => self.map_by_upnp(target.inside, port, &settings.routers).await,
            };
            match result {
                Ok(lease) => return Ok(lease),
                Err(why) if rank_failure_detail(&why) >= rank_failure_detail(&failure) => {
                    failure = why;
                }
                Err(_) => {}
            }
        }
        Err(failure)
    }

    /// A PCP request is not repeated during the lifetime of its error (RFC 6887 section 8.3).
    async fn map_by_pcp(
        &mut self,
        client: PcpClient,
        protocol: MappingProtocol,
        port: u16,
        clock: MonotonicClock,
    ) -> Result<MappingLease, NoMapping> {
        if let (MappingProtocol::Pcp, Some((why, until))) = (protocol, &self.pcp_error)
            && clock.now() < *until
        {
            return Err(why.clone());
        }
        let ip = self.lease.as_ref().map(|lease| lease.external_address().ip());
        match client.request_mapping(protocol, ip, port).await {
            Ok(grant) => Ok(MappingLease::Pcp(client, protocol, grant)),
            Err(MappingDenial { why, lifetime }) => {
                if protocol == MappingProtocol::Pcp {
                    self.pcp_error = Some((why.clone(), clock.now() + lifetime));
                }
                Err(why)
            }
        }
    }

    async fn map_by_upnp(
        &mut self,
        inside: SocketAddr,
        port: u16,
        routers: &Routers,
    ) -> Result<MappingLease, NoMapping> {
        if let Some(gateway) = self.gateway.clone() {
            match gateway.map_port(inside, port, routers.step_time).await {
                Ok(outside) => return Ok(MappingLease::Upnp(gateway, outside)),
                // After a restart the router may have other URLs.
                Err(why)
                    if rank_failure_detail(&why) < rank_failure_detail(&NoMapping::forbidden()) =>
                {
                    self.gateway = None;
                }
                Err(why) => return Err(why),
            }
        }
        let gateway = self.gateway.insert(IgdRouter::discover(inside, routers).await?).clone();
        let outside = gateway.map_port(inside, port, routers.step_time).await?;
        Ok(MappingLease::Upnp(gateway, outside))
    }

    async fn open_pinhole(
        &self,
        target: MappingTarget,
        routers: &Routers,
    ) -> Result<MappingLease, NoMapping> {
        if let Some(MappingLease::Pinhole(firewall, ..)) = &self.lease
            && let Ok(id) = firewall.open_pinhole(routers).await
        {
            return Ok(MappingLease::Pinhole(firewall.clone(), id, target.inside));
        }
        let (SocketAddr::V6(inside), Some(SocketAddr::V6(router))) = (target.inside, target.router)
        else {
            return Err(NoMapping::NoRouter);
        };
        let firewall = RouterFirewall::discover(inside, router, routers).await?;
        let id = firewall.open_pinhole(routers).await?;
        Ok(MappingLease::Pinhole(firewall, id, target.inside))
    }

    async fn delete_mapping(&self) {
        match &self.lease {
            Some(MappingLease::Pcp(client, protocol, _)) => client.delete_mapping(*protocol).await,
            Some(MappingLease::Upnp(gateway, outside)) => {
                Box::pin(gateway.delete_mapping(outside.port())).await;
            }
            Some(MappingLease::Pinhole(firewall, id, _)) => {
                Box::pin(firewall.close_pinhole(*id)).await;
            }
            None => {}
        }
    }
}

fn publish_state(sender: &watch::Sender<State>, state: State) {
    sender.send_if_modified(|old| std::mem::replace(old, state.clone()) != state);
}

/// How much detail a failure has for the user. The failure with the most detail is reported.
fn rank_failure_detail(why: &NoMapping) -> u8 {
    match why {
        NoMapping::NoAddress => 0,
        NoMapping::NoRouter => 1,
        NoMapping::Slow => 2,
        why if *why == NoMapping::malformed_response() => 3,
        NoMapping::Refused(_) => 4,
        NoMapping::NotOutside(ip) => 5 + u8::from(!ip.is_unspecified()),
    }
}

/// The time until a mapping is renewed. Only PCP and NAT-PMP, which have a grant, are cheap enough for polling.
fn renewal_pause(grant: Option<GrantedMapping>, is_covered: bool, routers: &Routers) -> Duration {
    let Some(grant) = grant else { return routers.renewed_after };
    let poll = if is_covered { Duration::MAX } else { MAPPING_RENEW_INTERVAL };
    (grant.lifetime / 2).max(MAPPING_LOOK).min(poll).min(routers.renewed_after)
}

/// The pauses after failures. They double, except for a while after a mapping was lost.
struct Backoff {
    pause: Duration,
    max: Duration,
    quick_retries: u32,
}

impl Backoff {
    fn new(max: Duration) -> Backoff {
        Backoff { pause: MAPPING_LOOK, max, quick_retries: 0 }
    }

    fn reset(&mut self) {
        self.pause = MAPPING_LOOK;
    }

    fn on_success(&mut self) {
        self.reset();
        self.quick_retries = MAPPING_QUICK_RETRIES;
    }

    fn next_delay(&mut self) -> Duration {
        let pause = self.pause.min(self.max);
        match self.quick_retries.checked_sub(1) {
            Some(left) => self.quick_retries = left,
            None => self.pause = pause * 2,
        }
        pause
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retries_back_off_unless_a_mapping_was_just_lost() {
        let mut backoff = Backoff::new(Duration::from_secs(100));
        let seconds = |backoff: &mut Backoff, count| -> Vec<u64> {
            (0..count).map(|_| backoff.next_delay().as_secs()).collect()
        };
        assert_eq!(seconds(&mut backoff, 6), [10, 20, 40, 80, 100, 100]);
        backoff.on_success();
        assert_eq!(seconds(&mut backoff, 23), [&[10; 21][..], &[20, 40]].concat());
    }

    #[tokio::test]
    async fn pcp_suggests_its_address_and_obeys_errors() {
        let router = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let inside = "127.0.0.1:31415".parse().unwrap();
        let client = PcpClient::new(inside, router.local_addr().unwrap(), &[1; 32]);
        let mut keeper = MappingMaintainer::new(watch::channel(State::Asking).0);
        // Returns the suggested address. The response has a lifetime of 30 s.
        let respond = async |result: u8| {
            let mut message = [0; 60];
            let received = timeout(Duration::from_secs(10), router.recv_from(&mut message)).await;
            let from = received.unwrap().unwrap().1;
            let suggested = message[56..].to_vec();
            message[..8].copy_from_slice(&[2, 0x81, 0, result, 0, 0, 0, 30]);
            message[56..].copy_from_slice(&[203, 0, 113, 7]);
            router.send_to(&message, from).await.unwrap();
            suggested
        };
        let map = async |keeper: &mut MappingMaintainer, ticks: fn() -> u64| {
            keeper.map_by_pcp(client, MappingProtocol::Pcp, 31415, MonotonicClock(ticks)).await
        };
        let (lease, suggested) = tokio::join!(map(&mut keeper, || 0), respond(0));
        assert_eq!(suggested, [0; 4]);
        keeper.lease = lease.ok();
        let (_, suggested) = tokio::join!(map(&mut keeper, || 0), respond(2));
        assert_eq!(suggested, [203, 0, 113, 7]);
        // A request would get no response now, and so another error.
        assert_eq!(map(&mut keeper, || 29_999).await.err(), Some(NoMapping::forbidden()));
        assert!(tokio::join!(map(&mut keeper, || 30_000), respond(0)).0.is_ok());
    }

    #[test]
    fn only_cheap_renewals_are_frequent() {
        let pause = |lifetime: Option<u64>, is_covered| {
            let outside = "203.0.113.7:1".parse().unwrap();
            let grant = |seconds| GrantedMapping {
                outside,
                lifetime: Duration::from_secs(seconds),
                epoch: 0,
            };
            renewal_pause(lifetime.map(grant), is_covered, &Routers::default()).as_secs()
        };
        assert_eq!(pause(None, false), 1800);
        assert_eq!(pause(Some(3600), false), 45);
        assert_eq!(pause(Some(3600), true), 1800);
        assert_eq!(pause(Some(120), true), 60);
        assert_eq!(pause(Some(1), false), 10);
    }
}
