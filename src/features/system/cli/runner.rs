//! Runs a command as a service of Windows or macOS, with its log in a file.

use std::path::{Path, PathBuf};

use crate::{
    client::{ClientError, Result},
    daemon::log_output,
    features::system::client::service::{DAEMON_LOG, Service},
    os::windows_services,
};

/// Runs the daemon, with its log in `dir`.
pub fn run_daemon(dir: &Path, serve: impl FnOnce() -> Result<()> + Send + 'static) -> Result<()> {
    run(Service::Daemon, dir.join(DAEMON_LOG), serve)
}

pub fn run(
    service: Service,
    log: PathBuf,
    work: impl FnOnce() -> Result<()> + Send + 'static,
) -> Result<()> {
    let logged = move || {
        log_output::use_file(log);
        let result = work().inspect_err(|error| tracing::error!("{error}"));
        log_output::flush();
        result.is_ok()
    };
    match windows_services::run(service.name(), logged) {
        Ok(true) => Ok(()),
        Ok(false) => Err(ClientError::refused("the service failed. Its log has the cause")),
        Err(error) if error.kind() == std::io::ErrorKind::NotConnected => {
            Err(ClientError::refused(
                "cannot run the service: only Windows starts it, after `djdns system enable`",
            ))
        }
        Err(error) => Err(ClientError::refused(format!("cannot run the service: {error}"))),
    }
}
