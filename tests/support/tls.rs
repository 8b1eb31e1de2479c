//! TLS for the clients and servers of tests, on every system.

/// The cryptography that djdns is built with.
#[expect(deprecated, reason = "rustls deprecates it only for its lack of post-quantum algorithms")]
pub fn crypto_provider() -> std::sync::Arc<rustls::crypto::CryptoProvider> {
    rustls::crypto::ring::default_provider().into()
}
