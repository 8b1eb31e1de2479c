//! Finds out who has written the present `/etc/resolv.conf`.
//!
//! A DHCP client's file describes the network, and becomes the original. Any other program, such as a VPN client, has saved the file
//! of djdns and will put it back. Its own file is dead by then, so that file never becomes the original by itself.
//!
//! A DHCP client's file is recognised if its first line names the client, or if its server is in dhclient's newest lease. A VPN's file
//! is recognised only by vpnc's comment, or by a private server behind a TUN, WireGuard or PPP device. Repeating `enable` makes the
//! file of an unknown writer the original. For a VPN's file that needs `--force`.

use std::net::{IpAddr, SocketAddr, UdpSocket};

use djdns_client::Result;
use djdns_config::system_dns::NETWORK_MANAGER;
use djdns_dns::special;
use djdns_os::interfaces::INTERFACES_DIR;

use super::{
    detect::{
        OriginalFiles, RESOLV_CONF, ResolvConfManager, parse_nameservers, resolv_conf_without_djdns,
    },
    files::{FilesystemRoot, PathEntry},
    plain,
    record::{ChangePhase, ChangeRecord},
};

/// What DHCP clients and network managers write into the first line.
const NETWORK_WRITER_MARKERS: [&str; 8] = [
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
pub(crate) enum ResolvConfWriter {
    /// djdns or the machine's manager. A person may have edited the file.
    Djdns,
    /// The file is outdated, and has to be made again from this original.
    Network(PathEntry),
    /// Another program, whose first server this is.
    Other(String),
}

pub(crate) fn detect_writer(
    root: &FilesystemRoot,
    held: &ChangeRecord,
) -> Result<ResolvConfWriter> {
    let present = root.read(RESOLV_CONF)?;
    let text = root.read_text(RESOLV_CONF);
    let servers = parse_nameservers(&text);
    let Some(first) = servers.first().filter(|_| held.phase == ChangePhase::Enabled) else {
        return Ok(ResolvConfWriter::Djdns);
    };
    let is_own = held.desired.addresses.iter().any(|address| address.ip().to_string() == *first);

    let Some(change) = held.resolv_conf_change() else {
        let is_generated = text.lines().next().is_some_and(|head| head.contains("by resolvconf"));
        let is_stub = held.manager == ResolvConfManager::Resolved.name() && *first == "127.0.0.53";
        return Ok(if is_own || is_stub || is_generated {
            ResolvConfWriter::Djdns
        } else {
            ResolvConfWriter::Other((*first).to_owned())
        });
    };
    // A link means a new manager.
    if matches!(present, PathEntry::Symlink { .. }) {
        return Ok(ResolvConfWriter::Djdns);
    }

    let has_manager = held.manager == ResolvConfManager::NetworkManager.name();
    let same_original = ResolvConfWriter::Network(change.before.clone());
    let current =
        resolv_conf_without_djdns(root, &OriginalFiles::new(root, Some(held)), &held.manager)?;
    if present.has_same_content(&change.after) {
        let is_current = text == plain::build_resolv_conf(&current, &held.desired)?;
        return Ok(if is_current { ResolvConfWriter::Djdns } else { same_original });
    }

    if is_own {
        // A VPN has put an earlier file of djdns back, which still names the network's servers.
        let earlier = plain::recover_original_text(&text)
            .filter(|original| parse_nameservers(original) != parse_nameservers(&current));
        return Ok(match earlier {
            None => ResolvConfWriter::Djdns,
            Some(_) if has_manager || matches!(change.before, PathEntry::Symlink { .. }) => {
                same_original
            }
            Some(earlier) => ResolvConfWriter::Network(PathEntry::from_text(earlier)),
        });
    }

    // Without djdns, NetworkManager would have overwritten the file by now, as at a boot.
    let modified = |path| root.real_path(path).metadata().and_then(|file| file.modified()).ok();
    let is_overwritten = has_manager && modified(NETWORK_MANAGER) > modified(RESOLV_CONF);
    Ok(if is_private_tunnel_server(root, first) {
        ResolvConfWriter::Other((*first).to_owned())
    } else if is_overwritten {
        same_original
    } else if servers == parse_nameservers(&current) || is_written_by_dhcp(root, &text, first) {
        ResolvConfWriter::Network(present)
    } else {
        ResolvConfWriter::Other((*first).to_owned())
    })
}

fn is_written_by_dhcp(root: &FilesystemRoot, text: &str, server: &str) -> bool {
    let head = text.lines().next().filter(|line| line.starts_with(['#', ';'])).unwrap_or_default();
    if NETWORK_WRITER_MARKERS.iter().any(|writer| head.contains(writer)) {
        return true;
    }

    for dir in LEASE_DIRS {
        for name in root.list_dir(dir) {
            // The newest lease is the last.
            let leases = root.read_text(&format!("{dir}/{name}"));
            let servers = leases.lines().rfind(|line| line.contains("name-servers"));
            if servers.unwrap_or_default().split([' ', ',', ';']).any(|word| word == server) {
                return true;
            }
        }
    }
    false
}

/// Whether a server of resolv.conf belongs to a VPN, and so ends with it.
pub(crate) fn is_vpn_server(root: &FilesystemRoot, server: &str) -> bool {
    let text = root.read_text(RESOLV_CONF);
    text.starts_with(plain::VPNC_MARKER) && parse_nameservers(&text).contains(&server)
        || is_private_tunnel_server(root, server)
}

/// Whether a server is private, and is reached through a tunnel now.
pub(crate) fn is_private_tunnel_server(root: &FilesystemRoot, server: &str) -> bool {
    let private =
        server.parse().ok().filter(|ip| root.is_real_machine() && special::is_private_address(*ip));
    let Some(interface) = private.and_then(outgoing_interface) else { return false };
    TUNNEL_TYPES.contains(&root.read_text(&format!("{INTERFACES_DIR}/{interface}/type")).trim())
}

/// The interface through which this machine reaches a server. No packet is sent.
fn outgoing_interface(server: IpAddr) -> Option<String> {
    let socket = UdpSocket::bind(if server.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
    socket.connect(SocketAddr::new(server, 53)).ok()?;

    let source = socket.local_addr().ok()?.ip();
    let interface =
        if_addrs::get_if_addrs().ok()?.into_iter().find(|interface| interface.ip() == source)?;
    Some(interface.name)
}
