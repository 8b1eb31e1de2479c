//! Requests that remove or limit the music on this machine without losing a last copy unnoticed.

use serde::{Deserialize, Serialize};

use crate::{id::Id, page::name::Name};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum CopiesRequest {
    /// Removes contents, and takes no copies of them until the user fetches them again.
    Forget { contents: Vec<Id>, last: LastCopyPolicy },
    /// Chooses what this node keeps of a page, and deletes the copies beyond that. An omitted value stays as it was chosen.
    Keep { page: String, copies: Option<usize>, bytes_max: Option<u64>, last: LastCopyPolicy },
    /// The pages with tracks that no known machine keeps.
    Missing,
}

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

#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum CopiesAnswer {
    Forgotten(ForgetResult),
    Kept(KeepResult),
    /// Each page, with the number of its tracks.
    Missing(Vec<(Name, usize)>),
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ForgetResult {
    /// The contents that no peer is known to keep.
    pub(crate) last: Vec<Id>,
    /// A page of these contents whose other music this node still keeps.
    pub(crate) kept_page: Option<Name>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KeepResult {
    pub(crate) copies: usize,
    pub(crate) bytes_max: u64,
    /// The bytes of the deleted copies.
    pub(crate) freed: u64,
    /// The number of copies beyond the limit that no peer is known to keep.
    pub(crate) last: usize,
}
