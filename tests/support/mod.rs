//! Shared by several test programs: daemons, networks, messages, and programs of other projects.

#![allow(dead_code, reason = "several tests share it, and each uses a part")]

pub mod browser;
pub mod clock;
pub mod daemon;
pub mod grown;
pub mod homes;
pub mod lan;
pub mod message;
pub mod miniupnpd;
pub mod people;
pub mod public_dht;
pub mod random;
pub mod relay;
pub mod tools;

/// The cryptography that djdns is built with.
#[expect(deprecated, reason = "rustls deprecates it only for its lack of post-quantum algorithms")]
pub fn crypto_provider() -> std::sync::Arc<rustls::crypto::CryptoProvider> {
    rustls::crypto::ring::default_provider().into()
}
