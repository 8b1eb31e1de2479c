//! Sends the messages of a confined program that has the network, because a datagram can name its destination without connect(2).
//!
//! The filter sees neither the address in a message nor the type of a socket, and another thread could exchange both after a check. So
//! the supervisor performs every sendmsg(2), also on a Unix socket. The layouts are those of 64-bit systems, as for the filter.

use std::{
    io::{self, IoSlice},
    os::{
        fd::{AsRawFd, OwnedFd},
        unix::fs::FileExt,
    },
};

use libc::c_int;
use rustix::{
    io::Errno,
    net::{SocketType, sockopt::socket_type},
};
use socket2::{MsgHdr, SockAddr, SockRef};

use super::{
    caller::{InterceptedSyscall, SyscallReply},
    socket_calls::{ADDRESS_BYTES_MAX, Destination, SocketGuard},
};

/// The size of `struct msghdr`. In `struct mmsghdr`, the number of sent bytes follows it.
const MESSAGE_HEADER_BYTES: u64 = 56;
/// The size of `struct cmsghdr`.
const CONTROL_HEADER_BYTES: usize = 16;
/// The bytes of all control messages of a call (choice: more than the 253 descriptors that the kernel takes).
const CONTROL_BYTES_MAX: u64 = 2048;
/// `UIO_MAXIOV`.
const BUFFERS_MAX: u64 = 1024;
/// The bytes that one call sends (choice: more than a datagram has). A stream reports a partial write.
const SENT_BYTES_MAX: u64 = 1 << 20;

/// A part of the caller's memory.
#[derive(Clone, Copy, Default)]
struct Buffer {
    address: u64,
    length: u64,
}

/// Where the caller has the parts of a message.
struct Message {
    destination: Buffer,
    data: Vec<Buffer>,
    control: Buffer,
}

/// Performs sendto(2), sendmsg(2) or sendmmsg(2), which may block.
pub(super) fn perform_send(
    call: &InterceptedSyscall,
    guard: &SocketGuard,
) -> io::Result<SyscallReply> {
    let [_, address, length, _, destination, destination_length] = call.arguments;
    let sent = match call.number {
        libc::SYS_sendto => {
            let message = Message {
                destination: Buffer { address: destination, length: low_half(destination_length) },
                data: vec![Buffer { address, length }],
                control: Buffer::default(),
            };
            message.send(call, guard, call.int_argument(3))?
        }
        libc::SYS_sendmsg => {
            Message::read(call, address)?.send(call, guard, call.int_argument(2))?
        }
        _ if low_half(length) == 0 => 0,
        // The call may send fewer messages than it was given, and its caller then repeats it.
        _ => {
            let message = Message::read(call, address)?;
            let memory = call.open_memory_for_writing()?;
            let sent = message.send(call, guard, call.int_argument(3))?;
            let count_address = address.checked_add(MESSAGE_HEADER_BYTES).ok_or(Errno::FAULT)?;
            memory.write_all_at(&sent.to_ne_bytes(), count_address)?;
            1
        }
    };
    Ok(SyscallReply::Value(sent))
}

impl Message {
    /// Reads a `struct msghdr`.
    fn read(call: &InterceptedSyscall, address: u64) -> io::Result<Message> {
        let header = Buffer { address, length: MESSAGE_HEADER_BYTES }.read_words(call)?;
        let [name, name_length, buffers, count, control, control_length, _] = header[..] else {
            return Err(Errno::FAULT.into());
        };
        if count > BUFFERS_MAX {
            return Err(Errno::MSGSIZE.into());
        }

        let buffers = Buffer { address: buffers, length: 16 * count }.read_words(call)?;
        let buffers = buffers.as_chunks::<2>().0.iter();
        Ok(Message {
            destination: Buffer { address: name, length: low_half(name_length) },
            data: buffers.map(|&[address, length]| Buffer { address, length }).collect(),
            control: Buffer { address: control, length: control_length },
        })
    }

    /// Returns the number of sent bytes.
    fn send(
        &self,
        call: &InterceptedSyscall,
        guard: &SocketGuard,
        flags: c_int,
    ) -> io::Result<c_int> {
        let socket = call.descriptor(0)?;
        let destination = self.check_destination(call, guard, &socket)?;
        let data = self.read_data(call, &socket)?;
        if self.control.length > CONTROL_BYTES_MAX {
            return Err(Errno::NOBUFS.into());
        }
        let mut control = self.control.read(call)?;
        let _passed =
            translate_control_messages(&mut control, |number| call.copy_descriptor(number))?;

        let buffers = [IoSlice::new(&data)];
        let mut header = MsgHdr::new().with_buffers(&buffers).with_control(&control);
        if let Some(destination) = &destination {
            header = header.with_addr(destination);
        }
        // With MSG_ZEROCOPY, the kernel would read the copy after it is freed.
        let flags = flags & !libc::MSG_ZEROCOPY | libc::MSG_NOSIGNAL;
        let sent = SockRef::from(&socket).sendmsg(&header, flags)?;
        c_int::try_from(sent).map_err(io::Error::other)
    }

    /// `None` if the socket has its destination already.
    fn check_destination(
        &self,
        call: &InterceptedSyscall,
        guard: &SocketGuard,
        socket: &OwnedFd,
    ) -> io::Result<Option<SockAddr>> {
        if self.destination.address == 0 || self.destination.length == 0 {
            return Ok(None);
        }
        if self.destination.length > ADDRESS_BYTES_MAX as u64 {
            return Err(Errno::INVAL.into());
        }

        match Destination::parse(&self.destination.read(call)?)? {
            Destination::Internet(address) => {
                guard.check_destination(socket, address)?;
                Ok(Some(address.into()))
            }
            // Without an address, a netlink message goes to the kernel.
            Destination::Kernel => Ok(None),
            Destination::Unix(_) | Destination::Unspecified => Err(Errno::AFNOSUPPORT.into()),
        }
    }

    fn read_data(&self, call: &InterceptedSyscall, socket: &OwnedFd) -> io::Result<Vec<u8>> {
        let mut data = Vec::new();
        for buffer in &self.data {
            let free = SENT_BYTES_MAX - data.len() as u64;
            if buffer.length > free && socket_type(socket)? != SocketType::STREAM {
                return Err(Errno::MSGSIZE.into());
            }
            data.extend(Buffer { length: buffer.length.min(free), ..*buffer }.read(call)?);
        }
        Ok(data)
    }
}

impl Buffer {
    fn read(self, call: &InterceptedSyscall) -> io::Result<Vec<u8>> {
        call.bytes_at(self.address, usize::try_from(self.length).map_err(|_| Errno::INVAL)?)
    }

    fn read_words(self, call: &InterceptedSyscall) -> io::Result<Vec<u64>> {
        Ok(self.read(call)?.as_chunks::<8>().0.iter().copied().map(u64::from_ne_bytes).collect())
    }
}

/// A 32-bit value in a register or before padding, whose upper half the kernel ignores.
fn low_half(word: u64) -> u64 {
    word & u64::from(u32::MAX)
}

/// Replaces the caller's descriptors with copies, which have to stay open until the message is sent.
///
/// # Errors
/// For a control message that could change the route, such as `IP_PKTINFO`.
fn translate_control_messages(
    mut control: &mut [u8],
    copy_descriptor: impl Fn(c_int) -> io::Result<OwnedFd>,
) -> io::Result<Vec<OwnedFd>> {
    let mut copies = Vec::new();
    while let Some(&[length @ .., l0, l1, l2, l3, k0, k1, k2, k3]) =
        control.first_chunk::<CONTROL_HEADER_BYTES>()
    {
        let length = usize::try_from(u64::from_ne_bytes(length)).map_err(|_| Errno::INVAL)?;
        let body = control.get_mut(CONTROL_HEADER_BYTES..length).ok_or(Errno::INVAL)?;
        match (c_int::from_ne_bytes([l0, l1, l2, l3]), c_int::from_ne_bytes([k0, k1, k2, k3])) {
            (libc::SOL_SOCKET, libc::SCM_RIGHTS) => {
                for number in body.as_chunks_mut::<4>().0 {
                    let copy = copy_descriptor(c_int::from_ne_bytes(*number))?;
                    *number = copy.as_raw_fd().to_ne_bytes();
                    copies.push(copy);
                }
            }
            (libc::IPPROTO_UDP, _)
            | (libc::IPPROTO_IP, libc::IP_TOS | libc::IP_TTL)
            | (libc::IPPROTO_IPV6, libc::IPV6_TCLASS | libc::IPV6_HOPLIMIT) => {}
            _ => return Err(Errno::ACCESS.into()),
        }
        control = control.get_mut(length.next_multiple_of(8)..).unwrap_or_default();
    }
    Ok(copies)
}

#[cfg(test)]
mod tests {
    use std::fs::File;

    use super::*;

    fn control_message(level: c_int, kind: c_int, value: c_int) -> Vec<u8> {
        let numbers = [level, kind, value, 0].map(c_int::to_ne_bytes);
        [&20_u64.to_ne_bytes()[..], numbers.as_flattened()].concat()
    }

    fn translate(control: &mut [u8]) -> io::Result<Vec<OwnedFd>> {
        translate_control_messages(control, |_| Ok(File::open("/dev/null")?.into()))
    }

    #[test]
    fn passed_descriptors_are_replaced_with_copies() {
        let class = control_message(libc::IPPROTO_IP, libc::IP_TOS, 2);
        let rights = |number| control_message(libc::SOL_SOCKET, libc::SCM_RIGHTS, number);
        let mut control = [class.clone(), rights(9999)].concat();
        let copies = translate(&mut control).unwrap();
        assert_eq!(control, [class, rights(copies[0].as_raw_fd())].concat());
    }

    /// A7 refuses: a message that chooses its interface, and lengths that do not fit.
    #[test]
    fn other_control_messages_are_refused() {
        assert!(translate(&mut control_message(libc::IPPROTO_IP, libc::IP_PKTINFO, 1)).is_err());
        for length in [0, 15, 25, u64::MAX] {
            let mut control = control_message(libc::IPPROTO_IP, libc::IP_TOS, 2);
            control[..8].copy_from_slice(&length.to_ne_bytes());
            assert!(translate(&mut control).is_err(), "{length}");
        }
    }
}
