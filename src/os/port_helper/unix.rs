//! The helper on Linux and macOS, which passes the sockets with SCM_RIGHTS (unix(7)).
//!
//! A request is one byte. The response is one byte with the sockets, or the text of an error.

use std::{
    fs,
    io::{self, IoSlice, IoSliceMut, Read, Write},
    mem::MaybeUninit,
    net::{Ipv4Addr, SocketAddr, TcpListener},
    os::{
        fd::AsFd,
        unix::{
            fs::PermissionsExt,
            net::{UnixListener, UnixStream},
        },
    },
    path::Path,
};

use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use socket2::{Domain, Socket, Type};

use crate::{control_socket, limits::HTTPS_HELPER_TIMEOUT};

const SEND_PORTS: u8 = b'p';
const STOP: u8 = b'q';
const BACKLOG: i32 = 1024;
const ERROR_BYTES_MAX: usize = 1024;

#[cfg(target_os = "linux")]
const FLAGS: (SendFlags, RecvFlags) = (SendFlags::NOSIGNAL, RecvFlags::CMSG_CLOEXEC);
#[cfg(not(target_os = "linux"))]
const FLAGS: (SendFlags, RecvFlags) = (SendFlags::empty(), RecvFlags::empty());

/// Listens for connections from this machine. On Linux the address need not exist yet.
pub fn listen_locally(address: SocketAddr) -> io::Result<TcpListener> {
    listen(local_socket(address)?, address)
}

fn local_socket(address: SocketAddr) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    crate::sockets::allow_absent_address(&socket, address)?;
    // Before Linux 5.7 this needs CAP_NET_RAW. The daemon also checks the address of each client.
    #[cfg(target_os = "linux")]
    let _ = socket.bind_device(Some(b"lo"));
    Ok(socket)
}

fn listen(socket: Socket, address: SocketAddr) -> io::Result<TcpListener> {
    socket.set_reuse_address(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}

/// Keeps other users from a port while nothing listens on it. Linux shares a port with SO_REUSEPORT only within one user.
pub struct PortReservation {
    address: SocketAddr,
    _bound: Socket,
}

impl PortReservation {
    pub fn new(address: SocketAddr) -> io::Result<PortReservation> {
        let socket = local_socket(address)?;
        socket.set_reuse_port(true)?;
        socket.bind(&address.into())?;
        Ok(PortReservation { address, _bound: socket })
    }

    /// [`listen_locally`] on the reserved port.
    pub fn listen(&self) -> io::Result<TcpListener> {
        let socket = local_socket(self.address)?;
        socket.set_reuse_port(true)?;
        listen(socket, self.address)
    }
}

/// The helper's socket.
pub struct PortHelperSocket(UnixListener);

impl PortHelperSocket {
    /// Binds the socket, in place of the socket of a helper that died.
    pub fn bind(path: &Path) -> io::Result<PortHelperSocket> {
        if let Some(dir) = path.parent() {
            fs::create_dir_all(dir)?;
            fs::set_permissions(dir, fs::Permissions::from_mode(0o755))?;
        }
        let _ = fs::remove_file(path);
        let listener = UnixListener::bind(path)?;
        // Every user may see whether the helper runs. `serve` checks who gets the ports.
        fs::set_permissions(path, fs::Permissions::from_mode(0o666))?;
        Ok(PortHelperSocket(listener))
    }

    /// Sends the sockets that `open` returns to `user` and to root, until root calls [`stop`].
    pub fn serve(
        &self,
        user: u32,
        open: &dyn Fn() -> Result<[TcpListener; 2], String>,
    ) -> io::Result<()> {
        loop {
            // macOS fails both calls if the client has gone already.
            let mut stream = match self.0.accept() {
                Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => continue,
                accepted => accepted?.0,
            };
            let Ok((client, _)) = control_socket::peer(&stream) else { continue };
            if client != user && client != 0 {
                continue;
            }
            let mut request = [0];
            if set_io_timeouts(&stream).and_then(|()| stream.read_exact(&mut request)).is_err() {
                continue;
            }
            // A client that has gone needs no response.
            let _ = match request {
                [STOP] if client == 0 => return self.remove(),
                [SEND_PORTS] => match open() {
                    Ok(ports) => send(&stream, &ports),
                    Err(why) => stream.write_all(why.as_bytes()),
                },
                _ => Ok(()),
            };
        }
    }

    fn remove(&self) -> io::Result<()> {
        let address = self.0.local_addr()?;
        let Some(path) = address.as_pathname() else { return Ok(()) };
        fs::remove_file(path)?;
        // The directory stays if it has other files.
        let _ = path.parent().map(fs::remove_dir);
        Ok(())
    }
}

fn set_io_timeouts(stream: &UnixStream) -> io::Result<()> {
    stream.set_read_timeout(Some(HTTPS_HELPER_TIMEOUT))?;
    stream.set_write_timeout(Some(HTTPS_HELPER_TIMEOUT))
}

fn send(mut stream: &UnixStream, ports: &[TcpListener; 2]) -> io::Result<()> {
    let descriptors = [ports[0].as_fd(), ports[1].as_fd()];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(2))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    control.push(SendAncillaryMessage::ScmRights(&descriptors));
    sendmsg(stream, &[IoSlice::new(&[SEND_PORTS])], &mut control, FLAGS.0)?;
    // macOS may close a socket that is only in transit, so the sockets stay open until the client has them.
    if cfg!(target_os = "macos") {
        return stream.read(&mut [0]).map(drop);
    }
    Ok(())
}

fn request(path: &Path, byte: u8) -> io::Result<UnixStream> {
    let mut stream = UnixStream::connect(path)?;
    set_io_timeouts(&stream)?;
    stream.write_all(&[byte])?;
    Ok(stream)
}

/// Whether a helper listens at this path.
pub fn is_running(path: &Path) -> bool {
    UnixStream::connect(path).is_ok()
}

/// Stops the helper, and waits until it has removed its socket.
pub fn stop(path: &Path) -> io::Result<()> {
    request(path, STOP)?.read(&mut [0]).map(drop)
}

/// Requests the sockets of the address in the helper's settings. The inner error is the helper's explanation.
pub fn receive(path: &Path, _: Ipv4Addr) -> io::Result<Result<[TcpListener; 2], String>> {
    let stream = request(path, SEND_PORTS)?;
    let mut text = [0; ERROR_BYTES_MAX];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(2))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let received = recvmsg(&stream, &mut [IoSliceMut::new(&mut text)], &mut control, FLAGS.1)?;
    let mut ports = Vec::new();
    for message in control.drain() {
        if let RecvAncillaryMessage::ScmRights(descriptors) = message {
            ports.extend(descriptors.map(TcpListener::from));
        }
    }
    #[cfg(not(target_os = "linux"))]
    for port in &ports {
        rustix::io::fcntl_setfd(port, rustix::io::FdFlags::CLOEXEC)?;
    }
    if received.bytes == 0 {
        return Err(io::ErrorKind::PermissionDenied.into());
    }
    let explanation = |_| String::from_utf8_lossy(&text[..received.bytes]).into_owned();
    Ok(<[TcpListener; 2]>::try_from(ports).map_err(explanation))
}

#[cfg(test)]
mod tests {
    use std::{cell::Cell, net::TcpStream};

    use super::*;

    #[test]
    fn ports_or_the_reason_reach_the_daemon() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("run/ports.sock");
        assert!(!is_running(&path));
        let helper = PortHelperSocket::bind(&path).unwrap();
        std::thread::spawn(move || {
            let port = || listen_locally(([127, 0, 0, 1], 0).into()).unwrap();
            let is_taken = Cell::new(true);
            helper.serve(crate::users::effective_id(), &|| match is_taken.replace(false) {
                true => Err("the port is in use".to_owned()),
                false => Ok([port(), port()]),
            })
        });
        assert!(is_running(&path));
        assert_eq!(receive(&path, Ipv4Addr::LOCALHOST).unwrap().unwrap_err(), "the port is in use");
        for listener in receive(&path, Ipv4Addr::LOCALHOST).unwrap().unwrap() {
            let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
            assert_eq!(listener.accept().unwrap().1, client.local_addr().unwrap());
        }
    }
}
