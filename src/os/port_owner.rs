//! Finds the process that uses a port, for the error message about it.

#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub(super) mod linux;

use std::fmt;

#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub use self::linux::of;
use super::platform::Platform;

/// The process that uses an address.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Holder {
    /// Name of the program as the system reports it. Linux reports the first 15 characters.
    #[doc(hidden)]
    pub name: String,
    pub pid: u32,
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (pid {})", self.name, self.pid)
    }
}

/// The process with a socket on this local address, or on its port on all addresses.
#[cfg(not(all(target_os = "linux", not(feature = "portable"))))]
pub fn of(transport: &str, address: std::net::SocketAddr) -> Option<Holder> {
    use super::socket_table;
    let sockets = if transport == "udp" { socket_table::udp() } else { socket_table::tcp() };
    let pid = socket_table::bound_to(&sockets.ok()?, address)?.process?;
    Some(Holder { name: socket_table::program_name(pid)?, pid })
}

/// A command with which the user finds the program on a port. `transport` is `udp` or `tcp`.
pub fn command(platform: Platform, transport: &str, port: u16) -> String {
    match platform {
        Platform::Linux => format!("sudo ss -lnp{} 'sport = :{port}'", &transport[..1]),
        Platform::MacOs => format!("sudo lsof -nP -i {transport}:{port}"),
        Platform::Windows => format!("netstat -ano | findstr :{port}"),
    }
}
