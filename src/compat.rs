//! The released paths, and the released reports of strings, which are made from the data of [`crate::api`].

pub mod answers;
mod history;
pub mod lookup;
mod node;
pub(crate) mod paths;
pub mod peers;
mod petitions;
pub mod proposals;
pub mod review;
mod secondaries;
pub(crate) mod serve;
pub(crate) mod session;
pub mod status;
mod versions;
