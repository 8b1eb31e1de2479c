//! Wakes a thread through a UDP socket that is connected to itself, since WSAPoll takes only sockets.

use std::{
    io,
    marker::PhantomData,
    net::{Ipv4Addr, UdpSocket},
    os::windows::io::AsRawSocket,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use windows_sys::Win32::Networking::WinSock::{POLLRDNORM, WSAPOLLFD, WSAPoll};

/// Wakes the thread that has the [`Waiter`]. Dropping it stops that thread.
pub struct Waker(Arc<WakeState>);

/// The side that waits.
pub struct Waiter(Arc<WakeState>);

/// A [`Waiter`], followed by the sockets that it waits for.
pub struct SocketSet<'s>(Vec<WSAPOLLFD>, PhantomData<&'s UdpSocket>);

struct WakeState {
    socket: UdpSocket,
    is_stopped: AtomicBool,
}

/// Creates both sides.
pub fn pair() -> io::Result<(Waker, Waiter)> {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
    socket.connect(socket.local_addr()?)?;
    socket.set_nonblocking(true)?;
    let signal = Arc::new(WakeState { socket, is_stopped: AtomicBool::new(false) });
    Ok((Waker(signal.clone()), Waiter(signal)))
}

impl Waker {
    /// Ends the current or the next wait. Does not block.
    pub fn wake(&self) {
        // If the buffer is full, the thread wakes anyway.
        let _ = self.0.socket.send(&[0]);
    }
}

impl Drop for Waker {
    fn drop(&mut self) {
        self.0.is_stopped.store(true, Ordering::SeqCst);
        self.wake();
    }
}

impl Waiter {
    /// Waits for a datagram, a wake-up or the timeout, and may return earlier. Returns false once the [`Waker`] is dropped.
    #[expect(unsafe_code, reason = "std cannot wait for two sockets")]
    pub fn wait(&mut self, socket: &UdpSocket, timeout: Option<Duration>) -> bool {
        let milliseconds =
            |span: Duration| span.as_micros().div_ceil(1000).try_into().unwrap_or(i32::MAX);
        let mut ready = [socket, &self.0.socket].map(entry);
        // SAFETY: the list has two entries, and both sockets are open.
        unsafe { WSAPoll(ready.as_mut_ptr(), 2, timeout.map_or(-1, milliseconds)) };
        while ready[1].revents != 0 && self.0.socket.recv(&mut [0]).is_ok() {}
        !self.0.is_stopped.load(Ordering::SeqCst)
    }

    /// Prepares for waiting for several sockets.
    pub fn with<'s>(&'s self, sockets: &mut dyn Iterator<Item = &'s UdpSocket>) -> SocketSet<'s> {
        let mut polled = vec![entry(&self.0.socket)];
        polled.extend(sockets.map(entry));
        SocketSet(polled, PhantomData)
    }
}

impl SocketSet<'_> {
    /// Waits for a datagram, and may return earlier. Returns false after a wake-up, after the [`Waker`] is dropped, and if the
    /// system cannot wait.
    #[expect(unsafe_code, reason = "std cannot wait for several sockets")]
    pub fn wait(&mut self) -> bool {
        // SAFETY: the list has this many entries, and their sockets are borrowed.
        let ready = unsafe { WSAPoll(self.0.as_mut_ptr(), self.0.len() as u32, -1) };
        ready >= 0 && self.0[0].revents == 0
    }

    /// Whether the last wait found a datagram or an error at the socket with this index.
    pub fn is_ready(&self, index: usize) -> bool {
        self.0[index + 1].revents != 0
    }
}

fn entry(socket: &UdpSocket) -> WSAPOLLFD {
    WSAPOLLFD { fd: socket.as_raw_socket() as usize, events: POLLRDNORM, revents: 0 }
}
