//! The forms of `--json` that have sentences, or another shape than their report. They borrow the report, and nothing reads them.
//!
//! Scripts rely on the fields. JSON always has whole keys and ids, and names with their final dot.

pub mod contract;
pub(crate) mod history;
pub(crate) mod inbox;
pub(crate) mod lookup;
pub(crate) mod peers;
pub(crate) mod petitions;
pub mod proposals;
pub(crate) mod records;
pub(crate) mod side_effects;
pub(crate) mod status;
