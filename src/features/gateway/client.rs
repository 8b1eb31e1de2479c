//! The addresses at which this machine's browsers open sites and services.

mod check;
pub(super) mod passes;

use std::net::SocketAddr;

use djdns_page::name::Name;

use super::{
    api::{WebLink, https::HttpsReport},
    notice::OpenNameError,
};
use crate::{
    client::{
        error::{ClientError, Result},
        session::Client,
    },
    features::web::host,
};

impl Client {
    /// Returns the URL at which a browser on this machine opens a site or a service, such as
    /// `http://www.ourclub.localhost:8055/`. The name `djdns` is the built-in introduction.
    ///
    /// # Errors
    /// [`ClientError::NoDaemon`], if the name leads to no site or service, or if the daemon runs with `--web off`.
    pub fn web_url(&mut self, name: &Name) -> Result<String> {
        let is_introduction = name.to_host() == "djdns";
        let report = self.call_daemon(super::calls::LocateGateway {
            name: (!is_introduction).then(|| name.clone()),
        })?;
        let address = report.address.ok_or_else(|| ClientError::refused(OpenNameError::NoPort))?;
        if is_introduction {
            return Ok(host::introduction_url(address.port()));
        }
        host::name_url(name, address.port()).ok_or_else(|| {
            ClientError::invalid(format!(
                "a browser cannot open {name}\nA host has only letters, digits, `-` and `_`, and is not below `djdns`"
            ))
        })
    }

    /// The sites and services of all pages.
    pub(crate) fn web_links(&mut self) -> Result<Vec<WebLink>> {
        self.call(super::calls::ListWebLinks)
    }

    /// The daemon's report on https, if it has one.
    pub(crate) fn https_report(&mut self) -> Result<Option<HttpsReport>> {
        if !self.daemon_runs()? {
            return Ok(None);
        }
        Ok(Some(self.call(super::calls::ReadHttps)?).filter(|https| https.address.is_some()))
    }

    /// Whether the daemon is set up to serve names by https, even if it lacks the ports.
    pub(crate) fn has_https(&mut self) -> Result<bool> {
        Ok(!self.call_daemon(super::calls::ReadHttps)?.labels.is_empty())
    }

    /// The address of the gateway's own port, if a daemon runs and has one.
    pub(crate) fn gateway_address(&mut self) -> Result<Option<SocketAddr>> {
        Ok(self.call(super::calls::LocateGateway { name: None })?.address)
    }
}
