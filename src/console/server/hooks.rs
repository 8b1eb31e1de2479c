//! What the console's server needs from features.

use http_body_util::Full;
use hyper::{Response, body::Bytes};

use super::submission::Submission;
use crate::{
    client::{Client, Result},
    console::{Fields, Machine, server::submission::Parsed},
    page::name::Name,
};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait ServerHooks {
    /// The files that `djdns open` serves, by path.
    const DOWNLOADS: &[(&str, Download)];

    /// The parsers of the features' forms.
    const ACTIONS: &[fn(&mut Submission<'_>) -> Parsed];

    /// Whether programs on this machine use djdns, if that is known.
    fn this_machine(client: &mut Client) -> Option<Machine>;

    /// Stops sharing the app of a name that is to be removed. Returns whether this machine shared it.
    fn stop_sharing(client: &mut Client, name: &Name) -> bool;
}

pub(crate) type Download = fn(&mut Client, &Fields) -> Result<Response<Full<Bytes>>>;
