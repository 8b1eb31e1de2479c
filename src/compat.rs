//! The released paths, and the released reports of strings, which are made from the data of [`crate::api`].

pub(crate) mod answers;
mod history;
pub(crate) mod lookup;
mod node;
pub(crate) mod paths;
pub(crate) mod peers;
mod petitions;
pub(crate) mod proposals;
pub(crate) mod review;
pub(crate) mod serve;
pub(crate) mod session;
pub(crate) mod status;
mod versions;
