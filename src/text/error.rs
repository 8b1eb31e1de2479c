//! The sentences of failures and notes, in one file for each area. [`crate::api::error`] has their data.

pub mod action;
pub mod claim;
pub mod client;
pub mod daemon;
pub mod files;
pub mod governance;
mod increment;
pub mod link;
pub mod note;
pub mod owner;
pub mod page;
pub mod peer;
mod plan;
pub mod proposal;
mod request;
mod restart;
pub mod seal;
mod successor;
pub mod sync;
pub mod transfer;
