//! Queries a daemon's DNS sockets from another process, for the health check.

use std::{
    io,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket},
    time::Duration,
};

use djdns_dns::is_present;
use hickory_proto::op::{Message, MessageType, ResponseCode};

use super::systemd::notify::{TEST_QUERY, probe_address};

/// The queries to one address, and the wait for each answer (choice: an overloaded socket drops single queries).
const TRIES: u32 = 3;
const TIMEOUT: Duration = Duration::from_secs(1);

/// Queries each address that this machine has now. Returns the addresses that were queried, each with its result.
pub fn query_all(addresses: &[SocketAddr]) -> Vec<(SocketAddr, io::Result<()>)> {
    let present = addresses.iter().copied().filter(|address| is_present(address.ip()));
    let with_retries = |address| {
        let attempt = || query(address, TIMEOUT);
        (address, (1..TRIES).fold(attempt(), |result, _| result.or_else(|_| attempt())))
    };

    present.map(probe_address).map(with_retries).collect()
}

fn query(address: SocketAddr, timeout: Duration) -> io::Result<()> {
    let socket = match address {
        SocketAddr::V4(_) => UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))?,
        SocketAddr::V6(_) => UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0))?,
    };
    socket.set_read_timeout(Some(timeout))?;
    socket.connect(address)?;
    socket.send(TEST_QUERY)?;

    let mut buffer = [0; 512];
    let length = socket.recv(&mut buffer).map_err(|error| match error.kind() {
        io::ErrorKind::WouldBlock => io::ErrorKind::TimedOut.into(),
        _ => error,
    })?;

    let response = Message::from_vec(&buffer[..length]).ok();
    let response =
        response.filter(|response| response.metadata.message_type == MessageType::Response);
    let response = response.ok_or_else(|| io::Error::other("the response is not a DNS answer"))?;

    // `allow` need not list this machine's own address in a network.
    let is_refused =
        response.metadata.response_code == ResponseCode::Refused && !address.ip().is_loopback();
    if response.answers.is_empty() && !is_refused {
        let code = response.metadata.response_code;
        return Err(io::Error::other(format!("the response has no address ({code})")));
    }

    Ok(())
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    #[test]
    fn silence_and_failures_are_no_answer() {
        let server = UdpSocket::bind("127.0.0.1:0").unwrap();
        let address = server.local_addr().unwrap();

        // The query itself, SERVFAIL and REFUSED.
        for flags in [[0x01, 0x00], [0x81, 0x82], [0x81, 0x85]] {
            thread::scope(|scope| {
                scope.spawn(|| {
                    let (_, client) = server.recv_from(&mut [0; 512]).unwrap();
                    let response = [&TEST_QUERY[..2], &flags, &TEST_QUERY[4..]].concat();
                    server.send_to(&response, client).unwrap();
                });
                let error = query(address, Duration::from_secs(30)).unwrap_err();
                assert!(error.to_string().starts_with("the response"), "{error}");
            });
        }

        let error = query(address, Duration::from_millis(20)).unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
    }
}
