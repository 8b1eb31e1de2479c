//! The calls about the secrets that update claimed names (U2).

use djdns_api::control::call::declare_calls;
use djdns_page::{name::Name, record::RecordType};

use super::api::{NewSecret, UpdateSecret};

declare_calls! {
    /// Creates a secret for these types of a name. Without types, it is for all types.
    CreateSecret { name: Name, types: Vec<RecordType> } -> NewSecret;
    /// All secrets.
    ListSecrets -> Vec<UpdateSecret>;
    /// Deletes a secret, and replies with it.
    RevokeSecret { id: String } -> UpdateSecret;
}
