//! TLS for the clients and servers of tests, on every system.

/// The cryptography that djdns is built with.
pub fn crypto_provider() -> std::sync::Arc<rustls::crypto::CryptoProvider> {
    djdns_os::crypto_provider::crypto_provider().into()
}
