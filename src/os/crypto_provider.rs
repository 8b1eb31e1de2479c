//! The cryptography of every TLS and QUIC connection.

use rustls::crypto::{CryptoProvider, ring};

/// ring builds for each platform with only a C compiler, and DNSSEC needs it anyway. It has no post-quantum key exchange.
#[expect(deprecated, reason = "rustls deprecates it only for its lack of post-quantum algorithms")]
pub fn crypto_provider() -> CryptoProvider {
    ring::default_provider()
}
