//! Reasons why a page is not synced that a user can remove. `text::error::sync` has their sentences.

use crate::{governance::light_seal::LightRefusal, id::Id, page::name::Name};

/// Why a page is not synced.
pub(crate) enum SyncError<'a> {
    /// The state has more bytes than the user allows.
    OverLimit { max: u64 },
    /// The state has more bytes than a page that only a query asks for may have.
    OverLimitOnDemand { name: &'a Name, page: Id, max: u64 },
    /// A peer's seals do not continue this node's seals.
    OtherHistory { cause: &'a str },
    /// A light copy cannot follow the newest seal.
    LightCopyStuck(LightRefusal),
}
