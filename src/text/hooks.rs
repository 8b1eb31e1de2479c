//! What sentences need from features.

use crate::{
    api::{
        change::OperationsSummary,
        sentence::{ChangeDescription, ChangeReview, RichText},
    },
    page::name::Name,
};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait TextHooks {
    /// What the loss of each file means.
    const LOSSES: &[Consequences];

    /// Describes what features have added to a batch, such as albums.
    fn describe(page: &Name, operations: &OperationsSummary) -> ChangeDescription;

    /// The lines that the command line prints below the notes of a review.
    fn details(review: &ChangeReview) -> Vec<RichText>;
}

/// Names of declared files, each with the consequence of their loss.
pub(crate) type Consequences = &'static [(&'static [&'static str], &'static str)];
