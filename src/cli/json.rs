//! The forms of `--json` that have sentences, or another shape than their report. They borrow the report, and nothing reads them.
//!
//! Scripts rely on the fields. JSON always has whole keys and ids, and names with their final dot.

pub(crate) mod history;
pub(crate) mod inbox;
pub(super) mod lookup;
pub(super) mod peers;
pub(crate) mod petitions;
pub mod proposals;
pub(super) mod status;
