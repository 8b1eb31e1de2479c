//! Failures and notes as plain data, in one file for each area. [`crate::text::error`] has their sentences.

pub mod claim;
pub mod daemon;
pub mod page;
pub mod peer;
pub mod proposal;
pub mod seal;
pub mod action;
pub mod client;
pub mod note;
