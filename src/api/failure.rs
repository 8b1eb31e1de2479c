//! The error that the control socket carries.

use serde::{Deserialize, Serialize};

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{message}")]
pub struct Failure {
    #[doc(hidden)]
    pub kind: FailureKind,
    /// The failure, its cause and its remedy.
    #[doc(hidden)]
    pub message: String,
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
    /// Creates a failure of kind [`FailureKind::Refused`].
    pub fn refused(message: impl std::fmt::Display) -> Failure {
        Failure { kind: FailureKind::Refused, message: message.to_string() }
    }

    /// Creates a failure of kind [`FailureKind::Unreachable`].
    pub fn unreachable(message: impl std::fmt::Display) -> Failure {
        Failure { kind: FailureKind::Unreachable, message: message.to_string() }
    }

    /// Creates a failure of kind [`FailureKind::NotFound`].
    #[doc(hidden)]
    pub fn not_found(message: impl std::fmt::Display) -> Failure {
        Failure { kind: FailureKind::NotFound, message: message.to_string() }
    }
}
