//! Tells a browser's connection to a forwarded port from the connection of any other program, by its first bytes (W4).
//!
//! A web page can make a browser connect to any local port, and many services take the body of a request for commands. But
//! the page does not choose how the connection begins: with HTTP, with TLS, or with one of WebRTC's handshakes.

use std::{io, net::SocketAddr};

use djdns_page::name::Name;

use super::limits::FORWARD_LINE_BYTES_MAX;

/// Why a port is not forwarded, or why one of its connections is refused.
#[derive(Debug)]
pub(crate) enum ForwardError {
    Bind(SocketAddr, io::Error),
    /// The system does not tell which user has opened a connection.
    UsersUnknown(Name),
    OtherUser,
    Browser(Name),
    Broken(io::Error),
}

/// The sender of a connection's first bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClientKind {
    Browser,
    Program,
}

/// The magic cookie of STUN, and so of TURN (RFC 8489 section 5).
const STUN_MAGIC_COOKIE: &[u8] = b"\x21\x12\xa4\x42";

/// Bytes that a browser sends, each with its offset: a TLS handshake, STUN, STUN behind the length that ICE puts before it
/// (RFC 6544), and the imitation of SSL 2 that Chromium sends to an `ssltcp` candidate.
const BROWSER_SIGNATURES: [(usize, &[u8]); 4] =
    [(0, b"\x16\x03"), (4, STUN_MAGIC_COOKIE), (6, STUN_MAGIC_COOKIE), (0, b"\x80\x46\x01\x03")];

/// `None` if more bytes are needed. `is_all` tells that the sender has paused, which a browser does not do this early.
pub(crate) fn detect_client_kind(bytes: &[u8], is_all: bool) -> Option<ClientKind> {
    let from = |offset: usize| bytes.get(offset..).unwrap_or_default();
    if BROWSER_SIGNATURES.iter().any(|(offset, mark)| from(*offset).starts_with(mark)) {
        return Some(ClientKind::Browser);
    }
    // A script may choose any token as the method (RFC 9110 section 5.6.2).
    let is_token = |byte: &&u8| byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(*byte);
    let method = bytes.iter().take_while(is_token).count();
    let line = bytes.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let may_be_http = method > 0 && matches!(from(method), [] | [b' ', ..]);
    if may_be_http && memchr::memmem::find(line, b" HTTP/1.").is_some() {
        return Some(ClientKind::Browser);
    }
    let is_open = may_be_http && line.len() == bytes.len();
    let is_long = bytes.len() >= FORWARD_LINE_BYTES_MAX;
    if is_open && is_long && matches!(from(method), [] | [b' '] | [b' ', b'/', ..]) {
        return Some(ClientKind::Browser);
    }
    let may_be_marked =
        BROWSER_SIGNATURES.iter().any(|(offset, mark)| mark.starts_with(from(*offset)));
    (is_all || is_long || !is_open && !may_be_marked).then_some(ClientKind::Program)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// W4 refuses: each way in which a browser begins a connection, also if the bytes arrive one by one.
    #[test]
    fn a_browser_is_recognised_by_its_first_bytes() {
        let long_path = format!("GET /{}", "a".repeat(9000));
        let long_method = "A".repeat(9000);
        for bytes in [
            &b"GET / HTTP/1.1\r\n"[..],
            b"FLUSHALL /a?b HTTP/1.1\r\n",
            long_path.as_bytes(),
            long_method.as_bytes(),
            b"\x16\x03\x01\x02\0\x01",
            b"\0\x03\0\x08\x21\x12\xa4\x42",
            b"\0\x60\0\x01\0\x4c\x21\x12\xa4\x42",
            b"\x80\x46\x01\x03\x01",
        ] {
            let first =
                (1..=bytes.len()).find_map(|length| detect_client_kind(&bytes[..length], false));
            assert_eq!(first, Some(ClientKind::Browser), "{:?}", &bytes[..5]);
        }
    }

    /// W4 accepts: ssh, Redis, PostgreSQL, SMTP and gRPC without a wait, and a short greeting after a pause.
    #[test]
    fn other_programs_are_forwarded() {
        for bytes in [
            &b"SSH-2.0-OpenSSH_9.2 Debian\r\n"[..],
            b"*1\r\n$4\r\nPING\r\n",
            b"GET /key\r\n",
            b"\0\0\0\x08\x04\xd2\x16\x2f",
            b"EHLO a.example\r\n",
            b"PRI * HTTP/2.0\r\n",
        ] {
            assert_eq!(detect_client_kind(bytes, false), Some(ClientKind::Program), "{bytes:?}");
        }
        assert_eq!(
            [false, true].map(|is_all| detect_client_kind(b"hi", is_all)),
            [None, Some(ClientKind::Program)]
        );
    }
}
