//! The local address of a datagram by WSARecvMsg and WSASendMsg, random ports, and routers by ICMP echo.
#![expect(unsafe_code, reason = "no library has WSARecvMsg and IcmpSendEcho")]

use std::{
    io::{self, IoSlice},
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket},
    os::windows::io::AsRawSocket,
    ptr,
    sync::OnceLock,
    time::Duration,
};

use socket2::{Domain, MsgHdr, SockAddr, SockRef, Socket, Type};
use windows_sys::Win32::{
    Foundation::INVALID_HANDLE_VALUE,
    NetworkManagement::IpHelper::{
        ICMP_ECHO_REPLY, IP_OPTION_INFORMATION, IP_TTL_EXPIRED_TRANSIT, IcmpCloseHandle,
        IcmpCreateFile, IcmpSendEcho,
    },
    Networking::WinSock::{
        CMSGHDR, IP_PKTINFO, IPPROTO_IP, IPPROTO_IPV6, IPV6_PKTINFO, LPFN_WSARECVMSG,
        SIO_GET_EXTENSION_FUNCTION_POINTER, SO_RANDOMIZE_PORT, SOL_SOCKET, WSABUF, WSAEMSGSIZE,
        WSAID_WSARECVMSG, WSAMSG,
    },
};

use super::ReceivedDatagramInfo;
use crate::winsock;

/// The address of this machine to which a datagram was sent, as the control message for the response.
#[derive(Clone, Copy)]
#[repr(C, align(8))]
pub struct LocalAddress {
    /// A `CMSGHDR`, and an `IN_PKTINFO` or `IN6_PKTINFO`: the address, then the index of the interface.
    control: [u8; HEADER + 24],
    length: usize,
}

const HEADER: usize = size_of::<CMSGHDR>();

impl LocalAddress {
    /// Turns the control message of a query into that of its response. The routing table chooses the interface, unless the
    /// address is link-local.
    fn reverse(mut self) -> Option<LocalAddress> {
        let (header, info) = self.control.split_at_mut(HEADER);
        let number = |at: usize| header[at..].first_chunk().copied().map(i32::from_ne_bytes);
        match (number(HEADER - 8)?, number(HEADER - 4)?) {
            (IPPROTO_IP, IP_PKTINFO) if self.length >= HEADER + 8 => info[4..8].fill(0),
            (IPPROTO_IPV6, IPV6_PKTINFO) if self.length >= HEADER + 20 => {
                let local = Ipv6Addr::from(*info.first_chunk::<16>()?);
                if local.is_multicast() {
                    return None;
                }
                if !local.is_unicast_link_local() {
                    info[16..20].fill(0);
                }
            }
            _ => return None,
        }
        self.length = self.length.next_multiple_of(size_of::<usize>()).min(self.control.len());
        Some(self)
    }
}

pub(super) fn request_packet_info(socket: &UdpSocket) -> io::Result<()> {
    match socket.local_addr()? {
        SocketAddr::V4(_) => winsock::enable(&SockRef::from(socket), IPPROTO_IP, IP_PKTINFO),
        SocketAddr::V6(_) => winsock::enable(&SockRef::from(socket), IPPROTO_IPV6, IPV6_PKTINFO),
    }
}

/// Receives a datagram on a non-blocking socket. A datagram that is longer than the buffer is cut.
pub(crate) fn try_receive(socket: &Socket, buffer: &mut [u8]) -> io::Result<ReceivedDatagramInfo> {
    let receive = receive_function(socket)?.ok_or(io::ErrorKind::Unsupported)?;
    let mut local = LocalAddress { control: [0; HEADER + 24], length: 0 };
    let capacity = u32::try_from(buffer.len()).unwrap_or(u32::MAX);
    let mut part = WSABUF { len: capacity, buf: buffer.as_mut_ptr() };
    let mut length = 0;
    // SAFETY: the message leads to the storage for the address, to `buffer` and to the control buffer, with their lengths.
    // The call is not overlapped, so it keeps no pointer. It writes an address and its length, or leaves the zeros.
    let ((), from) = unsafe {
        SockAddr::try_init(|storage, storage_bytes| {
            let mut message = WSAMSG {
                name: storage.cast(),
                namelen: *storage_bytes,
                lpBuffers: &raw mut part,
                dwBufferCount: 1,
                Control: WSABUF {
                    len: local.control.len() as u32,
                    buf: local.control.as_mut_ptr(),
                },
                dwFlags: 0,
            };
            let socket = socket.as_raw_socket() as usize;
            match winsock::check(receive(socket, &mut message, &mut length, ptr::null_mut(), None))
            {
                Err(error) if is_too_long(&error) => length = capacity,
                received => received?,
            }
            (*storage_bytes, local.length) = (message.namelen, message.Control.len as usize);
            Ok(())
        })
    }?;
    Ok((length as usize, from.as_socket().ok_or(io::ErrorKind::InvalidData)?, local.reverse()))
}

/// WSARecvMsg, which no library exports.
fn receive_function(socket: &Socket) -> io::Result<LPFN_WSARECVMSG> {
    static FUNCTION: OnceLock<LPFN_WSARECVMSG> = OnceLock::new();
    if let Some(known) = FUNCTION.get() {
        return Ok(*known);
    }
    let mut function: LPFN_WSARECVMSG = None;
    // SAFETY: this request reads a GUID, and writes the address of that function.
    unsafe {
        winsock::control(
            socket,
            SIO_GET_EXTENSION_FUNCTION_POINTER,
            &WSAID_WSARECVMSG,
            &mut function,
        )
    }?;
    Ok(*FUNCTION.get_or_init(|| function))
}

/// Sends a datagram on a non-blocking socket, from this address if there is one.
pub(crate) fn try_send(
    socket: &Socket,
    datagram: &[u8],
    to: SocketAddr,
    from: Option<&LocalAddress>,
) -> io::Result<()> {
    let to = SockAddr::from(to);
    let parts = [IoSlice::new(datagram)];
    let Some(from) = from else { return socket.send_to(datagram, &to).map(drop) };
    let message = MsgHdr::new().with_addr(&to).with_buffers(&parts);
    socket.sendmsg(&message.with_control(&from.control[..from.length]), 0).map(drop)
}

/// Binds a socket to a port that the system picks at random. By default Windows may count its ports up.
pub async fn bind_random_port(any: SocketAddr) -> io::Result<tokio::net::UdpSocket> {
    let socket = Socket::new(Domain::for_address(any), Type::DGRAM, None)?;
    // wine does not have the option. There Linux picks the port, at random.
    let _ = winsock::enable(&socket, SOL_SOCKET, SO_RANDOMIZE_PORT);
    socket.set_nonblocking(true)?;
    socket.bind(&any.into())?;
    tokio::net::UdpSocket::from_std(socket.into())
}

/// Whether receiving failed because the datagram was longer than the buffer. The datagram is gone then.
pub fn is_too_long(error: &io::Error) -> bool {
    error.raw_os_error() == Some(WSAEMSGSIZE)
}

/// Sends an ICMP echo to the peer of a connected IPv4 socket, and returns the router at which its TTL ran out, as tracert does.
pub fn router_at(socket: &UdpSocket, ttl: u8, timeout: Duration) -> io::Result<Option<Ipv4Addr>> {
    let IpAddr::V4(to) = socket.peer_addr()?.ip() else { return Ok(None) };
    let options = IP_OPTION_INFORMATION { Ttl: ttl, ..Default::default() };
    // The replies after the first are the space for the echoed octet and for an ICMP error.
    let mut replies = [ICMP_ECHO_REPLY::default(); 4];
    let size = size_of_val(&replies) as u32;
    let timeout = timeout.as_millis() as u32;
    let to = u32::from_ne_bytes(to.octets());
    let request = [0_u8];
    let out = replies.as_mut_ptr();
    // SAFETY: the request and the replies have the stated sizes, and the call returns only when it is done with them. The
    // handle is closed once.
    unsafe {
        let icmp = IcmpCreateFile();
        if icmp == INVALID_HANDLE_VALUE {
            return Err(io::Error::last_os_error());
        }
        IcmpSendEcho(icmp, to, request.as_ptr().cast(), 1, &options, out.cast(), size, timeout);
        IcmpCloseHandle(icmp);
    }
    let [reply, ..] = replies;
    let is_router = reply.Status == IP_TTL_EXPIRED_TRANSIT && reply.Address != 0;
    Ok(is_router.then(|| reply.Address.to_ne_bytes().into()))
}
