//! The addresses at which this machine's browsers open sites and services.

pub(crate) mod check;
pub(super) mod passes;

use std::net::SocketAddr;

use djdns_api::{features::gateway::HttpsReport, text::display_domain};
use djdns_base::util::message::message;
use djdns_client::{
    error::{ClientError, Result},
    session::Client,
};
use djdns_page::name::Name;
use djdns_web::host;

use super::{api::WebLink, notice::OpenNameError};

/// Returns the URL at which a browser on this machine opens a site or a service, such as
/// `http://www.ourclub.localhost:8055/`. The name `djdns` is the built-in introduction.
pub fn web_url(client: &mut Client, name: &Name) -> Result<String> {
    let is_introduction = name.to_host() == "djdns";
    let report = client.call_daemon(super::calls::LocateGateway {
        name: (!is_introduction).then(|| name.clone()),
    })?;
    let address = report.address.ok_or_else(|| ClientError::refused(OpenNameError::NoPort))?;
    if is_introduction {
        return Ok(host::introduction_url(address.port()));
    }
    host::name_url(name, address.port()).ok_or_else(|| {
        ClientError::invalid(
            message!("a browser cannot open {}", display_domain(name))
                .cause("A host has only letters, digits, `-` and `_`, and is not below `djdns`"),
        )
    })
}

/// The sites and services of all pages.
pub(crate) fn web_links(client: &mut Client) -> Result<Vec<WebLink>> {
    client.call(super::calls::ListWebLinks)
}

/// The daemon's report on https, if it has one.
pub fn https_report(client: &mut Client) -> Result<Option<HttpsReport>> {
    if !client.daemon_runs()? {
        return Ok(None);
    }
    Ok(Some(client.call(super::calls::ReadHttps)?).filter(|https| https.address.is_some()))
}

/// Whether the daemon is set up to serve names by https, even if it lacks the ports.
pub(crate) fn has_https(client: &mut Client) -> Result<bool> {
    Ok(!client.call_daemon(super::calls::ReadHttps)?.labels.is_empty())
}

/// The address of the gateway's own port, if a daemon runs and has one.
pub(crate) fn gateway_address(client: &mut Client) -> Result<Option<SocketAddr>> {
    Ok(client.call(super::calls::LocateGateway { name: None })?.address)
}
