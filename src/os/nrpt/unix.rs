//! Unix has no such table.

use std::io;

use super::NrptRule;

pub(crate) fn exists() -> bool {
    false
}

pub(crate) fn is_overridden() -> bool {
    false
}

pub(crate) fn rules() -> io::Result<Vec<NrptRule>> {
    Ok(Vec::new())
}

pub(crate) fn write(_rule: &NrptRule) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) fn remove(_key: &str) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) fn remove_if_empty() -> io::Result<()> {
    Ok(())
}
