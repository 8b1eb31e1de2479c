//! The documented methods for shared services.

use super::Client;
use crate::client::{
    ClientError, Forwarding, Name, PipeReader, PipeWriter, ProposeOptions, Result, Share,
    ShareChange, ShareOptions, SharedService,
};

impl Client {
    /// [`Client::share_service`] for a TCP port of this machine.
    ///
    /// # Errors
    /// As [`Client::share_service`].
    pub fn share(&mut self, port: u16, name: &Name, options: &ShareOptions) -> Result<ShareChange> {
        djdns_services::client::share(&mut self.0, port, name, options)
            .map_err(ClientError::into_variant)
    }

    /// Shares a service. With `propose`, also proposes the SERVICE record, unless the name leads here already.
    ///
    /// It first tries the service as a visitor would. If the application then skips its login, the user is asked, unless
    /// [`Share::allows_skipped_login`] is set. The share ends when the user takes its name back, or the name's removal is final.
    ///
    /// # Errors
    /// [`ClientError::NoConsent`]. If no page has the name, if the port belongs to djdns, if the URL is not allowed, or as [`Client::propose`]. Nothing is shared then.
    pub fn share_service(
        &mut self,
        share: Share,
        propose: Option<&ProposeOptions>,
    ) -> Result<ShareChange> {
        djdns_services::client::share_service(&mut self.0, share, propose)
            .map_err(ClientError::into_variant)
    }

    /// Stops sharing a service, which ends its open connections. Then proposes to delete the SERVICE record, if that names
    /// this node. A failure of that proposal is only a note or a warning.
    ///
    /// # Errors
    /// If nothing is shared under the name.
    pub fn unshare(&mut self, name: &Name, options: &ShareOptions) -> Result<ShareChange> {
        djdns_services::client::unshare(&mut self.0, name, options)
            .map_err(ClientError::into_variant)
    }

    /// The services that this machine shares.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn shared_services(&mut self) -> Result<Vec<SharedService>> {
        djdns_services::client::shared_services(&mut self.0).map_err(ClientError::into_variant)
    }

    /// Tries the service of a name, or all services of this machine, as a visitor would. That takes up to 30 seconds.
    ///
    /// # Errors
    /// If nothing is shared under the name.
    pub fn try_services(&mut self, name: Option<&Name>) -> Result<Vec<SharedService>> {
        djdns_services::client::try_services(&mut self.0, name).map_err(ClientError::into_variant)
    }

    /// Opens a byte stream to the service of a name. Its two halves may be used by different threads.
    ///
    /// # Errors
    /// If no daemon runs, the name is no service, or the service cannot be reached or does not admit this node.
    pub fn pipe(&mut self, name: &Name) -> Result<(PipeReader, PipeWriter)> {
        djdns_services::client::pipe(&mut self.0, name).map_err(ClientError::into_variant)
    }

    /// Offers the service of a name on a loopback port, or on any free port for 0. The port admits only the programs of this
    /// user, and no connection that begins as a browser's does: with HTTP/1, TLS or WebRTC.
    ///
    /// # Errors
    /// If no daemon runs, the name is no service, the port is taken, or the system does not tell the user of a connection.
    pub fn forward(&mut self, name: &Name, port: u16) -> Result<Forwarding> {
        djdns_services::client::forward::forward(&mut self.0, name, port)
            .map_err(ClientError::into_variant)
    }
}
