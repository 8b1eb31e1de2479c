//! Unix has no service control manager. A service is an ordinary process there.

use std::{io, path::Path, time::Duration};

use super::ServicePathAccess;

fn unsupported<T>() -> io::Result<T> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) fn program_files() -> io::Result<String> {
    unsupported()
}

pub(crate) fn system_program(_name: &str) -> io::Result<String> {
    unsupported()
}

pub(crate) fn is_running(_name: &str) -> io::Result<Option<bool>> {
    Ok(None)
}

pub(crate) fn install(
    _name: &str,
    _description: &str,
    _command: &[String],
    _is_privileged: bool,
    _restart_delay: Duration,
) -> io::Result<()> {
    unsupported()
}

pub(crate) fn uninstall(_name: &str) -> io::Result<()> {
    unsupported()
}

pub(crate) fn start(_name: &str) -> io::Result<()> {
    unsupported()
}

pub(crate) fn request_stop(_name: &str) -> io::Result<()> {
    unsupported()
}

pub(crate) fn set_access(
    _name: &str,
    _path: &Path,
    _access: Option<ServicePathAccess>,
) -> io::Result<()> {
    unsupported()
}

pub(crate) fn run(
    _name: &'static str,
    work: impl FnOnce() -> bool + Send + 'static,
) -> io::Result<bool> {
    Ok(work())
}
