//! The results of removing or limiting the music on this machine, so that no last copy is lost unnoticed.

use djdns_base::id::Id;
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

/// What a request does if it meets a file that no peer is known to keep.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum LastCopyPolicy {
    /// It changes nothing, so that the user can be asked.
    Stop,
    /// It leaves these files, and does the rest.
    Leave,
    Delete,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ForgetResult {
    /// The contents that no peer is known to keep.
    pub last: Vec<Id>,
    /// A page of these contents whose other music this node still keeps.
    pub(crate) kept_page: Option<Name>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeepResult {
    pub(crate) copies: usize,
    pub bytes_max: u64,
    /// The bytes of the deleted copies.
    pub(crate) freed: u64,
    /// The number of copies beyond the limit that no peer is known to keep.
    pub last: usize,
}
