//! The released response to a review request, which has sentences in place of data.

use crate::{
    api::{
        request::{Answer, Changes},
        review::{ReviewAnswer, VotedPage},
        sentence::Review,
    },
    limits::CONTROL_MESSAGE_BYTES_MAX,
};

/// Responds with data if the caller accepts it, and otherwise with sentences as version 0.3 did.
///
/// Sentences have a bounded size, so they also replace data that would not fit into a message.
pub fn answer(answer: Changes, accepts_data: bool) -> Answer {
    let fits = |bytes: Vec<u8>| bytes.len() < CONTROL_MESSAGE_BYTES_MAX / 2;
    if accepts_data && rmp_serde::to_vec_named(&answer).is_ok_and(fits) {
        return Answer::Changes(answer);
    }
    Answer::Review(match answer {
        ReviewAnswer::Reviews(changes) => ReviewAnswer::Reviews(Review::all(changes)),
        ReviewAnswer::Members { reviews, total } => {
            ReviewAnswer::Members { reviews: Review::all(reviews), total }
        }
        ReviewAnswer::Waiting(count) => ReviewAnswer::Waiting(count),
        ReviewAnswer::Voted(pages) => {
            ReviewAnswer::Voted(pages.into_iter().map(VotedPage::from).collect())
        }
        ReviewAnswer::Timeline(timeline) => ReviewAnswer::Timeline(timeline.described()),
        ReviewAnswer::Requested(edit) => ReviewAnswer::Requested(edit),
    })
}
