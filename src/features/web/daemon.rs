//! The address at which a daemon serves `NAME.localhost`.

use std::net::SocketAddr;

use crate::daemon::handle::DaemonHandle;

struct WebAddress(SocketAddr);

impl DaemonHandle {
    /// The address, unless the gateway is off.
    pub(crate) fn web_address(&self) -> Option<SocketAddr> {
        self.features.cell().get().map(|WebAddress(address)| *address)
    }

    pub(crate) fn set_web_address(&self, address: SocketAddr) {
        let _ = self.features.cell().set(WebAddress(address));
    }
}
