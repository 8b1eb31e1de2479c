//! The addresses at which this machine's browsers open sites and services.

mod check;
pub(super) mod passes;

use std::net::SocketAddr;

use super::{
    api::{WebLink, https::HttpsReport},
    notice::OpenError,
};
use crate::{
    client::{
        error::{ClientError, Result},
        session::Client,
    },
    features::web::host,
    page::name::Name,
};

impl Client {
    /// Returns the URL at which a browser on this machine opens a site or a service, such as
    /// `http://www.ourclub.localhost:8055/`. The name `djdns` is the built-in introduction.
    ///
    /// # Errors
    /// [`ClientError::NoDaemon`], if the name leads to no site or service, or if the daemon runs with `--web off`.
    pub fn web_url(&mut self, name: &Name) -> Result<String> {
        let is_introduction = name.to_host() == "djdns";
        let report =
            self.call_daemon(super::calls::gateway((!is_introduction).then(|| name.clone())));
        let report = report.map_err(|error| self.explain_old_daemon(error, "opens no sites"))?;
        let address = report.address.ok_or_else(|| ClientError::refused(OpenError::NoPort))?;
        if is_introduction {
            return Ok(host::introduction_url(address.port()));
        }
        host::name_url(name, address.port()).ok_or_else(|| {
            ClientError::invalid(format!(
                "a browser cannot open {name}\nA host has only letters, digits, `-` and `_`, and is not below `djdns`"
            ))
        })
    }

    /// The sites and services of all pages. Empty if the daemon is too old to report that.
    pub(crate) fn web_links(&mut self) -> Vec<WebLink> {
        self.call_optional(super::calls::web_names()).unwrap_or_default()
    }

    /// The daemon's report on https, if it has one.
    pub(crate) fn https_report(&mut self) -> Option<HttpsReport> {
        self.require_daemon().ok()?;
        self.call_optional(super::calls::https()).filter(|https| https.address.is_some())
    }

    /// Whether the daemon is set up to serve names by https, even if it lacks the ports.
    pub(crate) fn has_https(&mut self) -> bool {
        self.call_daemon(super::calls::https()).is_ok_and(|https| !https.labels.is_empty())
    }

    /// The address of the gateway's own port, if the daemon has one.
    pub(crate) fn gateway_address(&mut self) -> Option<SocketAddr> {
        self.require_daemon().ok()?;
        self.call_optional(super::calls::gateway(None))?.address
    }
}
