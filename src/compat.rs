//! The released paths, and the released reports of strings, which are made from the data of [`crate::api`].

pub(crate) mod lookup;
mod node;
pub(crate) mod paths;
pub(crate) mod peers;
pub(crate) mod proposals;
pub(crate) mod status;
