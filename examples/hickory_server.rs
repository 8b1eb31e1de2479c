//! Serves the pages of a data directory from hickory's own server:
//! `cargo run --example hickory_server -- DATA_DIR 127.0.0.1:5301`
//!
//! A new directory gets the demonstration pages. The program holds the directory, so `djdns serve` must not use it
//! meanwhile. It neither syncs pages nor forwards other names.

use std::{path::PathBuf, time::Duration};

use anyhow::Context;
use djdns::{
    dns::{Face, Service},
    node::Node,
};
use hickory_server::Server;
use tokio::net::{TcpListener, UdpSocket};

const USAGE: &str = "usage: hickory_server DATA_DIR ADDRESS";
const TCP_TIMEOUT: Duration = Duration::from_secs(5);
/// Responses that may wait for one TCP client.
const TCP_RESPONSES_MAX: usize = 32;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let mut arguments = std::env::args().skip(1);
    let data_dir = PathBuf::from(arguments.next().context(USAGE)?);
    let address = arguments.next().context(USAGE)?;

    let node = Node::open(&data_dir, "the example hickory_server", &mut |_, _, _| {})?;
    let service = Service::new(node.view().clone(), None);

    let socket =
        UdpSocket::bind(&address).await.with_context(|| format!("cannot bind {address}"))?;
    let address = socket.local_addr()?;
    let listener = TcpListener::bind(address).await?;

    let mut server = Server::new(Face::new(service));
    server.register_socket(socket);
    server.register_listener(listener, TCP_TIMEOUT, TCP_RESPONSES_MAX);

    println!("try: dig @{} -p {} brickwindows.ff.ct", address.ip(), address.port());
    Ok(server.block_until_done().await?)
}
