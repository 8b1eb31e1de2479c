//! Ids, keys, times, the plain terms of connections between nodes, and the small helpers that several crates share.
//!
//! It knows nothing of pages, and uses no clock, randomness, files or sockets.

#![warn(clippy::unwrap_used, unreachable_pub)]

pub mod features;
pub mod id;
pub mod key;
pub mod limits;
#[cfg(test)]
#[path = "../../tests/support/pasted_forms.rs"]
mod pasted_forms;
pub mod time;
pub mod util;
pub mod wire;

/// Whether the compiler optimises this build. The dev profile has no debug assertions, so they do not show that.
pub const IS_OPTIMISED: bool = !cfg!(unoptimised);
