//! Routes and addresses as sockets show them. macOS and Windows add gateways, address states and notifications.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket},
    sync::{
        LazyLock, Once,
        atomic::{AtomicU64, Ordering},
    },
    thread,
    time::Duration,
};

pub use native::ipv6_states;
use tokio::{sync::watch, time::sleep};

use super::DefaultRoute;
#[cfg(target_os = "macos")]
use super::macos as native;
#[cfg(windows)]
use super::windows as native;
use crate::{limits::INTERFACES_SETTLE_DELAY, sockets::is_address_missing};

/// How often the interfaces are compared where the system does not report changes (choice: as for broadcasts).
const POLL_INTERVAL: Duration = crate::limits::LAN_LOOK_INTERVAL;

/// POSIX has no routing table, no address states and no notifications.
#[cfg(not(any(target_os = "macos", windows)))]
mod native {
    use std::{io, net::IpAddr};

    use crate::interfaces::AddressState;

    pub(super) fn gateway(_: u32, _: IpAddr) -> Option<IpAddr> {
        None
    }

    pub fn ipv6_states() -> Vec<(IpAddr, AddressState)> {
        Vec::new()
    }

    pub(super) fn watch(_: fn()) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

pub(super) fn route_to(destination: IpAddr) -> Option<DefaultRoute> {
    let any: IpAddr = match destination {
        IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    // Connecting a UDP socket sends nothing.
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect((destination, 9)).ok()?;
    let own = socket.local_addr().ok()?.ip();
    let interface =
        if_addrs::get_if_addrs().ok()?.into_iter().find(|interface| interface.ip() == own)?.index?;
    let source = if let IpAddr::V4(own) = own { Some(own) } else { None };
    Some(DefaultRoute { interface, gateway: native::gateway(interface, destination), source })
}

/// Whether packets to this address stay on this machine. In doubt they do.
pub fn is_local(address: IpAddr) -> bool {
    !UdpSocket::bind((address.to_canonical(), 0)).is_err_and(|error| is_address_missing(&error))
}

/// The number of changes since the first subscription of this process.
static CHANGES: LazyLock<watch::Sender<u64>> = LazyLock::new(|| watch::Sender::new(0));

fn count_change() {
    CHANGES.send_modify(|count| *count += 1);
}

/// Compares the interfaces at intervals, on a thread of its own.
#[expect(clippy::disallowed_methods, reason = "this system has no event to wait for")]
fn poll() -> io::Result<()> {
    let look = || (if_addrs::get_if_addrs().ok(), super::default_routes());
    let mut last = look();
    let compare = move || {
        loop {
            thread::sleep(POLL_INTERVAL);
            let current = look();
            if current != last {
                last = current;
                count_change();
            }
        }
    };
    thread::Builder::new().name("interfaces".to_owned()).spawn(compare).map(drop)
}

/// Notifications about links, addresses and routes.
pub(super) struct ChangeSource {
    /// The value of [`CHANGES`] that was reported last.
    reported: AtomicU64,
}

impl ChangeSource {
    /// Subscribes. All subscriptions of a process share one source, which stays until the process ends.
    pub(crate) fn subscribe() -> ChangeSource {
        static WATCHING: Once = Once::new();
        WATCHING.call_once(|| {
            if let Err(error) = native::watch(count_change).or_else(|_| poll()) {
                tracing::debug!("cannot watch the network interfaces for changes: {error}");
            }
        });
        ChangeSource { reported: AtomicU64::new(*CHANGES.borrow()) }
    }

    /// Waits until something may have changed. No notification is lost if this is cancelled.
    pub(crate) async fn next(&self) {
        let mut changes = CHANGES.subscribe();
        while *changes.borrow_and_update() == self.reported.load(Ordering::Relaxed) {
            // The sender is never dropped.
            let _ = changes.changed().await;
        }
        sleep(INTERFACES_SETTLE_DELAY).await;
        self.reported.store(*changes.borrow(), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_cancelled_wait_loses_no_change() {
        let changes = ChangeSource::subscribe();
        count_change();
        assert!(changes.next().now_or_never().is_none());
        changes.next().await;
        assert!(changes.reported.load(Ordering::Relaxed) > 0);
    }
}
