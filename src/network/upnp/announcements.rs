//! Notices a router's restart by the multicast announcements that it sends anyway.
//!
//! A renewal by UPnP takes 4 kB, so polling once a minute would take 6 MB a day. Listening takes nothing.
//!
//! The announcements go to 239.255.255.250 port 1900, and to 224.0.0.1 port 5350. If a firewall blocks them, a mapping by UPnP can be
//! missing for 30 minutes after a restart, because it is granted for an hour and renewed after half of it.

use std::{
    collections::VecDeque,
    io,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    time::Duration,
};

use djdns_base::{
    id::Id,
    time::{MonotonicClock, Tick},
    util::rate_limiter::{Rate, RateLimiter},
};
use djdns_os::{platform::Platform, sockets, udp};
use socket2::{Domain, Socket, Type};
use tokio::{net::UdpSocket, time::sleep};

use super::{SSDP_GROUP, SSDP_PORT, pcp};
use crate::limits::{
    ANNOUNCEMENT_BURST_WINDOW, ANNOUNCEMENT_PAUSE, ANNOUNCEMENT_RENEWALS_BURST,
    ANNOUNCEMENT_RENEWALS_INTERVAL, ANNOUNCEMENTS_KEPT_MAX,
};

/// The destination of announcements by PCP and NAT-PMP (RFC 6887 section 14.1.3).
const ALL_HOSTS_GROUP: Ipv4Addr = Ipv4Addr::new(224, 0, 0, 1);
const PCP_CLIENT_PORT: u16 = 5350;
/// The renewals that the announcements of one protocol may cause.
const RENEWAL_RATE: Rate =
    Rate::one_per(ANNOUNCEMENT_RENEWALS_BURST, ANNOUNCEMENT_RENEWALS_INTERVAL);

/// Calls `restarted` whenever the router may have lost its mappings. `own` is this machine's address on the router's
/// network. UPnP works without the address of the `router`. Never returns.
pub(super) async fn watch_for_router_restarts(
    own: Ipv4Addr,
    router: Option<IpAddr>,
    clock: MonotonicClock,
    restarted: impl Fn() + Sync,
) {
    let mut history = SsdpRestartDetector::new(clock.now());
    let by_ssdp = |datagram: &[u8], _| history.is_restart(datagram, clock.now());
    let mut renewals = RateLimiter::new(RENEWAL_RATE, Tick::START);
    let by_pcp = |datagram: &[u8], from| {
        Some(from) == router && pcp::is_announcement(datagram) && renewals.take(clock.now())
    };
    tokio::join!(
        listen_on_group(SSDP_GROUP, SSDP_PORT, own, by_ssdp, &restarted),
        listen_on_group(ALL_HOSTS_GROUP, PCP_CLIENT_PORT, own, by_pcp, &restarted),
    );
    std::future::pending::<()>().await;
}

async fn listen_on_group(
    group: Ipv4Addr,
    port: u16,
    own: Ipv4Addr,
    mut is_restart: impl FnMut(&[u8], IpAddr) -> bool,
    restarted: &(impl Fn() + Sync),
) {
    let socket = match join_multicast_group(group, port, own) {
        Ok(socket) => socket,
        Err(error) => {
            return tracing::debug!("cannot receive router announcements at port {port}: {error}");
        }
    };
    let mut buffer = vec![0; 1500];
    loop {
        match udp::next_datagram(&socket, &mut buffer).await {
            Ok((length, from)) if is_restart(&buffer[..length], from.ip()) => restarted(),
            Ok(_) => continue,
            Err(_) => {}
        }
        sleep(ANNOUNCEMENT_PAUSE).await;
    }
}

/// A socket that shares its port with other programs. It is bound to the group, so it takes no unicast from them.
/// Windows binds only addresses of interfaces.
fn join_multicast_group(group: Ipv4Addr, port: u16, own: Ipv4Addr) -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, None)?;
    sockets::share_broadcasts(&socket)?;
    socket.set_nonblocking(true)?;
    let ip = if Platform::CURRENT == Platform::Windows { Ipv4Addr::UNSPECIFIED } else { group };
    socket.bind(&SocketAddr::from((ip, port)).into())?;
    socket.join_multicast_v4(&group, &own)?;
    UdpSocket::from_std(socket.into())
}

/// Distinguishes the SSDP announcements after a restart from the periodic ones. Times are in ticks.
struct SsdpRestartDetector {
    /// Hashes of the location and boot id of recent announcements.
    known: VecDeque<Id>,
    /// When the last burst of announcements began, and how long after the burst before it.
    burst: Tick,
    interval: Duration,
    renewals: RateLimiter,
}

impl SsdpRestartDetector {
    fn new(ticks: Tick) -> SsdpRestartDetector {
        SsdpRestartDetector {
            known: VecDeque::new(),
            burst: ticks,
            interval: Duration::ZERO,
            renewals: RateLimiter::new(RENEWAL_RATE, Tick::START),
        }
    }

    fn is_restart(&mut self, datagram: &[u8], ticks: Tick) -> bool {
        let text = String::from_utf8_lossy(datagram);
        let header = |wanted: &str| {
            let mut headers = text.lines().filter_map(|line| line.split_once(':'));
            headers.find(|(name, _)| name.eq_ignore_ascii_case(wanted)).map(|(_, text)| text.trim())
        };
        let is_router = header("NT").is_some_and(|kind| kind.contains(":InternetGatewayDevice:"));
        if !text.starts_with("NOTIFY ") || !is_router {
            return false;
        }
        let is_leaving = header("NTS") == Some("ssdp:byebye");
        let boot_id = header("BOOTID.UPNP.ORG").or_else(|| header("01-NLS"));
        let parts = [header("LOCATION"), boot_id].map(|part| part.unwrap_or_default().as_bytes());
        let leaving = Id::hash(&[b"byebye"]);
        let alive = Id::hash(&parts);
        let id = if is_leaving { leaving } else { alive };
        // UPnP 1.0 has no boot id. There a restart shows as a change of the interval.
        let is_irregular = boot_id.is_none() && !is_leaving && self.is_irregular(ticks);
        if (self.known.contains(&id) && !is_irregular) || !self.renewals.take(ticks) {
            return false;
        }
        self.known.retain(|known| !is_leaving && ![leaving, id].contains(known));
        self.known.push_front(id);
        self.known.truncate(ANNOUNCEMENTS_KEPT_MAX);
        true
    }

    fn is_irregular(&mut self, ticks: Tick) -> bool {
        let interval = ticks.since(self.burst);
        let burst = ANNOUNCEMENT_BURST_WINDOW;
        if interval < burst {
            return false;
        }
        self.burst = ticks;
        std::mem::replace(&mut self.interval, interval).abs_diff(interval) >= burst
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn notify(device: &str, kind: &str, more: &str) -> Vec<u8> {
        format!(
            "NOTIFY * HTTP/1.1\r\nLOCATION: http://192.168.1.1/root.xml\r\n\
             nt: urn:schemas-upnp-org:device:{device}:1\r\nNTS: ssdp:{kind}\r\n{more}\r\n"
        )
        .into_bytes()
    }

    fn alive(boot_id: u64) -> Vec<u8> {
        notify("InternetGatewayDevice", "alive", &format!("BOOTID.UPNP.ORG: {boot_id}\r\n"))
    }

    #[test]
    fn a_new_boot_id_or_a_goodbye_is_a_restart() {
        let mut history = SsdpRestartDetector::new(Tick(0));
        let goodbye = notify("InternetGatewayDevice", "byebye", "");
        let television = notify("MediaRenderer", "byebye", "");
        let steps = [
            (alive(1), true),
            (alive(1), false),
            (television, false),
            (vec![0xff; 99], false),
            (alive(2), true),
            (goodbye.clone(), true),
            (goodbye.clone(), false),
            (alive(2), true),
            (goodbye, true),
        ];
        for (n, (datagram, expect)) in (0..).zip(steps) {
            assert_eq!(history.is_restart(&datagram, Tick(n * n * 10_000)), expect, "{n}");
        }
    }

    #[test]
    fn without_a_boot_id_the_interval_shows_a_restart() {
        let mut history = SsdpRestartDetector::new(Tick(0));
        let alive = notify("InternetGatewayDevice", "alive", "");
        let seconds = [10, 11, 110, 210, 211, 310, 410, 450, 451, 550, 650];
        let restarts = seconds.into_iter().filter(|at| history.is_restart(&alive, Tick(at * 1000)));
        assert_eq!(restarts.collect::<Vec<_>>(), [10, 110, 450, 550]);
    }

    #[test]
    fn endless_restarts_cause_few_renewals() {
        let mut history = SsdpRestartDetector::new(Tick(0));
        let renewals =
            (0..86_400 / 30).filter(|n| history.is_restart(&alive(*n), Tick(n * 30_000)));
        assert!((48..=60).contains(&renewals.count()));
        assert_eq!(history.known.len(), ANNOUNCEMENTS_KEPT_MAX);
    }
}
