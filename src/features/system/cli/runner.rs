//! Runs a command as a service. On Windows and macOS its log is a file, and on Linux the journal.

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket},
    path::{Path, PathBuf},
};

use djdns_base::util::message::{message, step};
use djdns_client::{ClientError, Result};
use djdns_daemon::{
    log_output,
    ports::{Port53Conflicts, SECOND_LOOPBACK},
    systemd::notify,
};
use djdns_os::{clock, platform::Platform, windows_services};

use crate::{
    api::SystemError,
    client::{
        service::{DAEMON_LOG, ServiceKind},
        systemd,
    },
    daemon::{ERROR_FILE, SUFFIX_LIST_FILE, write_public},
    limits::{ROUTES_UPDATE_INTERVAL, SERVICE_START_TIMEOUT},
};

/// The addresses at which the service on Linux tries to get port 53. The second is for a machine with another local resolver.
const PORT_53_ADDRESSES: [Ipv4Addr; 2] = [Ipv4Addr::LOCALHOST, SECOND_LOOPBACK];

/// Runs the daemon. `dir` gets its log, or on Linux the cause of its failure.
pub(crate) fn run_daemon(
    dir: &Path,
    serve: impl FnOnce() -> Result<()> + Send + 'static,
) -> Result<()> {
    if Platform::CURRENT != Platform::Linux {
        return run_as_service(ServiceKind::Daemon, dir.join(DAEMON_LOG), serve);
    }
    let report = dir.join(ERROR_FILE);

    if let Some(data_dir) = systemd::missing_data_dir() {
        return wait_for_data_dir(&report, SystemError::DataDirMissing { data_dir });
    }

    // Mostly there is no such file, and the journal has the cause too.
    let _ = fs::remove_file(&report);
    let list = dir.join(SUFFIX_LIST_FILE);
    std::thread::spawn(move || extend_watchdog(&list));
    serve().inspect_err(|error| drop(write_public(&report, &error.to_string())))
}

/// Keeps systemd's watchdog quiet while large pages are opened. The daemon does that itself once it has written its list.
fn extend_watchdog(list: &Path) {
    let start = clock::monotonic_now();
    while !list.exists() && clock::monotonic_now().since(start) < SERVICE_START_TIMEOUT {
        notify::ping_watchdog();
        clock::pause(ROUTES_UPDATE_INTERVAL);
    }
}

/// Waits without holding up the boot, and then fails, so that systemd starts the daemon in the usual way.
fn wait_for_data_dir(report: &Path, cause: SystemError) -> Result<()> {
    let cause = cause.message().to_text();
    tracing::warn!("the service waits, because {cause}");
    let _ = write_public(report, &cause);
    notify::report_ready(&format!("waiting, because {cause}"));

    while systemd::missing_data_dir().is_some() {
        notify::ping_watchdog();
        clock::pause(ROUTES_UPDATE_INTERVAL);
    }
    Err(ClientError::refused("the data directory is available now, so the service starts again"))
}

/// Adds port 53 to the service's addresses for DNS, because resolv.conf can name no other port.
pub(crate) fn add_port_53(dns: &mut Vec<SocketAddr>, port_53: &Port53Conflicts) {
    let is_usable = |address: &SocketAddr| {
        address.port() == 53 && (address.ip().is_loopback() || address.ip().is_unspecified())
    };
    // systemd passes the sockets of the Debian package.
    let has_sockets = std::env::var_os("LISTEN_FDS").is_some();
    if Platform::CURRENT != Platform::Linux || has_sockets || dns.iter().any(is_usable) {
        return;
    }

    let is_free = |address: &SocketAddr| {
        !port_53.belongs_to_other_server(address.ip())
            && UdpSocket::bind(address).is_ok()
            && TcpListener::bind(address).is_ok()
    };
    let mut candidates = PORT_53_ADDRESSES.map(|ip| SocketAddr::from((ip, 53)));
    if systemd::initial_dns_address() == Some(candidates[1]) {
        candidates.reverse();
    }

    match candidates.into_iter().find(is_free) {
        // The default has IPv6 too.
        Some(address) if dns.is_empty() && address.ip() == Ipv4Addr::LOCALHOST => {}
        address => dns.extend(address),
    }
}

pub(crate) fn run_as_service(
    service: ServiceKind,
    log: PathBuf,
    work: impl FnOnce() -> Result<()> + Send + 'static,
) -> Result<()> {
    let logged = move || {
        log_output::redirect_to_file(log);
        let result = work().inspect_err(|error| tracing::error!("{error}"));
        log_output::flush();
        result.is_ok()
    };
    match windows_services::run(service.name(), logged) {
        Ok(true) => Ok(()),
        Ok(false) => Err(ClientError::refused("the service failed. Its log has the cause")),
        Err(error) if error.kind() == std::io::ErrorKind::NotConnected => {
            Err(ClientError::refused(
                message!("cannot run the service")
                    .step(step!("only Windows starts it, after "["djdns system enable"]))
                    .joined(": "),
            ))
        }
        Err(error) => Err(ClientError::refused(format!("cannot run the service: {error}"))),
    }
}
