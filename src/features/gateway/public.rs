//! The fixed paths and headers of the public gateway, which serves a club's names below one domain of the internet (W6).

/// The cookie that carries a member's pass. No site or service gets it.
pub(crate) const PASS_COOKIE: &str = "__Secure-djdns-pass";

/// The path at the bare domain that returns the gateway's node key, so that a check recognises its own machine.
pub(crate) const NODE_KEY_PATH: &str = "/.well-known/djdns-gateway";

/// The path at which the reverse proxy asks whether it may get a certificate.
pub(crate) const CERTIFICATE_APPROVAL_PATH: &str = "/certificate";

/// The header of a response that the reverse proxy should compress.
pub(crate) const COMPRESS_HEADER: &str = "djdns-compress";
