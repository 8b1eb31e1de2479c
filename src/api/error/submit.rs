//! Why the node does not admit the statements of its user.

use djdns_base::key::PublicKey;
use djdns_governance::{Fault, Refusal};
use serde::{Deserialize, Serialize};

/// A refusal that may name a person. It reaches the client as data, because only the client knows the user's names for keys.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum SubmitError {
    /// Never `Refusal::Entry`, which names no person and cannot be serialized.
    Refused(Refusal),
    /// The operation can never take effect.
    Faulty(Fault),
    /// The participant has this power already.
    SamePower(PublicKey, u32),
}
