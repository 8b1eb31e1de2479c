//! The request for reviews that versions 0.3 and 0.4 send.

use serde::{Deserialize, Serialize};

use crate::{id::Id, key::RawKey};

/// A [`ReviewRequest`](super::ReviewRequest). Without `accepts_data`, its response has sentences.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ReleasedReviewRequest {
    Describe {
        page: String,
        ids: Vec<Id>,
        viewers: Vec<RawKey>,
        #[serde(default)]
        accepts_data: bool,
    },
    Members {
        page: String,
        batch: Id,
        from: usize,
        count: usize,
        #[serde(default)]
        accepts_data: bool,
    },
    Waiting {
        viewers: Vec<RawKey>,
    },
    Voted {
        viewers: Vec<RawKey>,
        #[serde(default)]
        accepts_data: bool,
    },
    Timeline {
        page: String,
        below: Option<u64>,
        count: usize,
        is_recent: bool,
        #[serde(default)]
        accepts_data: bool,
    },
    Requested {
        page: Id,
        petition: Id,
    },
}
