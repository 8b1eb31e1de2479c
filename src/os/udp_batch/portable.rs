//! Receives and sends a batch with one system call for each datagram.

use std::{
    io,
    net::{SocketAddr, UdpSocket},
};

use socket2::{SockRef, Socket};

use super::Room;
use crate::{
    limits::{DNS_UDP_BATCH, DNS_UDP_QUERY_BYTES_MAX},
    udp,
    udp::LocalAddress,
};

/// Datagrams that were received together, and the answers to them. On Windows the socket has to be non-blocking.
pub struct Batch {
    buffers: Box<[([u8; DNS_UDP_QUERY_BYTES_MAX], Room)]>,
    /// One for each received datagram.
    slots: Vec<DatagramSlot>,
}

/// A received datagram, with the buffer for its answer.
pub struct Datagram<'b> {
    pub query: &'b [u8],
    pub buffer: &'b mut Room,
    slot: &'b mut DatagramSlot,
}

/// The two addresses of an answer.
#[derive(Clone, Copy)]
pub struct ReturnPath {
    to: SocketAddr,
    from: Option<LocalAddress>,
}

struct DatagramSlot {
    path: ReturnPath,
    query_len: usize,
    /// 0: no answer is sent.
    answer_len: usize,
}

impl Batch {
    /// Allocates buffers for [`DNS_UDP_BATCH`] datagrams.
    pub fn new() -> Batch {
        let buffers = vec![([0; _], [0; _]); DNS_UDP_BATCH].into_boxed_slice();
        Batch { buffers, slots: Vec::with_capacity(DNS_UDP_BATCH) }
    }

    /// Replaces the datagrams with at most `most` waiting ones, and does not block. Returns their number.
    ///
    /// # Errors
    /// The system's error if no datagram was received, which is [`io::ErrorKind::WouldBlock`] when none is waiting.
    pub fn receive(&mut self, socket: &UdpSocket, most: usize) -> io::Result<usize> {
        let socket: &Socket = &SockRef::from(socket);
        self.slots.clear();
        let mut errors = 0;
        while let Some((query, _)) = self.buffers[..most].get_mut(self.slots.len()) {
            match udp::try_receive(socket, query) {
                Ok((query_len, to, from)) => {
                    self.slots.push(DatagramSlot {
                        path: ReturnPath { to, from },
                        query_len,
                        answer_len: 0,
                    });
                }
                // An ICMP error of an earlier answer. Callers take a short batch for an empty socket, so the loop continues.
                Err(error)
                    if error.kind() != io::ErrorKind::WouldBlock && errors < DNS_UDP_BATCH =>
                {
                    errors += 1;
                }
                Err(error) if self.slots.is_empty() => return Err(error),
                Err(_) => break,
            }
        }
        Ok(self.slots.len())
    }

    /// Does the same as [`Batch::receive`] for one datagram.
    ///
    /// # Errors
    /// Those of [`Batch::receive`].
    pub fn receive_one(&mut self, socket: &UdpSocket) -> io::Result<usize> {
        self.receive(socket, 1)
    }

    /// The received datagrams, and the buffers for their answers.
    pub fn split(&mut self) -> impl Iterator<Item = Datagram<'_>> {
        let all = self.slots.iter_mut().zip(&mut self.buffers);
        all.map(|(slot, (query, buffer))| Datagram {
            query: &query[..slot.query_len],
            buffer,
            slot,
        })
    }

    /// Sends each answer to the source of its query. Returns how many could not be sent.
    pub fn send(&mut self, socket: &UdpSocket) -> usize {
        let socket: &Socket = &SockRef::from(socket);
        let answered = self.slots.iter().zip(&self.buffers).filter(|(slot, _)| slot.answer_len > 0);
        let sent =
            answered.map(|(slot, (_, buffer))| slot.path.reply(socket, &buffer[..slot.answer_len]));
        sent.filter(Result::is_err).count()
    }
}

impl Datagram<'_> {
    /// The source address.
    pub fn source(&self) -> Option<SocketAddr> {
        Some(self.slot.path.to)
    }

    /// Sets the length of the answer, in octets.
    pub fn answer(&mut self, len: usize) {
        self.slot.answer_len = len.min(size_of::<Room>());
    }

    /// The addresses for an answer that comes later.
    pub fn return_path(&self) -> ReturnPath {
        self.slot.path
    }
}

impl ReturnPath {
    /// Sends the first answer, and does not block. Returns the number of sent answers.
    pub fn send_some(
        socket: &UdpSocket,
        answers: &mut [(ReturnPath, Vec<u8>)],
    ) -> io::Result<usize> {
        let Some((path, answer)) = answers.first() else { return Ok(0) };
        path.reply(&SockRef::from(socket), answer).map(|()| 1)
    }

    fn reply(&self, socket: &Socket, answer: &[u8]) -> io::Result<()> {
        udp::try_send(socket, answer, self.to, self.from.as_ref())
    }
}
