//! Unix has no service control manager. A service is an ordinary process there.

use std::{io, path::Path, time::Duration};

use super::ServicePathAccess;

fn unsupported<T>() -> io::Result<T> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) fn program_files() -> io::Result<String> {
    unsupported()
}

pub fn system_program(_name: &str) -> io::Result<String> {
    unsupported()
}

pub fn is_running(_name: &str) -> io::Result<Option<bool>> {
    Ok(None)
}

pub fn install(
    _name: &str,
    _description: &str,
    _command: &[String],
    _is_privileged: bool,
    _restart_delay: Duration,
) -> io::Result<()> {
    unsupported()
}

pub fn uninstall(_name: &str) -> io::Result<()> {
    unsupported()
}

pub fn start(_name: &str) -> io::Result<()> {
    unsupported()
}

pub fn request_stop(_name: &str) -> io::Result<()> {
    unsupported()
}

pub fn set_access(_name: &str, _path: &Path, _access: Option<ServicePathAccess>) -> io::Result<()> {
    unsupported()
}

pub fn run(_name: &'static str, work: impl FnOnce() -> bool + Send + 'static) -> io::Result<bool> {
    Ok(work())
}
