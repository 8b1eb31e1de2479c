//! The error of the client library.

use std::{io, path::PathBuf};

use djdns_base::{
    id::Id,
    util::message::{Message, ToMessage},
};

use super::successor::SuccessorError;
use crate::failure::{Failure, FailureKind};

/// Why an action failed.
///
/// A condition that a program can act on has a variant with its data. The `Display` text says what happened, why, and
/// what to do. [`ClientError::kind`] sorts all errors into a few classes.
#[derive(Debug)]
#[non_exhaustive]
pub enum ClientError {
    /// The action needs a running daemon.
    NoDaemon {
        /// The data directory in which the daemon was looked for.
        data_dir: PathBuf,
    },
    /// The daemon's response does not belong to the request.
    UnexpectedResponse,
    /// The key is encrypted, and the `Ui` has no passphrase for it.
    PassphraseRequired {
        /// The name of the key.
        key: String,
    },
    /// A page cannot be founded with a name that another page has on this machine.
    NameInUse {
        /// The name, as it is typed in a command.
        name: String,
    },
    /// The name comes from another page, and the user has not agreed to replace that page.
    WouldReplacePage {
        /// The page that the name comes from.
        current: Id,
        /// The comparison of both pages, and what the user can do.
        message: String,
    },
    /// The page may exist only on this machine, and the user has not agreed to delete it.
    OnlyCopy {
        /// The data that would be lost, and how to make a copy.
        message: String,
    },
    /// A file cannot be used.
    #[non_exhaustive]
    File {
        /// The attempted action: "read", "written", "made" or "removed".
        action: String,
        /// The file or directory.
        path: PathBuf,
        /// The class of the operating system's error.
        io_kind: io::ErrorKind,
        /// The cause, which may be a parent directory.
        cause: String,
    },
    /// The signing key is not a participant of the page.
    NotParticipant {
        /// The key's name, or its `did:key`.
        key: String,
        /// The page's name.
        page: String,
        /// The page as an argument of a shell command.
        command_page: String,
    },
    /// The signing key has requested to become a participant, and the request is not decided yet.
    AdmissionPending {
        /// The page's name.
        page: String,
        /// The request.
        petition: Id,
    },
    /// A participant tried to send a petition. Participants propose instead.
    AlreadyParticipant {
        /// The key, as a `did:key`.
        key: String,
        /// The page's name.
        page: String,
        /// The page as an argument of a shell command.
        command_page: String,
    },
    /// Several of the user's keys are participants, so the signing key has to be named.
    AmbiguousSigner {
        /// The page, as it was given.
        page: String,
        /// The names of the keys.
        keys: Vec<String>,
    },
    /// Proposals that are not final yet occupy all of the proposer's slots.
    NoFreeSlot {
        /// The number of slots that each participant has.
        slots: u32,
        /// The statements that occupy the slots, and how to get more slots.
        message: String,
    },
    /// The name already has the requested records.
    Unchanged {
        /// The name, relative to the page.
        name: String,
    },
    /// An argument is malformed, or contradicts another argument.
    InvalidInput(String),
    /// The user has no identity key with this name, or no identity key at all.
    NoKey {
        /// The requested name, if there was one.
        name: Option<String>,
        /// Whether the key probably exists elsewhere and should be imported: the data directory was restored from a
        /// backup, or the node hosts a participant whose key is missing.
        is_elsewhere: bool,
    },
    /// Changing the machine's nameserver or its trusted roots requires root.
    RootRequired,
    /// The node or the client refused the action for another reason. The node reports its reasons as text.
    Failed(Failure),
    /// The caller's output or callback ended the action early.
    Cancelled,
    /// The page would replace names of the public DNS or special names, and the user has not agreed to that.
    WouldReplacePublicNames {
        /// The names, and what the user can do.
        message: String,
    },
    /// The passphrase does not decrypt the key.
    WrongPassphrase {
        /// The key's file.
        path: PathBuf,
    },
    /// The daemon runs an older version of djdns than this library, and has to be restarted. Nothing was changed.
    OlderDaemon,
    /// The action can lose or expose something, and the user has not agreed to that. Nothing was changed.
    NoConsent {
        /// What is at stake, and how to agree.
        message: String,
    },
    /// One of the variants that have only a text, with the message that the text is made from. The library returns the variant.
    #[doc(hidden)]
    Explained { variant: Box<ClientError>, message: Message },
}

/// The class of a [`ClientError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The action was refused or failed.
    Refused,
    /// The arguments are wrong.
    InvalidInput,
    /// A page, name, key or proposal does not exist.
    NotFound,
    /// The daemon or a peer cannot be reached.
    Unreachable,
    /// The caller ended the action.
    Cancelled,
}

impl ClientError {
    /// The class of the error.
    pub fn kind(&self) -> ErrorKind {
        match self.variant() {
            ClientError::NoDaemon { .. } => ErrorKind::Unreachable,
            ClientError::InvalidInput(_) => ErrorKind::InvalidInput,
            ClientError::Cancelled => ErrorKind::Cancelled,
            ClientError::NoKey { .. } => ErrorKind::NotFound,
            ClientError::Failed(failure) => match failure.kind {
                FailureKind::Refused | FailureKind::Overtaken => ErrorKind::Refused,
                FailureKind::NotFound => ErrorKind::NotFound,
                FailureKind::Unreachable => ErrorKind::Unreachable,
            },
            _ => ErrorKind::Refused,
        }
    }

    /// An error of kind [`ErrorKind::Refused`] for implementations of `Ui`. `message` is anything that implements `Display`.
    pub fn refused(message: impl ToMessage) -> ClientError {
        Failure::refused(message).into()
    }

    /// Whether the node has responded, and refused the request.
    #[doc(hidden)]
    pub fn is_refusal(&self) -> bool {
        matches!(self, ClientError::Failed(failure) if failure.kind != FailureKind::Unreachable)
    }

    #[doc(hidden)]
    pub fn not_found(message: impl ToMessage) -> ClientError {
        Failure::not_found(message).into()
    }

    #[doc(hidden)]
    pub fn invalid(message: impl ToMessage) -> ClientError {
        ClientError::explained(message.to_message(), ClientError::InvalidInput)
    }

    /// Makes a variant from the text of a message, and keeps the message for the faces.
    #[doc(hidden)]
    pub fn explained(message: Message, variant: impl FnOnce(String) -> ClientError) -> ClientError {
        ClientError::Explained { variant: Box::new(variant(message.to_text())), message }
    }

    /// The documented variant. Match this, and not the error itself, to find a variant that has only a text.
    #[doc(hidden)]
    pub fn variant(&self) -> &ClientError {
        match self {
            ClientError::Explained { variant, .. } => variant,
            other => other,
        }
    }

    /// The error as the library returns it.
    #[doc(hidden)]
    pub fn into_variant(self) -> ClientError {
        match self {
            ClientError::Explained { variant, .. } => *variant,
            other => other,
        }
    }

    /// Turns a missing consent into the variant by which programs know this risk.
    #[doc(hidden)]
    pub fn map_no_consent(self, variant: impl FnOnce(String) -> ClientError) -> ClientError {
        if matches!(self.variant(), ClientError::NoConsent { .. }) {
            ClientError::explained(self.message(), variant)
        } else {
            self
        }
    }
}

impl std::error::Error for ClientError {}

impl From<Box<SuccessorError>> for ClientError {
    fn from(error: Box<SuccessorError>) -> ClientError {
        ClientError::from(*error)
    }
}

impl From<SuccessorError> for ClientError {
    fn from(error: SuccessorError) -> ClientError {
        ClientError::refused(error)
    }
}

impl From<Failure> for ClientError {
    fn from(failure: Failure) -> ClientError {
        ClientError::Failed(failure)
    }
}
