//! Finds the process that uses a port, for error messages.

pub(crate) use djdns_os::port_owner::{Holder, of};
