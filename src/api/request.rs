//! Re-exports.

pub use super::{
    draft::{Draft, PageSelector},
    failure::{Failure, FailureKind},
    page::WishChange,
};
