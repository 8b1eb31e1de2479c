//! Released reports of strings, made from the data of [`crate::api`].

pub mod review;
pub mod status;
