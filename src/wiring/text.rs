//! The sentences that features add to reviews and to reports of lost files.

use crate::{
    api::{
        change::OperationsSummary,
        sentence::{ChangeDescription, ChangeReview, RichText},
    },
    features::{agents, gateway, music, services, sites, updates},
    hooks::Features,
    page::name::Name,
    text::hooks::{FileLossConsequences, TextHooks},
};

impl TextHooks for Features {
    const FILE_LOSS_CONSEQUENCES: &[FileLossConsequences] = &[
        updates::text::FILE_LOSS_CONSEQUENCES,
        agents::text::FILE_LOSS_CONSEQUENCES,
        music::text::FILE_LOSS_CONSEQUENCES,
        services::text::FILE_LOSS_CONSEQUENCES,
        sites::text::FILE_LOSS_CONSEQUENCES,
        gateway::text::FILE_LOSS_CONSEQUENCES,
    ];

    fn describe_operations(page: &Name, operations: &OperationsSummary) -> ChangeDescription {
        music::text::describe_music_change(page, &operations.music)
    }

    fn review_detail_lines(review: &ChangeReview) -> Vec<RichText> {
        review.albums.iter().map(music::text::format_song_list).collect()
    }
}
