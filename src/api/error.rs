//! Failures and notes as plain data, in one file for each area. [`crate::text::error`] has their messages.

pub mod action;
pub mod claim;
pub mod client;
pub mod daemon;
pub mod files;
pub mod increment;
pub mod link;
pub mod note;
pub mod owner;
pub mod page;
pub mod peer;
pub mod plan;
pub mod proposal;
pub mod request;
pub mod restart;
pub mod seal;
pub mod submit;
pub mod successor;
