//! Receives and sends many datagrams with one system call.

pub(crate) use crate::os::udp_batch::{Batch, Room};
pub(super) use crate::os::udp_batch::{Datagram, ReturnPath};
