//! Turns portal mode on and off, in the daemon that the machine's programs query.

use std::{io, path::PathBuf};

use djdns_api::{
    control::{calls::ChangePortal, client::Client as Connection},
    public_names::{PortalChange, PortalError, PortalMode},
    uninstall::InstalledItemKind,
};
use djdns_os::privileges;

use super::{Client, ClientError, Result, location::LocationSource};
use crate::options::SystemOptions;

impl Client {
    /// Changes portal mode, and returns it if it is on afterwards.
    ///
    /// The browser queries the machine's nameserver, which may be another node than the user's own. That node is changed
    /// too, unless the user has named a data directory on the command line or in a variable.
    pub fn set_portal_mode(&mut self, change: PortalChange) -> Result<Option<PortalMode>> {
        let Some(dir) = self.system_nameserver_data_dir()? else {
            return self.send_portal_change(change);
        };

        let mut nameserver = Client::new(self.feature_list(), self.options().clone().data_dir(dir));
        let mode = nameserver.send_portal_change(change)?;

        // The user's own daemon may be stopped, or may have no protection to suspend.
        if let Err(error) = self.send_portal_change(change) {
            tracing::debug!(%error, "the user's own daemon does not follow portal mode");
        }
        Ok(mode)
    }

    fn send_portal_change(&mut self, change: PortalChange) -> Result<Option<PortalMode>> {
        let is_denied = Connection::connect(&self.data_dir()?)
            .is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied);
        if is_denied && !privileges::is_root() {
            return Err(ClientError::refused(PortalError::Denied));
        }

        self.call_daemon(ChangePortal { change })
    }

    /// The data directory of the service that is the machine's nameserver, if this client means another node by default.
    fn system_nameserver_data_dir(&self) -> Result<Option<PathBuf>> {
        let location = self.location()?;
        if matches!(location.source, LocationSource::Option | LocationSource::Variable) {
            return Ok(None);
        }

        // `djdns status` reports a damaged record of the service.
        let items = self.list_system_items(&SystemOptions::default()).unwrap_or_default();
        let nameserver = items.into_iter().find(|item| item.kind == InstalledItemKind::Nameserver);
        Ok(nameserver.and_then(|item| item.data_dir).filter(|dir| *dir != location.data_dir))
    }
}
