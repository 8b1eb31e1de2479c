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
        updates::text::FILE_LOSSES,
        agents::text::FILE_LOSSES,
        music::text::FILE_LOSSES,
        services::text::FILE_LOSSES,
        sites::text::FILE_LOSSES,
        gateway::text::FILE_LOSSES,
    ];

    fn describe_operations(page: &Name, operations: &OperationsSummary) -> ChangeDescription {
        music::text::describe(page, &operations.music)
    }

    fn review_detail_lines(review: &ChangeReview) -> Vec<RichText> {
        review.albums.iter().map(music::text::songs).collect()
    }
}
