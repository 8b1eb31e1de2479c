//! The set-up of the system: djdns as a service, as the nameserver of the machine, and on the ports of https.

#[warn(missing_docs)]
pub(crate) mod api;
pub(crate) mod cli;
#[warn(missing_docs)]
pub(crate) mod client;
pub(crate) mod console;
pub(crate) mod daemon;
pub(crate) mod limits;
mod text;
