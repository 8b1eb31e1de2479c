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
    const FILE_LOSS_CONSEQUENCES: &[FileLossConsequences];

    /// Describes what features have added to a batch, such as albums.
    fn describe_operations(page: &Name, operations: &OperationsSummary) -> ChangeDescription;

    /// The lines that the command line prints below the notes of a review.
    fn review_detail_lines(review: &ChangeReview) -> Vec<RichText>;
}

/// Names of declared files, each with the consequence of their loss.
pub(crate) type FileLossConsequences = &'static [(&'static [&'static str], &'static str)];
