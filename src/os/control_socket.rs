//! The local connection between commands and the daemon, and the users who may be at its ends.
//!
//! It is a Unix socket, or a named pipe on Windows. Both are found through the file `control.sock` in the data directory.

use std::{net::SocketAddr, path::Path};

use super::{tcp_owner, users};

#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod linux;
#[cfg(all(unix, any(not(target_os = "linux"), feature = "portable")))]
mod portable;

cfg_select! {
    unix => {
        mod unix;
        pub use unix::*;
    }
    windows => {
        mod pipe;
        mod windows;
        pub use windows::*;
    }
}

/// Whether the user with this [`user_number`] acts for the daemon: its own user, and root or an administrator.
pub fn is_operator(user: u32) -> bool {
    user == 0 || user == user_number(users::real_id())
}

/// Whether the program that has connected from `peer` to `local` runs on this machine, for a user who may use the socket at this path.
pub fn is_open_to_tcp_client(path: &Path, peer: SocketAddr, local: SocketAddr) -> bool {
    tcp_owner::connected_user(peer, local).is_some_and(|user| is_open_to(path, user))
}

fn directory_of(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;
    use std::{
        fs,
        io::{ErrorKind, Read, Write},
        thread,
        time::Duration,
    };

    use super::*;

    /// The client's and the daemon's end of a new connection.
    fn pair() -> (Stream, Stream) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("control.sock");
        let listener = bind(&path).unwrap();
        let client = connect(&path, Duration::from_secs(60)).unwrap().unwrap();
        (client, accept(&listener).unwrap())
    }

    fn is_reached(dir: &Path) -> bool {
        connect(&dir.join("control.sock"), Duration::from_secs(60)).unwrap().is_some()
    }

    #[test]
    fn data_outlasts_the_end_that_sent_it() {
        let (mut client, mut daemon) = pair();
        let sent: Vec<u8> = (0..300_000_u32).map(|number| (number % 251) as u8).collect();
        let mut received = Vec::new();
        thread::scope(|scope| {
            let sent = &sent;
            scope.spawn(move || daemon.write_all(sent).unwrap());
            client.read_to_end(&mut received).unwrap();
        });
        assert!(received == sent);
        assert_eq!(client.write_all(b"late").unwrap_err().kind(), ErrorKind::BrokenPipe);
    }

    #[test]
    fn a_timeout_loses_no_later_data() {
        let (mut client, mut daemon) = pair();
        client.set_timeout(Duration::from_millis(5)).unwrap();
        let silence = client.read(&mut [0]).unwrap_err();
        assert_matches!(silence.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut);
        client.clear_timeout().unwrap();
        daemon.write_all(b"x").unwrap();
        assert_eq!(client.read(&mut [0; 2]).unwrap(), 1);
    }

    #[test]
    fn shutting_down_ends_the_reads_of_both_ends() {
        let (mut client, daemon) = pair();
        let mut clone = daemon.try_clone().unwrap();
        let reading = thread::spawn(move || clone.read(&mut [0]).unwrap());
        daemon.shut_down();
        assert_eq!((reading.join().unwrap(), client.read(&mut [0]).unwrap()), (0, 0));
    }

    #[test]
    fn the_daemon_learns_the_user_of_a_client() {
        let (mut client, mut daemon) = pair();
        client.write_all(b"x").unwrap();
        daemon.read_exact(&mut [0]).unwrap();
        assert_eq!(daemon.peer_user().unwrap(), user_number(users::effective_id()));
    }

    #[test]
    fn leftover_files_lead_to_no_daemon() {
        let dir = tempfile::tempdir().unwrap();
        let copy = tempfile::tempdir().unwrap();
        let path = dir.path().join("control.sock");
        fs::write(&path, "left by another system").unwrap();
        assert!(!is_reached(dir.path()));
        let _listener = bind(&path).unwrap();
        assert!(is_reached(dir.path()));
        // A socket file has no contents to copy.
        fs::write(copy.path().join("control.sock"), fs::read(&path).unwrap_or_default()).unwrap();
        assert!(!is_reached(copy.path()));
        remove(&path);
        assert!(!is_reached(dir.path()));
    }
}
