//! The answer to `djdns open NAME`: the gateway's address, if the name leads somewhere (W2).

use super::Api;
use crate::{
    control::{gateway::GatewayReport, request::Failure},
    dns::web_names,
    page::name::Name,
    web::{Lookup, host},
};

/// Fails if the gateway has nothing to show for `name`. A missing page is fetched when the browser asks.
pub(super) fn report(api: Api<'_>, name: Option<&Name>) -> Result<GatewayReport, Failure> {
    if let Some(name) = name {
        let host = host::of_name(name);
        match web_names::look_up(&api.node.view().load(), name) {
            Lookup::Found(_) | Lookup::PageMissing { .. } => {}
            Lookup::NoSuchName => {
                return Err(Failure::not_found(format!(
                    "no page has the name {host}\n`djdns site list` and `djdns share list` show names that can be opened"
                )));
            }
            Lookup::NotAWebName => {
                return Err(Failure::not_found(format!(
                    "{host} does not lead to a site or a service\n\
                     A participant of its page can run `djdns site publish FOLDER {host}`"
                )));
            }
        }
    }
    Ok(GatewayReport { address: api.daemon.and_then(crate::daemon::handle::DaemonHandle::web) })
}
