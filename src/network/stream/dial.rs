//! Opens a WebSocket to a web address, directly or through an HTTP or SOCKS5 proxy (N17).

use std::{
    fmt,
    net::{IpAddr, SocketAddr},
    pin::pin,
    sync::Arc,
    time::Duration,
};

use anyhow::{Context as _, anyhow, bail};
use futures_util::future::select_ok;
use http::Uri;
use hyper_util::client::{
    legacy::connect::{
        HttpConnector,
        proxy::{SocksV5, Tunnel},
    },
    proxy::matcher::{Intercept, Matcher},
};
use rustls::{ClientConfig, RootCertStore, crypto::ring, pki_types::ServerName};
use serde::Deserialize;
use tokio::{
    net::{TcpStream, lookup_host},
    task::spawn_blocking,
    time::{sleep, timeout},
};
use tokio_rustls::TlsConnector;
use tokio_websockets::ClientBuilder;
use tower_service::Service as _;

use super::{Io, WebSocket, limits};
use crate::{
    beacon::{scope::is_global, web_address::WebAddress},
    limits::*,
    os::root_certificates,
};

/// The head start of a proxy (choice). A laptop keeps its setting where the proxy does not exist.
const DIRECT_AFTER: Duration = Duration::from_secs(3);
const PROXY_FORMS: &str = "a proxy is written as http://HOST:PORT or socks5://HOST:PORT\n\
                           USER:PASSWORD@ may come before the host, with %40 for @ and %2F for /";

/// The URL of a proxy. It is displayed without its credentials.
#[derive(Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct ProxyUrl(String);

impl ProxyUrl {
    fn intercept(&self, to: &Uri) -> Option<Intercept> {
        Matcher::builder().all(self.0.as_str()).build().intercept(to)
    }
}

impl TryFrom<String> for ProxyUrl {
    type Error = &'static str;

    fn try_from(text: String) -> Result<ProxyUrl, &'static str> {
        let url = ProxyUrl(text);
        let found = url.intercept(&Uri::from_static("https://example.org")).ok_or(PROXY_FORMS)?;

        // After an unescaped character, a part of the password would be taken for the host.
        let host = url.0.rsplit('@').next().unwrap_or_default();
        let has_host = found.uri().authority().is_some_and(|found| host.contains(found.as_str()));
        let is_known = matches!(found.uri().scheme_str(), Some("http" | "socks5" | "socks5h"));
        if has_host && is_known { Ok(url) } else { Err(PROXY_FORMS) }
    }
}

impl fmt::Display for ProxyUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((start, host)) = self.0.rsplit_once('@') else { return f.write_str(&self.0) };
        write!(f, "{}://***@{host}", start.split_once("://").map_or("http", |(scheme, _)| scheme))
    }
}

/// One attempt to open a stream.
pub(crate) struct Dial {
    pub address: WebAddress,
    /// A stranger's address must not lead into a private network. A proxy would hide where it leads.
    pub is_of_stranger: bool,
    /// `None`: the proxy of the environment, if there is one.
    pub proxy: Option<ProxyUrl>,
}

impl Dial {
    /// Returns the stream, and the address of the web server or proxy.
    pub(super) async fn open(&self) -> Result<(WebSocket, IpAddr), String> {
        let proxy = match &self.proxy {
            _ if self.is_of_stranger => None,
            Some(proxy) => proxy.intercept(self.address.uri()),
            None => Matcher::from_env().intercept(self.address.uri()),
        };
        let Some(proxy) = proxy else { return self.open_by(None).await };

        let mut proxied = pin!(self.open_by(Some(proxy)));
        let mut direct = pin!(async {
            sleep(DIRECT_AFTER).await;
            self.open_by(None).await
        });
        tokio::select! {
            result = &mut proxied => match result {
                Err(of_proxy) => direct.await.map_err(|_| of_proxy),
                opened => opened,
            },
            result = &mut direct => if result.is_ok() { result } else { proxied.await },
        }
    }

    async fn open_by(&self, proxy: Option<Intercept>) -> Result<(WebSocket, IpAddr), String> {
        let opening = Box::pin(async {
            let tcp = match &proxy {
                Some(proxy) => {
                    tunnel(proxy, self.address.uri().clone()).await.context("the proxy")?
                }
                None => self.connect().await?,
            };
            self.upgrade(tcp).await
        });

        match timeout(STREAM_OPEN_TIMEOUT, opening).await {
            Ok(result) => result.map_err(|error| format!("{error:#}")),
            Err(_) if proxy.is_some() => Err("no response through the proxy".to_owned()),
            Err(_) => Err("no response".to_owned()),
        }
    }

    /// Tries the addresses of the host in parallel, each a little later than the last (RFC 8305).
    async fn connect(&self) -> anyhow::Result<TcpStream> {
        let found = lookup_host((self.address.host(), self.address.port())).await;
        let mut addresses: Vec<SocketAddr> = found.context("its name does not resolve")?.collect();
        addresses.retain(|address| !self.is_of_stranger || is_global(address.ip().to_canonical()));
        addresses.truncate(NETWORK_ADDRESSES_TRIED_MAX);
        if addresses.is_empty() {
            bail!("it has no public address");
        }

        let mut attempts = Vec::new();
        for (turn, address) in (0u32..).zip(addresses) {
            attempts.push(Box::pin(async move {
                sleep(NETWORK_NEXT_ADDRESS * turn).await;
                TcpStream::connect(address).await
            }));
        }
        Ok(select_ok(attempts).await?.0)
    }

    async fn upgrade(&self, tcp: TcpStream) -> anyhow::Result<(WebSocket, IpAddr)> {
        tcp.set_nodelay(true)?;
        let ip = tcp.peer_addr()?.ip();

        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(spawn_blocking(root_certificates::load).await?.0);
        let config = ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let name = ServerName::try_from(self.address.host().to_owned())?;
        let tls: Box<dyn Io> =
            Box::new(TlsConnector::from(Arc::new(config)).connect(name, tcp).await?);

        let client = ClientBuilder::from_uri(self.address.uri().clone()).limits(limits());
        let upgraded = client.connect_on(tls).await;
        Ok((
            upgraded.map_err(|error| anyhow!("its web server passes no WebSocket: {error}"))?.0,
            ip,
        ))
    }
}

/// The proxy gets the name unresolved, because this network may have no resolver.
async fn tunnel(proxy: &Intercept, to: Uri) -> anyhow::Result<TcpStream> {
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
        _ => bail!(PROXY_FORMS),
    };
    Ok(stream.into_inner())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_password_is_displayed() {
        let shown =
            |text: &str| ProxyUrl::try_from(text.to_owned()).ok().map(|url| url.to_string());
        assert_eq!(shown("socks5://ann:se%40cret@proxy:1080").unwrap(), "socks5://***@proxy:1080");
        assert_eq!(shown("ann:secret@proxy:3128").unwrap(), "http://***@proxy:3128");
        for invalid in ["http://ann:12/cret@proxy", "http://ann:se@cret@proxy", "ftp://proxy", ""] {
            assert_eq!(shown(invalid), None, "{invalid}");
        }
    }

    #[tokio::test]
    async fn a_strangers_address_leads_to_no_local_server() {
        let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let at = server.local_addr().unwrap();
        let proxy = ProxyUrl::try_from(format!("http://{at}")).ok();
        let dial =
            Dial { address: format!("https://{at}").parse().unwrap(), is_of_stranger: true, proxy };
        assert_eq!(dial.open().await.err().unwrap(), "it has no public address");
    }
}
