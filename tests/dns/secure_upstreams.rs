//! Upstreams over TLS and HTTPS: only the configured server is believed, over one connection, and no other
//! server is asked instead.

use std::{
    future::Future,
    pin::Pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use djdns_dns::{
    forward::{Roots, Rules},
    upstream::Upstreams,
    view::View,
};
use futures_util::future::join_all;
use hickory_proto::op::ResponseCode;
use http_body_util::{BodyExt, Full};
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair, date_time_ymd};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    task::JoinSet,
    time::{sleep, timeout},
};
use tokio_rustls::{
    TlsAcceptor,
    rustls::{
        ServerConfig,
        pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer},
    },
    server::TlsStream,
};

use super::forward::{Resolver, address, both_sockets, found, nothing, question, resolver_by};

/// The certificate authority of these tests.
struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Authority {
    fn new() -> Authority {
        let mut params = CertificateParams::new(vec![]).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Authority(CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap())
    }

    fn roots(&self) -> Roots {
        Roots::of([self.0.der().clone()])
    }

    /// The server side, with a certificate for this name that expires in this year. With the last possible
    /// year it is self-signed.
    fn server(&self, name: &str, year: i32, alpn: &[u8]) -> TlsAcceptor {
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::new(vec![name.to_owned()]).unwrap();
        params.not_after = date_time_ymd(year, 12, 31);
        if year == NOT_VALID_YET {
            params.not_before = date_time_ymd(year, 1, 1);
        }
        let certificate = match year {
            SELF_SIGNED => params.self_signed(&key).unwrap(),
            _ => params.signed_by(&key, &self.0).unwrap(),
        };
        let key = PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(key.serialize_der()));
        let mut config = ServerConfig::builder_with_provider(crate::tls::crypto_provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![certificate.der().clone()], key)
            .unwrap();
        config.alpn_protocols.extend((!alpn.is_empty()).then(|| alpn.to_vec()));
        TlsAcceptor::from(Arc::new(config))
    }
}

const SELF_SIGNED: i32 = 4095;
const NOT_VALID_YET: i32 = 4000;

/// The server's response to a question.
#[derive(Clone, Copy)]
enum Act {
    /// Answers 192.0.2.n.
    Answer(u8),
    /// The same after so many milliseconds.
    Late(u8, u64),
    /// Answers and then closes.
    Last(u8),
    /// Closes in the middle of the answer.
    Half,
    Close,
    Silence,
    /// Sends garbage.
    Garbage,
    /// Answers another question.
    Lie,
    /// An HTTP status without an answer.
    Status(u16),
    ContentType(&'static str),
    Long,
}

/// The response for a question on a connection, both counted from 0.
type Script = Arc<dyn Fn(usize, usize) -> Act + Send + Sync>;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Scheme {
    Tls,
    Https,
}

const SCHEMES: [Scheme; 2] = [Scheme::Tls, Scheme::Https];

struct Server {
    /// The upstream as a configuration has it.
    written: String,
    connections: Arc<AtomicUsize>,
    /// Connections that ended.
    ended: Arc<AtomicUsize>,
    heard: Arc<ReceivedRequests>,
    /// Datagrams to the same port.
    plain: Arc<AtomicUsize>,
}

/// The received messages, and for HTTP the method and the names of the headers.
type ReceivedRequests = Mutex<Vec<(Vec<u8>, Vec<String>)>>;

type Serving = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A TCP listener whose connections are served by `script`, and a UDP socket at the same port that counts.
async fn listen(
    scheme: Scheme,
    serve: impl Fn(TcpStream, usize, Arc<ReceivedRequests>) -> Serving + Send + 'static,
) -> Server {
    let (tcp, udp, address) = both_sockets().await;
    let written = match scheme {
        Scheme::Tls => format!("tls://{address}#dns.example"),
        Scheme::Https => format!("https://dns.example:{}/dns-query#127.0.0.1", address.port()),
    };
    let server = Server {
        written,
        connections: Arc::default(),
        ended: Arc::default(),
        heard: Arc::default(),
        plain: Arc::default(),
    };
    let plain = server.plain.clone();
    tokio::spawn(async move {
        while udp.recv(&mut [0; 512]).await.is_ok() {
            plain.fetch_add(1, Ordering::SeqCst);
        }
    });
    let (connections, ended) = (server.connections.clone(), server.ended.clone());
    let heard = server.heard.clone();
    tokio::spawn(async move {
        while let Ok((stream, _)) = tcp.accept().await {
            let n = connections.fetch_add(1, Ordering::SeqCst);
            let (serving, ended) = (serve(stream, n, heard.clone()), ended.clone());
            tokio::spawn(async move {
                serving.await;
                ended.fetch_add(1, Ordering::SeqCst);
            });
        }
    });
    server
}

async fn server(scheme: Scheme, tls: TlsAcceptor, script: Script) -> Server {
    listen(scheme, move |stream, n, heard| {
        let (tls, script) = (tls.clone(), script.clone());
        Box::pin(async move {
            let Ok(stream) = tls.accept(stream).await else { return };
            match scheme {
                Scheme::Tls => serve_tls(stream, n, &script, &heard).await,
                Scheme::Https => serve_https(stream, n, &script, &heard).await,
            }
        })
    })
    .await
}

fn answer(query: &[u8], last: u8) -> Vec<u8> {
    address(query, last, 60, |_| {})
}

async fn serve_tls(
    stream: TlsStream<TcpStream>,
    n: usize,
    script: &Script,
    heard: &ReceivedRequests,
) {
    let (mut reader, writer) = tokio::io::split(stream);
    let writer = Arc::new(tokio::sync::Mutex::new(writer));
    for count in 0.. {
        let Ok(len) = reader.read_u16().await else { return };
        let mut query = vec![0; usize::from(len)];
        reader.read_exact(&mut query).await.unwrap();
        heard.lock().unwrap().push((query.clone(), vec![]));
        let framed = |answer: Vec<u8>| [&(answer.len() as u16).to_be_bytes()[..], &answer].concat();
        let writer = writer.clone();
        let act = script(n, count);
        let (bytes, wait) = match act {
            Act::Late(last, wait) => (framed(answer(&query, last)), wait),
            Act::Answer(last) | Act::Last(last) => (framed(answer(&query, last)), 0),
            Act::Half => (framed(answer(&query, 66))[..20].to_vec(), 0),
            Act::Garbage => (framed(vec![0xaa; 30]).repeat(20), 0),
            Act::Lie => {
                let mut lie = answer(&query, 66);
                lie[13] ^= 3;
                (framed(lie), 0)
            }
            _ => (vec![], 0),
        };
        let sent = tokio::spawn(async move {
            sleep(Duration::from_millis(wait)).await;
            let mut writer = writer.lock().await;
            let _ = writer.write_all(&bytes).await;
            let _ = writer.flush().await;
        });
        if matches!(act, Act::Last(_) | Act::Half | Act::Close) {
            return sent.await.unwrap();
        }
    }
}

async fn serve_https(
    stream: TlsStream<TcpStream>,
    n: usize,
    script: &Script,
    heard: &ReceivedRequests,
) {
    let mut connection = h2::server::handshake(stream).await.unwrap();
    for count in 0.. {
        let Some(Ok((request, mut respond))) = connection.accept().await else { return };
        let act = script(n, count);
        let (head, mut body) = request.into_parts();
        let names = head.headers.keys().map(ToString::to_string);
        let names: Vec<String> = names.chain([head.method.to_string()]).collect();
        assert_eq!(head.uri.path(), "/dns-query");
        let (say, said) = tokio::sync::oneshot::channel();
        let responding = tokio::spawn(async move {
            let mut query = Vec::new();
            while let Some(part) = body.data().await {
                let Ok(part) = part else { return };
                query.extend(part);
            }
            let _ = say.send((query.clone(), names));
            let (status, content_type) = match act {
                Act::Status(status) => (status, "application/dns-message"),
                Act::ContentType(content_type) => (200, content_type),
                _ => (200, "application/dns-message"),
            };
            let bytes = match act {
                Act::Answer(last) | Act::Last(last) | Act::Late(last, _) => answer(&query, last),
                Act::Half => answer(&query, 66)[..20].to_vec(),
                Act::Garbage => vec![0xaa; 30],
                Act::Long => vec![0; 70_000],
                Act::Lie => {
                    let mut lie = answer(&query, 66);
                    lie[13] ^= 3;
                    lie
                }
                Act::Silence => return sleep(Duration::from_secs(10)).await,
                _ => answer(&query, 66),
            };
            if let Act::Late(_, wait) = act {
                sleep(Duration::from_millis(wait)).await;
            }
            let response = http::Response::builder().status(status);
            let response = response.header("content-type", content_type).body(()).unwrap();
            // The client may have given up.
            let Ok(mut body) = respond.send_response(response, false) else { return };
            let _ = body.send_data(Bytes::from(bytes), !matches!(act, Act::Half));
        });
        if matches!(act, Act::Close) {
            return;
        }
        let keep = heard;
        let ends = matches!(act, Act::Half | Act::Last(_));
        // The connection makes progress only while it is polled.
        let more = async {
            if let Ok(said) = said.await {
                keep.lock().unwrap().push(said);
            }
        };
        tokio::pin!(more);
        tokio::select! {
            () = &mut more => {}
            _ = std::future::poll_fn(|context| connection.poll_closed(context)) => {}
        }
        if ends {
            let _ = timeout(Duration::from_millis(100), connection.accept()).await;
            return responding.abort();
        }
    }
}

fn resolver(servers: &[&Server], roots: Roots) -> Resolver {
    resolver_by(rules(servers, roots), View::new())
}

fn rules(servers: &[&Server], roots: Roots) -> Rules {
    let servers = servers.iter().map(|server| server.written.parse().unwrap()).collect();
    Rules { upstreams: Upstreams::new(servers, Vec::new()), roots }
}

fn alpn(scheme: Scheme) -> &'static [u8] {
    if scheme == Scheme::Tls { b"dot" } else { b"h2" }
}

/// A server with a valid certificate that acts as `script` says.
async fn good(
    scheme: Scheme,
    script: impl Fn(usize, usize) -> Act + Send + Sync + 'static,
) -> (Server, Resolver) {
    let authority = Authority::new();
    let tls = authority.server("dns.example", 2090, alpn(scheme));
    let server = server(scheme, tls, Arc::new(script)).await;
    let resolver = resolver(&[&server], authority.roots());
    (server, resolver)
}

#[tokio::test]
async fn questions_share_a_connection_in_any_order() {
    for scheme in SCHEMES {
        // The first answer comes last.
        let script = |_, n: usize| Act::Late(n as u8, 200u64.saturating_sub(10 * n as u64));
        let (server, resolver) = good(scheme, script).await;
        let resolver = Arc::new(resolver);
        let mut asking = JoinSet::new();
        for n in 0..20 {
            let resolver = resolver.clone();
            asking.spawn(async move { (n, resolver.ask(&format!("n{n}.example")).await) });
        }
        let mut answers = Vec::new();
        while let Some(done) = asking.join_next().await {
            let (n, (code, rows)) = done.unwrap();
            assert_eq!((code, rows.len()), (ResponseCode::NoError, 1), "{scheme:?} {n}");
            answers.push((n, rows[0].rsplit('.').next().unwrap().parse::<usize>().unwrap()));
        }
        let heard = server.heard.lock().unwrap();
        for (n, last) in answers {
            let name = format!("n{n}");
            let asked = question(&heard[last].0);
            assert_eq!(&asked[1..=usize::from(asked[0])], name.as_bytes(), "{scheme:?}");
        }
        assert_eq!(server.connections.load(Ordering::SeqCst), 1, "{scheme:?}");
        assert_eq!(server.plain.load(Ordering::SeqCst), 0, "{scheme:?}");
        let ids: std::collections::HashSet<_> = heard.iter().map(|one| &one.0[..2]).collect();
        for (query, headers) in heard.iter() {
            assert_eq!(query.len() % 128, 0, "{scheme:?}");
            if scheme == Scheme::Https {
                assert_eq!(headers[..], ["accept", "content-type", "content-length", "POST"]);
                assert_eq!(query[..2], [0, 0]);
            }
        }
        // On a busy machine a question may be sent twice.
        assert!(if scheme == Scheme::Tls { ids.len() >= 20 } else { ids.len() == 1 }, "{ids:?}");
    }
}

/// Asks once. Returns the error that the resolver reports for its upstream.
async fn failure(server: &Server, resolver: &Resolver, what: &str) -> String {
    assert_eq!(resolver.ask("www.example").await, nothing(), "{what}");
    assert_eq!(server.plain.load(Ordering::SeqCst), 0, "{what}: asked plainly");
    resolver.forward.upstreams()[0].last_error.clone().unwrap_or_default()
}

#[tokio::test]
async fn a_bad_certificate_is_refused_without_a_fallback() {
    let (ours, theirs) = (Authority::new(), Authority::new());
    for scheme in SCHEMES {
        let check = async |what: &str, authority: &Authority, name: &str, year, expect: &str| {
            let tls = authority.server(name, year, alpn(scheme));
            let server = server(scheme, tls, Arc::new(|_, _| Act::Answer(66))).await;
            let said = failure(&server, &resolver(&[&server], ours.roots()), what).await;
            assert!(said.contains(expect), "{what}: {said}");
            assert!(server.heard.lock().unwrap().is_empty(), "{what}");
        };
        let wrong = "its certificate is for other.example, not dns.example";
        check("another name", &ours, "other.example", 2090, wrong).await;
        check("expired", &ours, "dns.example", 2020, "its certificate expired").await;
        let issuer = "has no trusted issuer";
        check("another authority", &theirs, "dns.example", 2090, issuer).await;
        check("its own word", &ours, "dns.example", SELF_SIGNED, issuer).await;
        let tls = ours.server("dns.example", 2090, b"smtp");
        let server = server(scheme, tls, Arc::new(|_, _| Act::Answer(66))).await;
        let said = failure(&server, &resolver(&[&server], ours.roots()), "protocol").await;
        assert!(said.contains("not DNS over it"), "{said}");
        let said = failure(&server, &resolver(&[&server], Roots::default()), "no roots").await;
        assert!(said.contains("SSL_CERT_FILE"), "{said}");
    }
}

#[tokio::test]
async fn a_server_without_tls_is_never_asked_in_clear() {
    for scheme in SCHEMES {
        let roots = Authority::new().roots();
        let server = listen(scheme, |mut stream, _, _| {
            Box::pin(async move {
                let _ = stream.write_all(b"220 mail.example ESMTP\r\n").await;
                let _ = stream.read(&mut [0; 512]).await;
            })
        })
        .await;
        let said = failure(&server, &resolver(&[&server], roots.clone()), "plain text").await;
        assert!(said.contains("it does not speak TLS"), "{said}");
        let server = listen(scheme, |_, _, _| Box::pin(async {})).await;
        let said = failure(&server, &resolver(&[&server], roots), "closed at once").await;
        assert!(said.contains("closed the connection instead of speaking TLS"), "{said}");
    }
}

#[tokio::test]
async fn a_closed_connection_is_opened_again() {
    for scheme in SCHEMES {
        let (server, resolver) = good(scheme, |_, _| Act::Last(4)).await;
        for n in 0..4 {
            let answer = resolver.ask(&format!("n{n}.example")).await;
            assert_eq!(answer, found(&["60 192.0.2.4"]), "{scheme:?} {n}");
        }
        assert!(server.connections.load(Ordering::SeqCst) >= 4, "{scheme:?}");
        assert_eq!(resolver.forward.upstreams()[0].failures, 0, "{scheme:?}");
    }
}

#[tokio::test]
async fn time_servers_resolve_with_a_wrong_clock() {
    let (ours, theirs) = (Authority::new(), Authority::new());
    for scheme in SCHEMES {
        let start = async |authority: &Authority, name: &str, year| {
            let tls = authority.server(name, year, alpn(scheme));
            let server = server(scheme, tls, Arc::new(|_, _| Act::Answer(5))).await;
            let resolver = resolver(&[&server], ours.roots());
            (server, resolver)
        };
        for year in [2020, NOT_VALID_YET] {
            let (server, resolver) = start(&ours, "dns.example", year).await;
            assert_eq!(resolver.ask("0.pool.ntp.org").await, found(&["60 192.0.2.5"]), "{year}");
            let said = failure(&server, &resolver, "another name").await;
            assert!(said.contains("This machine's clock says"), "{said}");
            assert_eq!(server.heard.lock().unwrap().len(), 1);
        }
        for (authority, name) in [(&theirs, "dns.example"), (&ours, "other.example")] {
            let (_server, resolver) = start(authority, name, NOT_VALID_YET).await;
            assert_eq!(resolver.ask("0.pool.ntp.org").await, nothing(), "{name}");
        }
    }
}

/// Asks for 40 names at the same time, and expects 192.0.2.4 for each.
async fn ask_many(resolver: &Resolver, what: &str) {
    let names: Vec<String> = (0..40).map(|n| format!("n{n}.example")).collect();
    for answer in join_all(names.iter().map(|name| resolver.ask(name))).await {
        assert_eq!(answer, found(&["60 192.0.2.4"]), "{what}");
    }
}

/// Answers one request with hyper, after checking that it is valid HTTP/1.1.
async fn answer_http1(
    request: http::Request<hyper::body::Incoming>,
) -> Result<http::Response<Full<Bytes>>, hyper::Error> {
    assert_eq!(request.uri(), "/dns-query");
    assert!(request.headers()["host"].as_bytes().starts_with(b"dns.example:"));
    let query = request.into_body().collect().await?.to_bytes();
    let response = http::Response::builder().header("content-type", "application/dns-message");
    Ok(response.body(Full::new(answer(&query, 4).into())).unwrap())
}

#[tokio::test]
async fn http1_upstreams_answer_concurrent_queries() {
    let authority = Authority::new();
    for (protocol, keeps_alive) in [("http/1.1", true), ("", true), ("http/1.1", false)] {
        let tls = authority.server("dns.example", 2090, protocol.as_bytes());
        let server = listen(Scheme::Https, move |stream, _, _| {
            let tls = tls.clone();
            Box::pin(async move {
                let Ok(stream) = tls.accept(stream).await else { return };
                let mut builder = hyper::server::conn::http1::Builder::new();
                let builder = builder.keep_alive(keeps_alive);
                let _ =
                    builder.serve_connection(TokioIo::new(stream), service_fn(answer_http1)).await;
            })
        })
        .await;
        ask_many(&resolver(&[&server], authority.roots()), protocol).await;
        let connections = server.connections.load(Ordering::SeqCst);
        assert_eq!(connections < 40, keeps_alive, "{connections}");
    }
}

/// Answers the first three queries, and ends the connection in an orderly way.
async fn serve_three(scheme: Scheme, mut stream: TlsStream<TcpStream>) -> Option<()> {
    if scheme == Scheme::Tls {
        for _ in 0..3 {
            let mut query = vec![0; usize::from(stream.read_u16().await.ok()?)];
            stream.read_exact(&mut query).await.ok()?;
            let answer = answer(&query, 4);
            let framed = [&(answer.len() as u16).to_be_bytes()[..], &answer].concat();
            stream.write_all(&framed).await.ok()?;
        }
        return stream.shutdown().await.ok();
    }
    let mut connection = h2::server::handshake(stream).await.ok()?;
    for count in 0.. {
        let (request, mut respond) = connection.accept().await?.ok()?;
        if count >= 3 {
            respond.send_reset(h2::Reason::REFUSED_STREAM);
            connection.graceful_shutdown();
            continue;
        }
        tokio::spawn(async move {
            let query = request.into_body().data().await?.ok()?;
            let head = http::Response::builder().header("content-type", "application/dns-message");
            let mut body = respond.send_response(head.body(()).ok()?, false).ok()?;
            body.send_data(answer(&query, 4).into(), true).ok()
        });
    }
    None
}

#[tokio::test]
async fn no_query_fails_when_connections_end_in_order() {
    let authority = Authority::new();
    for scheme in SCHEMES {
        let tls = authority.server("dns.example", 2090, alpn(scheme));
        let server = listen(scheme, move |stream, _, _| {
            let tls = tls.clone();
            Box::pin(async move {
                stream.set_nodelay(true).unwrap();
                let Ok(stream) = tls.accept(stream).await else { return };
                serve_three(scheme, stream).await;
            })
        })
        .await;
        ask_many(&resolver(&[&server], authority.roots()), &format!("{scheme:?}")).await;
    }
}

#[tokio::test]
async fn a_question_on_a_lost_connection_is_repeated() {
    for scheme in SCHEMES {
        for act in [Act::Half, Act::Close] {
            let script = move |n, _| if n == 0 { act } else { Act::Answer(7) };
            let (_server, resolver) = good(scheme, script).await;
            assert_eq!(resolver.ask("www.example").await, found(&["60 192.0.2.7"]), "{scheme:?}");
        }
        let (server, resolver) = good(scheme, |_, _| Act::Half).await;
        let said = failure(&server, &resolver, "half").await;
        assert!(said.contains("in the middle of a response"), "{scheme:?}: {said}");
        let (server, resolver) = good(scheme, |_, _| Act::Close).await;
        let said = failure(&server, &resolver, "close").await;
        assert!(said.contains("without a response"), "{scheme:?}: {said}");
        assert!(server.connections.load(Ordering::SeqCst) <= 4, "{scheme:?}: not for ever");
    }
}

#[tokio::test]
async fn silence_and_garbage_fail_with_their_cause() {
    let check = async |scheme, act: Act, expect: &str| {
        let (server, resolver) = good(scheme, move |_, _| act).await;
        let said = failure(&server, &resolver, expect).await;
        assert!(said.contains(expect), "{scheme:?}: {said}");
    };
    join_all(SCHEMES.map(|scheme| check(scheme, Act::Silence, "in time"))).await;
    for scheme in SCHEMES {
        check(scheme, Act::Lie, "question section does not match").await;
    }
    check(Scheme::Tls, Act::Garbage, "responses that match no query").await;
    check(Scheme::Https, Act::Garbage, "its response is invalid").await;
    check(Scheme::Https, Act::Status(404), "HTTP status 404 instead").await;
    check(Scheme::Https, Act::Status(302), "HTTP status 302 instead").await;
    check(Scheme::Https, Act::ContentType("text/html"), "`text/html`").await;
    check(Scheme::Https, Act::Long, "longer than a DNS message").await;
}

#[tokio::test]
async fn a_silent_connection_is_replaced() {
    for scheme in SCHEMES {
        let script = |n, _| if n == 0 { Act::Silence } else { Act::Answer(8) };
        let (server, resolver) = good(scheme, script).await;
        assert_eq!(resolver.ask("one.example").await, found(&["60 192.0.2.8"]), "{scheme:?}");
        assert_eq!(resolver.ask("two.example").await, found(&["60 192.0.2.8"]), "{scheme:?}");
        assert_eq!(server.connections.load(Ordering::SeqCst), 2, "{scheme:?}");
    }
}

#[tokio::test]
async fn a_stalled_handshake_is_replaced() {
    let authority = Authority::new();
    let tls = authority.server("dns.example", 2090, b"dot");
    let server = listen(Scheme::Tls, move |stream, n, heard| {
        let tls = tls.clone();
        Box::pin(async move {
            if n == 0 {
                return std::future::pending().await;
            }
            let script: Script = Arc::new(|_, _| Act::Answer(8));
            serve_tls(tls.accept(stream).await.unwrap(), n, &script, &heard).await;
        })
    })
    .await;

    let resolver = resolver(&[&server], authority.roots());
    assert_eq!(resolver.ask("www.example").await, found(&["60 192.0.2.8"]));
}

#[tokio::test]
async fn a_burst_waits_for_the_streams_of_one_connection() {
    let authority = Authority::new();
    for scheme in SCHEMES {
        let tls = authority.server("dns.example", 2090, alpn(scheme));
        let server = listen(scheme, move |stream, n, heard| {
            let tls = tls.clone();
            Box::pin(async move {
                if n > 0 {
                    return;
                }
                stream.set_nodelay(true).unwrap();
                let stream = tls.accept(stream).await.unwrap();
                let script: Script = Arc::new(|_, _| Act::Late(4, 200));
                match scheme {
                    Scheme::Tls => serve_tls(stream, n, &script, &heard).await,
                    Scheme::Https => serve_https(stream, n, &script, &heard).await,
                }
            })
        })
        .await;

        let resolver = resolver(&[&server], authority.roots());
        let names: Vec<String> = (0..250).map(|n| format!("n{n}.example")).collect();
        for answer in join_all(names.iter().map(|name| resolver.ask(name))).await {
            assert_eq!(answer, found(&["60 192.0.2.4"]), "{scheme:?}");
        }
    }
}

#[tokio::test]
async fn an_answer_that_takes_two_seconds_is_used() {
    for scheme in SCHEMES {
        let (_server, resolver) = good(scheme, |_, _| Act::Late(5, 2000)).await;
        assert_eq!(resolver.ask("www.example").await, found(&["60 192.0.2.5"]), "{scheme:?}");
    }
}

#[tokio::test]
#[ignore = "measures time: tests/run timed"]
async fn a_new_network_gets_new_connections() {
    for scheme in SCHEMES {
        let authority = Authority::new();
        let tls = || authority.server("dns.example", 2090, alpn(scheme));
        let old = server(
            scheme,
            tls(),
            Arc::new(|_, n| if n == 0 { Act::Answer(1) } else { Act::Late(1, 400) }),
        )
        .await;
        let new = server(scheme, tls(), Arc::new(|_, _| Act::Answer(2))).await;
        let resolver = Arc::new(resolver(&[&old], authority.roots()));
        assert_eq!(resolver.ask("known.example").await, found(&["60 192.0.2.1"]));
        let asking = resolver.clone();
        let asking = tokio::spawn(async move { asking.ask("late.example").await });
        while old.heard.lock().unwrap().len() < 2 {
            sleep(Duration::from_millis(5)).await;
        }
        resolver.forward.set_rules(rules(&[&new], authority.roots()));
        // Waiting questions are answered in the new network.
        assert_eq!(asking.await.unwrap(), found(&["60 192.0.2.2"]), "{scheme:?}");
        let ended = async {
            while old.ended.load(Ordering::SeqCst) == 0 {
                sleep(Duration::from_millis(5)).await;
            }
        };
        timeout(Duration::from_secs(2), ended).await.expect("the connection is closed");
        for name in ["known.example", "late.example"] {
            assert_eq!(resolver.ask(name).await, found(&["60 192.0.2.2"]), "{scheme:?} {name}");
        }
    }
}
