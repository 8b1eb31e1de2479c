//! The documented methods for sites.

use std::path::Path;

use super::Client;
use crate::client::{
    ClientError, Name, Proposal, ProposeOptions, PublishOptions, PublishedSite, Result, SiteList,
};

impl Client {
    /// Stores the files of a folder on this node, and proposes them as the site of a name. Other records of the name stay.
    ///
    /// Hidden files and links are left out. Notes name them, and also other hosts that the files mention, links that do not
    /// work, and rules that are not supported. Undoing another member's change needs consent. A name that this machine has claimed needs no vote.
    ///
    /// # Errors
    /// If the folder is empty, too large or unreadable, has paths that a site cannot have, or has keys or data of djdns,
    /// a private key or a recovery code.
    /// If the name is an alias or a
    /// service. Otherwise as [`Client::propose`].
    pub fn publish_site(
        &mut self,
        folder: &Path,
        name: &Name,
        options: &PublishOptions,
    ) -> Result<PublishedSite> {
        djdns_sites::client::publish_site(&mut self.0, folder, name, options)
            .map_err(ClientError::into_variant)
    }

    /// Proposes to remove the site of a name. Other records of the name stay.
    ///
    /// Returns `None` if this machine has claimed the name: its site is removed without a vote.
    ///
    /// # Errors
    /// If the name has no site. Otherwise as [`Client::propose`].
    pub fn unpublish_site(
        &mut self,
        name: &Name,
        options: &ProposeOptions,
    ) -> Result<Option<Proposal>> {
        djdns_sites::client::unpublish_site(&mut self.0, name, options)
            .map_err(ClientError::into_variant)
    }

    /// Lists the served and the proposed sites of all pages on this machine.
    ///
    /// # Errors
    /// If the data directory cannot be opened.
    pub fn sites(&mut self) -> Result<SiteList> {
        djdns_sites::client::list_sites(&mut self.0).map_err(ClientError::into_variant)
    }
}
