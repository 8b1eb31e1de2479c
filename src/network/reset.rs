//! Keys for stateless resets that stay the same over a restart (RFC 9000 section 10.3).
//!
//! A node that was killed closes no connection. With these keys its next run answers packets of
//! the old connections with a reset, and peers reconnect without waiting for the idle timeout.

use std::{net::SocketAddr, sync::Arc};

use djdns_base::key::SecretKey;
use hmac::{Hmac, KeyInit, Mac};
use quinn::{
    EndpointConfig,
    crypto::{CryptoError, HmacKey},
};
use quinn_proto::HashedConnectionIdGenerator;
use sha2::Sha256;
use zeroize::Zeroizing;

struct ResetKey(Hmac<Sha256>);

impl ResetKey {
    fn new(secret: &[u8]) -> ResetKey {
        ResetKey(Hmac::new_from_slice(secret).expect("HMAC takes keys of any length"))
    }

    fn mac(&self, data: &[u8]) -> [u8; 32] {
        self.0.clone().chain_update(data).finalize().into_bytes().into()
    }
}

impl HmacKey for ResetKey {
    fn sign(&self, data: &[u8], signature: &mut [u8]) {
        signature.copy_from_slice(&self.mac(data));
    }

    fn signature_len(&self) -> usize {
        32
    }

    fn verify(&self, data: &[u8], signature: &[u8]) -> Result<(), CryptoError> {
        self.0.clone().chain_update(data).verify_slice(signature).map_err(|_| CryptoError)
    }
}

/// The configuration of this node's endpoint at an address.
///
/// Each address has keys of its own. Otherwise one socket would hand out the tokens that end the
/// connections of another socket (RFC 9000 section 21.11).
pub(super) fn endpoint_config(key: &SecretKey, address: SocketAddr) -> EndpointConfig {
    let root = ResetKey::new(&*Zeroizing::new(key.seed()));
    let derive = |purpose: &str| root.mac(format!("djdns/1/{purpose}/{address}").as_bytes());
    let mut config = EndpointConfig::new(Arc::new(ResetKey::new(&derive("reset"))));
    // quinn resets only connections whose ids it recognises as its own.
    let id_key =
        u64::from_le_bytes(derive("connection-id").first_chunk().copied().unwrap_or_default());
    config.cid_generator(move || Box::new(HashedConnectionIdGenerator::from_key(id_key)));
    config
}
