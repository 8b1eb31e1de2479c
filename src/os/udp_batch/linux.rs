//! Receives and sends many datagrams with one system call: recvmmsg(2) and sendmmsg(2).
//!
//! Under full load most of the time per query is spent in the kernel, and one system call costs as much as
//! one lookup. A batch allocates its buffers once. Each answer reuses the address that the kernel wrote for
//! the query. On `0.0.0.0` and `[::]` it also leaves from the address that was queried, as clients require.
//!
//! A busy client on this machine, such as a proxy, has several queries in one batch. Three or more answers of equal length pass the network
//! stack as one packet, which the kernel divides at the client's socket (`UDP_SEGMENT` in udp(7)). Other devices may refuse such packets.
//!
//! A single query finds the processor's caches cold, and each call into another part of the program then costs more than
//! its work. So the loops use indices: builds without link-time optimisation do not inline nested `zip`s.
//!
//! A single datagram takes recvfrom(2) and sendto(2) where it can, for which the kernel copies no lists of headers.
//!
//! The socket is polled. Blocking in `recvmmsg` would save some more at low rates, but needs a thread for each socket.
//!
//! No library offers these calls
//! without copying addresses and building new lists for each batch. Every pointer that the kernel gets leads
//! into a slot of the batch, and is made right before the call that uses it.
#![expect(unsafe_code, reason = "recvmmsg and sendmmsg take lists of pointers")]

use std::{
    io, iter,
    mem::zeroed,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6, UdpSocket},
    os::fd::AsRawFd,
    ptr, slice,
};

use nix::sys::socket::{getsockopt, sockopt};

use super::Room;
use crate::limits::{DNS_UDP_BATCH, DNS_UDP_QUERY_BYTES_MAX, UDP_ANSWER_BYTES_MAX};

/// Datagrams that were received together, and the answers to them.
///
/// Addresses and lengths are stored apart from the answer buffers, so that a call for one datagram touches
/// little memory.
pub struct Batch {
    slots: Box<[DatagramSlot]>,
    parts: Box<[libc::iovec]>,
    headers: Box<[libc::mmsghdr]>,
    queries: Box<[[u8; QUERY_STRIDE]]>,
    answers: Box<[Room]>,
    controls: Box<[ControlMessage]>,
    /// How many slots hold a datagram.
    received: usize,
    /// Whether the kernel can divide packets. An older one would send them whole.
    can_segment: bool,
}

/// A received datagram, with the buffer for its answer.
pub struct Datagram<'b> {
    pub query: &'b [u8],
    pub buffer: &'b mut Room,
    slot: &'b mut DatagramSlot,
    control: &'b ControlMessage,
}

/// The two addresses of an answer that is sent after its batch.
pub struct ReturnPath {
    slot: DatagramSlot,
    control: ControlMessage,
}

/// Source address of one datagram, and the lengths of the query and its answer.
#[derive(Clone, Copy)]
struct DatagramSlot {
    from: RawSocketAddress,
    from_len: libc::socklen_t,
    /// Octets of the [`ControlMessage`] for the answer. 0: the socket has only one address.
    control_len: u32,
    query_len: usize,
    /// 0: no answer is sent.
    answer_len: usize,
}

/// Source address of a datagram, as the kernel writes it. Plain old data, valid in every bit pattern.
#[repr(C)]
#[derive(Clone, Copy)]
union RawSocketAddress {
    family: libc::sa_family_t,
    v4: libc::sockaddr_in,
    v6: libc::sockaddr_in6,
}

/// A control message with the local address of a datagram (cmsg(3), ip(7), ipv6(7)), or the size of segments. Plain old data as well.
#[repr(C)]
#[derive(Clone, Copy)]
struct ControlMessage {
    header: libc::cmsghdr,
    info: PacketInfo,
}

#[repr(C)]
#[derive(Clone, Copy)]
union PacketInfo {
    v4: libc::in_pktinfo,
    v6: libc::in6_pktinfo,
    segment_bytes: u16,
}

/// Distance between the buffers of queries. At a power of two all of them would compete for the same cache sets.
const QUERY_STRIDE: usize = DNS_UDP_QUERY_BYTES_MAX + 64;

/// Answers that have waited, and are sent with one call (choice: more are rarely ready together).
const DEFERRED_ANSWERS_PER_CALL: usize = 16;

/// The fewest answers in one packet. tcpdump decodes only the first, and would hide one answer of each lookup for A and AAAA.
const SEGMENTS_MIN: usize = 3;
/// The most answers in one packet (choice: within the kernel's 64 segments, and its 64 KiB).
const SEGMENTS_MAX: usize = 32;

const ADDRESS_BYTES: libc::socklen_t = size_of::<RawSocketAddress>() as libc::socklen_t;

// SAFETY: the pointers in `headers` and `parts` lead into this batch only. Only the system calls follow them,
// and each call gets fresh ones.
unsafe impl Send for Batch {}

impl Batch {
    /// Allocates buffers for [`DNS_UDP_BATCH`] datagrams.
    pub fn new() -> Batch {
        // SAFETY: all zeros is a value of each of these types: numbers and null pointers.
        let (slot, part, header, control) = unsafe { (zeroed(), zeroed(), zeroed(), zeroed()) };
        Batch {
            slots: vec![slot; DNS_UDP_BATCH].into(),
            parts: vec![part; DNS_UDP_BATCH].into(),
            headers: vec![header; DNS_UDP_BATCH].into(),
            queries: vec![[0; QUERY_STRIDE]; DNS_UDP_BATCH].into(),
            answers: vec![[0; UDP_ANSWER_BYTES_MAX as usize]; DNS_UDP_BATCH].into(),
            controls: vec![control; DNS_UDP_BATCH].into(),
            received: 0,
            can_segment: can_segment(),
        }
    }

    /// Receives at most `most` datagrams that are waiting, and does not block. Returns their number. The previous
    /// datagrams are dropped.
    ///
    /// # Errors
    /// The errors of recvmmsg(2), including [`io::ErrorKind::WouldBlock`] when there is no datagram.
    #[inline]
    pub fn receive(&mut self, socket: &UdpSocket, most: usize) -> io::Result<usize> {
        let socket = socket.as_raw_fd();
        self.received = 0;
        for n in 0..most {
            let part = &mut self.parts[n];
            let header = &mut self.headers[n];
            *part = to_iovec(&mut self.queries[n][..DNS_UDP_QUERY_BYTES_MAX]);
            header.msg_hdr = message(&mut self.slots[n].from, ADDRESS_BYTES, slice::from_mut(part));
            attach_control_message(
                &mut header.msg_hdr,
                &mut self.controls[n],
                size_of::<ControlMessage>() as u32,
            );
        }
        let list = self.headers.as_mut_ptr();
        let len = most as libc::c_uint;
        let no_timeout = ptr::null_mut::<libc::c_void>();
        // The C library's recvmmsg would also enable and disable the cancellation of the thread.
        // SAFETY: each of the `len` headers leads to an address, a control and one part, with correct lengths, in a slot
        // of its own. Its padding is zero. This call has the only reference to them.
        let count = unsafe {
            libc::syscall(libc::SYS_recvmmsg, socket, list, len, libc::MSG_DONTWAIT, no_timeout)
        };
        let count = usize::try_from(count).map_err(|_| io::Error::last_os_error())?;
        for n in 0..count {
            let slot = &mut self.slots[n];
            let control = &mut self.controls[n];
            let header = &self.headers[n];
            slot.control_len =
                if header.msg_hdr.msg_controllen == 0 { 0 } else { control.reverse() };
            slot.from_len = header.msg_hdr.msg_namelen;
            slot.query_len = (header.msg_len as usize).min(DNS_UDP_QUERY_BYTES_MAX);
            slot.answer_len = 0;
        }
        self.received = count;
        Ok(count)
    }

    /// Does the same as [`Batch::receive`] for one datagram. The socket must have only one address, because the datagram's destination
    /// is not read.
    ///
    /// # Errors
    /// The errors of recvfrom(2).
    #[inline]
    pub fn receive_one(&mut self, socket: &UdpSocket) -> io::Result<usize> {
        self.received = 0;
        let slot = &mut self.slots[0];
        slot.from_len = ADDRESS_BYTES;
        // SAFETY: the buffer and the address have at least these lengths, and this call has the only reference to them.
        let len = unsafe {
            libc::syscall(
                libc::SYS_recvfrom,
                socket.as_raw_fd(),
                self.queries[0].as_mut_ptr(),
                DNS_UDP_QUERY_BYTES_MAX,
                libc::MSG_DONTWAIT,
                &raw mut slot.from,
                &raw mut slot.from_len,
            )
        };

        slot.query_len = usize::try_from(len).map_err(|_| io::Error::last_os_error())?;
        slot.control_len = 0;
        slot.answer_len = 0;
        self.received = 1;
        Ok(1)
    }

    /// The received datagrams, and the buffers for their answers.
    #[inline]
    pub fn split(&mut self) -> impl Iterator<Item = Datagram<'_>> {
        let queries = &self.queries;
        let controls = &self.controls;
        let mut slots = self.slots[..self.received].iter_mut().enumerate();
        let mut answers = self.answers.iter_mut();
        iter::from_fn(move || {
            let (n, slot) = slots.next()?;
            let buffer = answers.next()?;
            Some(Datagram {
                query: &queries[n][..slot.query_len],
                buffer,
                slot,
                control: &controls[n],
            })
        })
    }

    /// Sends each answer to the source of its query. Returns how many packets could not be sent; when the socket's
    /// send buffer is full, that includes all remaining ones.
    #[inline]
    pub fn send(&mut self, socket: &UdpSocket) -> usize {
        if self.received == 1 && self.slots[0].answer_len > 0 && self.slots[0].control_len == 0 {
            return usize::from(!self.send_first(socket));
        }

        let socket = socket.as_raw_fd();
        let mut total = 0;
        let mut first = 0;
        while first < self.received {
            if self.slots[first].answer_len == 0 {
                first += 1;
                continue;
            }

            let end = self.end_of_packet(first);
            for n in first..end {
                self.parts[n] = to_iovec(&mut self.answers[n][..self.slots[n].answer_len]);
            }

            let slot = &mut self.slots[first];
            let control = &mut self.controls[first];
            let header = &mut self.headers[total].msg_hdr;
            *header = message(&mut slot.from, slot.from_len, &mut self.parts[first..end]);
            let control_len = match end - first {
                1 => slot.control_len,
                _ => control.set_segment_size(slot.answer_len),
            };
            attach_control_message(header, control, control_len);
            total += 1;
            first = end;
        }
        let mut done = 0;
        let mut lost = 0;
        while done < total {
            let rest = &mut self.headers[done..total];
            let list = rest.as_mut_ptr();
            let len = rest.len() as libc::c_uint;
            // On 64 bits, musl's sendmmsg makes one system call for each datagram.
            // SAFETY: each of the `len` headers was made above, and leads to the address, control and parts of
            // slots of its own, with correct lengths. Its padding is zero, as the kernel requires.
            let sent =
                unsafe { libc::syscall(libc::SYS_sendmmsg, socket, list, len, libc::MSG_DONTWAIT) };
            match usize::try_from(sent) {
                Ok(sent) if sent > 0 => done += sent,
                // The first one failed: an ICMP error of an earlier answer, or a source that cannot be
                // reached.
                _ if io::Error::last_os_error().kind() != io::ErrorKind::WouldBlock => {
                    (done, lost) = (done + 1, lost + 1);
                }
                _ => return lost + total - done,
            }
        }
        lost
    }

    /// Sends the answer in the first slot, which needs no control message. Returns whether it has left.
    #[inline]
    fn send_first(&self, socket: &UdpSocket) -> bool {
        let slot = &self.slots[0];
        let answer = &self.answers[0][..slot.answer_len];
        // SAFETY: the answer has this length, and the kernel has given the address with its length.
        let sent = unsafe {
            libc::syscall(
                libc::SYS_sendto,
                socket.as_raw_fd(),
                answer.as_ptr(),
                answer.len(),
                libc::MSG_DONTWAIT,
                &raw const slot.from,
                slot.from_len,
            )
        };
        sent >= 0
    }

    /// The slot after the answers that leave in one packet with the answer in `first`. Only the last of them may be shorter.
    #[inline]
    fn end_of_packet(&self, first: usize) -> usize {
        let mut end = first + 1;
        let head = &self.slots[first];
        // The place of the control message may be taken by the local address.
        if first + SEGMENTS_MIN > self.received || !self.can_segment || head.control_len != 0 {
            return end;
        }
        let Some(client) = head.from.read(head.from_len).filter(|it| it.ip().is_loopback()) else {
            return end;
        };

        while end < self.received.min(first + SEGMENTS_MAX)
            && self.slots[end - 1].answer_len == head.answer_len
            && (1..=head.answer_len).contains(&self.slots[end].answer_len)
            && self.slots[end].from.read(self.slots[end].from_len) == Some(client)
        {
            end += 1;
        }
        if end - first < SEGMENTS_MIN { first + 1 } else { end }
    }
}

fn can_segment() -> bool {
    let socket = socket2::Socket::new(socket2::Domain::IPV4, socket2::Type::DGRAM, None);
    socket.is_ok_and(|socket| getsockopt(&socket, sockopt::UdpGsoSegment).is_ok())
}

impl Datagram<'_> {
    /// The source address.
    #[inline]
    pub fn source(&self) -> Option<SocketAddr> {
        self.slot.from.read(self.slot.from_len)
    }

    /// Sets the length of the answer, in octets.
    #[inline]
    pub fn answer(&mut self, len: usize) {
        self.slot.answer_len = len.min(self.buffer.len());
    }

    /// The addresses for an answer that comes later.
    pub fn return_path(&self) -> ReturnPath {
        ReturnPath { slot: *self.slot, control: *self.control }
    }
}

impl ReturnPath {
    /// Sends the first answers, at least one, and does not block. Returns their number.
    ///
    /// # Errors
    /// The errors of sendmmsg(2) for the first answer.
    pub fn send_some(
        socket: &UdpSocket,
        answers: &mut [(ReturnPath, Vec<u8>)],
    ) -> io::Result<usize> {
        // SAFETY: all zeros is a value of both types: numbers and null pointers.
        let (mut parts, mut headers): (
            [libc::iovec; DEFERRED_ANSWERS_PER_CALL],
            [libc::mmsghdr; DEFERRED_ANSWERS_PER_CALL],
        ) = unsafe { (zeroed(), zeroed()) };

        let count = answers.len().min(DEFERRED_ANSWERS_PER_CALL);
        for (((path, answer), part), header) in answers.iter_mut().zip(&mut parts).zip(&mut headers)
        {
            *part = to_iovec(answer);
            header.msg_hdr =
                message(&mut path.slot.from, path.slot.from_len, slice::from_mut(part));
            attach_control_message(&mut header.msg_hdr, &mut path.control, path.slot.control_len);
        }

        let list = headers.as_mut_ptr();
        // SAFETY: each of the `count` headers was made above, and leads to the address, control and part of an answer of its own, with
        // correct lengths. Its padding is zero, as the kernel requires.
        let sent = unsafe {
            libc::syscall(
                libc::SYS_sendmmsg,
                socket.as_raw_fd(),
                list,
                count as libc::c_uint,
                libc::MSG_DONTWAIT,
            )
        };
        usize::try_from(sent).map_err(|_| io::Error::last_os_error())
    }
}

impl ControlMessage {
    /// Makes the kernel divide a packet into datagrams of this size. Returns the length of the message in octets.
    fn set_segment_size(&mut self, bytes: usize) -> u32 {
        let len = size_of::<libc::cmsghdr>() + size_of::<u16>();
        self.header.cmsg_level = libc::SOL_UDP;
        self.header.cmsg_type = libc::UDP_SEGMENT;
        self.header.cmsg_len = len as _;
        self.info.segment_bytes = bytes as u16;
        len as u32
    }

    /// Turns the destination of a query into the source of its answer. Returns the length in octets, or 0 if the
    /// kernel has to choose the source. The routing table chooses the interface, unless the address is link-local.
    fn reverse(&mut self) -> u32 {
        // SAFETY: every bit pattern is valid for each variant.
        let (mut v4, mut v6) = unsafe { (self.info.v4, self.info.v6) };
        let local = Ipv6Addr::from(v6.ipi6_addr.s6_addr);
        match (self.header.cmsg_level, self.header.cmsg_type) {
            (libc::IPPROTO_IP, libc::IP_PKTINFO) => {
                // It is missing from datagrams that arrived before the option was set.
                if v4.ipi_spec_dst.s_addr == 0 {
                    v4.ipi_spec_dst = v4.ipi_addr;
                }
                v4.ipi_ifindex = 0;
                self.info.v4 = v4;
                (size_of::<libc::cmsghdr>() + size_of_val(&v4)) as u32
            }
            (libc::IPPROTO_IPV6, libc::IPV6_PKTINFO) if !local.is_multicast() => {
                if !local.is_unicast_link_local() {
                    v6.ipi6_ifindex = 0;
                }
                self.info.v6 = v6;
                (size_of::<libc::cmsghdr>() + size_of_val(&v6)) as u32
            }
            _ => 0,
        }
    }
}

impl RawSocketAddress {
    #[inline]
    fn read(&self, len: libc::socklen_t) -> Option<SocketAddr> {
        // SAFETY: every bit pattern is valid for each variant.
        let (family, v4, v6) = unsafe { (self.family, self.v4, self.v6) };
        let has = |size: usize| len as usize >= size;
        match i32::from(family) {
            libc::AF_INET if has(size_of::<libc::sockaddr_in>()) => {
                let ip = Ipv4Addr::from(v4.sin_addr.s_addr.to_ne_bytes());
                Some(SocketAddr::new(IpAddr::V4(ip), u16::from_be(v4.sin_port)))
            }
            libc::AF_INET6 if has(size_of::<libc::sockaddr_in6>()) => {
                let ip = Ipv6Addr::from(v6.sin6_addr.s6_addr);
                let port = u16::from_be(v6.sin6_port);
                Some(SocketAddrV6::new(ip, port, v6.sin6_flowinfo, v6.sin6_scope_id).into())
            }
            _ => None,
        }
    }
}

#[inline]
fn to_iovec(bytes: &mut [u8]) -> libc::iovec {
    libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() }
}

/// A message header with these parts and an address of at most `len` octets.
#[inline]
fn message(
    from: &mut RawSocketAddress,
    len: libc::socklen_t,
    parts: &mut [libc::iovec],
) -> libc::msghdr {
    // SAFETY: all zeros is a valid value: numbers and null pointers.
    let mut header: libc::msghdr = unsafe { zeroed() };
    header.msg_name = ptr::from_mut(from).cast();
    header.msg_namelen = len;
    header.msg_iov = parts.as_mut_ptr();
    header.msg_iovlen = parts.len() as _;
    header
}

/// Adds a control message of `len` octets to a header. With 0 the kernel ignores it.
#[inline]
fn attach_control_message(header: &mut libc::msghdr, control: &mut ControlMessage, len: u32) {
    header.msg_control = ptr::from_mut(control).cast();
    header.msg_controllen = len as _;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_are_merged_from_three_on() {
        let [server, client] = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").unwrap());
        let mut batch = Batch { can_segment: true, ..Batch::new() };
        for (lengths, end) in [(&[40, 40][..], 1), (&[40, 40, 60], 1), (&[40, 40, 40], 3)] {
            for _ in lengths {
                client.send_to(b"q", server.local_addr().unwrap()).unwrap();
            }
            assert_eq!(batch.receive(&server, DNS_UDP_BATCH).unwrap(), lengths.len());
            batch.split().zip(lengths).for_each(|(mut datagram, len)| datagram.answer(*len));
            assert_eq!(batch.end_of_packet(0), end, "{lengths:?}");
        }
    }
}
