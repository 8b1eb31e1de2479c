//! Finds a member's latest proposal, and the step that undoes it.

use super::Api;
use crate::{api::undo::Undo, control::request::Failure, key::RawKey, node::Progress};

pub(super) fn latest(
    _api: Api<'_>,
    _page: Option<&str>,
    _authors: &[RawKey],
    _progress: Progress,
) -> Result<Option<Box<Undo>>, Failure> {
    Ok(None)
}
