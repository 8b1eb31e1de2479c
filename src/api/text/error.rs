//! The messages of failures and notes, in one file for each area. [`crate::error`] has their data.

pub mod action;
pub(crate) mod claim;
pub mod client;
pub mod daemon;
mod increment;
pub(crate) mod link;
pub mod note;
pub(crate) mod owner;
pub(crate) mod page;
pub mod peer;
mod plan;
pub(crate) mod proposal;
mod request;
mod restart;
pub(crate) mod seal;
mod submit;
mod successor;
