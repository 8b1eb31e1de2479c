//! Unix has no such table.

use std::io;

use super::NrptRule;

pub fn exists() -> bool {
    false
}

pub fn is_overridden() -> bool {
    false
}

pub fn rules() -> io::Result<Vec<NrptRule>> {
    Ok(Vec::new())
}

pub fn write(_rule: &NrptRule) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub fn remove(_key: &str) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub fn remove_if_empty() -> io::Result<()> {
    Ok(())
}
