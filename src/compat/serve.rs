//! The released way to start a daemon.

use std::sync::Arc;

use super::session::with_released_requests;
use crate::{
    config::public_address::{PublicAddress, PublicAddressSetting},
    console::server::read_only,
    daemon::{ClientFrontends, ServeOptions, Startup, serve_until_shutdown, sockets::BoundSockets},
    node::Node,
};

/// The parts above the daemon that serve its clients.
pub(crate) fn faces() -> ClientFrontends {
    ClientFrontends { console: read_only::serve_path, control: with_released_requests }
}

/// Serves the node until SIGINT or SIGTERM, on the sockets that [`crate::daemon::sockets::open`] bound.
///
/// # Errors
/// When the sockets cannot be served, or the control socket cannot be made.
pub fn serve(
    node: &Arc<Node>,
    bound: BoundSockets,
    options: &ServeOptions,
    startup: Startup,
) -> anyhow::Result<()> {
    let configured = PublicAddress::load(&options.config)?;
    let public_address = PublicAddressSetting { argument: None, configured };
    serve_until_shutdown(node, bound, options, public_address, faces(), startup)
}
