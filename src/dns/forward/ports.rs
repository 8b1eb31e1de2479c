//! UDP sockets for questions to one upstream, each with a random port.
//!
//! A socket has one question at a time. A busy resolver uses it for a few more, within a second: opening and closing
//! sockets would take a fifth of the time of a question. An attacker who finds out the port by its side effects has no use
//! for it any more (RFC 5452 section 9.2).

use std::{
    io,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr},
    sync::Mutex,
    thread::{self, ThreadId},
};

use djdns_base::{
    time::{MonotonicClock, Tick},
    util::mutex::lock,
};
use djdns_os::{limits::UDP_ANSWER_BYTES_MAX, udp};
use tokio::net::UdpSocket;

use crate::limits::{FORWARD_PORT_QUESTIONS_MAX, FORWARD_PORT_TIME, FORWARD_PORTS_KEPT};

/// Size of a receive buffer. It exceeds what upstreams may send ([`UDP_ANSWER_BYTES_MAX`]). A datagram that fills it may be
/// cut, and is requested again over TCP.
pub(crate) const DATAGRAM_BYTES: usize = 4096;
const _: () = assert!(DATAGRAM_BYTES > UDP_ANSWER_BYTES_MAX as usize);

/// The sockets that have no question now.
#[derive(Debug, Default)]
pub(crate) struct UdpSocketPool {
    idle: Mutex<Vec<PooledSocket>>,
    /// Milliseconds. Without a clock each question has a socket of its own.
    clock: Option<MonotonicClock>,
}

/// A socket that is connected to the upstream, so that it gets datagrams of that one alone.
#[derive(Debug)]
pub(crate) struct PooledSocket {
    pub socket: UdpSocket,
    /// For received datagrams.
    pub buffer: Vec<u8>,
    questions: u32,
    /// Time of the first question.
    since: Tick,
    /// The thread whose runtime has registered the socket.
    thread: ThreadId,
}

impl UdpSocketPool {
    /// Keeps sockets for a short time of this clock.
    pub(crate) fn new(clock: MonotonicClock) -> UdpSocketPool {
        UdpSocketPool { idle: Mutex::default(), clock: Some(clock) }
    }

    fn now(&self) -> Tick {
        let Some(clock) = self.clock else { return Tick::START };
        clock.now()
    }

    /// A socket for one question.
    ///
    /// # Errors
    /// When the system has no socket, port or route.
    pub(crate) async fn acquire_socket(&self, server: SocketAddr) -> io::Result<PooledSocket> {
        let thread = thread::current().id();
        let now = self.now();
        {
            let mut idle = lock(&self.idle);
            idle.retain(|port| port.is_young_enough_to_reuse(now));
            if let Some(n) = idle.iter().position(|port| port.thread == thread) {
                return Ok(idle.swap_remove(n));
            }
        }
        let any = match server {
            SocketAddr::V4(_) => SocketAddr::from((Ipv4Addr::UNSPECIFIED, 0)),
            SocketAddr::V6(_) => SocketAddr::from((Ipv6Addr::UNSPECIFIED, 0)),
        };
        let socket = udp::bind_random_port(any).await?;
        socket.connect(server).await?;
        Ok(PooledSocket {
            socket,
            buffer: Vec::with_capacity(DATAGRAM_BYTES),
            questions: 0,
            since: now,
            thread,
        })
    }

    /// Takes back the socket of a question that was answered.
    pub(crate) fn release_socket(&self, mut port: PooledSocket) {
        port.questions += 1;
        let is_of_use = self.clock.is_some()
            && port.questions < FORWARD_PORT_QUESTIONS_MAX
            && port.thread == thread::current().id()
            && port.is_young_enough_to_reuse(self.now());
        let mut idle = lock(&self.idle);
        if is_of_use && idle.len() < FORWARD_PORTS_KEPT {
            idle.push(port);
        }
    }
}

impl PooledSocket {
    fn is_young_enough_to_reuse(&self, now: Tick) -> bool {
        now < self.since + FORWARD_PORT_TIME
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    static NOW: AtomicU64 = AtomicU64::new(0);

    #[tokio::test]
    async fn a_port_has_few_questions_in_a_short_time() {
        let server = UdpSocket::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
        let ports = UdpSocketPool::new(MonotonicClock(|| NOW.load(Ordering::Relaxed)));
        let of = |port: &PooledSocket| port.socket.local_addr().unwrap();
        let first = ports.acquire_socket(server).await.unwrap();
        let other = ports.acquire_socket(server).await.unwrap();
        assert_ne!(of(&first), of(&other), "questions at the same time have their own");
        let used = of(&first);
        ports.release_socket(first);
        for _ in 1..FORWARD_PORT_QUESTIONS_MAX {
            let again = ports.acquire_socket(server).await.unwrap();
            assert_eq!(of(&again), used);
            ports.release_socket(again);
        }
        assert!(lock(&ports.idle).is_empty(), "it had its questions");
        ports.release_socket(other);
        NOW.store(FORWARD_PORT_TIME.as_millis() as u64, Ordering::Relaxed);
        ports.acquire_socket(server).await.unwrap();
        assert!(lock(&ports.idle).is_empty(), "it is too old");
        let alone = UdpSocketPool::default();
        alone.release_socket(alone.acquire_socket(server).await.unwrap());
        assert!(lock(&alone.idle).is_empty());
    }
}
