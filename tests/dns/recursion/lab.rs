//! Scripted name servers on port 53 of a network namespace, and a resolver that queries them.

use std::{
    cell::Cell,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use arc_swap::ArcSwap;
use djdns_dns::{
    forward::{Ambient, Forward, Rules},
    options::Client,
    query_name::QueryName,
    service::Service,
    upstream::Upstreams,
    view::View,
    wire::Transport,
};
use djdns_os::{clock, random};
use djdns_page::record::RecordType;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, UdpSocket},
};

use crate::{
    dns::{fixtures, forward::question, replay},
    support::lan::Lan,
};

pub const UPSTREAM: &str = "10.0.0.53";
pub const CLIENT: Client = Client {
    address: std::net::IpAddr::V4(std::net::Ipv4Addr::LOCALHOST),
    transport: Transport::Stream,
};

thread_local! {
    /// Milliseconds by which the forwarder's clock is ahead.
    pub static SKIPPED: Cell<u64> = const { Cell::new(0) };
}

/// Runs a test on a machine that has the addresses `10.0.0.0/24` and `fd00::1`, and no route out.
pub fn run(test: impl AsyncFnOnce() + Send + 'static) {
    let lan = Lan::new(1);
    let machine = &lan.machines[0];
    machine.ip("address add 10.0.0.1/24 dev lo");
    machine.ip("address add fd00::1/128 dev lo nodad");

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    machine.spawn(move || runtime.block_on(test())).join().unwrap();
}

/// Counts the queries that a server has received over UDP.
pub struct Server(Arc<AtomicUsize>);

impl Server {
    pub fn queries(&self) -> usize {
        self.0.load(Ordering::SeqCst)
    }
}

/// Starts a server. The script gets the name and the type, and returns `silence`, `refused`, `nxdomain`, or the
/// sections: `answer | authority | additional`. Commas separate their records.
pub async fn server(
    ip: &str,
    script: impl Fn(&str, RecordType) -> String + Send + Sync + 'static,
) -> Server {
    let ip: std::net::IpAddr = ip.parse().unwrap();
    let udp = UdpSocket::bind((ip, 53)).await.unwrap();
    let tcp = TcpListener::bind((ip, 53)).await.unwrap();
    let count = Arc::new(AtomicUsize::new(0));
    let server = Server(count.clone());

    tokio::spawn(async move {
        let mut query = [0; 512];
        loop {
            tokio::select! {
                Ok((_, from)) = udp.recv_from(&mut query) => {
                    count.fetch_add(1, Ordering::SeqCst);
                    let Some(response) = respond(&query, &script) else { continue };
                    udp.send_to(&response, from).await.unwrap();
                }
                Ok((mut stream, _)) = tcp.accept() => {
                    let len = stream.read_u16().await.unwrap();
                    stream.read_exact(&mut query[..len.into()]).await.unwrap();
                    let Some(response) = respond(&query, &script) else { continue };
                    // The resolver may have closed the connection already.
                    let _ = stream.write_u16(response.len() as u16).await;
                    let _ = stream.write_all(&response).await;
                }
            }
        }
    });
    server
}

/// Starts a server that gives every name this IPv4 address.
pub async fn answering(ip: &str, address: &'static str) -> Server {
    server(ip, move |name, rtype| match rtype {
        RecordType::A => format!("{name} 60 A {address}"),
        _ => String::new(),
    })
    .await
}

fn respond(query: &[u8], script: &impl Fn(&str, RecordType) -> String) -> Option<Vec<u8>> {
    let question = question(query);
    let name = QueryName::read(question)?;
    let rtype = RecordType(u16::from_be_bytes(*question[name.wire().len()..].first_chunk()?));
    let text = script(&name.to_name().to_string(), rtype);

    let mut message = [&[query[0], query[1], 0x80, 0, 0, 1, 0, 0, 0, 0, 0, 0], question].concat();
    match &*text {
        "silence" => return None,
        "nxdomain" => message[3] = 3,
        "refused" => message[3] = 5,
        _ => text.split('|').enumerate().for_each(|(n, text)| push_section(&mut message, n, text)),
    }
    Some(message)
}

fn push_section(message: &mut Vec<u8>, section: usize, text: &str) {
    let lines: Vec<&str> = text.split(',').filter(|line| !line.trim().is_empty()).collect();
    message[6 + 2 * section..][..2].copy_from_slice(&(lines.len() as u16).to_be_bytes());

    for (owner, rtype, ttl, rdata) in lines.into_iter().map(fixtures::record) {
        message.extend(fixtures::name(&owner).wire());
        message.extend(rtype.0.to_be_bytes());
        message.extend([0, 1]);
        message.extend(ttl.to_be_bytes());
        message.extend((rdata.len() as u16).to_be_bytes());
        message.extend(rdata);
    }
}

pub struct Resolver(pub Service);

impl Resolver {
    /// Trusts the page `ct.` with these records.
    pub fn new(records: &str) -> Resolver {
        let upstreams = Upstreams::new(vec![UPSTREAM.parse().unwrap()], Vec::new());
        let ambient = Ambient { now: || clock::ticks() + SKIPPED.get(), random: random::words };
        let forward = Forward::new(Rules { upstreams, ..Rules::default() }, ambient);

        let views = Arc::new(ArcSwap::from_pointee(View::new()));
        let resolver = Resolver(Service::new(views, Some(Arc::new(forward))));
        resolver.trust("ct.", records);
        resolver
    }

    /// Adds or replaces a trusted page.
    pub fn trust(&self, page: &str, records: &str) {
        let view = fixtures::with_page(&self.0.views().load(), page, &records.replace(',', "\n"));
        let view = view.with_anchor(&fixtures::name(page), fixtures::page_id(page));
        self.0.views().store(Arc::new(view));
    }

    /// Asks for an address. The response has to contain `expect`, and is returned.
    pub async fn check(&self, name: &str, expect: &str) -> String {
        let response = self.0.outside(&fixtures::query(name, 1, Some(1232)), CLIENT).await;
        let text = replay::render(&response).join("\n");
        assert!(text.contains(expect), "{name}: no `{expect}` in\n{text}");
        text
    }
}
