//! The sentences of failures and notes, in one file for each area. [`crate::api::error`] has their data.

pub mod claim;
pub mod daemon;
pub mod files;
pub mod governance;
pub mod listen;
pub mod page;
pub mod peer;
pub mod proposal;
pub mod seal;
pub mod sync;
pub mod transfer;
pub mod action;
pub mod client;
pub mod note;
