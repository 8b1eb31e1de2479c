//! Identity keys, which belong to a person and never enter the data directory (P4).

pub(super) mod actions;
pub mod code;
pub mod copies;
pub mod file;
pub(crate) mod known;
mod name;
pub(crate) mod people;
pub(crate) mod recovery;
pub(crate) mod replacement;
pub mod retired;
pub mod ring;
pub(crate) mod spelling;
pub(crate) mod standing;
