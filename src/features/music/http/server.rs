//! The content server: tracks, playlists and bytes for players.
//!
//! It has its own listener and runs on the shared runtime, so that a song neither waits for DNS nor delays it. Content that is still
//! being fetched is sent as it comes. Only requests that name this machine are answered, and none that a web site makes:
//! it could read through a browser here what is listed. [`super::access`] says who needs the password. Players of
//! [`super::subsonic`] always sign in, from anywhere that the access list has.
//!
//! Conditional requests and ranges work. A file's entity tag is its hash, and HEAD fetches nothing from peers.

use std::{
    convert::Infallible,
    net::{IpAddr, SocketAddr},
    sync::Arc,
};

use djdns_base::id::Id;
use djdns_http::{
    Admits, Http, RunningServer, WRONG_HOST_MESSAGE,
    accept::{AcceptedConnection, ConnectionTracker, HttpAcceptor},
    is_host_allowed, is_prefetch,
    limits::{HTTP_HEADERS_MAX, HTTP_REQUEST_BYTES_MAX},
    proxy::{ProxyNames, ReverseProxyMarker},
    range,
    range::{EntityTag, RangeOutcome},
};
use djdns_os::runtime::{Spawner, spawn_blocking};
use djdns_page::rdata::Track;
use http_body_util::BodyExt;
use hyper::{
    Method, Request, StatusCode,
    body::{Bytes, Incoming},
    header::{self, HeaderMap, HeaderValue},
    http::request::Parts,
    server::conn::http1,
    service::service_fn,
};
use hyper_util::rt::{TokioIo, TokioTimer};
use serde::{Deserialize, Serialize};

use super::{
    access::{MusicAccess, password_needed_response},
    gateway::{
        Answer, Content, Library, PeerRow, add_cache_headers, build_response,
        not_modified_response, plain_text_response, precondition_failed_response, send,
        with_header,
    },
    playlist, subsonic,
};
use crate::{
    library::{Shelf, is_audio},
    limits::{CONTENT_CONNECTIONS_MAX, CONTENT_IDLE},
};

/// Bytes of the body of a request (choice: a peer with long names).
const BODY_BYTES_MAX: usize = 16 * 1024;

/// `Cache-Control` of a list, which a vote may change at any time.
const CACHE_CONTROL_REVALIDATE: &str = "private, no-cache";

/// A track, by the names of the music network.
#[derive(Serialize)]
struct TrackListJson<'t> {
    title: &'t str,
    artist: &'t str,
    album: &'t str,
    duration: u32,
    content_hash: String,
    size: u64,
    created_at: u64,
}

impl<'t> TrackListJson<'t> {
    fn from_track(track: &'t Track) -> TrackListJson<'t> {
        TrackListJson {
            title: &track.title,
            artist: &track.artist,
            album: &track.album,
            duration: track.duration,
            content_hash: track.content.to_string(),
            size: track.size,
            created_at: track.created,
        }
    }
}

#[derive(Deserialize)]
struct DiscoverRequest {
    peer: PeerRow,
}

#[derive(Serialize)]
struct DiscoverResponse<'t> {
    peer: PeerRow,
    tracks: Vec<TrackListJson<'t>>,
}

/// Serves content to clients that `admits` accepts. With a `host`, players can also save stars and playlists.
pub(crate) fn serve_music(
    http: Http,
    runtime: &Spawner,
    library: Arc<dyn Library>,
    host: Option<Arc<dyn subsonic::SubsonicEnvironment>>,
    admits: Admits,
) -> std::io::Result<RunningServer> {
    let music = Arc::new(subsonic::SubsonicServer::new(library, host));
    let names = http.routes.names;
    let server = HttpAcceptor {
        name: "the music server",
        admits,
        connections: ConnectionTracker::new(CONTENT_CONNECTIONS_MAX),
        converse: Box::new(move |client| {
            Box::pin(serve_connection(client, music.clone(), names.clone()))
        }),
    };
    server.start(runtime, http.listener)
}

/// Answers the requests of one connection. It counts as idle even during a response, so that a paused player does not keep
/// new clients waiting: the player opens another connection.
async fn serve_connection(
    client: AcceptedConnection,
    server: Arc<subsonic::SubsonicServer>,
    names: ProxyNames,
) {
    let AcceptedConnection { stream, peer: from, local: here, slot } = client;
    let slot = Arc::new(slot);
    let service = service_fn(|mut request: Request<Incoming>| {
        slot.mark_used();
        names.mark_if_proxied(&mut request);
        let server = server.clone();
        let slot = slot.clone();
        async move {
            let mut answer = match request.uri().path().starts_with("/rest/") {
                true => server.serve(request).await,
                false => serve_request(request, from, here, &server).await,
            };
            if let Content::Stream(stream) = answer.body_mut() {
                stream.slot = Some(slot);
            }
            Ok::<_, Infallible>(answer)
        }
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(CONTENT_IDLE)
        .max_headers(HTTP_HEADERS_MAX)
        .max_buf_size(HTTP_REQUEST_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service);
    if let Err(error) = connection.await {
        tracing::debug!(%error, %from, "a client of the music server disconnected");
    }
}

async fn serve_request(
    request: Request<Incoming>,
    from: SocketAddr,
    here: SocketAddr,
    server: &subsonic::SubsonicServer,
) -> Answer {
    let path = request.uri().path().to_owned();
    if let Some(refused) = reject_cross_site_request(&request, here.ip().to_canonical()) {
        return refused;
    }
    let (parts, body) = request.into_parts();
    let is_read = [Method::GET, Method::HEAD].contains(&parts.method);
    if is_read && path == "/ping" {
        return plain_text_response(StatusCode::OK, "pong\n");
    }

    let library = server.library.clone();
    let checked = spawn_blocking(move || {
        let access = MusicAccess::for_request(&parts, from, here, &*library)?;
        Some((access, parts, library))
    });
    let Ok(Some((access, parts, library))) = checked.await else {
        return password_needed_response();
    };
    match &*path {
        "/discover" if parts.method == Method::POST => {
            let body = read_body(body).await;
            server
                .respond_on_worker_thread(move || serve_discover(body.as_deref(), &*library))
                .await
        }
        "/discover" => method_not_allowed_response("POST"),
        _ if !is_read => method_not_allowed_response("GET, HEAD"),
        "/peers" => {
            // `peers` reads the library. No worker is held while the peers reply.
            let rebuild = move || {
                drop(library.shelf());
                plain_text_response(StatusCode::OK, "")
            };
            server.respond_on_worker_thread(rebuild).await;
            apply_etag_conditions(json_response(&server.library.peers().await), &parts.headers)
        }
        _ => {
            server
                .respond_on_worker_thread(move || {
                    serve_library_request(&parts, here, &access, &*library)
                })
                .await
        }
    }
}

/// Responds to a GET or HEAD that reads the library, which is rebuilt first if a page has changed.
fn serve_library_request(
    parts: &Parts,
    here: SocketAddr,
    access: &MusicAccess,
    library: &dyn Library,
) -> Answer {
    let path = parts.uri.path();
    match path {
        "/tracks" => {
            apply_etag_conditions(json_response(&track_rows(&library.shelf())), &parts.headers)
        }
        _ => match path.strip_prefix("/content/") {
            Some(content) => {
                let find =
                    |id| library.shelf().track(&id).cloned().or_else(|| library.proposed(&id));
                match Id::from_hex(content).map(find) {
                    Some(Some(listed)) => {
                        send(&listed, &parts.headers, library, parts.method == Method::HEAD)
                    }
                    _ => plain_text_response(
                        StatusCode::NOT_FOUND,
                        "No page here lists this content.\n",
                    ),
                }
            }
            None => {
                match path.strip_prefix("/playlist/").and_then(|name| name.strip_suffix(".m3u8")) {
                    Some(name) => apply_etag_conditions(
                        serve_playlist(name, parts, here, access, &library.shelf()),
                        &parts.headers,
                    ),
                    None => plain_text_response(
                        StatusCode::NOT_FOUND,
                        "Not found. Use /tracks, /peers, /content/HASH or /playlist/PAGE.m3u8.\n",
                    ),
                }
            }
        },
    }
}

/// Refuses requests that a web site makes through a browser on this machine.
fn reject_cross_site_request<B>(request: &Request<B>, here: IpAddr) -> Option<Answer> {
    if request.headers().get_all(header::HOST).iter().nth(1).is_some() {
        let words = "The request has more than one Host header.\n";
        return Some(plain_text_response(StatusCode::BAD_REQUEST, words));
    }
    if !is_host_allowed(request, here) {
        return Some(plain_text_response(StatusCode::MISDIRECTED_REQUEST, WRONG_HOST_MESSAGE));
    }
    let site = request.headers().get("sec-fetch-site").map_or(&b"none"[..], HeaderValue::as_bytes);
    let is_own = [&b"none"[..], b"same-origin"].contains(&site) && !is_prefetch(request.headers());
    // The console on another port of this machine plays songs and shows covers, but cannot read them.
    let dest = request.headers().get("sec-fetch-dest").map_or(&b""[..], HeaderValue::as_bytes);
    let is_shown = site == b"same-site" && [&b"audio"[..], b"image"].contains(&dest);
    (!is_own && !is_shown).then(|| {
        plain_text_response(
            StatusCode::FORBIDDEN,
            "Other web sites may not read from this music server.\n",
        )
    })
}

async fn read_body(body: Incoming) -> Option<Bytes> {
    let body = http_body_util::Limited::new(body, BODY_BYTES_MAX).collect().await;
    body.ok().map(http_body_util::Collected::to_bytes)
}

fn serve_discover(body: Option<&[u8]>, library: &dyn Library) -> Answer {
    let asked: Option<DiscoverRequest> = body.and_then(|body| serde_json::from_slice(body).ok());
    let Some(DiscoverRequest { peer }) = asked else {
        return plain_text_response(
            StatusCode::BAD_REQUEST,
            "Expected {\"peer\": {\"peer_id\": …, \"host\": …, \"port\": …}}.\n",
        );
    };
    // Its claims about itself are not believed: peers connect by their keys.
    tracing::debug!(peer = peer.peer_id, "a music network node requested the track list");
    let shelf = library.shelf();
    json_response(&DiscoverResponse { peer: library.me(), tracks: track_rows(&shelf) })
}

fn track_rows(shelf: &Shelf) -> Vec<TrackListJson<'_>> {
    let tracks = shelf.all().iter().map(|listed| &listed.track);
    tracks.filter(|track| is_audio(&track.media_type)).map(TrackListJson::from_track).collect()
}

fn serve_playlist(
    name: &str,
    request: &Parts,
    here: SocketAddr,
    access: &MusicAccess,
    shelf: &Shelf,
) -> Answer {
    let host = request.headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let is_https =
        request.extensions.get::<ReverseProxyMarker>().is_some_and(|proxy| proxy.is_https);
    let scheme = if is_https { "https" } else { "http" };
    let base = format!("{scheme}://{}", host.map_or_else(|| here.to_string(), str::to_owned));
    match playlist::format_playlist(name, &base, &access.url_query(), shelf) {
        Some(text) => build_response(StatusCode::OK, "audio/x-mpegurl; charset=utf-8", text.into()),
        None => {
            plain_text_response(StatusCode::NOT_FOUND, "No page or album here has this name.\n")
        }
    }
}

/// Gives a list an entity tag, and evaluates the conditions of its request. Lists are never sent in parts.
fn apply_etag_conditions(answer: Answer, headers: &HeaderMap) -> Answer {
    let tag = match answer.body() {
        Content::Whole(bytes) if answer.status() == StatusCode::OK => {
            EntityTag::from_hash(&Id::hash(&[&bytes[..]]))
        }
        _ => return answer,
    };
    match range::evaluate_conditions_and_range(headers, false, &tag, 0) {
        RangeOutcome::Changed => precondition_failed_response(),
        RangeOutcome::NotModified => {
            add_cache_headers(not_modified_response(), &tag, CACHE_CONTROL_REVALIDATE)
        }
        _ => add_cache_headers(answer, &tag, CACHE_CONTROL_REVALIDATE),
    }
}

fn method_not_allowed_response(methods: &'static str) -> Answer {
    let answer = plain_text_response(
        StatusCode::METHOD_NOT_ALLOWED,
        "This method is not allowed for this path.\n",
    );
    with_header(answer, header::ALLOW, methods)
}

fn json_response(value: &impl Serialize) -> Answer {
    match serde_json::to_vec(value) {
        Ok(text) => build_response(StatusCode::OK, "application/json", text.into()),
        Err(_) => plain_text_response(
            StatusCode::INTERNAL_SERVER_ERROR,
            "The response could not be encoded.\n",
        ),
    }
}
