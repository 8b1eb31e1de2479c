//! Admits one browser to the console, and keeps out the web sites that the browser shows.
//!
//! The address that starts the browser has a token that works once, because other users of this machine see it in the list of
//! processes. It gives the browser a cookie. Cookies reach every port of a host, so this one belongs to a folder with a
//! random name, which no other server can make the browser request.

use djdns_os::random;
use hyper::{
    Method, Request,
    header::{self, HeaderMap},
};

/// The access that a request gets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum AccessDecision {
    /// It has the token: give it the cookie, and lead it to the folder.
    Enter,
    /// The path below the folder.
    Inside(String),
    Refused,
}

/// The secrets of a console.
pub(crate) struct AccessGate {
    /// `None` once it was used.
    token: Option<String>,
    folder: String,
    secret: String,
}

impl AccessGate {
    pub(crate) fn new() -> AccessGate {
        let [token, folder, secret] = [(); 3].map(|()| random_token());
        AccessGate { token: Some(token), folder, secret }
    }

    /// The path that lets a browser in, without the first slash.
    pub(crate) fn login_path(&self) -> String {
        format!("enter/{}", self.token.as_deref().unwrap_or_default())
    }

    /// The folder, with slashes around it.
    pub(crate) fn secret_path_prefix(&self) -> String {
        format!("/{}/", self.folder)
    }

    /// The cookie of the browser that entered.
    pub(crate) fn session_cookie(&self) -> String {
        format!(
            "djdns={}; Path={}; HttpOnly; SameSite=Strict",
            self.secret,
            self.secret_path_prefix()
        )
    }

    /// Decides on a request.
    pub(crate) fn authorize_request<B>(&mut self, request: &Request<B>) -> AccessDecision {
        let path = request.uri().path();
        if let Some(token) = path.strip_prefix("/enter/") {
            let fits = self.token.as_deref().is_some_and(|known| constant_time_eq(known, token));
            let is_read = request.method() == Method::GET;
            return match fits && is_read {
                true => {
                    self.token = None;
                    AccessDecision::Enter
                }
                false => AccessDecision::Refused,
            };
        }
        let Some(place) = path.strip_prefix(&*self.secret_path_prefix()) else {
            return AccessDecision::Refused;
        };
        let has_cookie =
            parse_cookies(request.headers()).any(|value| constant_time_eq(value, &self.secret));
        match has_cookie && is_same_origin(request) {
            true => AccessDecision::Inside(place.to_owned()),
            false => AccessDecision::Refused,
        }
    }
}

/// Whether a request comes from the console, or is typed by the user. Browsers say so themselves (Fetch Metadata).
fn is_same_origin<B>(request: &Request<B>) -> bool {
    let headers = request.headers();
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let is_read = [Method::GET, Method::HEAD].contains(request.method());
    let from_here = match text("sec-fetch-site") {
        None | Some("same-origin") => true,
        Some("none") => is_read,
        Some(_) => false,
    };
    let host = text("host").unwrap_or_default();
    let origin = text("origin").and_then(|origin| origin.strip_prefix("http://"));
    from_here && (!headers.contains_key(header::ORIGIN) || origin == Some(host))
}

fn parse_cookies(headers: &HeaderMap) -> impl Iterator<Item = &str> {
    // Cookies of other programs on this host may have any bytes.
    let all = headers.get_all(header::COOKIE).into_iter();
    let all = all.flat_map(|value| value.as_bytes().split(|byte| *byte == b';'));
    all.filter_map(|cookie| str::from_utf8(cookie.trim_ascii().strip_prefix(b"djdns=")?).ok())
}

/// Compares secrets in a time that does not depend on where they differ.
fn constant_time_eq(one: &str, other: &str) -> bool {
    let one = one.as_bytes();
    let other = other.as_bytes();
    one.len() == other.len()
        && one.iter().zip(other).fold(0, |differ, (a, b)| differ | (a ^ b)) == 0
}

/// 128 random bits as letters.
fn random_token() -> String {
    data_encoding::HEXLOWER.encode(&random::bytes::<16>())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(method: &str, path: &str, headers: &[(&str, &str)]) -> Request<()> {
        let request = Request::builder().method(method).uri(path).header("host", "127.0.0.1:9");
        let request = headers
            .iter()
            .fold(request, |request, (name, value)| request.header(*name, value.as_bytes()));
        request.body(()).unwrap()
    }

    #[test]
    fn a_token_works_once() {
        let mut gate = AccessGate::new();
        let entrance = format!("/{}", gate.login_path());
        assert_eq!(
            gate.authorize_request(&request("GET", "/enter/0", &[])),
            AccessDecision::Refused
        );
        assert_eq!(
            gate.authorize_request(&request("GET", "/enter/", &[])),
            AccessDecision::Refused
        );
        assert_eq!(gate.authorize_request(&request("GET", &entrance, &[])), AccessDecision::Enter);
        assert_eq!(
            gate.authorize_request(&request("GET", &entrance, &[])),
            AccessDecision::Refused
        );
        assert_eq!(
            gate.authorize_request(&request("GET", "/enter/", &[])),
            AccessDecision::Refused
        );
    }

    #[test]
    fn only_the_console_itself_may_act() {
        let mut gate = AccessGate::new();
        let cookie = gate.session_cookie();
        let cookie = cookie.split(';').next().unwrap();
        let mut check = |method: &str, headers: &[(&str, &str)], expect: bool| {
            let path = format!("{}do", gate.secret_path_prefix());
            let passage = gate.authorize_request(&request(method, &path, headers));
            assert_eq!(
                passage == AccessDecision::Inside("do".to_owned()),
                expect,
                "{method} {headers:?}"
            );
        };
        let own = ("cookie", cookie);
        check(
            "POST",
            &[own, ("origin", "http://127.0.0.1:9"), ("sec-fetch-site", "same-origin")],
            true,
        );
        check("GET", &[own, ("sec-fetch-site", "none")], true);
        check("GET", &[("cookie", &format!("a=b; {cookie}"))], true);
        check("GET", &[("cookie", &format!("name=Jürgen; {cookie}"))], true);
        check("GET", &[], false);
        check("GET", &[("cookie", "djdns=")], false);
        check("POST", &[own, ("sec-fetch-site", "same-site")], false);
        check("POST", &[own, ("sec-fetch-site", "cross-site")], false);
        check("POST", &[own, ("origin", "http://127.0.0.1:10")], false);
        check("POST", &[own, ("origin", "null")], false);
        let elsewhere = gate.authorize_request(&request("GET", "/pages", &[own]));
        assert_eq!(elsewhere, AccessDecision::Refused);
    }
}
