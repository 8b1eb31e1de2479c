//! The findings of `dns`, `config` and `sandbox` that reports contain, as plain data with their sentences.
//!
//! It finds nothing itself, and uses no clock, files or sockets.

#![warn(clippy::unwrap_used, unreachable_pub)]

pub mod confinement;
pub mod limits;
pub mod local_entry;
pub mod rcode;
pub mod secondary;
pub mod settings;
pub mod transfer_refusal;
pub mod upstream;
