//! Routes, address states and indices of network interfaces, and notifications of their changes.

#[cfg(target_os = "macos")]
mod macos;
#[cfg(any(target_os = "macos", test))]
mod route_messages;
#[cfg(windows)]
mod windows;

cfg_select! {
    all(target_os = "linux", not(feature = "portable")) => {
        mod linux;
        use self::linux as system;
    }
    _ => {
        mod portable;
        use self::portable as system;
    }
}

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    path::Path,
};

use tokio::{runtime::Handle, sync::watch};

#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub use system::{RouteKind, find_route_kind};
pub use system::{ipv6_states, is_local};

use super::platform::Platform;

/// Where Linux has a directory with the attributes of each interface (sysfs(5)).
pub const INTERFACES_DIR: &str = "/sys/class/net";

/// Notifications about links, addresses and routes. Clones share one subscription, and each clone gets every notification.
#[derive(Clone, Debug)]
pub struct NetworkChanges(watch::Receiver<()>);

impl NetworkChanges {
    /// Subscribes, until the last clone is dropped.
    pub fn subscribe(runtime: &Handle) -> NetworkChanges {
        let _inside = runtime.enter();
        let source = system::ChangeSource::subscribe();
        let (sender, receiver) = watch::channel(());
        runtime.spawn(async move {
            loop {
                tokio::select! {
                    () = source.next() => sender.send_replace(()),
                    () = sender.closed() => return,
                }
            }
        });
        NetworkChanges(receiver)
    }

    /// Waits until something may have changed. No notification is lost if this is cancelled.
    pub async fn next(&mut self) {
        // The sender only ends with its runtime.
        if self.0.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// The route to the internet in one address family.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DefaultRoute {
    /// The index of the interface.
    pub interface: u32,
    /// A tunnel has none.
    pub gateway: Option<IpAddr>,
    /// This machine's address on it. Only for IPv4: for IPv6 the kernel names a temporary address.
    pub source: Option<Ipv4Addr>,
}

/// The state of an IPv6 address (RFC 4862).
#[derive(Clone, Copy, Default)]
pub struct AddressState {
    /// Duplicate address detection is under way, or has failed.
    pub is_tentative: bool,
    pub is_deprecated: bool,
    /// A privacy address (RFC 8981).
    pub is_temporary: bool,
}

/// The routes that packets to the internet take, for IPv4 and IPv6. No packet is sent.
pub fn default_routes() -> [Option<DefaultRoute>; 2] {
    // Addresses for documentation (RFC 5737, RFC 3849) have no route of their own.
    let v4 = Ipv4Addr::new(203, 0, 113, 254);
    let v6 = Ipv6Addr::new(0x2001, 0xdb8, 0xffff, 0, 0, 0, 0, 1);
    [system::route_to(v4.into()), system::route_to(v6.into())]
}

/// The index of the interface with this name. `read` returns the text of a system file.
pub fn index_of(name: &str, read: impl FnOnce(&Path) -> Option<String>) -> Option<u32> {
    if Platform::CURRENT != Platform::Linux {
        return if_addrs::get_if_addrs()
            .ok()?
            .into_iter()
            .find(|interface| interface.name == name)?
            .index;
    }
    if name.contains('/') || name.starts_with('.') {
        return None;
    }
    read(&Path::new("/sys/class/net").join(name).join("ifindex"))?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_of_this_machine_are_local() {
        let check =
            |text: &str, expect| assert_eq!(is_local(text.parse().unwrap()), expect, "{text}");
        check("127.0.0.1", true);
        check("::ffff:127.0.0.1", true);
        check("203.0.113.254", false);
        check("2001:db8:ffff::1", false);
    }
}
