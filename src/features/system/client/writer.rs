//! Finds out who has written the present `/etc/resolv.conf`.
//!
//! A DHCP client's file describes the network, and becomes the original. Any other program, such as a VPN client, has saved the file
//! of djdns and will put it back. Its own file is dead by then, so that file never becomes the original by itself.

use std::net::{IpAddr, SocketAddr, UdpSocket};

use super::{
    detect::{Governor, RESOLV_CONF, Sight, current_text, nameservers},
    files::{Root, Thing},
    plain,
    record::{Phase, Record},
};
use crate::{
    client::Result, config::system_dns::NETWORK_MANAGER, dns::special,
    os::interfaces::INTERFACES_DIR,
};

/// What DHCP clients and network managers write into the first line.
const NETWORK_WRITERS: [&str; 8] = [
    "dhclient",
    "dhcpcd",
    "udhcpc",
    "NetworkManager",
    "Connection Manager",
    "netconfig",
    "resolvconf",
    "WSL",
];

/// Debian's dhclient writes no comment, but has the same servers in its leases.
const LEASE_DIRS: [&str; 2] = ["/var/lib/dhcp", "/var/lib/dhclient"];

/// The hardware types of PPP, and of WireGuard and TUN devices (`ARPHRD_PPP`, `ARPHRD_NONE`).
const TUNNEL_TYPES: [&str; 2] = ["512", "65534"];

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Writer {
    /// djdns or the machine's manager. A person may have edited the file.
    Djdns,
    /// The file is outdated, and has to be made again from this original.
    Network(Thing),
    /// Another program, whose first server this is.
    Other(String),
}

pub(crate) fn find(root: &Root, held: &Record) -> Result<Writer> {
    let present = root.read(RESOLV_CONF)?;
    let text = root.text(RESOLV_CONF);
    let servers = nameservers(&text);
    let Some(first) = servers.first().filter(|_| held.phase == Phase::Enabled) else {
        return Ok(Writer::Djdns);
    };
    let is_own = held.desired.addresses.iter().any(|address| address.ip().to_string() == *first);

    let Some(change) = held.resolv_conf() else {
        let is_generated = text.lines().next().is_some_and(|head| head.contains("by resolvconf"));
        let is_stub = held.manager == Governor::Resolved.name() && *first == "127.0.0.53";
        return Ok(if is_own || is_stub || is_generated {
            Writer::Djdns
        } else {
            Writer::Other((*first).to_owned())
        });
    };
    // A link means a new manager.
    if matches!(present, Thing::Symlink { .. }) {
        return Ok(Writer::Djdns);
    }

    let has_manager = held.manager == Governor::NetworkManager.name();
    let same_original = Writer::Network(change.before.clone());
    let current = current_text(root, &Sight::new(root, Some(held)), &held.manager)?;
    if present.says_as(&change.after) {
        let is_current = text == plain::replacement(&current, &held.desired)?;
        return Ok(if is_current { Writer::Djdns } else { same_original });
    }

    if is_own {
        // A VPN has put an earlier file of djdns back, which still names the network's servers.
        let earlier =
            plain::original_of(&text).filter(|original| nameservers(original) != nameservers(&current));
        return Ok(match earlier {
            None => Writer::Djdns,
            Some(_) if has_manager || matches!(change.before, Thing::Symlink { .. }) => {
                same_original
            }
            Some(earlier) => Writer::Network(Thing::text(earlier)),
        });
    }

    // Without djdns, NetworkManager would have overwritten the file by now, as at a boot.
    let modified = |path| root.at(path).metadata().and_then(|file| file.modified()).ok();
    let is_overwritten = has_manager && modified(NETWORK_MANAGER) > modified(RESOLV_CONF);
    Ok(if is_of_tunnel(root, first) {
        Writer::Other((*first).to_owned())
    } else if is_overwritten {
        same_original
    } else if servers == nameservers(&current) || is_of_dhcp(root, &text, first) {
        Writer::Network(present)
    } else {
        Writer::Other((*first).to_owned())
    })
}

fn is_of_dhcp(root: &Root, text: &str, server: &str) -> bool {
    let head = text.lines().next().filter(|line| line.starts_with(['#', ';'])).unwrap_or_default();
    if NETWORK_WRITERS.iter().any(|writer| head.contains(writer)) {
        return true;
    }

    for dir in LEASE_DIRS {
        for name in root.names(dir) {
            // The newest lease is the last.
            let leases = root.text(&format!("{dir}/{name}"));
            let servers = leases.lines().rfind(|line| line.contains("name-servers"));
            if servers.unwrap_or_default().split([' ', ',', ';']).any(|word| word == server) {
                return true;
            }
        }
    }
    false
}

/// Whether a server of resolv.conf belongs to a VPN, and so ends with it.
pub(crate) fn is_of_vpn(root: &Root, server: &str) -> bool {
    let text = root.text(RESOLV_CONF);
    text.starts_with(plain::VPNC_MARK) && nameservers(&text).contains(&server)
        || is_of_tunnel(root, server)
}

/// Whether a server is private, and is reached through a tunnel now.
pub(crate) fn is_of_tunnel(root: &Root, server: &str) -> bool {
    let private = server.parse().ok().filter(|ip| root.is_real() && special::is_private_address(*ip));
    let Some(interface) = private.and_then(interface_to) else { return false };
    TUNNEL_TYPES.contains(&root.text(&format!("{INTERFACES_DIR}/{interface}/type")).trim())
}

/// The interface through which this machine reaches a server. No packet is sent.
fn interface_to(server: IpAddr) -> Option<String> {
    let socket = UdpSocket::bind(if server.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
    socket.connect(SocketAddr::new(server, 53)).ok()?;

    let source = socket.local_addr().ok()?.ip();
    let interface = if_addrs::get_if_addrs().ok()?.into_iter().find(|interface| interface.ip() == source)?;
    Some(interface.name)
}
