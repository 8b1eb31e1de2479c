//! The calls about the secrets that update claimed names (U2).

use super::api::{NewSecret, UpdateSecret};
use crate::{
    control::call::declare_calls,
    page::{name::Name, record::RecordType},
};

declare_calls! {
    /// Creates a secret for these types of a name. Without types, it is for all types.
    CreateSecret { name: Name, types: Vec<RecordType> } -> NewSecret;
    /// All secrets.
    ListSecrets -> Vec<UpdateSecret>;
    /// Deletes a secret, and replies with it.
    RevokeSecret { id: String } -> UpdateSecret;
}
