//! Failures and notes as plain data, in one file for each area. [`crate::text::error`] has their sentences.

pub mod action;
pub mod claim;
pub mod client;
pub mod daemon;
pub(crate) mod increment;
pub mod link;
pub mod note;
pub mod owner;
pub mod page;
pub mod peer;
pub(crate) mod plan;
pub mod proposal;
pub(crate) mod request;
pub mod restart;
pub mod seal;
pub mod submit;
pub(crate) mod successor;
