//! Finds the owner of a TCP socket in the system's list of all sockets.

use std::{io, net::SocketAddr};

use super::canonical;
use crate::{socket_table, users::UserId};

/// Identifies a listening socket for as long as it is open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListenerId {
    process: Option<u32>,
    serial: u64,
}

impl ListenerId {
    /// Whether this process has the socket, or another process of the same program. If that process has ended, the socket
    /// may belong to any program, and counts as this program's.
    pub fn is_of_this_program(self) -> bool {
        self.process.is_some_and(|process| {
            let names = [process, std::process::id()].map(socket_table::program_name);
            let [Some(name), Some(own)] = names else { return true };
            is_same_program(&name, &own)
        })
    }
}

/// A downloaded program is named as in `djdns-windows-x86_64.exe`, and an installed one `djdns.exe`.
fn is_same_program(name: &str, own: &str) -> bool {
    name.eq_ignore_ascii_case(own) || name.to_ascii_lowercase().starts_with("djdns")
}

/// The user whose program has connected from `peer` to `local`. `None` if the peer is another machine or has closed its
/// socket, or if the system does not report it.
pub fn connected_user(peer: SocketAddr, local: SocketAddr) -> Option<UserId> {
    let ends = (canonical(peer), Some(canonical(local)));
    socket_table::tcp().ok()?.iter().find(|socket| (socket.local, socket.remote) == ends)?.user()
}

/// Whether this machine has a socket with these two ends.
pub fn has_socket(local: SocketAddr, remote: SocketAddr) -> bool {
    let ends = (canonical(local), Some(canonical(remote)));
    socket_table::tcp()
        .is_ok_and(|all| all.iter().any(|socket| (socket.local, socket.remote) == ends))
}

/// Always false: the list does not tell a closed socket from the socket of a program that may not be inspected.
pub fn is_orphan(_: SocketAddr, _: SocketAddr) -> bool {
    false
}

/// The socket that accepts connections to an address.
///
/// # Errors
/// If the system does not show its sockets.
pub fn listener(address: SocketAddr) -> io::Result<Option<ListenerId>> {
    let sockets = socket_table::tcp()?;
    let found = socket_table::bound_to(&sockets, address);
    Ok(found.map(|socket| ListenerId { process: socket.process, serial: socket.serial }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renamed_or_ended_program_counts_as_djdns() {
        assert!(is_same_program("Names.exe", "names.exe"));
        assert!(is_same_program("djdns-windows-x86_64.exe", "djdns.exe"));
        assert!(!is_same_program("node.exe", "djdns.exe"));
        assert!(ListenerId { process: Some(0x7fff_fff0), serial: 0 }.is_of_this_program());
    }
}
