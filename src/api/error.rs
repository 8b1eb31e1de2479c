//! Failures and notes as plain data, in one file for each area. [`crate::text::error`] has their sentences.
