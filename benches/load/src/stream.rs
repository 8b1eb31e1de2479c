//! The speed of one plain QUIC stream on loopback, with which `benches/content.sh` compares a download.

use std::{
    error::Error,
    hint::black_box,
    io::{self, Write},
    sync::Arc,
    time::{Duration, Instant},
};

use bytes::Bytes;
use quinn::{
    ClientConfig, Connection, Endpoint, RecvStream, ServerConfig, TransportConfig,
    rustls::{RootCertStore, pki_types::PrivatePkcs8KeyDer},
};
use ring::digest::{Context, SHA256, digest};
use tokio::{sync::mpsc, task::spawn_blocking};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

const MIB: u32 = 1 << 20;
const PARTS: u32 = 512;
const ROUNDS: usize = 5;
/// djdns hashes the whole content, and each block of this size.
const BLOCK_BYTES: usize = 16 * 1024;

/// Prints the best speed of several rounds.
pub async fn measure() -> Result<()> {
    let connection = connect().await?;

    for (suffix, stores) in [("", false), (", hashed and written", true)] {
        let mut best = Duration::MAX;
        for _ in 0..ROUNDS {
            let start = Instant::now();
            let (mut request, mut response) = connection.open_bi().await?;
            request.write_all(&[1]).await?;
            if stores {
                store(&mut response).await?;
            }
            while response.read_chunk(usize::MAX, true).await?.is_some() {}
            best = best.min(start.elapsed());
        }

        let rate = f64::from(PARTS * MIB) / best.as_secs_f64() / 1e6;
        println!("one plain QUIC stream{suffix}: {rate:.0} MB/s");
    }
    Ok(())
}

/// Starts a server, and connects to it. Both ends have the windows of djdns.
async fn connect() -> Result<Connection> {
    let mut transport = TransportConfig::default();
    transport
        .stream_receive_window(MIB.into())
        .receive_window((2 * MIB).into())
        .send_window((2 * MIB).into());
    let transport = Arc::new(transport);

    let identity = rcgen::generate_simple_self_signed(["bench".to_owned()])?;
    let key = PrivatePkcs8KeyDer::from(identity.signing_key.serialize_der());
    let mut config = ServerConfig::with_single_cert(vec![identity.cert.der().clone()], key.into())?;
    config.transport_config(transport.clone());
    let server = Endpoint::server(config, "127.0.0.1:0".parse()?)?;
    let address = server.local_addr()?;
    tokio::spawn(serve(server));

    let mut roots = RootCertStore::empty();
    roots.add(identity.cert.der().clone())?;
    let mut config = ClientConfig::with_root_certificates(Arc::new(roots))?;
    config.transport_config(transport);
    let client = Endpoint::client("127.0.0.1:0".parse()?)?;
    Ok(client.connect_with(config, address, "bench")?.await?)
}

async fn serve(server: Endpoint) -> Option<()> {
    let connection = server.accept().await?.await.ok()?;
    let part = Bytes::from(vec![7; MIB as usize]);
    loop {
        let (mut response, _request) = connection.accept_bi().await.ok()?;
        for _ in 0..PARTS {
            response.write_chunk(part.clone()).await.ok()?;
        }
    }
}

/// Hashes every byte twice on another thread, and writes it to a file.
async fn store(response: &mut RecvStream) -> Result<()> {
    let (sender, mut parts) = mpsc::channel::<Vec<u8>>(4);
    let writer = spawn_blocking(move || {
        let mut file = tempfile::tempfile()?;
        let mut whole = Context::new(&SHA256);
        while let Some(part) = parts.blocking_recv() {
            for block in part.chunks(BLOCK_BYTES) {
                whole.update(block);
                black_box(digest(&SHA256, block));
            }
            file.write_all(&part)?;
        }
        io::Result::Ok(whole.finish())
    });

    for _ in 0..PARTS {
        let mut part = vec![0; MIB as usize];
        response.read_exact(&mut part).await?;
        sender.send(part).await?;
    }
    drop(sender);
    writer.await??;
    Ok(())
}
