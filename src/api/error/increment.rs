//! Failures to write or read an incremental bundle (S10).

use djdns_base::id::Id;
use djdns_governance::increment::IncrementRefusal;
use djdns_page::{bundle::BundleRefusal, name::Name};

use crate::failure::Failure;

/// Why an incremental bundle was not written, or not taken.
#[derive(Clone, Debug)]
pub enum IncrementError {
    /// The file is cut off or damaged.
    Damaged(BundleRefusal),
    /// The file is intact, but no honest node has written it.
    Forged {
        cause: String,
    },
    /// The file has another page than the user expects. Whole bundles are refused in the same way.
    OtherPage {
        expected: Id,
        found: Id,
    },
    /// The page is not stored here.
    NoPage {
        page: Id,
    },
    Demonstration,
    /// The file begins above the page's height.
    TooHigh {
        name: Name,
        since: u64,
        height: u64,
    },
    /// The file continues another seal than this machine has.
    OtherHistory {
        name: Name,
    },
    /// The height to export from is above the page's height.
    NoSuchHeight {
        name: Name,
        height: u64,
    },
    /// The log begins with a snapshot above the height to export from.
    HistoryMissing {
        name: Name,
        lowest: u64,
    },
    TooLarge {
        name: Name,
    },
    /// A vote or a seal of this node could not be written.
    NotStored {
        is_disk_full: bool,
    },
}

impl From<IncrementRefusal> for IncrementError {
    fn from(refusal: IncrementRefusal) -> IncrementError {
        match refusal {
            IncrementRefusal::Damaged(damage) => IncrementError::Damaged(damage),
            other => IncrementError::Forged { cause: other.to_string() },
        }
    }
}

impl From<IncrementError> for Failure {
    fn from(error: IncrementError) -> Failure {
        Failure::refused(error)
    }
}
