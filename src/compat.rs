//! The released paths, and the released reports of strings, which are made from the data of [`crate::api`].

pub(crate) mod paths;
pub(crate) mod proposals;
