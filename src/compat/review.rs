//! The released requests for reviews, and their responses.

use crate::api::{
    request::Answer,
    review::{ReviewAnswer, ReviewRequest, VotedPage, released::ReleasedReviewRequest},
    sentence::ChangeReview,
};

pub(crate) fn request(released: ReleasedReviewRequest) -> ReviewRequest {
    use ReleasedReviewRequest::*;
    match released {
        Describe { page, ids, viewers, .. } => ReviewRequest::Describe { page, ids, viewers },
        Members { page, batch, from, count, .. } => {
            ReviewRequest::Members { page, batch, from, count }
        }
        Waiting { viewers } => ReviewRequest::Waiting { viewers },
        Voted { viewers, .. } => ReviewRequest::Voted { viewers },
        Timeline { page, below, count, is_recent, .. } => {
            ReviewRequest::Timeline { page, below, count, is_recent }
        }
        Requested { page, petition } => ReviewRequest::Requested { page, petition },
    }
}

/// Whether the response may have each change as data, in place of its sentences.
pub(crate) fn accepts_data(released: &ReleasedReviewRequest) -> bool {
    use ReleasedReviewRequest::*;
    match released {
        Describe { accepts_data, .. }
        | Members { accepts_data, .. }
        | Voted { accepts_data, .. }
        | Timeline { accepts_data, .. } => *accepts_data,
        Waiting { .. } | Requested { .. } => false,
    }
}

/// The response of version 0.3.
pub(crate) fn with_sentences(answer: Answer) -> Answer {
    let Answer::Changes(changes) = answer else { return answer };

    Answer::Review(match changes {
        ReviewAnswer::Reviews(changes) => ReviewAnswer::Reviews(ChangeReview::all(changes)),
        ReviewAnswer::Members { reviews, total } => {
            ReviewAnswer::Members { reviews: ChangeReview::all(reviews), total }
        }
        ReviewAnswer::Waiting(count) => ReviewAnswer::Waiting(count),
        ReviewAnswer::Voted(pages) => {
            ReviewAnswer::Voted(pages.into_iter().map(VotedPage::from).collect())
        }
        ReviewAnswer::Timeline(timeline) => ReviewAnswer::Timeline(timeline.described()),
        ReviewAnswer::Requested(edit) => ReviewAnswer::Requested(edit),
    })
}
