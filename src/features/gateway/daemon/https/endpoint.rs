//! Where browsers connect to the gateway, and where it listens (W3).
//!
//! On Linux a server on all addresses and a server on one address cannot share a port. So the gateway listens on two other
//! ports, and an nftables rule redirects ports 80 and 443 of its address to them.

use std::net::{self, Ipv4Addr, SocketAddr};

use djdns_os::{port_helper, tcp_owner};
use tokio::net::TcpStream;

use crate::limits::https::HTTPS_PROBE_TIMEOUT;

const WEB_PORTS: [u16; 2] = [80, 443];

/// IANA has assigned neither port. They need privileges also on a machine that gives ports from 80 on to rootless containers.
const REDIRECTED_PORTS: [u16; 2] = [28, 30];

/// The gateway's address and ports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GatewayEndpoint {
    pub address: Ipv4Addr,
    pub is_redirected: bool,
}

impl GatewayEndpoint {
    /// Where browsers connect for http and for https.
    pub(crate) fn browser_addresses(self) -> [SocketAddr; 2] {
        WEB_PORTS.map(|port| (self.address, port).into())
    }

    /// Where the gateway listens for http and for https.
    pub fn listen_addresses(self) -> [SocketAddr; 2] {
        let ports = if self.is_redirected { REDIRECTED_PORTS } else { WEB_PORTS };
        ports.map(|port| (self.address, port).into())
    }

    /// The address to which the client of an accepted connection has connected. It identifies the client's socket, and so
    /// its account. `None` if the client has bypassed the rule, because another account's socket could then have the same ends.
    pub(crate) fn original_destination(self, stream: &TcpStream) -> Option<SocketAddr> {
        if !self.is_redirected {
            return stream.local_addr().ok();
        }
        port_helper::original_destination(stream).filter(|to| self.browser_addresses().contains(to))
    }

    /// Connects as a browser does. Returns the first destination that does not lead to the gateway's listener.
    pub(crate) fn find_unreachable_address(self) -> Option<SocketAddr> {
        for (destination, listener) in
            self.browser_addresses().into_iter().zip(self.listen_addresses())
        {
            // A web server on all addresses accepts the connection if the rule is missing.
            let arrives = |client: net::TcpStream| {
                client.local_addr().is_ok_and(|from| tcp_owner::has_socket(listener, from))
            };
            if !net::TcpStream::connect_timeout(&destination, HTTPS_PROBE_TIMEOUT)
                .is_ok_and(arrives)
            {
                return Some(destination);
            }
        }
        None
    }
}
