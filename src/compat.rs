//! The released paths, and the released reports of strings, which are made from the data of [`crate::api`].

mod node;
pub(crate) mod paths;
pub mod review;
mod serve;
pub mod status;
