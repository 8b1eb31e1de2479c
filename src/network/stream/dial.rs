//! Opens a WebSocket to a web address, directly or through an HTTP or SOCKS5 proxy (N17).

use std::net::{IpAddr, SocketAddr};

use anyhow::{Context as _, bail};
use djdns_beacon::{scope::is_global, web_address::WebAddress};
use djdns_http::{
    connect::{choose_proxy, connect_to_any, open_proxy_tunnel, prefer_proxy, start_tls},
    proxy_url::ProxyUrl,
};
use djdns_os::crypto_provider::crypto_provider;
use http::{Request, StatusCode, Uri, header};
use hyper::client::conn::http1;
use hyper_util::{client::proxy::matcher::Intercept, rt::TokioIo};
use tokio::{
    net::{TcpStream, lookup_host},
    time::timeout,
};
use tokio_websockets::ClientBuilder;

use super::{StreamIo, WebSocket, compute_websocket_accept, websocket_limits};
use crate::limits::*;

/// One attempt to open a stream.
pub struct WebSocketDialer {
    pub address: WebAddress,
    /// A stranger's address must not lead into a private network.
    pub is_of_stranger: bool,
    /// Where the stranger itself was seen. A proxy gets only this address, because the stranger controls its name.
    pub verified_ip: Option<IpAddr>,
    /// `None`: the proxy of the environment, if there is one.
    pub proxy: Option<ProxyUrl>,
}

impl WebSocketDialer {
    /// Returns the stream, and the address of the web server or proxy.
    pub(super) async fn open(&self) -> Result<(WebSocket, IpAddr), String> {
        let may_use_proxy = !self.is_of_stranger || self.verified_ip.is_some();
        let proxy = choose_proxy(self.proxy.as_ref(), self.address.uri()).filter(|_| may_use_proxy);
        let Some(proxy) = proxy else { return self.open_via(None).await };

        prefer_proxy(Box::pin(self.open_via(Some(proxy))), Box::pin(self.open_via(None))).await
    }

    async fn open_via(&self, proxy: Option<Intercept>) -> Result<(WebSocket, IpAddr), String> {
        let opening = Box::pin(async {
            let tcp = match &proxy {
                Some(proxy) => {
                    open_proxy_tunnel(proxy, self.proxy_target()?).await.context("the proxy")?
                }
                None => self.connect_tcp().await?,
            };
            self.upgrade_to_websocket(tcp).await
        });

        match timeout(STREAM_OPEN_TIMEOUT, opening).await {
            Ok(result) => result.map_err(|error| format!("{error:#}")),
            Err(_) if proxy.is_some() => Err("no response through the proxy".to_owned()),
            Err(_) => Err("no response".to_owned()),
        }
    }

    fn proxy_target(&self) -> anyhow::Result<Uri> {
        match self.verified_ip.filter(|_| self.is_of_stranger) {
            Some(ip) => {
                Ok(format!("https://{}", SocketAddr::new(ip, self.address.port())).parse()?)
            }
            None => Ok(self.address.uri().clone()),
        }
    }

    async fn connect_tcp(&self) -> anyhow::Result<TcpStream> {
        let found = lookup_host((self.address.host(), self.address.port())).await;
        let mut addresses: Vec<SocketAddr> = found.context("its name does not resolve")?.collect();
        addresses.retain(|address| !self.is_of_stranger || is_global(address.ip().to_canonical()));
        if addresses.is_empty() {
            bail!("it has no public address");
        }
        connect_to_any(addresses).await
    }

    async fn upgrade_to_websocket(&self, tcp: TcpStream) -> anyhow::Result<(WebSocket, IpAddr)> {
        tcp.set_nodelay(true)?;
        let ip = tcp.peer_addr()?.ip();

        let tls = start_tls(self.address.host(), tcp).await?;

        let websocket = request_websocket(&self.address, Box::new(tls)).await;
        Ok((websocket.context("its web server passes no WebSocket")?, ip))
    }
}

/// The opening handshake (RFC 6455 section 4.1). The client of tokio-websockets panics on an overlong `Sec-WebSocket-Accept`.
async fn request_websocket(
    address: &WebAddress,
    io: Box<dyn StreamIo>,
) -> anyhow::Result<WebSocket> {
    let mut nonce = [0; 16];
    crypto_provider().secure_random.fill(&mut nonce).map_err(rustls::Error::from)?;
    let key = data_encoding::BASE64.encode(&nonce);

    let request = Request::get(address.uri().path())
        .header(header::HOST, address.authority())
        .header(header::USER_AGENT, concat!("djdns/", env!("CARGO_PKG_VERSION")))
        .header(header::CONNECTION, "Upgrade")
        .header(header::UPGRADE, "websocket")
        .header(header::SEC_WEBSOCKET_VERSION, "13")
        .header(header::SEC_WEBSOCKET_KEY, &key)
        .body(String::new())?;

    let (mut sender, connection) =
        http1::Builder::new().title_case_headers(true).handshake(TokioIo::new(io)).await?;
    let exchange = async move {
        let response = sender.send_request(request).await?;
        if response.status() != StatusCode::SWITCHING_PROTOCOLS {
            bail!("it responds with the status {}", response.status());
        }
        if response.headers().get(header::SEC_WEBSOCKET_ACCEPT)
            != compute_websocket_accept(key.as_bytes()).as_ref()
        {
            bail!("its response has a wrong Sec-WebSocket-Accept");
        }
        Ok(hyper::upgrade::on(response).await?)
    };
    let (upgraded, ()) =
        tokio::try_join!(exchange, async { Ok(connection.with_upgrades().await?) })?;

    let io: Box<dyn StreamIo> = Box::new(TokioIo::new(upgraded));
    Ok(ClientBuilder::new().limits(websocket_limits()).take_over(io))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_strangers_address_leads_to_no_local_server() {
        let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let at = server.local_addr().unwrap();
        let proxy = ProxyUrl::try_from(format!("http://{at}")).ok();
        let dial = WebSocketDialer {
            address: format!("https://{at}").parse().unwrap(),
            is_of_stranger: true,
            verified_ip: None,
            proxy,
        };
        assert_eq!(dial.open().await.err().unwrap(), "it has no public address");
    }

    #[test]
    fn a_proxy_never_resolves_the_name_of_a_stranger() {
        let target = |is_of_stranger| {
            let address = "https://club.example".parse().unwrap();
            let dial = WebSocketDialer {
                address,
                is_of_stranger,
                verified_ip: Some([192, 0, 2, 1].into()),
                proxy: None,
            };
            dial.proxy_target().unwrap().authority().unwrap().to_string()
        };
        assert_eq!([true, false].map(target), ["192.0.2.1:443", "club.example:443"]);
    }

    #[tokio::test]
    async fn an_overlong_accept_header_is_an_error() {
        use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

        let (client, mut server) = tokio::io::duplex(4096);
        let serve = async {
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\n") {
                request.push(server.read_u8().await.unwrap());
            }
            let response = format!(
                "HTTP/1.1 101 OK\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: {}\r\n\r\n",
                "A".repeat(400)
            );
            server.write_all(response.as_bytes()).await.unwrap();
            String::from_utf8(request).unwrap()
        };
        let address = "https://club.example".parse().unwrap();
        let (result, request) = tokio::join!(request_websocket(&address, Box::new(client)), serve);

        assert!(result.err().unwrap().to_string().contains("wrong Sec-WebSocket-Accept"));
        assert!(request.contains("Host: club.example\r\nUser-Agent: djdns/"), "{request}");
    }
}
