//! The documented methods for the gateway.

use super::Client;
use crate::client::{ClientError, Name, Result};

impl Client {
    /// Returns the URL at which a browser on this machine opens a site or a service, such as
    /// `http://www.ourclub.localhost:8055/`. The name `djdns` is the built-in introduction.
    ///
    /// # Errors
    /// [`ClientError::NoDaemon`], if the name leads to no site or service, or if the daemon runs with `--web off`.
    pub fn web_url(&mut self, name: &Name) -> Result<String> {
        djdns_gateway::client::web_url(&mut self.0, name).map_err(ClientError::into_variant)
    }
}
