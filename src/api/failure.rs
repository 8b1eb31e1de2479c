//! The error that the control socket carries.

use djdns_base::util::message::{Message, ToMessage, display_message};
use djdns_history::ReadError;
use serde::{Deserialize, Serialize};

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "WireFailure", into = "WireFailure")]
pub struct Failure {
    #[doc(hidden)]
    pub kind: FailureKind,
    #[doc(hidden)]
    pub message: Message,
}

display_message!(Failure);

impl std::error::Error for Failure {}

/// A [`Failure`] on the control socket. Every version reads the text, so a program can say why another version refuses it.
#[derive(Serialize, Deserialize)]
struct WireFailure {
    kind: FailureKind,
    message: String,
    #[serde(default)]
    parts: Option<Message>,
}

impl From<Failure> for WireFailure {
    fn from(Failure { kind, message }: Failure) -> WireFailure {
        WireFailure { kind, message: message.to_text(), parts: Some(message) }
    }
}

impl From<WireFailure> for Failure {
    fn from(WireFailure { kind, message, parts }: WireFailure) -> Failure {
        Failure { kind, message: parts.unwrap_or_else(|| message.into()) }
    }
}

impl From<ReadError> for Failure {
    fn from(error: ReadError) -> Failure {
        Failure::refused(error.message())
    }
}

/// Kinds of failure, which set the exit code of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FailureKind {
    /// Refused or failed: 1.
    Refused,
    /// Not found, or NXDOMAIN: 3.
    NotFound,
    /// Not reachable: 4.
    Unreachable,
    /// Another change was accepted first. The request works again with a new draft.
    Overtaken,
}

impl Failure {
    /// Creates a failure of kind [`FailureKind::Refused`]. `message` is anything that implements `Display`.
    pub fn refused(message: impl ToMessage) -> Failure {
        Failure { kind: FailureKind::Refused, message: message.to_message() }
    }

    /// Creates a failure of kind [`FailureKind::Unreachable`]. `message` is anything that implements `Display`.
    pub fn unreachable(message: impl ToMessage) -> Failure {
        Failure { kind: FailureKind::Unreachable, message: message.to_message() }
    }

    /// Creates a failure of kind [`FailureKind::NotFound`].
    #[doc(hidden)]
    pub fn not_found(message: impl ToMessage) -> Failure {
        Failure { kind: FailureKind::NotFound, message: message.to_message() }
    }

    /// The whole message, for a face or for another message.
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        self.message.clone()
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::util::message::{message, step};

    use super::*;
    use crate::control::{read_message, write_message};

    /// A failure as djdns 0.10 writes and reads it.
    #[derive(Serialize, Deserialize)]
    struct TextFailure {
        kind: FailureKind,
        message: String,
    }

    fn send<T: serde::de::DeserializeOwned>(value: &impl Serialize) -> T {
        let mut bytes = Vec::new();
        write_message(&mut bytes, value).unwrap();
        read_message(&mut bytes.as_slice()).unwrap().unwrap()
    }

    #[test]
    fn steps_cross_the_socket_and_older_versions_get_the_text() {
        let said = message!("no page"; "It is gone").step(step!("See "["djdns status"]));
        let failure = Failure::not_found(said.with_code("no-such-page"));
        assert_eq!(send::<Failure>(&failure), failure);

        let old: TextFailure = send(&failure);
        assert_eq!(old.message, "no page\nIt is gone\nSee `djdns status`");
        assert_eq!(send::<Failure>(&old).to_string(), old.message);
    }
}
