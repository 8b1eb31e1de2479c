//! The arguments that actions with a signature share.

use djdns_base::key::PublicKey;
use djdns_governance::{reason::Reason, words};

use super::{Client, ClientError, Result, signing};

/// The key that signs a vote, and the reason for the vote.
#[derive(Clone, Debug, Default)]
pub struct SignOptions {
    /// The signing key: its name, its `did:key`, or `demo:alice`. Default: the user's only key that is a participant.
    pub key: Option<String>,
    /// A reason of up to 700 bytes, which the other participants can read.
    pub reason: Option<String>,
}

impl SignOptions {
    /// Sets the signing key.
    #[must_use]
    pub fn key(self, key: impl Into<String>) -> SignOptions {
        SignOptions { key: Some(key.into()), ..self }
    }

    /// Sets the reason.
    #[must_use]
    pub fn reason(self, reason: impl Into<String>) -> SignOptions {
        SignOptions { reason: Some(reason.into()), ..self }
    }
}

/// The key that signs a proposal, and the proposer's own vote. By default the proposer approves.
#[derive(Clone, Debug, Default)]
pub struct ProposeOptions {
    /// The signing key: its name, its `did:key`, or `demo:alice`. Default: the user's only key that is a participant.
    pub key: Option<String>,
    /// A reason of up to 700 bytes for the proposer's vote, which the other participants can read.
    pub reason: Option<String>,
    /// Proposes without voting.
    pub no_vote: bool,
    /// Reports the first changed records of a batch through [`Ui::note`](super::Ui::note).
    pub list_changes: bool,
    /// For the removal of a member: leaves her the names, services and agents that she holds. By default, they end once the
    /// removal is final.
    pub keep_grants: bool,
}

impl ProposeOptions {
    /// Sets the signing key.
    #[must_use]
    pub fn key(self, key: impl Into<String>) -> ProposeOptions {
        ProposeOptions { key: Some(key.into()), ..self }
    }

    /// Sets the reason.
    #[must_use]
    pub fn reason(self, reason: impl Into<String>) -> ProposeOptions {
        ProposeOptions { reason: Some(reason.into()), ..self }
    }

    /// The reason of the proposer's approval; `None` if the proposer does not vote.
    pub(crate) fn approval_reason(&self) -> Option<Reason> {
        (!self.no_vote).then(|| Reason::new(self.reason.as_deref().unwrap_or_default()))
    }
}

/// Refuses a reason or a message that is too long to carry its marks. Call it before anything is signed.
pub(crate) fn check_words(typed: &str) -> Result<()> {
    words::check_length(typed).map_err(ClientError::refused)
}

/// Identifies a participant or a node. Convert a [`PublicKey`] or a string with `into`.
///
/// A string is a `did:key`, the first letters of a known key, the name of a local key or of a confirmed person, or
/// `demo:alice`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct KeyRef(pub(crate) String);

impl KeyRef {
    /// Looks the key up.
    #[doc(hidden)]
    pub fn resolve(&self, client: &mut Client) -> Result<PublicKey> {
        signing::resolve_key_with_demo_note(client, &self.0)
    }
}

impl From<PublicKey> for KeyRef {
    fn from(key: PublicKey) -> KeyRef {
        KeyRef(key.to_string())
    }
}

impl From<String> for KeyRef {
    fn from(text: String) -> KeyRef {
        KeyRef(text)
    }
}

impl From<&str> for KeyRef {
    fn from(text: &str) -> KeyRef {
        KeyRef(text.to_owned())
    }
}
