//! Failures and notes of music, as plain data.

use djdns_api::failure::Failure;
use djdns_base::id::Id;

/// Failures whose remedy is a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum MusicError {
    TooManyKeptPages,
    NoDaemon,
    NotListed {
        content: Id,
    },
    /// No title is equal or similar.
    UnknownTitle {
        name: String,
    },
}

impl From<MusicError> for Failure {
    fn from(error: MusicError) -> Failure {
        match error {
            MusicError::TooManyKeptPages => Failure::refused(error),
            MusicError::NoDaemon => Failure::unreachable(error),
            MusicError::NotListed { .. } | MusicError::UnknownTitle { .. } => {
                Failure::not_found(error)
            }
        }
    }
}

/// Notes on added or removed music that name a command. The lists are shortened for one line.
pub(crate) enum MusicNote {
    ListedApart { titles: String },
    StillKeeps { page: String },
    LastCopiesStay { count: usize },
    PartlyProposed { page: String, proposals: String },
    BuildsOnProposals { page: String, proposals: String },
}
