//! Unix has no such store.

use std::io;

pub fn add(_certificate: &[u8]) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub fn remove(_certificate: &[u8]) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub fn has(_certificate: &[u8]) -> bool {
    false
}
