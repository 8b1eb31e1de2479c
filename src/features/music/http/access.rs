//! Decides who may list and download music outside the Subsonic API: users who may control the daemon, and clients with the password.

use std::net::SocketAddr;

use data_encoding::BASE64;
use djdns_http::proxy::{ReverseProxyMarker, is_proxied};
use hyper::{StatusCode, header, http::request::Parts};

use super::{
    gateway::{Answer, Library, plain_text_response, with_header},
    subsonic::{Query, USER, auth},
};

/// Why a client gets the music.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum MusicAccess {
    /// It runs on this machine, for a user who could ask the daemon for the password anyway.
    Operator,
    /// It has given this password.
    Password(String),
}

impl MusicAccess {
    /// `None` if the client that has connected from `peer` to `local` gets no music. May block.
    pub(super) fn for_request(
        request: &Parts,
        peer: SocketAddr,
        local: SocketAddr,
        library: &dyn Library,
    ) -> Option<MusicAccess> {
        if let Some(password) = check_password(request, library) {
            return Some(MusicAccess::Password(password));
        }
        // A reverse proxy may run as root or in the daemon's account, and still speaks for others.
        let has_proxy = request.extensions.get::<ReverseProxyMarker>().is_some()
            || is_proxied(&request.headers);
        (!has_proxy && library.is_operator(peer, local)).then_some(MusicAccess::Operator)
    }

    /// The end of the addresses in a playlist. A player does not pass the playlist's login on to its songs.
    pub(super) fn url_query(&self) -> String {
        match self {
            MusicAccess::Operator => String::new(),
            MusicAccess::Password(password) => format_password_query(password),
        }
    }
}

/// The end of an address that has the password.
pub(crate) fn format_password_query(password: &str) -> String {
    format!("?apiKey={}", form_urlencoded::byte_serialize(password.as_bytes()).collect::<String>())
}

pub(super) fn password_needed_response() -> Answer {
    let words = "The music needs the password for players.\n\
        Sign in as the user djdns, or add ?apiKey=PASSWORD to the address.\n";
    let answer = plain_text_response(StatusCode::UNAUTHORIZED, words);
    with_header(answer, header::WWW_AUTHENTICATE, "Basic realm=\"djdns\", charset=\"UTF-8\"")
}

/// The password, if a request has it in Subsonic's parameters or by Basic authentication (RFC 7617).
fn check_password(request: &Parts, library: &dyn Library) -> Option<String> {
    let login = read_basic_login(request);
    let query = request.uri.query();
    if login.is_none() && query.is_none() {
        return None;
    }

    let password = library.password()?;
    let is_right = login
        .is_some_and(|login| auth::constant_time_eq(&login, &format!("{USER}:{password}")))
        || query.is_some_and(|query| auth::has_password(&Query::read(query.as_bytes()), &password));
    is_right.then_some(password)
}

/// The text `USER:PASSWORD` of a request.
fn read_basic_login(request: &Parts) -> Option<String> {
    let value = request.headers.get(header::AUTHORIZATION)?.to_str().ok()?;
    let (_, encoded) =
        value.split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("basic"))?;
    String::from_utf8(BASE64.decode(encoded.trim().as_bytes()).ok()?).ok()
}
