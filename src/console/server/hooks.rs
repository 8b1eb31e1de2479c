//! What the console's server needs from features.

use http_body_util::Full;
use hyper::{Response, body::Bytes};

use super::submission::Submission;
use crate::{
    client::{Client, Result},
    console::{Fields, Machine, server::submission::Parsed},
};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait ServerHooks {
    /// The files that `djdns open` serves, by path.
    const DOWNLOADS: &[(&str, Download)];

    /// Parses a form of a feature's view.
    fn parse_action(form: &mut Submission<'_>) -> Parsed;

    /// Whether programs on this machine use djdns, if that is known.
    fn this_machine(client: &mut Client) -> Option<Machine>;
}

pub(crate) type Download = fn(&mut Client, &Fields) -> Result<Response<Full<Bytes>>>;
