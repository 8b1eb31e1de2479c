//! Reports the daemon's state to systemd: ready, reloading, stopping, and watchdog pings
//! (sd_notify(3)).
//!
//! Without systemd this does nothing. Before a ping, the daemon queries its own DNS sockets as a
//! client would.

use std::{
    env, io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    sync::LazyLock,
    time::Duration,
};

use djdns_dns::is_present;
use djdns_os::{clock, service_manager};
use tokio::{net::UdpSocket, time};

use crate::{
    limits::{OUTPUT_FLUSH_TIMEOUT, OUTPUT_QUEUE_BYTES_MAX},
    output_queue::OutputQueue,
};

/// The states on their way to systemd, whose socket blocks while it is full. `None` without systemd.
static STATE_QUEUE: LazyLock<Option<OutputQueue>> = LazyLock::new(|| {
    let path = env::var_os("NOTIFY_SOCKET")?;
    let report = |error: &io::Error| {
        tracing::warn!(%error, "cannot report the state of djdns to systemd");
    };
    let queue = OutputQueue::start("notify", OUTPUT_QUEUE_BYTES_MAX, move |states, _| {
        for state in states {
            let _ = service_manager::notify(&path, state).inspect_err(report);
        }
    });
    queue.inspect_err(report).ok()
});

/// Reports that DNS is answered, with a status text.
pub fn report_ready(status: &str) {
    send_state(&format!("READY=1\nSTATUS={}", join_lines(status)));
}

/// Reports that a reload has begun. [`report_ready`] ends it.
pub(crate) fn report_reloading() {
    send_state(&format!("RELOADING=1\nMONOTONIC_USEC={}", clock::monotonic_microseconds()));
}

/// Pings the watchdog.
pub fn ping_watchdog() {
    send_state("WATCHDOG=1");
}

/// Reports that the daemon is stopping.
pub(crate) fn report_stopping() {
    send_state("STOPPING=1\nSTATUS=stopping");
}

/// Waits briefly until all states are sent.
pub fn flush() {
    if let Some(states) = &*STATE_QUEUE {
        states.flush(OUTPUT_FLUSH_TIMEOUT);
    }
}

fn send_state(state: &str) {
    if let Some(states) = &*STATE_QUEUE {
        states.push(state.as_bytes());
    }
}

/// Joins lines, because a status has only one.
fn join_lines(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Pings the watchdog twice per interval, as long as DNS is answered on all these addresses. Must
/// run on the thread that answers DNS, so that the pings stop if it hangs.
///
/// An overloaded socket drops queries, so a single failure does not count.
pub(crate) async fn run_watchdog(addresses: Vec<SocketAddr>) {
    let Some(interval) = service_manager::watchdog() else { return };
    let mut missed: u32 = 0;
    loop {
        if probe_all_addresses(&addresses, interval / PROBES_PER_INTERVAL).await {
            missed = 0;
            ping_watchdog();
            time::sleep(interval / 2).await;
        } else {
            missed = missed.saturating_add(1);
            if missed.is_power_of_two() {
                tracing::warn!(
                    missed,
                    "djdns did not answer its own test query; systemd may restart it"
                );
            }
        }
    }
}

/// Test queries per watchdog interval (choice: systemd acts only after sixteen lost ones).
const PROBES_PER_INTERVAL: u32 = 32;

/// A query for the addresses of `localhost.`, which is always answered locally.
pub(crate) const TEST_QUERY: &[u8] =
    b"dj\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x09localhost\x00\x00\x01\x00\x01";

async fn probe_all_addresses(addresses: &[SocketAddr], timeout: Duration) -> bool {
    // An address that went away with its network comes back with it.
    for address in addresses.iter().filter(|address| is_present(address.ip())) {
        let answered = time::timeout(timeout, send_test_query(probe_address(*address))).await;
        if !matches!(answered, Ok(Ok(()))) {
            // A refused query returns immediately. This avoids a busy loop.
            time::sleep(timeout).await;
            return false;
        }
    }
    true
}

async fn send_test_query(address: SocketAddr) -> io::Result<()> {
    let any: IpAddr = match address {
        SocketAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        SocketAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    let socket = UdpSocket::bind(SocketAddr::new(any, 0)).await?;
    socket.connect(address).await?;
    socket.send(TEST_QUERY).await?;
    socket.recv(&mut [0; 512]).await.map(drop)
}

/// The address for test queries: loopback for a socket that is bound to all addresses.
pub(crate) fn probe_address(address: SocketAddr) -> SocketAddr {
    let ip = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    SocketAddr::new(ip, address.port())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use djdns_dns::{Listeners, Service};

    use super::*;

    #[tokio::test]
    async fn only_a_socket_that_answers_counts_as_alive() {
        let listeners = Listeners::bind(&["127.0.0.1:0".parse().unwrap()]).unwrap();
        let answered = listeners.addresses()[0];
        let serving = listeners.serve(&Service::new(Arc::default(), None)).unwrap();
        let silent = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let silent_at = silent.local_addr().unwrap();
        let timeout = Duration::from_millis(300);
        assert!(probe_all_addresses(&[answered], timeout).await);
        assert!(!probe_all_addresses(&[answered, silent_at], timeout).await);
        drop(silent);
        assert!(!probe_all_addresses(&[silent_at], timeout).await);
        serving.shutdown().await;
        assert!(!probe_all_addresses(&[answered], timeout).await);
    }

    #[test]
    fn wildcard_sockets_are_queried_on_loopback() {
        let check = |address: &str, expect: &str| {
            assert_eq!(probe_address(address.parse().unwrap()), expect.parse().unwrap());
        };
        check("0.0.0.0:53", "127.0.0.1:53");
        check("[::]:53", "[::1]:53");
        check("192.0.2.1:53", "192.0.2.1:53");
    }
}
