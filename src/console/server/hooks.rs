//! What the console's server needs from features.

use djdns_page::name::Name;
use http_body_util::Full;
use hyper::{Response, body::Bytes};

use super::submission::FormSubmission;
use crate::{
    client::{Client, Result},
    console::{FormFields, MachineDnsSetup, server::submission::FormParseResult},
};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait ServerHooks {
    /// The files that `djdns open` serves, by path.
    const DOWNLOADS: &[(&str, DownloadHandler)];

    /// The parsers of the features' forms.
    const ACTIONS: &[fn(&mut FormSubmission<'_>) -> FormParseResult];

    /// Whether programs on this machine use djdns, if that is known.
    fn machine_dns_setup(client: &mut Client) -> Option<MachineDnsSetup>;

    /// Stops sharing the app of a name that is to be removed. Returns whether this machine shared it.
    fn stop_sharing(client: &mut Client, name: &Name) -> bool;
}

pub(crate) type DownloadHandler = fn(&mut Client, &FormFields) -> Result<Response<Full<Bytes>>>;
