//! The containers' nameserver. It passes each query, unchanged, to the servers that this machine asks at that moment.
//!
//! An engine reads resolv.conf only when it starts a container, and drops the loopback addresses for a bridge. So containers need
//! one lasting address. The relay decides nothing: it follows the guard's fallback with its consent, a pause and a VPN.
//!
//! The address is in a network namespace of its own, behind a veth pair. For the machine a container's query is therefore forwarded
//! traffic, which every engine allows. A local address would need a rule in ufw, and would keep other servers from opening port 53
//! on all addresses. No firewall rule is involved, so none can be lost, and the namespace ends with the process.
//!
//! The relay answers only this machine, its containers and its virtual machines, unless the machine masquerades other clients towards
//! the link. If the user has refused the fallback, containers have no names while the daemon is stopped.

use std::{
    convert::Infallible,
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    path::Path,
    sync::Arc,
};

use anyhow::Context;
use djdns_config::system_dns;
use djdns_daemon::systemd::notify;
use djdns_diagnostics::upstream::CONTAINER_NAMESERVER;
use djdns_discovery::is_on_container_bridge;
use djdns_os::{interfaces::INTERFACES_DIR, network_namespace, privileges, runtime};
use tokio::{
    io::copy_bidirectional,
    net::{TcpListener, TcpStream, UdpSocket},
    sync::Semaphore,
    time::timeout,
};

use super::commands::run_command_line;
use crate::{
    client::{detect::ResolvConfManager, files::FilesystemRoot, probe, record::ChangeRecord},
    limits::{
        GUARD_PROBE_TIMEOUT, RELAY_CONNECTION_TIME_MAX, RELAY_CONNECTIONS_MAX,
        RELAY_DATAGRAM_BYTES_MAX, RELAY_QUERIES_MAX, RELAY_SERVER_TIMEOUT,
    },
};

/// The machine's end of the veth pair. Network managers are told to ignore `veth*` on a machine with containers.
pub(crate) const HOST_VETH_NAME: &str = "vethdjdns";

/// The address of that end. Engines masquerade their containers with it.
const HOST_VETH_ADDRESS: Ipv4Addr = Ipv4Addr::new(198, 19, 0, 54);

/// The header of a message, the flags in its third and fourth byte, and a response code (RFC 1035 section 4.1.1).
const HEADER_BYTES: usize = 12;
const RESPONSE_FLAG: u8 = 0x80;
const RECURSION_AVAILABLE_FLAG: u8 = 0x80;
const SERVFAIL: u8 = 2;

/// Whether the relay runs. Its link ends with it.
pub(crate) fn is_running(root: &FilesystemRoot) -> bool {
    root.exists(&format!("{INTERFACES_DIR}/{HOST_VETH_NAME}"))
}

/// Whether the relay answers in the network namespace of this process.
pub(crate) fn is_responding() -> bool {
    // The relay is only as fast as the machine's nameserver, so one lost query proves nothing.
    let address = (CONTAINER_NAMESERVER, 53).into();
    probe::responds_within(address, GUARD_PROBE_TIMEOUT)
        || probe::diagnose_no_response(address).is_none()
}

/// Runs until it is killed.
pub(crate) fn run() -> anyhow::Result<()> {
    let (udp, tcp) = network_namespace::run_in_new(open_sockets)
        .context("cannot make a network namespace")??;

    // Before the network is up, pasta would copy a link with a route in the main table into a rootless container, which then never
    // gets a default route. The local table needs no rule, and the route ends with the link.
    run_command_line(&format!(
        "ip address add {HOST_VETH_ADDRESS}/30 dev {HOST_VETH_NAME} noprefixroute"
    ))?;
    run_command_line(&format!("ip link set {HOST_VETH_NAME} multicast off up"))?;
    run_command_line(&format!(
        "ip route add {CONTAINER_NAMESERVER} dev {HOST_VETH_NAME} table local"
    ))?;

    // Capabilities belong to threads, so this comes before `notify` starts its thread.
    privileges::give_up()?;
    notify::report_ready("relaying the queries of containers");

    let executor = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    executor.block_on(async {
        runtime::spawn(serve_tcp(TcpListener::from_std(tcp)?));
        match serve_udp(UdpSocket::from_std(udp)?).await? {}
    })
}

/// Connects the namespace of this thread to the machine, and opens port 53 in it.
fn open_sockets() -> anyhow::Result<(std::net::UdpSocket, std::net::TcpListener)> {
    // The process id stands for the main thread, which stays in the machine's namespace.
    let process = std::process::id();
    run_command_line(&format!(
        "ip link add name eth0 type veth peer name {HOST_VETH_NAME} netns {process}"
    ))?;
    run_command_line(&format!("ip address add {CONTAINER_NAMESERVER}/30 dev eth0"))?;
    run_command_line("ip link set eth0 up")?;
    run_command_line(&format!("ip route add default via {HOST_VETH_ADDRESS}"))?;

    let udp = std::net::UdpSocket::bind((CONTAINER_NAMESERVER, 53))?;
    udp.set_nonblocking(true)?;
    let tcp = std::net::TcpListener::bind((CONTAINER_NAMESERVER, 53))?;
    tcp.set_nonblocking(true)?;
    Ok((udp, tcp))
}

/// Whether a client is this machine or one of its containers. A machine with an engine also forwards packets from the LAN.
fn is_allowed_client(client: SocketAddr) -> bool {
    // A firewall's reload can remove the engine's masquerading.
    client.ip() == HOST_VETH_ADDRESS || is_on_container_bridge(client.ip())
}

/// The servers to ask, in their order.
fn upstream_servers(root: &FilesystemRoot) -> Vec<SocketAddr> {
    // A VPN that has taken resolv.conf may forward to the servers that it found there, and so back to the relay. Asking the daemon
    // first avoids that loop. The daemon knows the VPN's servers.
    let held = ChangeRecord::load(root).unwrap_or_default();
    let held = held.filter(|held| held.manager != ResolvConfManager::Resolved.name());
    let mut servers = held.map_or(Vec::new(), |held| held.desired.addresses);

    for server in system_dns::resolv_conf_servers(&root.real_path("/")) {
        if !servers.contains(&server) {
            servers.push(server);
        }
    }
    servers
}

fn current_upstream_servers() -> Vec<SocketAddr> {
    upstream_servers(&FilesystemRoot::new(Path::new("/")))
}

async fn serve_udp(socket: UdpSocket) -> io::Result<Infallible> {
    let socket = Arc::new(socket);
    let places = Arc::new(Semaphore::new(RELAY_QUERIES_MAX));
    let mut buffer = vec![0; RELAY_DATAGRAM_BYTES_MAX];

    loop {
        let (length, client) = socket.recv_from(&mut buffer).await?;
        let query = buffer[..length].to_vec();
        if !is_query(&query) || !is_allowed_client(client) {
            continue;
        }
        let Ok(place) = places.clone().try_acquire_owned() else { continue };

        let socket = socket.clone();
        runtime::spawn(async move {
            let response = forward_query(query, &current_upstream_servers()).await;
            // The client asks again if the response is lost.
            let _ = socket.send_to(&response, client).await;
            drop(place);
        });
    }
}

fn is_query(message: &[u8]) -> bool {
    message.len() >= HEADER_BYTES && message[2] & RESPONSE_FLAG == 0
}

/// The first response of any server. SERVFAIL counts as a response, because asking the next server would defeat validation.
async fn forward_query(mut query: Vec<u8>, servers: &[SocketAddr]) -> Vec<u8> {
    for server in servers {
        if let Ok(Ok(response)) =
            timeout(RELAY_SERVER_TIMEOUT, query_upstream(&query, *server)).await
        {
            return response;
        }
    }

    // Without a response, the client would wait for its timeout.
    query[2] |= RESPONSE_FLAG;
    query[3] = RECURSION_AVAILABLE_FLAG | SERVFAIL;
    query
}

async fn query_upstream(query: &[u8], server: SocketAddr) -> io::Result<Vec<u8>> {
    let any = match server {
        SocketAddr::V4(_) => IpAddr::V4(Ipv4Addr::UNSPECIFIED),
        SocketAddr::V6(_) => IpAddr::V6(Ipv6Addr::UNSPECIFIED),
    };
    let socket = UdpSocket::bind((any, 0)).await?;
    socket.connect(server).await?;
    socket.send(query).await?;

    let mut buffer = vec![0; RELAY_DATAGRAM_BYTES_MAX];
    loop {
        let length = socket.recv(&mut buffer).await?;
        let has_same_id = length >= HEADER_BYTES && buffer[..2] == query[..2];
        if has_same_id {
            buffer.truncate(length);
            return Ok(buffer);
        }
    }
}

async fn serve_tcp(listener: TcpListener) {
    let places = Arc::new(Semaphore::new(RELAY_CONNECTIONS_MAX));

    while let Ok(place) = places.clone().acquire_owned().await {
        let Ok((stream, client)) = listener.accept().await else { continue };
        if !is_allowed_client(client) {
            continue;
        }

        runtime::spawn(async move {
            let _ = timeout(
                RELAY_CONNECTION_TIME_MAX,
                proxy_tcp_connection(stream, &current_upstream_servers()),
            )
            .await;
            drop(place);
        });
    }
}

/// Joins a client's connection to the first server that accepts a connection.
async fn proxy_tcp_connection(mut client: TcpStream, servers: &[SocketAddr]) {
    for server in servers {
        if let Ok(Ok(mut stream)) = timeout(RELAY_SERVER_TIMEOUT, TcpStream::connect(*server)).await
        {
            // A reset ends the connection as a close does.
            let _ = copy_bidirectional(&mut client, &mut stream).await;
            return;
        }
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    const QUERY: &[u8] =
        b"\x12\x34\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x02ct\x00\x00\x01\x00\x01";

    /// A server that sends a stray datagram, and then responds with this code.
    async fn server(code: u8) -> SocketAddr {
        let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let address = socket.local_addr().unwrap();
        runtime::spawn(async move {
            let mut message = QUERY.to_vec();
            let (_, client) = socket.recv_from(&mut message).await.unwrap();
            message[2] |= RESPONSE_FLAG;
            message[3] = code;
            socket.send_to(&[0xff; HEADER_BYTES], client).await.unwrap();
            socket.send_to(&message, client).await.unwrap();
        });
        address
    }

    #[tokio::test]
    async fn only_a_silent_server_is_passed_over() {
        let closed = UdpSocket::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();

        let response = forward_query(QUERY.to_vec(), &[closed, server(0).await]).await;
        assert_eq!(response[..4], [0x12, 0x34, 0x81, 0]);

        let response =
            forward_query(QUERY.to_vec(), &[server(SERVFAIL).await, server(0).await]).await;
        assert_eq!(response[3], SERVFAIL);
    }

    #[tokio::test]
    async fn without_a_server_the_query_fails() {
        let response = forward_query(QUERY.to_vec(), &[]).await;

        assert_eq!(response[..4], [0x12, 0x34, 0x81, 0x82]);
        assert_eq!(response[4..], QUERY[4..]);
        assert!(is_query(QUERY) && !is_query(&response) && !is_query(&QUERY[..11]));
    }
}
