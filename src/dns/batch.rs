//! Receives and sends many datagrams with one system call.

pub(crate) use djdns_os::udp_batch::{Batch, Room};
pub(super) use djdns_os::udp_batch::{Datagram, ReturnPath};
