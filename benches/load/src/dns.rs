//! Sends DNS queries over UDP, and counts or times the responses.

use std::{
    error::Error,
    io,
    net::{SocketAddr, UdpSocket},
    os::fd::AsRawFd,
    ptr,
    time::{Duration, Instant},
};

use crate::queries::{Dice, QUESTIONS, question};

/// Queries or answers per system call.
const BATCH: usize = 64;
/// Unanswered queries at a time, fewer than a socket's kernel buffer holds.
const WINDOW: usize = 512;
/// Number of sockets, enough for a server with several workers.
const SOCKETS: usize = 16;
/// Later answers count as lost.
const PATIENCE: Duration = Duration::from_millis(100);

/// The state of the load generator.
pub struct Load {
    sockets: Vec<UdpSocket>,
    questions: Vec<Vec<u8>>,
    /// Index of the next query.
    at: usize,
    sent: u64,
}

/// The result of one receive call.
struct ReceivedBatch {
    /// The ids of the answers.
    ids: Vec<u16>,
    /// Answers that are neither an address nor a denial with an SOA.
    wrong: u64,
}

impl Load {
    pub fn new(server: SocketAddr, names: u64) -> io::Result<Load> {
        let local: SocketAddr = if server.is_ipv4() { "127.0.0.1:0" } else { "[::1]:0" }
            .parse()
            .map_err(io::Error::other)?;
        let socket = || {
            let socket = UdpSocket::bind(local)?;
            socket.connect(server)?;
            let _ = socket2::SockRef::from(&socket).set_recv_buffer_size(1 << 20);
            Ok(socket)
        };
        let mut dice = Dice(0x9e37_79b9_7f4a_7c15);
        Ok(Load {
            sockets: (0..SOCKETS).map(|_| socket()).collect::<io::Result<_>>()?,
            questions: (0..QUESTIONS).map(|n| question(n, names, &mut dice)).collect(),
            at: 0,
            sent: 0,
        })
    }

    /// Sends the next `count` queries with one call, and returns how many the system accepted.
    fn send(&mut self, socket: usize, count: usize) -> io::Result<usize> {
        let mut parts = [libc::iovec { iov_base: ptr::null_mut(), iov_len: 0 }; BATCH];
        // SAFETY: all zeros is a valid value: numbers and null pointers.
        let mut headers: [libc::mmsghdr; BATCH] = unsafe { std::mem::zeroed() };
        let count = count.min(BATCH);
        for n in 0..count {
            let at = (self.at + n) % QUESTIONS;
            let question = &mut self.questions[at];
            question[..2].copy_from_slice(&(at as u16).to_be_bytes());
            parts[n] =
                libc::iovec { iov_base: question.as_mut_ptr().cast(), iov_len: question.len() };
            headers[n].msg_hdr.msg_iov = &raw mut parts[n];
            headers[n].msg_hdr.msg_iovlen = 1;
        }
        let fd = self.sockets[socket].as_raw_fd();
        // SAFETY: each header points to one part, and that to a query. All of them outlive the call.
        let sent = unsafe { libc::sendmmsg(fd, headers.as_mut_ptr(), count as u32, 0) };
        let sent = usize::try_from(sent).map_err(|_| io::Error::last_os_error())?;
        self.at = (self.at + sent) % QUESTIONS;
        self.sent += sent as u64;
        Ok(sent)
    }

    /// Receives what has arrived.
    fn receive(
        &self,
        socket: usize,
        buffers: &mut [[u8; 512]; BATCH],
    ) -> io::Result<ReceivedBatch> {
        let mut parts = [libc::iovec { iov_base: ptr::null_mut(), iov_len: 0 }; BATCH];
        // SAFETY: all zeros is a valid value: numbers and null pointers.
        let mut headers: [libc::mmsghdr; BATCH] = unsafe { std::mem::zeroed() };
        for (n, buffer) in buffers.iter_mut().enumerate() {
            parts[n] = libc::iovec { iov_base: buffer.as_mut_ptr().cast(), iov_len: buffer.len() };
            headers[n].msg_hdr.msg_iov = &raw mut parts[n];
            headers[n].msg_hdr.msg_iovlen = 1;
        }
        let fd = self.sockets[socket].as_raw_fd();
        let (list, count, flags) = (headers.as_mut_ptr(), BATCH as u32, libc::MSG_DONTWAIT);
        // SAFETY: each header points to one part, and that to one of `buffers`. All of them outlive the
        // call.
        let received = unsafe { libc::recvmmsg(fd, list, count, flags, ptr::null_mut()) };
        let Ok(received) = usize::try_from(received) else {
            let error = io::Error::last_os_error();
            let is_empty = error.kind() == io::ErrorKind::WouldBlock;
            return if is_empty { Ok(ReceivedBatch { ids: vec![], wrong: 0 }) } else { Err(error) };
        };
        let mut heard = ReceivedBatch { ids: Vec::with_capacity(received), wrong: 0 };
        for (buffer, header) in buffers.iter().zip(&headers).take(received) {
            let is_right = header.msg_len >= 30
                && match buffer[3] & 15 {
                    0 => buffer[7] == 1,
                    3 => buffer[9] == 1,
                    _ => false,
                };
            heard.wrong += u64::from(!is_right);
            heard.ids.push(u16::from_be_bytes([buffer[0], buffer[1]]));
        }
        Ok(heard)
    }

    /// Keeps a fixed number of queries unanswered and counts the answers.
    pub fn peak(mut self, span: Duration) -> io::Result<()> {
        let mut buffers = [[0; 512]; BATCH];
        let (mut answers, mut wrong, mut lost) = (0u64, 0u64, 0u64);
        let mut under_way = [0usize; SOCKETS];
        let begun = Instant::now();
        let mut last = begun;
        while begun.elapsed() < span {
            for (socket, open) in under_way.iter_mut().enumerate() {
                while *open + BATCH <= WINDOW / 4 {
                    *open += self.send(socket, BATCH)?;
                }
                loop {
                    let heard = self.receive(socket, &mut buffers)?;
                    if heard.ids.is_empty() {
                        break;
                    }
                    answers += heard.ids.len() as u64;
                    wrong += heard.wrong;
                    *open = open.saturating_sub(heard.ids.len());
                    last = Instant::now();
                    if heard.ids.len() < BATCH {
                        break;
                    }
                }
            }
            if last.elapsed() > PATIENCE {
                lost += under_way.iter().sum::<usize>() as u64;
                under_way = [0; SOCKETS];
                last = Instant::now();
            }
        }
        let seconds = begun.elapsed().as_secs_f64();
        println!("{:.0} {lost} {wrong} {}", answers as f64 / seconds, self.sent);
        Ok(())
    }

    /// Sends at an even rate, and measures each answer from when its query was due.
    pub fn latency(mut self, span: Duration, rate: f64) -> io::Result<()> {
        let mut buffers = [[0; 512]; BATCH];
        let mut due: Vec<Option<Instant>> = vec![None; QUESTIONS];
        let mut took: Vec<u64> = Vec::new();
        let begun = Instant::now();
        let interval = Duration::from_secs_f64(1.0 / rate);
        let (mut next, mut socket) = (begun, 0);
        while begun.elapsed() < span {
            if Instant::now() >= next {
                due[self.at] = Some(next);
                self.send(socket, 1)?;
                next += interval;
                socket = (socket + 1) % SOCKETS;
            }
            for socket in 0..SOCKETS {
                let heard = self.receive(socket, &mut buffers)?;
                let now = Instant::now();
                for id in heard.ids {
                    if let Some(due) = due[usize::from(id)].take() {
                        took.push(now.duration_since(due).as_nanos() as u64);
                    }
                }
            }
        }
        took.sort_unstable();
        let at = |part: f64| took[((took.len() - 1) as f64 * part) as usize] as f64 / 1000.0;
        let lost = self.sent.saturating_sub(took.len() as u64);
        println!("{:.1} {:.1} {:.1} {lost} {}", at(0.5), at(0.99), at(0.999), self.sent);
        Ok(())
    }

    /// Sends bursts of a millisecond whatever comes back, and counts answers.
    pub fn flood(mut self, span: Duration, rate: f64) -> io::Result<()> {
        let mut buffers = [[0; 512]; BATCH];
        let mut answers = 0u64;
        let begun = Instant::now();
        let mut socket = 0;
        while begun.elapsed() < span {
            let due = begun.elapsed().as_millis() as f64 * rate / 1000.0;
            // A delay of more than one burst is not caught up, so that answers are still counted.
            for _ in 0..(rate / 1000.0) as usize / BATCH + 1 {
                if (self.sent as f64) < due {
                    self.send(socket, BATCH)?;
                    socket = (socket + 1) % SOCKETS;
                }
            }
            for socket in 0..SOCKETS {
                answers += self.receive(socket, &mut buffers)?.ids.len() as u64;
            }
        }
        let seconds = begun.elapsed().as_secs_f64();
        println!("{:.0} {:.0}", answers as f64 / seconds, self.sent as f64 / seconds);
        Ok(())
    }
}

/// Sends a thousand queries to both servers and compares all octets of the answers except RA, which may
/// differ.
pub fn same(one: SocketAddr, other: SocketAddr, names: u64) -> Result<(), Box<dyn Error>> {
    let sockets = [one, other].map(|server| -> io::Result<UdpSocket> {
        let socket = UdpSocket::bind("127.0.0.1:0")?;
        socket.connect(server)?;
        socket.set_read_timeout(Some(Duration::from_secs(2)))?;
        Ok(socket)
    });
    let [one, other] = [sockets[0].as_ref(), sockets[1].as_ref()];
    let (one, other) = (one.map_err(ToString::to_string)?, other.map_err(ToString::to_string)?);
    let mut dice = Dice(7);
    for n in 0..1000 {
        let query = question(n, names, &mut dice);
        let ask = |socket: &UdpSocket| -> io::Result<Vec<u8>> {
            socket.send(&query)?;
            let mut answer = [0; 1500];
            let len = socket.recv(&mut answer)?;
            answer[3] &= 0x7f;
            Ok(answer[..len].to_vec())
        };
        let (said, expect) = (ask(one)?, ask(other)?);
        if said != expect {
            return Err(format!("to {query:02x?}\n{said:02x?}\n{expect:02x?}").into());
        }
    }
    println!("1000 answers are the same");
    Ok(())
}
