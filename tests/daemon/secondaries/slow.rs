//! A secondary that stops reading is disconnected and delays no other one. Requests behind a transfer are
//! answered.

use djdns_os::clock;
use djdns_page::{name::Name, record::RecordType};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpSocket, TcpStream},
    time::timeout,
};

use super::primary::{PATIENCE, Primary, Rows, axfr, key, signed};

/// More names than the socket buffers hold.
const NAMES: usize = 600;
const LONG: usize = 60_000;

#[tokio::test(start_paused = true)]
async fn a_secondary_that_does_not_read_is_disconnected() {
    let primary = Primary::start();
    let page = Name::parse("ct").expect("a name");
    let long = || vec![(RecordType(65_400), 60, vec![7; LONG])];
    let rows: Rows = (0..NAMES).map(|n| (format!("name-{n}"), long())).collect();
    primary.seal(&page, 1, &rows);
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.set_recv_buffer_size(4096).expect("a size");
    let mut stream = socket.connect(primary.address).await.expect("it listens");
    let request = signed(axfr(&page), key(), clock::now());
    let framed = [&(request.len() as u16).to_be_bytes()[..], &request].concat();
    stream.write_all(&framed).await.expect("it reads");
    // Virtual time jumps when nothing else can happen: past the deadline for a reader.
    tokio::time::sleep(3 * djdns_dns::limits::DNS_TCP_MESSAGE).await;
    let mut taken = Vec::new();
    let _ = stream.read_to_end(&mut taken).await;
    assert!(taken.len() < NAMES * LONG, "it was closed before its end");
    assert!(taken.len() > 4096, "it began");
}

#[tokio::test]
async fn a_request_behind_a_long_transfer_is_answered() {
    let primary = Primary::start();
    let page = Name::parse("ct").expect("a name");
    let long = || vec![(RecordType(65_400), 60, vec![7; LONG])];
    let rows: Rows = (0..8).map(|n| (format!("name-{n}"), long())).collect();
    primary.seal(&page, 1, &rows);
    let framed = |message: &[u8]| [&(message.len() as u16).to_be_bytes()[..], message].concat();
    let transfer = framed(&signed(axfr(&page), key(), clock::now()));
    let question = framed(b"\x09\x09\x01\0\0\x01\0\0\0\0\0\0\x09localhost\0\0\x01\0\x01");
    for ends in [false, true] {
        let mut stream = TcpStream::connect(primary.address).await.expect("it listens");
        let asked = [&transfer[..], &question, &transfer, &question].concat();
        stream.write_all(&asked).await.expect("it reads");
        if ends {
            stream.shutdown().await.expect("it is open");
        }
        let (mut answers, mut octets) = (0, 0);
        while answers < 2 {
            let len = timeout(PATIENCE, stream.read_u16()).await.expect("more").expect("more");
            let mut message = vec![0; usize::from(len)];
            stream.read_exact(&mut message).await.expect("the rest");
            octets += message.len();
            answers += usize::from(message[..2] == [9, 9]);
        }
        assert!(octets > 2 * 8 * LONG);
    }
}
