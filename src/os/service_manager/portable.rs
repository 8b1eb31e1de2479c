//! Systems without systemd. launchd and the service control manager of Windows pass no sockets to djdns, and have no watchdog.

use std::{
    ffi::OsStr,
    io,
    net::{TcpListener, UdpSocket},
    time::Duration,
};

/// The passed UDP and TCP sockets.
pub fn sockets() -> io::Result<(Vec<UdpSocket>, Vec<TcpListener>)> {
    Ok((Vec::new(), Vec::new()))
}

/// The longest time between two reports to the watchdog.
pub fn watchdog() -> Option<Duration> {
    None
}

/// Always fails. It is called only if the environment names a socket of systemd.
pub fn notify(_path: &OsStr, _state: &[u8]) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
