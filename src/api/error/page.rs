//! Failures to find, follow or read a page.

use djdns_base::id::Id;
use djdns_page::name::Name;

use crate::{failure::Failure, problem::FetchProgress};

/// The code of a selector that means no page on this machine.
pub const NO_SUCH_PAGE: &str = "no-such-page";

/// Why a command cannot use a page.
#[derive(Clone, Debug)]
pub enum PageError {
    /// No page matches.
    Unknown { selector: String },
    /// No page matches, and the real page above the name links none.
    NotLinked { name: Name },
    /// The name means a missing page, and a stored page has the same name.
    OnlyNamesake { selector: String, page: Id },
    /// A trusted page has not been fetched yet.
    NotArrived { name: Name, page: Id },
    /// A linked page cannot be fetched now. `progress` is `None` without peers.
    LinkedMissing { name: Name, page: Id, progress: Option<FetchProgress> },
    /// The most trees are followed.
    TooManyTrees,
    /// The name of a page leads to another page, or to none.
    NoTree { name: Name },
    /// No tree is followed at this name.
    TreeNotFollowed { name: Name },
    /// A page to forget is trusted, but not stored.
    OnlyTrusted { selector: String, page: Id },
    /// A page to trust is missing, and no daemon runs to fetch it.
    MissingWithoutDaemon { page: Id },
    /// A page to trust is missing, and peer connections are off.
    MissingWithoutPeers { page: Id },
    /// A page to trust for `name` has the name `bound`.
    OtherName { page: Id, name: Name, bound: Name },
    /// The command needs the whole page.
    OnlyLightCopy { name: Name, selector: String },
    /// The page cannot become a light copy.
    StaysWhole { name: Name, reason: FullCopyReason },
    /// The most pages have follow settings.
    TooManyPolicies,
    /// The most pages have a setting for history.
    TooManyHistorySettings,
    /// The most pages are chosen to be light or whole.
    TooManyCopyChoices,
    /// The log cannot be replayed.
    LogDamaged { name: Name, cause: String },
    /// A bundle has another seal than the user chose at a fork.
    BundleRejected { name: Name, height: u64, seal: Id, chosen: Id },
    /// The history below a fork is not stored.
    NoHistoryToRollBack { name: Name, height: u64 },
}

impl From<PageError> for Failure {
    fn from(error: PageError) -> Failure {
        use PageError::*;
        match error {
            Unknown { .. }
            | NotLinked { .. }
            | OnlyNamesake { .. }
            | NotArrived { .. }
            | LinkedMissing { .. }
            | OnlyTrusted { .. }
            | MissingWithoutDaemon { .. }
            | MissingWithoutPeers { .. } => Failure::not_found(error),
            _ => Failure::refused(error),
        }
    }
}

/// Why a page cannot become a light copy.
#[derive(Clone, Copy, Debug)]
pub enum FullCopyReason {
    Demonstration,
    SealedHere,
    UsedHere,
    NotFetched,
    ForkedOrInRepair,
    NoPeerHasIt,
    NoProof,
}
