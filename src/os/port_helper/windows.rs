//! Windows has no helper: every user may bind ports 80 and 443, so the daemon opens them itself.

use std::{
    convert::Infallible,
    io::{self, ErrorKind},
    net::{Ipv4Addr, SocketAddr, TcpListener},
    path::Path,
    thread,
};

use crate::{limits::HTTPS_HELPER_TIMEOUT, port_owner, sockets};

const BACKLOG: i32 = 1024;

/// How often the daemon looks for the address within [`HTTPS_HELPER_TIMEOUT`].
const ADDRESS_TRIES: u32 = 50;

fn refused<T>() -> io::Result<T> {
    Err(io::Error::new(ErrorKind::Unsupported, "Windows needs no helper for ports 80 and 443"))
}

/// Listens on an address of the loopback interface, to which Windows delivers no packets from a network.
pub fn listen_locally(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = sockets::for_listening(address)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}

/// Waits for the address, because another service may add it while the machine starts.
fn listen(address: SocketAddr) -> Result<TcpListener, String> {
    for _ in 0..ADDRESS_TRIES {
        match listen_locally(address) {
            Err(error) if error.kind() == ErrorKind::AddrNotAvailable => {
                thread::park_timeout(HTTPS_HELPER_TIMEOUT / ADDRESS_TRIES);
            }
            result => return result.map_err(|error| explain(address, &error)),
        }
    }
    Err(format!(
        "this machine does not have the address {}\nIt has to be added again",
        address.ip()
    ))
}

/// A listener on all addresses that has the port exclusively, as http.sys does for IIS, causes `PermissionDenied`.
fn explain(address: SocketAddr, error: &io::Error) -> String {
    if !matches!(error.kind(), ErrorKind::AddrInUse | ErrorKind::PermissionDenied) {
        return format!("cannot listen on {address}: {error}\nRemove the cause");
    }
    let holder = port_owner::of("tcp", address);
    format!(
        "port {} of {} is in use by {}\n\
         Stop that web server. If it is a part of Windows, `netsh http show servicestate` names it",
        address.port(),
        address.ip(),
        holder.map_or("another program".to_owned(), |holder| holder.to_string())
    )
}

/// A port that is kept from other users. The type has no values.
pub struct PortReservation(Infallible);

impl PortReservation {
    pub fn new(_: SocketAddr) -> io::Result<PortReservation> {
        refused()
    }

    pub fn listen(&self) -> io::Result<TcpListener> {
        match self.0 {}
    }
}

/// The helper's socket. The type has no values.
pub struct PortHelperSocket(Infallible);

impl PortHelperSocket {
    pub fn bind(_: &Path) -> io::Result<PortHelperSocket> {
        refused()
    }

    pub fn serve(
        &self,
        _user: u32,
        _open: &dyn Fn() -> Result<[TcpListener; 2], String>,
    ) -> io::Result<()> {
        match self.0 {}
    }
}

pub fn is_running(_: &Path) -> bool {
    false
}

pub fn stop(_: &Path) -> io::Result<()> {
    refused()
}

/// Opens ports 80 and 443, or says why that is not possible.
pub fn receive(_: &Path, ip: Ipv4Addr) -> io::Result<Result<[TcpListener; 2], String>> {
    Ok(listen((ip, 80).into()).and_then(|http| Ok([http, listen((ip, 443).into())?])))
}
