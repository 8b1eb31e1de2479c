//! Discovery by DNS-SD, with instances of `_djdns._udp.local` (D2, RFC 6763).
//!
//! The signed beacon is in the TXT record, split into strings `b0=`, `b1=`, … of up to 255 octets (RFC 6763 section
//! 6.1). The `mdns-sd` crate does multicast DNS in its own thread. Its cache has no limit, so this file measures the
//! cache when the process grows, and pauses multicast DNS while a machine floods the network.

use std::{
    net::{IpAddr, SocketAddr, SocketAddrV6},
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_base::{
    time::{MonotonicClock, Tick, Timestamp},
    util::mutex::lock,
};
use djdns_beacon::{Beacon, PeerSource, limits::*};
use djdns_os::{limits::*, process, runtime};
use mdns_sd::{
    Receiver, ResolvedService, ScopedIp, ServiceDaemon, ServiceEvent, ServiceInfo, TxtProperty,
};
use tokio::{
    task::{AbortHandle, yield_now},
    time::{sleep, timeout},
};

use super::{
    DiscoveryError, NetworkChanges, Options, Sighting, SightingCallback,
    intake::{BeaconIntake, IntakeOutcome},
    interfaces::lan_port,
};
use crate::limits::*;

const SERVICE_TYPE: &str = "_djdns._udp.local.";

/// The running announcement and browser, stopped when dropped.
pub(crate) struct MdnsDiscovery {
    state: Arc<Mutex<MdnsState>>,
    /// The browser, and the task that reports changes of the network.
    tasks: [AbortHandle; 2],
}

struct MdnsState {
    beacon: Beacon,
    /// The running responder; `None` during a pause.
    daemon: Option<ServiceDaemon>,
    stopped: bool,
}

struct MdnsBrowser {
    state: Arc<Mutex<MdnsState>>,
    intake: BeaconIntake,
    now: fn() -> u64,
    clock: MonotonicClock,
    found: SightingCallback,
}

/// Decides when the responder's cache is measured.
struct CacheCheckSchedule {
    looks_at: Tick,
    /// When it is measured at the latest.
    measures_at: Tick,
    /// Its records at the last measurement.
    count: i64,
    /// The least resident memory of the process since then.
    memory: u64,
}

impl CacheCheckSchedule {
    fn new(now: Tick) -> CacheCheckSchedule {
        let first = now + LAN_LOOK_INTERVAL;
        CacheCheckSchedule { looks_at: first, measures_at: first, count: 0, memory: 0 }
    }

    /// Whether to measure at this look. `memory`: the resident bytes of the process, if they are known.
    fn is_due(&mut self, now: Tick, memory: Option<u64>) -> bool {
        let has_grown = memory.is_none_or(|bytes| bytes >= self.memory + LAN_MEMORY_GROWTH_BYTES);
        let is_due = has_grown || now >= self.measures_at;
        let memory = memory.unwrap_or(0);
        self.memory = if is_due { memory } else { memory.min(self.memory) };
        self.looks_at = now + LAN_MEMORY_CHECK_INTERVAL;
        is_due
    }

    fn record_measurement(&mut self, now: Tick, count: i64) {
        let is_growing = count > std::mem::replace(&mut self.count, count);
        let pause = if is_growing { LAN_LOOK_INTERVAL } else { LAN_CACHE_CHECK_INTERVAL_MAX };
        self.measures_at = now + pause;
        self.looks_at = self.looks_at.min(self.measures_at);
    }
}

impl MdnsDiscovery {
    /// Announces this node, and browses for other nodes, in the current runtime.
    ///
    /// # Errors
    /// If multicast DNS cannot be started.
    pub(crate) fn start(
        options: &Options,
        found: SightingCallback,
        network: NetworkChanges,
    ) -> Result<MdnsDiscovery, DiscoveryError> {
        let beacon = options.beacon.clone();
        let intake = BeaconIntake::new(beacon.key());
        let (daemon, events) = start_mdns(&beacon)?;
        let state =
            Arc::new(Mutex::new(MdnsState { beacon, daemon: Some(daemon), stopped: false }));
        let now = options.now;
        let clock = MonotonicClock(options.ticks);
        let browser = MdnsBrowser { state: state.clone(), intake, now, clock, found };
        let following = follow_network_changes(state.clone(), network);
        let tasks = [runtime::spawn(browser.run(events)), runtime::spawn(following)];
        Ok(MdnsDiscovery { state, tasks: tasks.map(|task| task.abort_handle()) })
    }

    /// Announces a new beacon.
    pub(crate) fn set_beacon(&self, beacon: Beacon) {
        let mut state = lock(&self.state);
        let before = std::mem::replace(&mut state.beacon, beacon);
        let Some(daemon) = &state.daemon else { return };
        if before.short() != state.beacon.short() {
            let _ = daemon.unregister(&instance_fullname(&before));
        }
        let announced = build_service_info(&state.beacon).and_then(|info| daemon.register(info));
        if let Err(error) = announced {
            tracing::warn!("cannot announce this node's new beacon by DNS-SD: {error}");
        }
    }
}

impl Drop for MdnsDiscovery {
    fn drop(&mut self) {
        self.tasks.iter().for_each(AbortHandle::abort);
        let mut state = lock(&self.state);
        state.stopped = true;
        if let Some(daemon) = state.daemon.take() {
            // Unregistering sends a goodbye packet (RFC 6762 section 10.1).
            let _ = daemon.unregister(&instance_fullname(&state.beacon));
            let _ = daemon.shutdown();
        }
    }
}

impl MdnsBrowser {
    async fn run(mut self, mut events: Receiver<ServiceEvent>) {
        loop {
            self.handle_events(&events).await;
            // Only `MdnsDiscovery::drop` has taken the responder before.
            let Some(daemon) = lock(&self.state).daemon.take() else { return };
            tracing::warn!(
                "a machine is flooding the local network with DNS-SD records. DNS-SD discovery pauses for {} s",
                LAN_FLOOD_REST.as_secs()
            );
            let _ = daemon.shutdown();
            sleep(LAN_FLOOD_REST).await;
            let mut state = lock(&self.state);
            if state.stopped {
                return;
            }
            match start_mdns(&state.beacon) {
                Ok((daemon, restarted)) => {
                    state.daemon = Some(daemon);
                    events = restarted;
                }
                Err(error) => return tracing::warn!("{}", DiscoveryError::Lan(error)),
            }
        }
    }

    /// Handles events until discovery is stopped, or the network is flooded.
    async fn handle_events(&mut self, events: &Receiver<ServiceEvent>) {
        let mut schedule = CacheCheckSchedule::new(self.clock.now());
        loop {
            let rest = schedule.looks_at.since(self.clock.now());
            match timeout(rest, events.recv_async()).await {
                Ok(Ok(ServiceEvent::ServiceResolved(service))) => {
                    self.on_service_resolved(&service);
                }
                // The responder was stopped, or gave up because events were not handled in time.
                Ok(Err(_)) => return,
                Ok(Ok(_)) | Err(_) => {}
            }
            // During a flood there is always another event.
            if !events.is_empty() {
                yield_now().await;
            }
            let ticks = self.clock.now();
            if ticks >= schedule.looks_at && schedule.is_due(ticks, process::resident_bytes()) {
                let Some(daemon) = lock(&self.state).daemon.clone() else { return };
                let count = count_cached_records(&daemon)
                    .await
                    .filter(|count| *count <= LAN_CACHED_RECORDS_MAX);
                let Some(count) = count else { return };
                schedule.record_measurement(self.clock.now(), count);
            }
        }
    }

    fn on_service_resolved(&mut self, service: &ResolvedService) {
        let Some(bytes) = join_beacon_from_txt(service) else { return };
        let beacon = match self.intake.receive_beacon(
            &bytes,
            None,
            Timestamp((self.now)()),
            self.clock.now(),
        ) {
            IntakeOutcome::New(beacon) | IntakeOutcome::Known(Some(beacon)) => beacon,
            IntakeOutcome::Own(beacon) if beacon != lock(&self.state).beacon => beacon,
            IntakeOutcome::Known(None) | IntakeOutcome::Own(_) | IntakeOutcome::Refused => return,
        };
        let addresses = service.get_addresses().iter();
        let hints = addresses.filter_map(|ip| announced_address(ip, lan_port(&beacon)));
        let hints = hints.take(BEACON_ADDRESSES_MAX).collect();
        (self.found)(Sighting { beacon, how: PeerSource::Lan, hints });
    }
}

/// Makes the responder list the interfaces after each change. It has no call for that, only an interval in seconds.
async fn follow_network_changes(state: Arc<Mutex<MdnsState>>, mut changes: NetworkChanges) {
    let list_every = |seconds: u32| {
        if let Some(daemon) = &lock(&state).daemon {
            let _ = daemon.set_ip_check_interval(seconds);
        }
    };
    loop {
        changes.next().await;
        list_every(1);
        // Setting the interval starts it again, so the responder has to list them before.
        sleep(Duration::from_millis(1500)).await;
        list_every(LAN_INTERFACES_INTERVAL.as_secs() as u32);
    }
}

/// Starts multicast DNS, announces this node, and browses for other nodes.
fn start_mdns(beacon: &Beacon) -> Result<(ServiceDaemon, Receiver<ServiceEvent>), mdns_sd::Error> {
    let info = build_service_info(beacon)?;
    let daemon = ServiceDaemon::new()?;
    let every = LAN_INTERFACES_INTERVAL.as_secs() as u32;
    let events = daemon
        .set_ip_check_interval(every)
        .and_then(|()| daemon.register(info))
        .and_then(|()| daemon.browse(SERVICE_TYPE));
    if events.is_err() {
        let _ = daemon.shutdown();
    }
    Ok((daemon, events?))
}

/// The service instance of this node, named by its short beacon with a hyphen in place of the dot, which would end the
/// label.
///
/// The name contains a part of the node key, so it is unique. Probing (RFC 6762 section 8.1) is off: another machine
/// could claim the name on purpose, and so silence this node.
fn build_service_info(beacon: &Beacon) -> Result<ServiceInfo, mdns_sd::Error> {
    let short = beacon.short();
    let name = short.to_string().replace('.', "-");
    let id = name.rsplit(':').next().unwrap_or_default();
    // Each name has its own host name: the goodbye of an old name would remove the addresses of the new one as well.
    let host = format!("djdns-{id}-{}.local.", short.port());
    let text: Vec<TxtProperty> =
        split_into_txt_strings(beacon.bytes()).map(TxtProperty::from).collect();
    let info = ServiceInfo::new(SERVICE_TYPE, &name, &host, (), lan_port(beacon), text)?;
    let mut info = info.enable_addr_auto();
    info.set_requires_probe(false);
    Ok(info)
}

fn instance_fullname(beacon: &Beacon) -> String {
    build_service_info(beacon).map_or_default(|info| info.get_fullname().to_owned())
}

/// Splits a beacon into strings of the TXT record.
fn split_into_txt_strings(bytes: &[u8]) -> impl Iterator<Item = (String, &[u8])> {
    bytes.chunks(LAN_TXT_PART_BYTES).enumerate().map(|(n, part)| (format!("b{n}"), part))
}

/// Joins the beacon from the strings of a TXT record.
fn join_beacon_from_txt(service: &ResolvedService) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    for n in 0..BEACON_BYTES_MAX.div_ceil(LAN_TXT_PART_BYTES) {
        match service.get_property_val(&format!("b{n}")) {
            Some(Some(part)) => bytes.extend_from_slice(part),
            _ => break,
        }
    }
    (!bytes.is_empty()).then_some(bytes)
}

/// The announced address of a service, unless it is a loopback or special address.
fn announced_address(ip: &ScopedIp, port: u16) -> Option<SocketAddr> {
    let address = match (ip.to_ip_addr(), ip) {
        (IpAddr::V6(v6), ScopedIp::V6(scoped)) if v6.is_unicast_link_local() => {
            SocketAddrV6::new(v6, port, 0, scoped.scope_id().index).into()
        }
        (ip, _) => SocketAddr::new(ip, port),
    };
    let ip = address.ip();
    (!ip.is_loopback() && !ip.is_unspecified() && !ip.is_multicast()).then_some(address)
}

/// The number of cached records; `None` if the responder is too busy to answer.
async fn count_cached_records(daemon: &ServiceDaemon) -> Option<i64> {
    let metrics = daemon.get_metrics().ok()?.into_recv_async();
    let metrics = timeout(LAN_ANSWER_PATIENCE, metrics).await.ok()?.ok()?;
    Some(metrics.iter().filter(|(name, _)| name.starts_with("cached-")).map(|(_, n)| n).sum())
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    #[test]
    fn the_cache_is_measured_when_memory_grows() {
        let mut schedule = CacheCheckSchedule::new(Tick(0));
        let mut measure_until = |seconds: u64, memory: Option<u64>, count: i64| {
            let mut times = Vec::new();
            while schedule.looks_at <= Tick(seconds * 1000) {
                let now = schedule.looks_at;
                if schedule.is_due(now, memory) {
                    schedule.record_measurement(now, count);
                    times.push(now.0 / 1000);
                }
            }
            times
        };
        assert_eq!(measure_until(100, Some(9 << 20), 6), [2, 4, 64]);
        assert!(measure_until(104, Some(8 << 20), 6).is_empty());
        assert_eq!(measure_until(120, Some(9 << 20), 3000), [108, 110]);
        assert_eq!(measure_until(126, None, 3000), [122, 126]);
    }

    /// The goodbye of a name removes the addresses of its host. With one host name for two ports, every fourth node
    /// whose port changed was not found again.
    #[test]
    fn each_port_has_its_own_host_name() {
        let host = |port: u16| {
            let at = [SocketAddr::from(([192, 0, 2, 1], port))];
            let beacon = Beacon::sign(&SecretKey::from_seed(&[1; 32]), &at, 1000).unwrap();
            let info = build_service_info(&beacon).unwrap();
            (info.get_fullname().to_owned(), info.get_hostname().to_owned())
        };
        let one = host(31415);
        let other = host(4242);
        assert!(one.0 != other.0 && one.1 != other.1, "{one:?} {other:?}");
        assert_eq!(one, host(31415));
    }
}
