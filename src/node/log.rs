//! The log of a page: appended to, replayed, and continued from a snapshot.

pub mod append;
pub(crate) mod checkpoint;
pub mod events;
mod export;
mod former_members;
pub mod former_names;
pub(crate) mod lookups;
mod past;
pub mod read_ahead;
pub mod repair;
pub mod replay;
pub mod rewrite;
pub mod roster_changes;
pub mod snapshot;
pub mod verify_parallel;
pub mod versions;
