//! The sentences of failures and notes, in one file for each area. [`crate::api::error`] has their data.

pub(crate) mod action;
pub(crate) mod claim;
pub(crate) mod client;
pub(crate) mod daemon;
mod increment;
pub(crate) mod link;
pub(crate) mod note;
pub(crate) mod owner;
pub(crate) mod page;
pub(crate) mod peer;
mod plan;
pub(crate) mod proposal;
mod request;
mod restart;
pub(crate) mod seal;
mod submit;
mod successor;
