//! The sentences that features add to reviews.

use djdns_page::name::Name;

use crate::{
    api::{
        change::OperationsSummary,
        sentence::{ChangeDescription, ChangeReview, RichText},
    },
    features::music,
    hooks::Features,
    text::hooks::TextHooks,
};

impl TextHooks for Features {
    fn describe_operations(page: &Name, operations: &OperationsSummary) -> ChangeDescription {
        music::text::describe_music_change(page, &operations.music)
    }

    fn review_detail_lines(review: &ChangeReview) -> Vec<RichText> {
        review.albums.iter().map(music::text::format_song_list).collect()
    }
}
