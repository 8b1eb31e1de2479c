//! Reasons why a page is not synced. `text::error::sync` has their sentences, which [`super::Event`] carries.

use crate::{governance::light_seal::LightProofError, id::Id, page::name::Name};

/// Why a page is not synced.
pub(crate) enum SyncError<'a> {
    /// The state has more bytes than the user allows.
    OverLimit { max: u64 },
    /// The state has more bytes than a page that only a query asks for may have.
    OverLimitOnDemand { name: &'a Name, page: Id, max: u64 },
    /// A peer's seals do not continue this node's seals.
    OtherHistory { cause: &'a str },
    /// The user has decided against a peer's seal at this height.
    DecidedAgainst { height: u64 },
    /// A light copy cannot follow the newest seal.
    LightCopyStuck(LightProofError),
    /// The newest seal of a light copy is not due yet.
    SealAhead,
    /// A stored page has outgrown the user's limit.
    Outgrown { bytes: u64, max: u64 },
    /// No peer has the page.
    NoSource,
    /// Peers have the page, but do not send it.
    Withheld,
    /// The parts of a snapshot form no tree.
    MalformedSnapshot,
    /// Too many other pages are being looked up.
    TooManyLookups,
    /// The page has another name than its link.
    OtherName { name: &'a Name, linked_as: &'a Name },
    /// A demonstration page is never fetched.
    Demonstration,
}
