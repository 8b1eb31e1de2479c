//! The sentences of failures and notes, in one file for each area. [`crate::api::error`] has their data.
