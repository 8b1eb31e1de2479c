//! The steps of an outgoing connection: TCP to one of several addresses, the tunnel of an HTTP or SOCKS5 proxy, and TLS.

use std::{net::SocketAddr, sync::Arc};

use anyhow::{bail, ensure};
use djdns_os::{crypto_provider::crypto_provider, root_certificates, runtime::spawn_blocking};
use futures_util::future::{BoxFuture, select_ok};
use hyper::Uri;
use hyper_util::client::{
    legacy::connect::{
        HttpConnector,
        proxy::{SocksV5, Tunnel},
    },
    proxy::matcher::Intercept,
};
use rustls::{ClientConfig, RootCertStore, pki_types::ServerName};
use tokio::{net::TcpStream, time::sleep};
use tokio_rustls::{TlsConnector, client::TlsStream};
use tower_service::Service as _;

use crate::{
    limits::{CONNECT_ADDRESSES_MAX, CONNECT_NEXT_ADDRESS, PROXY_HEAD_START},
    proxy_url::{PROXY_FORMS_HINT, ProxyUrl, proxy_from_environment},
};

/// The proxy of the settings, or else that of the environment.
pub fn choose_proxy(setting: Option<&ProxyUrl>, to: &Uri) -> Option<Intercept> {
    match setting {
        Some(proxy) => proxy.intercept(to),
        None => proxy_from_environment(|name| std::env::var(name).ok(), to),
    }
}

/// The first attempt that succeeds. The direct attempt begins later. If both fail, the error is the proxy's.
pub async fn prefer_proxy<T>(
    mut proxied: BoxFuture<'_, Result<T, String>>,
    direct: BoxFuture<'_, Result<T, String>>,
) -> Result<T, String> {
    let mut direct = Box::pin(async {
        sleep(PROXY_HEAD_START).await;
        direct.await
    });
    tokio::select! {
        result = &mut proxied => match result {
            Err(of_proxy) => direct.await.map_err(|_| of_proxy),
            opened => opened,
        },
        result = &mut direct => if result.is_ok() { result } else { proxied.await },
    }
}

/// Tries the addresses in parallel, each a little later than the last (RFC 8305).
pub async fn connect_to_any(addresses: Vec<SocketAddr>) -> anyhow::Result<TcpStream> {
    ensure!(!addresses.is_empty(), "it has no address");

    let mut attempts = Vec::new();
    for (turn, address) in (0..CONNECT_ADDRESSES_MAX).zip(addresses) {
        attempts.push(Box::pin(async move {
            sleep(CONNECT_NEXT_ADDRESS * turn).await;
            TcpStream::connect(address).await
        }));
    }
    Ok(select_ok(attempts).await?.0)
}

/// The proxy gets the name unresolved, because this network may have no resolver.
pub async fn open_proxy_tunnel(proxy: &Intercept, to: Uri) -> anyhow::Result<TcpStream> {
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);

    let stream = match proxy.uri().scheme_str() {
        Some("http") => {
            let mut tunnel = Tunnel::new(proxy.uri().clone(), tcp);
            if let Some(credentials) = proxy.basic_auth() {
                tunnel = tunnel.with_auth(credentials.clone());
            }
            tunnel.call(to).await?
        }
        Some("socks5" | "socks5h") => {
            let host = proxy.uri().host().unwrap_or_default();
            let address = format!("socks5://{host}:{}", proxy.uri().port_u16().unwrap_or(1080));
            let mut socks = SocksV5::new(address.parse()?, tcp);
            if let Some((user, password)) = proxy.raw_auth() {
                socks = socks.with_auth(user.to_owned(), password.to_owned());
            }
            socks.call(to).await?
        }
        _ => bail!(PROXY_FORMS_HINT),
    };
    Ok(stream.into_inner())
}

/// Performs the handshake, and checks the certificate of `host` against the roots of this machine.
pub async fn start_tls(host: &str, tcp: TcpStream) -> anyhow::Result<TlsStream<TcpStream>> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(spawn_blocking(root_certificates::load).await?.0);
    let config = ClientConfig::builder_with_provider(Arc::new(crypto_provider()))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();

    let name = ServerName::try_from(host.to_owned())?;
    Ok(TlsConnector::from(Arc::new(config)).connect(name, tcp).await?)
}
