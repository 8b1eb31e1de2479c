//! Failures and notes as plain data, in one file for each area. [`crate::text::error`] has their sentences.

pub(crate) mod action;
pub(crate) mod claim;
pub(crate) mod client;
pub(crate) mod daemon;
pub(crate) mod increment;
pub(crate) mod link;
pub(crate) mod note;
pub(crate) mod owner;
pub(crate) mod page;
pub(crate) mod peer;
pub(crate) mod plan;
pub(crate) mod proposal;
pub(crate) mod request;
pub(crate) mod restart;
pub(crate) mod seal;
pub(crate) mod submit;
pub(crate) mod successor;
