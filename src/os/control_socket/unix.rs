//! The control socket on Unix.
//!
//! The socket is the file `control.sock` in the data directory, protected by its mode. FAT, exFAT, SMB and many FUSE file
//! systems cannot hold a socket. There it gets a public address: an abstract address on Linux, and a file in `/tmp` elsewhere.
//! Every user may bind or connect to such an address, so both ends check the user of the other end.
//!
//! Commands then reach the daemon only if they run as its user or as root, and on Linux only in its network namespace.

use std::{
    fs,
    io::{self, Read, Write},
    os::{
        fd::OwnedFd,
        unix::{
            fs::{MetadataExt, PermissionsExt},
            net::{UnixListener, UnixStream},
        },
    },
    path::Path,
    time::Duration,
};

use nix::sys::socket::{getsockopt, sockopt};
use rustix::process::{Pid, geteuid};
use socket2::{Domain, SockAddr, Socket, Type};

use super::directory_of;
#[cfg(all(target_os = "linux", not(feature = "portable")))]
use super::linux as addresses;
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
use super::portable as addresses;
use crate::{platform::Platform, signals, users};

/// Why a client of a public address is rejected.
pub const OTHER_USER: &str = "the daemon accepts commands only from its own user and root\n\
             The file system of the data directory does not support socket files.\n\
             Run the command as the daemon's user, or with sudo";

/// A bound socket.
pub type Listener = UnixListener;

/// A connection between a command and the daemon.
pub struct Stream(UnixStream);

impl Stream {
    /// Whether the daemon accepts requests from this client. The kernel has checked the clients of a socket file.
    pub fn is_permitted(&self) -> bool {
        let is_file = self.0.local_addr().is_ok_and(|address| {
            address.as_pathname().is_some_and(|path| !addresses::is_public(path))
        });
        is_file || self.peer_user().is_ok_and(|user| may_connect(user, geteuid().as_raw()))
    }

    /// The id of the user at the other end.
    pub fn peer_user(&self) -> io::Result<u32> {
        peer(&self.0).map(|(user, _)| user)
    }

    /// Limits the time of each read and write.
    pub fn set_timeout(&self, timeout: Duration) -> io::Result<()> {
        self.set_io_timeouts(Some(timeout))
    }

    /// Lets reads and writes wait without a limit.
    pub fn clear_timeout(&self) -> io::Result<()> {
        self.set_io_timeouts(None)
    }

    fn set_io_timeouts(&self, timeout: Option<Duration>) -> io::Result<()> {
        match self.0.set_read_timeout(timeout).and_then(|()| self.0.set_write_timeout(timeout)) {
            // macOS refuses options once the other end has closed. Its data can still be read, and no call will wait.
            Err(error) if error.raw_os_error() == Some(libc::EINVAL) => Ok(()),
            result => result,
        }
    }

    /// Ends the connection for all its handles.
    pub fn shut_down(&self) {
        // This fails if the other end has closed it already.
        let _ = self.0.shutdown(std::net::Shutdown::Both);
    }

    /// A second handle to the same connection.
    pub fn try_clone(&self) -> io::Result<Stream> {
        self.0.try_clone().map(Stream)
    }
}

impl Read for Stream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer)
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// Waits for the next client, for tests that stand in for a daemon.
pub fn accept(listener: &Listener) -> io::Result<Stream> {
    listener.accept().map(|(stream, _)| Stream(stream))
}

/// A listener that waits for clients without a thread.
pub struct AsyncListener(tokio::net::UnixListener);

impl AsyncListener {
    /// Registers the socket with the current runtime.
    pub fn new(listener: Listener) -> io::Result<AsyncListener> {
        listener.set_nonblocking(true)?;
        tokio::net::UnixListener::from_std(listener).map(AsyncListener)
    }

    /// Waits for the next client. Its stream blocks.
    pub async fn accept(&mut self) -> io::Result<Stream> {
        let stream = self.0.accept().await?.0.into_std()?;
        stream.set_nonblocking(false)?;
        Ok(Stream(stream))
    }
}

/// Binds the socket at this path in a data directory.
pub fn bind(path: &Path) -> io::Result<Listener> {
    // A socket of a process that died. If it cannot be removed, binding fails too.
    let _ = fs::remove_file(path);
    let dir_mode = directory_of(path).metadata().map_or(0, |dir| dir.mode());
    let mode = socket_mode(Platform::CURRENT, dir_mode);
    let in_directory = addresses::with_short_path(path, |path| {
        let listener = UnixListener::bind(path)?;
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).map(|()| listener)
    });
    in_directory.or_else(|error| {
        let instead = addresses::PUBLIC_KIND;
        tracing::info!(%error, "cannot create the socket file for djdns commands; using {instead} instead");
        // exFAT leaves an empty file.
        let _ = fs::remove_file(path);
        addresses::bind_public(&directory_of(path).metadata()?)
    })
}

/// On macOS all users are in the group `staff`, so the group gets the socket only if it may write the directory.
fn socket_mode(platform: Platform, dir_mode: u32) -> u32 {
    if platform == Platform::MacOs && dir_mode & 0o020 == 0 { 0o600 } else { 0o660 }
}

/// Removes what [`bind`] has left in the file system.
pub fn remove(path: &Path) {
    let _ = fs::remove_file(path);
    let public = directory_of(path).metadata().map(|dir| addresses::public(&dir));
    if let Some(file) = public.ok().filter(|address| address.is_absolute()) {
        let _ = fs::remove_file(file);
    }
}

/// The number of a user in the control protocol and in stored agents.
pub fn user_number(user: users::UserId) -> u32 {
    user
}

/// Connects to the socket at this path. Returns `None` if no daemon listens.
///
/// The timeout also applies to connecting: the kernel accepts connections for a stopped process until its backlog is full.
pub fn connect(path: &Path, timeout: Duration) -> io::Result<Option<Stream>> {
    let connect = |address: &Path| -> io::Result<UnixStream> {
        let socket = Socket::new(Domain::UNIX, Type::STREAM, None)?;
        socket.set_read_timeout(Some(timeout))?;
        socket.set_write_timeout(Some(timeout))?;
        socket.connect(&SockAddr::unix(address)?)?;
        Ok(OwnedFd::from(socket).into())
    };
    if let Some(stream) = none_if_absent(addresses::with_short_path(path, connect))? {
        return Ok(Some(Stream(stream)));
    }
    let Some(dir) = none_if_absent(directory_of(path).metadata())? else { return Ok(None) };
    let Some(stream) = none_if_absent(connect(&addresses::public(&dir)))? else { return Ok(None) };
    let (daemon, group) = peer(&stream)?;
    let client = geteuid().as_raw();
    let writes_by_group = group == dir.gid() && dir.mode() & 0o020 != 0;
    if !writes_by_group && !may_serve(daemon, client, dir.uid(), dir.mode()) {
        return Ok(None);
    }
    match may_connect(client, daemon) {
        true => Ok(Some(Stream(stream))),
        false => Err(io::Error::other(OTHER_USER)),
    }
}

/// Sends a request to the daemon at the other end of a connection that [`connect`] has made for this path.
pub fn signal(_: &Path, daemon: &Stream, request: signals::SignalRequest) -> io::Result<()> {
    let hidden = || io::Error::other("its process is in another container");
    signals::send(peer_pid(daemon)?.ok_or_else(hidden)?, request)
}

/// The id of the process at the other end of a connection. `None` if that process is in another container.
pub fn peer_process(daemon: &Stream) -> Option<u32> {
    let process = peer_pid(daemon).ok()??;
    u32::try_from(process.as_raw_pid()).ok()
}

/// The id that a daemon in a container reports itself would name another process here.
fn peer_pid(daemon: &Stream) -> io::Result<Option<Pid>> {
    #[cfg(target_os = "linux")]
    let process = getsockopt(&daemon.0, sockopt::PeerCredentials)?.pid();
    #[cfg(not(target_os = "linux"))]
    let process = getsockopt(&daemon.0, sockopt::LocalPeerPid)?;

    Ok(Pid::from_raw(process.max(0)))
}

/// Whether a user may connect to this process's socket at this path.
pub(crate) fn is_open_to(path: &Path, user: u32) -> bool {
    may_connect(user, geteuid().as_raw()) || addresses::modes_admit(path, user)
}

/// The user and the group at the other end.
#[cfg(target_os = "linux")]
pub(crate) fn peer(stream: &UnixStream) -> io::Result<(u32, u32)> {
    // The process id is 0 for a client outside the daemon's container, which rustix's `UCred` cannot hold.
    let peer = getsockopt(stream, sockopt::PeerCredentials)?;
    Ok((peer.uid(), peer.gid()))
}

/// The user and the group at the other end.
#[cfg(not(target_os = "linux"))]
#[expect(unsafe_code, reason = "std's wrapper of getpeereid is not stable")]
pub(crate) fn peer(stream: &UnixStream) -> io::Result<(u32, u32)> {
    let socket = std::os::fd::AsRawFd::as_raw_fd(stream);
    let mut user = 0;
    let mut group = 0;
    // SAFETY: the socket is open, and both numbers outlive the call.
    match unsafe { libc::getpeereid(socket, &mut user, &mut group) } {
        0 => Ok((user, group)),
        _ => Err(io::Error::last_os_error()),
    }
}

fn may_connect(client: u32, daemon: u32) -> bool {
    client == daemon || client == 0
}

/// Whether the user who listens could also have made a socket file in a directory with this owner and mode.
fn may_serve(daemon: u32, client: u32, owner: u32, mode: u32) -> bool {
    [client, owner, 0].contains(&daemon) || mode & 0o002 != 0
}

fn none_if_absent<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    use io::ErrorKind::{ConnectionRefused, NotADirectory, NotFound};
    match result {
        Err(error) if matches!(error.kind(), NotFound | NotADirectory | ConnectionRefused) => {
            Ok(None)
        }
        // macOS reports this for a file of another kind, such as the file that Windows leaves.
        Err(error) if error.raw_os_error() == Some(libc::ENOTSOCK) => Ok(None),
        result => result.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use std::{os::unix::fs::FileTypeExt, path::PathBuf};

    use super::*;

    fn socket_path(dir: &Path) -> PathBuf {
        dir.join("control.sock")
    }

    fn is_reached(dir: &Path) -> bool {
        connect(&socket_path(dir), Duration::from_secs(5)).unwrap().is_some()
    }

    #[test]
    fn a_long_path_has_its_socket_in_the_directory() {
        let root = tempfile::tempdir().unwrap();
        let dir = root.path().join("a".repeat(200)).join("b".repeat(200));
        assert!(!is_reached(&dir));
        fs::create_dir_all(&dir).unwrap();
        let listener = bind(&socket_path(&dir)).unwrap();
        let file = socket_path(&dir).metadata().unwrap();
        let mode = socket_mode(Platform::CURRENT, dir.metadata().unwrap().mode());
        assert!(file.file_type().is_socket() && file.mode() & 0o777 == mode);
        assert!(is_reached(&dir) && accept(&listener).unwrap().is_permitted());
    }

    /// The socket is unconnected, because only root could connect as another user.
    #[test]
    fn an_unknown_user_is_not_permitted() {
        let socket = Socket::new(Domain::UNIX, Type::STREAM, None).unwrap();
        assert!(!Stream(OwnedFd::from(socket).into()).is_permitted());
    }

    #[test]
    fn without_a_socket_file_the_address_is_public() {
        let dir = tempfile::tempdir().unwrap();
        let other = tempfile::tempdir().unwrap();
        fs::create_dir(socket_path(dir.path())).unwrap();
        assert!(!is_reached(dir.path()));
        let listener = bind(&socket_path(dir.path())).unwrap();
        let link = other.path().join("link");
        std::os::unix::fs::symlink(dir.path(), &link).unwrap();
        assert!(is_reached(&link) && accept(&listener).unwrap().is_permitted());
        assert!(!is_reached(other.path()));
        remove(&socket_path(dir.path()));
        assert!(!addresses::public(&dir.path().metadata().unwrap()).exists());
    }

    #[test]
    fn on_macos_the_group_needs_write_permission() {
        assert_eq!(socket_mode(Platform::MacOs, 0o755), 0o600);
        assert_eq!(socket_mode(Platform::MacOs, 0o770), 0o660);
        assert_eq!(socket_mode(Platform::Linux, 0o750), 0o660);
    }

    #[test]
    fn other_users_cannot_connect_or_pose_as_daemon() {
        assert!(may_connect(1000, 1000) && may_connect(0, 1000));
        assert!(!may_connect(1001, 1000) && !may_connect(1001, 0));
        assert!(may_serve(1000, 0, 1000, 0o700) && may_serve(1001, 0, 0, 0o777));
        assert!(!may_serve(1001, 1000, 1000, 0o755) && !may_serve(1001, 0, 1000, 0o700));
    }
}
