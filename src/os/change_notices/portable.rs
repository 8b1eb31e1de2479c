//! A system that reports no changes.

use std::{io, path::Path};

/// There is no value of this type.
pub enum ChangeNotices {}

impl ChangeNotices {
    pub fn subscribe() -> io::Result<ChangeNotices> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub fn add(&self, _root: &Path, _path: &Path) -> io::Result<()> {
        match *self {}
    }

    pub async fn next(&self) {
        match *self {}
    }

    pub fn clear(&self) {
        match *self {}
    }
}
