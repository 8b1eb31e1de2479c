//! The log of a page: appended to, replayed, and continued from a snapshot.

pub(crate) mod append;
pub(crate) mod checkpoint;
mod former_members;
pub(crate) mod lookups;
mod past;
pub(crate) mod read_ahead;
pub(crate) mod repair;
pub(crate) mod replay;
pub(crate) mod rewrite;
pub(crate) mod roster_changes;
pub(crate) mod snapshot;
pub(crate) mod verify_parallel;
pub(crate) mod versions;
