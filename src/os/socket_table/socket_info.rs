//! Reads `struct socket_fdinfo`, with which libproc on macOS describes a socket that a process has open.

use super::{entry::SocketEntry, pcb_list::address};
use crate::sysctl::field;

/// The size of the structure.
pub(super) const BYTES: usize = 792;
pub(super) const TCP: u32 = 6;
pub(super) const UDP: u32 = 17;

/// Offsets in the structure.
const PROTOCOL: usize = 180;
const KIND: usize = 256;
const REMOTE_PORT: usize = 264;
const LOCAL_PORT: usize = 268;
const GENERATION: usize = 272;
const FAMILIES: usize = 288;
const REMOTE_IP: usize = 296;
const LOCAL_IP: usize = 312;
const TCP_STATE: usize = 344;

const SOCKINFO_IN: u32 = 1;
const SOCKINFO_TCP: u32 = 2;

/// `None` for a socket of another protocol. The structure names no user, so the caller passes the user of the process.
pub(super) fn entry(info: &[u8], protocol: u32, process: u32, user: u32) -> Option<SocketEntry> {
    let number = |offset| field(info, offset).map(u32::from_ne_bytes);
    let is_wanted = match (number(KIND)?, number(PROTOCOL)?) {
        (SOCKINFO_IN, UDP) => protocol == UDP,
        // In the states CLOSED (0) and TIME_WAIT (10), another user's socket may have the same addresses.
        (SOCKINFO_TCP, TCP) => protocol == TCP && (1..10).contains(&number(TCP_STATE)?),
        _ => false,
    };
    is_wanted.then_some(SocketEntry {
        local: address(info, FAMILIES, LOCAL_IP, LOCAL_PORT)?,
        remote: address(info, FAMILIES, REMOTE_IP, REMOTE_PORT).filter(|remote| remote.port() != 0),
        process: Some(process),
        serial: u64::from_ne_bytes(field(info, GENERATION)?),
        user,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_live_sockets_of_the_protocol_are_read() {
        let read = |kind: u8, protocol: u8, state: u8, wanted: u32| {
            let mut info = [0; BYTES];
            (info[256], info[180], info[344]) = (kind, protocol, state);
            (info[265], info[268], info[272], info[288]) = (80, 1, 7, 1);
            info[308..312].copy_from_slice(&[127, 0, 0, 2]);
            info[324..328].copy_from_slice(&[127, 0, 0, 1]);
            entry(&info, wanted, 9, 501)
        };
        let expect = SocketEntry {
            local: "127.0.0.1:256".parse().unwrap(),
            remote: "127.0.0.2:80".parse().ok(),
            process: Some(9),
            serial: 7,
            user: 501,
        };
        assert_eq!([read(2, 6, 4, TCP), read(1, 17, 0, UDP)], [Some(expect); 2]);
        assert_eq!([read(2, 6, 0, TCP), read(2, 6, 10, TCP), read(3, 6, 4, TCP)], [None; 3]);
        assert_eq!([read(2, 6, 4, UDP), read(1, 17, 0, TCP), entry(&[], TCP, 9, 501)], [None; 3]);
    }
}
