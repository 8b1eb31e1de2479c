//! What sentences need from features.

use djdns_page::name::Name;

use crate::api::{
    change::OperationsSummary,
    sentence::{ChangeDescription, ChangeReview, RichText},
};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait TextHooks {
    /// Describes what features have added to a batch, such as albums.
    fn describe_operations(page: &Name, operations: &OperationsSummary) -> ChangeDescription;

    /// The lines that the command line prints below the notes of a review.
    fn review_detail_lines(review: &ChangeReview) -> Vec<RichText>;
}
