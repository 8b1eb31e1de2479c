//! A system that reports no changes.

use std::{io, path::Path};

/// There is no value of this type.
pub(crate) enum ChangeNotices {}

impl ChangeNotices {
    pub(crate) fn subscribe() -> io::Result<ChangeNotices> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(crate) fn add(&self, _root: &Path, _path: &Path) -> io::Result<()> {
        match *self {}
    }

    pub(crate) async fn next(&self) {
        match *self {}
    }

    pub(crate) fn clear(&self) {
        match *self {}
    }
}
