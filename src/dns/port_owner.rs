//! Finds the process that uses a port, for error messages.

pub(crate) use crate::os::port_owner::{Holder, of};
