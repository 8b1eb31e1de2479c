//! The address at which a daemon serves `NAME.localhost`.

use std::net::SocketAddr;

use djdns_daemon::handle::DaemonHandle;

struct WebAddress(SocketAddr);

/// The address, unless the gateway is off.
pub fn web_address(daemon: &DaemonHandle) -> Option<SocketAddr> {
    daemon.extensions.cell().get().map(|WebAddress(address)| *address)
}

pub fn set_web_address(daemon: &DaemonHandle, address: SocketAddr) {
    let _ = daemon.extensions.cell().set(WebAddress(address));
}
