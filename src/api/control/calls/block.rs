//! The calls about blocking. All of them need a daemon.

use std::time::Duration;

use djdns_base::time::Timestamp;

use crate::{
    block::{BlockList, Blocking},
    control::call::declare_calls,
};

declare_calls! {
    /// What the daemon blocks.
    ReadBlocking -> Blocking;
    /// Fetches and stores a list that the settings are about to name. Only the daemon's user and root may ask for that.
    PrepareBlockList { source: String } -> BlockList;
    /// Updates all lists, and replies when the new versions are in use.
    UpdateBlockLists -> Vec<BlockList>;
    /// Suspends all blocks for this long from now. Replies with the end.
    PauseBlocking { duration: Duration } -> Timestamp;
    /// Ends a pause. Replies whether there was one.
    ResumeBlocking -> bool;
}
