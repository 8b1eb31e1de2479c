//! The file of shared services in a data directory (W4).

pub(crate) mod migration;
