//! A minimal DNS server, which shows what the system calls alone cost.

use std::{
    array, io, mem,
    net::{SocketAddr, UdpSocket},
    os::fd::AsRawFd,
    ptr, thread,
};

use socket2::{Domain, Socket, Type};

/// Datagrams per system call, as in djdns.
const BATCH: usize = 64;
const DATAGRAM_BYTES: usize = 512;

/// Answers every query with 192.0.2.1 and parses only its end. Uses all available processors, with one socket
/// each.
pub fn serve(address: SocketAddr) -> io::Result<()> {
    let processors = thread::available_parallelism()?.get();
    let sockets = (0..processors).map(|_| bare_socket(address)).collect::<io::Result<Vec<_>>>()?;
    let all = sockets.into_iter().map(|socket| thread::spawn(move || bare_loop(&socket)));
    let all: Vec<_> = all.collect();
    for one in all {
        one.join().map_err(|_| io::Error::other("it panicked"))??;
    }
    Ok(())
}

fn bare_socket(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, None)?;
    socket.set_reuse_port(true)?;
    let _ = socket.set_recv_buffer_size(1 << 20);
    socket.bind(&address.into())?;
    Ok(socket.into())
}

fn bare_loop(socket: &UdpSocket) -> io::Result<()> {
    let fd = socket.as_raw_fd();
    let mut queries = [[0u8; DATAGRAM_BYTES]; BATCH];
    let mut responses = [[0u8; DATAGRAM_BYTES]; BATCH];
    let mut parts: [libc::iovec; BATCH] = array::from_fn(|n| part(&mut queries[n]));
    // SAFETY: all zeros is a valid value: numbers and null pointers.
    let mut headers: [libc::mmsghdr; BATCH] = unsafe { mem::zeroed() };
    // SAFETY: an address has only numbers.
    let mut senders: [libc::sockaddr_in6; BATCH] = unsafe { mem::zeroed() };

    let mut count = BATCH;
    loop {
        for n in 0..count {
            parts[n] = part(&mut queries[n]);
            let header = &mut headers[n].msg_hdr;
            header.msg_name = (&raw mut senders[n]).cast();
            header.msg_namelen = size_of::<libc::sockaddr_in6>() as u32;
            header.msg_iov = &raw mut parts[n];
            header.msg_iovlen = 1;
        }

        // SAFETY: each header points to a sender and a part, and the part to a query. All outlive the call.
        let received = unsafe {
            libc::recvmmsg(
                fd,
                headers.as_mut_ptr(),
                BATCH as u32,
                libc::MSG_WAITFORONE,
                ptr::null_mut(),
            )
        };
        count = usize::try_from(received).map_err(|_| io::Error::last_os_error())?;

        for n in 0..count {
            let query = &queries[n][..headers[n].msg_len as usize];
            let len = bare_answer(query, &mut responses[n]).unwrap_or(0);
            parts[n] = part(&mut responses[n][..len]);
            headers[n].msg_hdr.msg_iov = &raw mut parts[n];
        }

        // SAFETY: as above, with responses in place of the queries.
        unsafe { libc::sendmmsg(fd, headers.as_mut_ptr(), count as u32, 0) };
    }
}

fn part(bytes: &mut [u8]) -> libc::iovec {
    libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() }
}

fn bare_answer(query: &[u8], buffer: &mut [u8]) -> Option<usize> {
    const RECORD: [u8; 16] = [0xc0, 12, 0, 1, 0, 1, 0, 0, 14, 16, 0, 4, 192, 0, 2, 1];
    let end = 12 + query.get(12..)?.iter().position(|byte| *byte == 0)? + 5;
    let (question, opt) = query.split_at_checked(end)?;
    let all = [question, &RECORD, opt];
    let mut at = 0;
    for part in all {
        buffer.get_mut(at..at + part.len())?.copy_from_slice(part);
        at += part.len();
    }
    (buffer[2], buffer[3], buffer[7]) = (0x84 | query[2] & 1, 0, 1);
    Some(at)
}
