//! The documented methods for the machine's nameserver.

use super::Client;
use crate::client::{
    ClientError, HttpsOptions, Name, NameserverOptions, Result, SystemChange, SystemOptions,
    SystemPlan, SystemStatus,
};

impl Client {
    /// Returns the machine's nameservers, and the files that djdns changed.
    ///
    /// # Errors
    /// If the machine's files cannot be read.
    pub fn system_status(&self, options: &SystemOptions) -> Result<SystemStatus> {
        djdns_system::client::system_status(&self.0, options).map_err(ClientError::into_variant)
    }

    /// Makes djdns the nameserver of this machine. Saves every file before changing it.
    ///
    /// It installs the daemon as a service. Windows and macOS route only the suffixes of pages to it. Linux needs systemd and
    /// `SystemOptions::program` for that, and then uses its previous nameservers whenever the daemon does not answer.
    ///
    /// # Errors
    /// [`ClientError::RootRequired`]; if djdns does not resolve names; or if a file was edited or cannot be written.
    pub fn system_enable(
        &self,
        nameserver: &NameserverOptions,
        options: &SystemOptions,
    ) -> Result<SystemChange> {
        djdns_system::client::system_enable(&self.0, nameserver, options)
            .map_err(ClientError::into_variant)
    }

    /// Returns what [`Client::system_enable`] would change.
    ///
    /// # Errors
    /// If the machine's files cannot be read, or its resolver does not support the options.
    pub fn plan_system_enable(
        &self,
        nameserver: &NameserverOptions,
        options: &SystemOptions,
    ) -> Result<SystemPlan> {
        djdns_system::client::plan_system_enable(&self.0, nameserver, options)
            .map_err(ClientError::into_variant)
    }

    /// Restores the nameservers that the machine used before djdns, and undoes `system_https`. It removes
    /// the service too.
    ///
    /// # Errors
    /// [`ClientError::RootRequired`], or if a file was edited or cannot be written.
    pub fn system_disable(&self, options: &SystemOptions) -> Result<SystemChange> {
        djdns_system::client::system_disable(&self.0, options).map_err(ClientError::into_variant)
    }

    /// Returns what [`Client::system_disable`] would change. `None` if there is nothing to undo.
    ///
    /// # Errors
    /// If a file was edited or cannot be read.
    pub fn plan_system_disable(&self, options: &SystemOptions) -> Result<Option<SystemPlan>> {
        djdns_system::client::plan_system_disable(options).map_err(ClientError::into_variant)
    }

    /// Returns what [`Client::system_pause`] would change. `None` if djdns is not the nameserver.
    ///
    /// # Errors
    /// If a file was edited or cannot be read.
    pub fn plan_system_pause(&self, options: &SystemOptions) -> Result<Option<SystemPlan>> {
        djdns_system::client::plan_system_pause(options).map_err(ClientError::into_variant)
    }

    /// Restores the previous nameservers until a time, in seconds since 1970 (UTC).
    ///
    /// # Errors
    /// As [`Client::system_disable`], and if the end of the pause cannot be scheduled.
    pub fn system_pause(&self, until: u64, options: &SystemOptions) -> Result<SystemChange> {
        djdns_system::client::system_pause(&self.0, until, options)
            .map_err(ClientError::into_variant)
    }

    /// Makes djdns the nameserver again after a pause, or after a DHCP client replaced resolv.conf.
    ///
    /// A pause that is not over is ended if `early` is set. Otherwise its end is scheduled again. On a machine
    /// without systemd it also restores the address and ports of `system_https` after a reboot.
    ///
    /// # Errors
    /// As [`Client::system_enable`].
    pub fn system_resume(&self, early: bool, options: &SystemOptions) -> Result<SystemChange> {
        djdns_system::client::system_resume(&self.0, early, options)
            .map_err(ClientError::into_variant)
    }

    /// Waits for the end of the pause, then retries [`Client::system_resume`] until it succeeds.
    ///
    /// # Errors
    /// [`ClientError::RootRequired`], or if the record of the pause cannot be read.
    pub fn system_resume_after_pause(&self, options: &SystemOptions) -> Result<SystemChange> {
        djdns_system::client::system_resume_after_pause(&self.0, options)
            .map_err(ClientError::into_variant)
    }

    /// Makes this machine trust a new root for each label, and makes the daemon serve the label's web names on ports 80
    /// and 443. A root can sign nothing outside its label. Also repairs an earlier setup. On Windows and macOS it needs the
    /// service of `system_enable`.
    ///
    /// On Linux an nftables rule leaves the two ports to a web server on all addresses. Without that rule the user gets a
    /// warning, or a question if the user interface can ask.
    ///
    /// # Errors
    /// [`ClientError::RootRequired`]; for a label of the public DNS or a label without a page; if a port is in use; or if
    /// a file was edited or cannot be written.
    pub fn system_https(
        &self,
        https: &HttpsOptions,
        options: &SystemOptions,
    ) -> Result<SystemChange> {
        djdns_system::client::https::system_https(&self.0, https, options)
            .map_err(ClientError::into_variant)
    }

    /// Returns what [`Client::system_https`] would change. The certificates in it are examples.
    ///
    /// # Errors
    /// As [`Client::system_https`], but it needs no root.
    pub fn plan_system_https(
        &self,
        https: &HttpsOptions,
        options: &SystemOptions,
    ) -> Result<SystemPlan> {
        djdns_system::client::https::plan_system_https(&self.0, https, options)
            .map_err(ClientError::into_variant)
    }

    /// Removes the roots and keys of these labels, or of all labels if none is given. With the last label the gateway's
    /// address and ports are removed.
    ///
    /// # Errors
    /// [`ClientError::RootRequired`], or if a file was edited or cannot be written.
    pub fn system_https_off(
        &self,
        labels: &[Name],
        options: &SystemOptions,
    ) -> Result<SystemChange> {
        djdns_system::client::https::system_https_off(&self.0, labels, options)
            .map_err(ClientError::into_variant)
    }

    /// Returns what [`Client::system_https_off`] would change. `None` if https is off for these labels.
    ///
    /// # Errors
    /// If a file was edited or cannot be read.
    pub fn plan_system_https_off(
        &self,
        labels: &[Name],
        options: &SystemOptions,
    ) -> Result<Option<SystemPlan>> {
        djdns_system::client::https::plan_system_https_off(labels, options)
            .map_err(ClientError::into_variant)
    }

    /// Returns the labels of the running daemon's pages for which https can be enabled and is not enabled yet. The public
    /// demonstration is left out.
    pub fn system_https_candidates(&self, options: &SystemOptions) -> Vec<Name> {
        djdns_system::client::https::system_https_candidates(&self.0, options)
    }
}
