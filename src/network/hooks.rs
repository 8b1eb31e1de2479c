//! What the network needs from features.

use djdns_base::{key::SecretKey, util::extensions::Extensions};

use super::{FeatureProtocol, NetworkState, tls::CryptoError};

/// A feature whose connections share the sockets of peers.
pub trait NetworkFeature: Sync {
    /// Adds the feature's state to the network of the node with this key.
    fn create_state(&self, key: &SecretKey, state: &Extensions) -> Result<(), CryptoError>;

    /// The protocol of a handshake, if it is this feature's.
    fn protocol_for(
        &self,
        network: &NetworkState,
        incoming: &quinn::Incoming,
        is_relayed: bool,
    ) -> Option<FeatureProtocol>;
}
