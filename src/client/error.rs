//! The errors of the client.

use std::{
    fmt::Display,
    io,
    path::{Path, PathBuf},
};

use super::keys::file::KeyFileRefusal;
use crate::{
    api::calls::UnexpectedAnswer,
    control::request::{Failure, FailureKind},
    store::StoreError,
    system::path_error,
};

/// The result of an action.
pub type Result<T, E = ClientError> = std::result::Result<T, E>;

/// Why an action failed.
///
/// A condition that a program can act on has a variant with its data. The `Display` text says what happened, why, and
/// what to do. [`ClientError::kind`] sorts all errors into a few classes.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// The action needs a running daemon.
    #[error("no daemon runs for {}. Start it with `djdns serve`", data_dir.display())]
    #[non_exhaustive]
    NoDaemon {
        /// The data directory in which the daemon was looked for.
        data_dir: PathBuf,
    },
    /// The daemon's response does not belong to the request.
    #[error("{}", UnexpectedAnswer)]
    UnexpectedResponse,
    /// The key is encrypted, and the [`Ui`](super::Ui) has no passphrase for it.
    #[error("the key `{key}` needs a passphrase")]
    #[non_exhaustive]
    PassphraseRequired {
        /// The name of the key.
        key: String,
    },
    /// A page cannot be founded with a name that another page has on this machine.
    #[error(
        "this machine already uses a page named {name}\n\
         Choose another name. To invite people to the existing page: `djdns page invite {name}`"
    )]
    #[non_exhaustive]
    NameInUse {
        /// The name, as it is typed in a command.
        name: String,
    },
    /// The name comes from another page, and the user has not agreed to replace that page.
    #[error("{message}")]
    #[non_exhaustive]
    WouldReplacePage {
        /// The page that the name comes from.
        current: crate::id::Id,
        /// The comparison of both pages, and what the user can do.
        message: String,
    },
    /// The page may exist only on this machine, and the user has not agreed to delete it.
    #[error("{message}")]
    #[non_exhaustive]
    OnlyCopy {
        /// The data that would be lost, and how to make a copy.
        message: String,
    },
    /// A file cannot be used.
    #[error("{} cannot be {action}: {cause}", path.display())]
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
    #[error(
        "{key} is not a participant of {page}, so it cannot vote or propose there\n\
         Choose another key with --as. `djdns page participants {command_page}` lists the participants"
    )]
    #[non_exhaustive]
    NotParticipant {
        /// The key's name, or its `did:key`.
        key: String,
        /// The page's name.
        page: String,
        /// The page as an argument of a shell command.
        command_page: String,
    },
    /// The signing key has requested to become a participant, and the request is not decided yet.
    #[error(
        "the participants of {page} have not decided yet on your request to join\n\
         `djdns request status {}` shows their decision", petition.short()
    )]
    #[non_exhaustive]
    AdmissionPending {
        /// The page's name.
        page: String,
        /// The request.
        petition: crate::id::Id,
    },
    /// A participant tried to send a petition. Participants propose instead.
    #[error(
        "{key} is a participant of {page}\n\
         Participants do not send requests. Propose the change instead: `djdns propose {command_page} …`"
    )]
    #[non_exhaustive]
    AlreadyParticipant {
        /// The key, as a `did:key`.
        key: String,
        /// The page's name.
        page: String,
        /// The page as an argument of a shell command.
        command_page: String,
    },
    /// Several of the user's keys are participants, so the signing key has to be named.
    #[error("several of your keys are participants of {page}: {}\nChoose one with --as", keys.join(", "))]
    #[non_exhaustive]
    AmbiguousSigner {
        /// The page, as it was given.
        page: String,
        /// The names of the keys.
        keys: Vec<String>,
    },
    /// Proposals that are not final yet occupy all of the proposer's slots.
    #[error("{message}")]
    #[non_exhaustive]
    NoFreeSlot {
        /// The number of slots that each participant has.
        slots: u32,
        /// The statements that occupy the slots, and how to get more slots.
        message: String,
    },
    /// The name already has the requested records.
    #[error("`{name}` already has exactly these records")]
    #[non_exhaustive]
    Unchanged {
        /// The name, relative to the page.
        name: String,
    },
    /// An argument is malformed, or contradicts another argument.
    #[error("{0}")]
    InvalidInput(String),
    /// The user has no identity key with this name, or no identity key at all.
    #[error("{}", no_key(name.as_deref(), *is_elsewhere))]
    #[non_exhaustive]
    NoKey {
        /// The requested name, if there was one.
        name: Option<String>,
        /// Whether the key probably exists elsewhere and should be imported: the data directory was restored from a
        /// backup, or the node hosts a participant whose key is missing.
        is_elsewhere: bool,
    },
    /// Changing the machine's nameserver or its trusted roots requires root.
    #[error("only root can change this machine's settings")]
    RootRequired,
    /// The node or the client refused the action for another reason. The node reports its reasons as text.
    #[error(transparent)]
    Failed(#[from] Failure),
    /// The caller's output or callback ended the action early.
    #[error("the output was closed")]
    Cancelled,
    /// The page would replace names of the public DNS or special names, and the user has not agreed to that.
    #[error("{message}")]
    #[non_exhaustive]
    WouldReplacePublicNames {
        /// The names, and what the user can do.
        message: String,
    },
    /// The passphrase does not decrypt the key.
    #[error("{}: {}", path.display(), KeyFileRefusal::WrongPassphrase)]
    #[non_exhaustive]
    WrongPassphrase {
        /// The key's file.
        path: PathBuf,
    },
}

/// The class of a [`ClientError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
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
        match self {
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

    /// An error of kind [`ErrorKind::Refused`] with this message, for implementations of [`Ui`](super::Ui).
    pub fn refused(message: impl Display) -> ClientError {
        Failure::refused(message).into()
    }

    pub(crate) fn not_found(message: impl Display) -> ClientError {
        Failure::not_found(message).into()
    }

    pub(crate) fn invalid(message: impl Display) -> ClientError {
        ClientError::InvalidInput(message.to_string())
    }

    pub(crate) fn file(action: &str, path: &Path, error: &io::Error) -> ClientError {
        let cause = path_error::cause(path, error).unwrap_or_else(|| error.to_string());
        let (action, path) = (action.to_owned(), path.to_owned());
        ClientError::File { action, path, io_kind: error.kind(), cause }
    }
}

impl From<UnexpectedAnswer> for ClientError {
    fn from(_: UnexpectedAnswer) -> ClientError {
        ClientError::UnexpectedResponse
    }
}

impl From<anyhow::Error> for ClientError {
    fn from(error: anyhow::Error) -> ClientError {
        ClientError::refused(about_data_dir(&error).unwrap_or_else(|| format!("{error:#}")))
    }
}

fn no_key(name: Option<&str>, is_elsewhere: bool) -> String {
    let problem = match name {
        Some(name) => format!("you have no key `{name}`. See `djdns key list`"),
        None => "you have no identity key".to_owned(),
    };
    let remedy = match is_elsewhere {
        true => {
            "Import your key from its exported copy: `djdns key import NAME FILE`\n\
             With a recovery code, run `djdns join INVITATION --recover`\n\
             A key from `djdns key new NAME` cannot vote until the participants add it"
        }
        false => {
            "Create a key with `djdns key new NAME`, or import a copy with `djdns key import NAME FILE`"
        }
    };
    let demo = match name {
        None if !is_elsewhere => "\nTo try the demonstration, add `--as demo:alice`",
        _ => "",
    };
    format!("{problem}\n{remedy}{demo}")
}

/// Explains an error about a path in the data directory, if its cause can be found. Added context is advice.
fn about_data_dir(error: &anyhow::Error) -> Option<String> {
    let (path, source, advice) = match error.downcast_ref::<StoreError>()? {
        StoreError::Io { path, source, .. } => {
            (path, source, "Correct that, or choose another --data-dir")
        }
        StoreError::NotAllowed { path, source } => {
            (path, source, "The directory has to belong to the user that runs djdns")
        }
        _ => return None,
    };
    let cause = path_error::cause(path, source)?;
    let advice = match error.chain().next().filter(|outer| !outer.is::<StoreError>()) {
        Some(client) => client.to_string(),
        None => advice.to_owned(),
    };
    Some(format!("the data directory cannot be used\n{cause}\n{advice}"))
}
