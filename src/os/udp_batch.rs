//! Receives and sends many datagrams together: with one system call on Linux, and in a loop elsewhere.

cfg_select! {
    all(target_os = "linux", not(feature = "portable")) => {
        mod linux;
        use self::linux as system;
    }
    _ => {
        mod portable;
        use self::portable as system;
    }
}

pub use system::{Batch, Datagram, ReturnPath};

use crate::limits::UDP_ANSWER_BYTES_MAX;

/// Buffer for one answer.
pub type Room = [u8; UDP_ANSWER_BYTES_MAX as usize];

impl Default for Batch {
    fn default() -> Batch {
        Batch::new()
    }
}

#[cfg(test)]
mod tests {
    use std::{io, net::UdpSocket};

    use super::*;
    use crate::limits::{DNS_UDP_BATCH, DNS_UDP_QUERY_BYTES_MAX};

    /// A server socket, and a client socket that is connected to it.
    fn pair(address: &str) -> (UdpSocket, UdpSocket) {
        let [server, client] = [(); 2].map(|()| UdpSocket::bind(address).unwrap());
        client.connect(server.local_addr().unwrap()).unwrap();
        server.set_nonblocking(true).unwrap();
        (server, client)
    }

    fn receive(batch: &mut Batch, socket: &UdpSocket) -> usize {
        // macOS delivers in order, but on another thread.
        let last = UdpSocket::bind((socket.local_addr().unwrap().ip(), 0)).unwrap();
        last.send_to(b"x", last.local_addr().unwrap()).unwrap();
        last.recv(&mut [0]).unwrap();
        batch.receive(socket, DNS_UDP_BATCH).unwrap()
    }

    #[test]
    #[ignore = "needs IPv6 on loopback: tests/run namespaces"]
    fn each_answer_goes_to_the_source_of_its_query() {
        for address in ["127.0.0.1:0", "[::1]:0"] {
            let (server, client) = pair(address);
            let other = UdpSocket::bind(address).unwrap();
            client.send(b"first").unwrap();
            other.send_to(b"second, unanswered", server.local_addr().unwrap()).unwrap();
            client.send(b"third").unwrap();
            let mut batch = Batch::new();
            assert_eq!(receive(&mut batch, &server), 3);
            for (n, mut datagram) in batch.split().enumerate() {
                let expect = if n == 1 { &other } else { &client };
                assert_eq!(datagram.source(), Some(expect.local_addr().unwrap()));
                let len = datagram.query.len();
                datagram.buffer[..len].copy_from_slice(&datagram.query.to_ascii_uppercase());
                datagram.answer(if n == 1 { 0 } else { len });
            }
            assert_eq!(batch.send(&server), 0);
            let mut received = [0; 100];
            for expect in ["FIRST", "THIRD"] {
                let len = client.recv(&mut received).unwrap();
                assert_eq!(&received[..len], expect.as_bytes());
            }
            other.set_nonblocking(true).unwrap();
            assert_eq!(other.recv(&mut received).unwrap_err().kind(), io::ErrorKind::WouldBlock);
            let nothing = batch.receive(&server, 1).unwrap_err();
            assert_eq!(nothing.kind(), io::ErrorKind::WouldBlock);
            assert_eq!(batch.send(&server), 0);
        }
    }

    #[test]
    fn answers_to_one_client_stay_separate_datagrams() {
        let (server, client) = pair("127.0.0.1:0");
        let other = UdpSocket::bind("127.0.0.1:0").unwrap();
        other.connect(server.local_addr().unwrap()).unwrap();
        // Equal, shorter, longer and missing answers, and a second client between them.
        let lengths = [40, 40, 40, 25, 25, 60, 0, 60, 60, 60, 1232, 1232, 1];
        let source = |n: usize| if n == 8 { &other } else { &client };
        (0..lengths.len()).for_each(|n| assert_eq!(source(n).send(b"q").unwrap(), 1));

        let mut batch = Batch::new();
        assert_eq!(receive(&mut batch, &server), lengths.len());
        for (n, mut datagram) in batch.split().enumerate() {
            datagram.buffer.fill(n as u8);
            datagram.answer(lengths[n]);
        }
        assert_eq!(batch.send(&server), 0);

        let mut received = [0; 4096];
        for (n, len) in lengths.into_iter().enumerate().filter(|(_, len)| *len > 0) {
            let count = source(n).recv(&mut received).unwrap();
            assert_eq!(received[..count], vec![n as u8; len]);
        }
    }

    #[test]
    fn a_datagram_is_cut_to_the_length_of_its_buffer() {
        let (server, client) = pair("127.0.0.1:0");
        let mut batch = Batch::new();
        for len in [0, 1, DNS_UDP_QUERY_BYTES_MAX, DNS_UDP_QUERY_BYTES_MAX + 1, 9000] {
            client.send(&vec![7; len]).unwrap();
            assert_eq!(receive(&mut batch, &server), 1);
            assert_eq!(
                batch.split().next().unwrap().query,
                vec![7; len.min(DNS_UDP_QUERY_BYTES_MAX)],
                "{len}"
            );
        }
    }

    #[test]
    fn datagrams_can_be_answered_one_by_one() {
        let (server, client) = pair("127.0.0.1:0");
        let mut batch = Batch::new();
        assert_eq!(batch.receive_one(&server).unwrap_err().kind(), io::ErrorKind::WouldBlock);

        // The second query gets no answer.
        for (query_len, answer_len) in [(30, 50), (9000, 0), (1, 1232)] {
            client.send(&vec![7; query_len]).unwrap();
            while batch.receive_one(&server).is_err() {}
            let mut datagram = batch.split().next().unwrap();
            assert_eq!(datagram.query, vec![7; query_len.min(DNS_UDP_QUERY_BYTES_MAX)]);
            assert_eq!(datagram.source(), Some(client.local_addr().unwrap()));
            datagram.answer(answer_len);
            assert_eq!(batch.send(&server), 0);
        }
        let lengths = [(); 2].map(|()| client.recv(&mut [0; 4096]).unwrap());
        assert_eq!(lengths, [50, 1232]);
    }

    #[test]
    fn a_full_batch_or_a_lost_answer_loses_no_other() {
        let (server, client) = pair("127.0.0.1:0");
        let gone = UdpSocket::bind("127.0.0.1:0").unwrap();
        gone.send_to(b"x", server.local_addr().unwrap()).unwrap();
        drop(gone);
        (0..DNS_UDP_BATCH).for_each(|_| assert_eq!(client.send(b"y").unwrap(), 1));
        let mut batch = Batch::new();
        assert_eq!(receive(&mut batch, &server), DNS_UDP_BATCH);
        batch.split().for_each(|mut datagram| datagram.answer(1));
        batch.send(&server);
        assert_eq!(receive(&mut batch, &server), 1);
        batch.split().for_each(|mut datagram| datagram.answer(1));
        batch.send(&server);
        let mut received = [0; 10];
        (0..DNS_UDP_BATCH).for_each(|_| assert_eq!(client.recv(&mut received).unwrap(), 1));
    }
}
