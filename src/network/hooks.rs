//! What the network needs from features.

use super::{FeatureProtocol, tls::CryptoError};

use crate::{hooks::Extensions, key::SecretKey};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait NetworkHooks {
    /// Creates the state that features keep in the network of the node with this key.
    fn create_network_state(key: &SecretKey) -> Result<Extensions, CryptoError>;

    /// The protocol of a handshake, if it is a feature's.
    fn protocol_for(
        network: &super::NetworkState,
        incoming: &quinn::Incoming,
        is_relayed: bool,
    ) -> Option<FeatureProtocol>;
}
