//! The files of agents.

pub(crate) mod migration;
