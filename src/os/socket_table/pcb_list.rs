//! Reads the list of sockets that macOS gives to netstat: `net.inet.tcp.pcblist_n` and its twin for UDP.
//!
//! It is a sequence of records, each with its length and kind, padded to eight bytes. A socket has an `xinpcb_n` with its
//! addresses, and then an `xsocket_n` with its owner. Both structures are packed to four bytes.

use std::net::{IpAddr, SocketAddr};

use super::entry::SocketEntry;
use crate::sysctl::{field, ipv6};

/// The size of `struct xinpgen`, which begins and ends the list.
const FRAME_BYTES: usize = 24;
const XSO_SOCKET: u32 = 0x01;
const XSO_INPCB: u32 = 0x10;

/// Offsets in `xinpcb_n`.
const REMOTE_PORT: usize = 16;
const LOCAL_PORT: usize = 18;
const GENERATION: usize = 28;
const FAMILIES: usize = 44;
const REMOTE_IP: usize = 48;
const LOCAL_IP: usize = 64;
const INP_IPV6: u8 = 2;

/// Offsets in `xsocket_n`.
const HANDLE: usize = 8;
const STATE: usize = 26;
const USER: usize = 64;
const LAST_PROCESS: usize = 68;
/// No process has the socket open.
const SS_NOFDREF: u16 = 1;

pub(super) fn read(list: &[u8]) -> Vec<SocketEntry> {
    let mut entries = Vec::new();
    let mut addresses = None;
    let mut rest = list.get(FRAME_BYTES..).unwrap_or_default();
    while let Some(length) = field(rest, 0).map(|length| u32::from_ne_bytes(length) as usize)
        && let Some(record) = rest.get(..length).filter(|_| length > FRAME_BYTES)
    {
        match field(record, 4).map(u32::from_ne_bytes) {
            Some(XSO_INPCB) => addresses = Some(record),
            Some(XSO_SOCKET) => {
                entries.extend(addresses.take().and_then(|ends| entry(ends, record)));
            }
            _ => {}
        }
        rest = rest.get(length.next_multiple_of(8)..).unwrap_or_default();
    }
    entries
}

/// One end of a socket, from the offsets of its fields. An IPv4 address is in the last four of 16 bytes.
pub(super) fn address(
    record: &[u8],
    families: usize,
    ip: usize,
    port: usize,
) -> Option<SocketAddr> {
    let is_ipv6 = record.get(families)? & INP_IPV6 != 0;
    let v4 = IpAddr::from(field::<4>(record, ip + 12)?);
    let ip = if is_ipv6 { ipv6(field(record, ip)?).to_canonical() } else { v4 };
    Some(SocketAddr::new(ip, u16::from_be_bytes(field(record, port)?)))
}

fn entry(addresses: &[u8], socket: &[u8]) -> Option<SocketEntry> {
    // A record without a socket of the kernel has zeros, which would make root its user.
    let is_open = field(socket, HANDLE)? != [0; 8]
        && u16::from_ne_bytes(field(socket, STATE)?) & SS_NOFDREF == 0;
    is_open.then_some(SocketEntry {
        local: address(addresses, FAMILIES, LOCAL_IP, LOCAL_PORT)?,
        remote: address(addresses, FAMILIES, REMOTE_IP, REMOTE_PORT)
            .filter(|remote| remote.port() != 0),
        process: Some(u32::from_ne_bytes(field(socket, LAST_PROCESS)?)),
        serial: u64::from_ne_bytes(field(addresses, GENERATION)?),
        user: u32::from_ne_bytes(field(socket, USER)?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(length: usize, kind: u32, fields: &[(usize, &[u8])]) -> Vec<u8> {
        let mut record = vec![0; length.next_multiple_of(8)];
        (record[0], record[4]) = (length as u8, kind as u8);
        fields.iter().for_each(|(at, bytes)| record[*at..][..bytes.len()].copy_from_slice(bytes));
        record
    }

    /// W4 refuses: a socket that was closed, and a record without a socket.
    #[test]
    fn only_open_sockets_are_listed() {
        let own: &[u8] = &[127, 0, 0, 1];
        let v4 = record(104, XSO_INPCB, &[(16, &[0, 80, 1, 0]), (44, &[1]), (60, own), (76, own)]);
        let v6 = record(104, XSO_INPCB, &[(18, &[0, 80]), (28, &[7]), (44, &[3])]);
        let socket = |handle: u8, state: u8| {
            record(76, XSO_SOCKET, &[(8, &[handle]), (26, &[state]), (64, &[245, 1]), (68, &[9])])
        };
        let frame = record(FRAME_BYTES, XSO_SOCKET, &[]);
        let buffer = record(32, 2, &[]);
        let open = socket(1, 2);
        let closed = socket(1, 3);
        let missing = socket(0, 0);
        let list = [&frame, &v4, &open, &buffer, &v4, &closed, &v4, &missing, &v6, &open, &frame];
        let list = list.map(Vec::as_slice).concat();
        let entry = |local: &str, remote: &str, serial| SocketEntry {
            local: local.parse().unwrap(),
            remote: remote.parse().ok(),
            process: Some(9),
            serial,
            user: 501,
        };
        let expect = [entry("127.0.0.1:256", "127.0.0.1:80", 0), entry("[::]:80", "", 7)];
        assert_eq!(read(&list), expect);
        (0..list.len()).for_each(|end| assert!(expect.starts_with(&read(&list[..end]))));
    }
}
