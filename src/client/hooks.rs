//! What the client needs from features.

use std::path::Path;

use super::Client;
use crate::{api::problem::Problem, client::Result, id::Id};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait ClientHooks {
    /// Refuses to start a daemon for a data directory if a feature runs one for it.
    fn check_may_serve(data_dir: &Path) -> Result<()>;

    /// Updates and restarts the service that a feature runs for the client's data directory. Returns false if there is none.
    fn restart_service(client: &mut Client, program: &Path) -> Result<bool>;

    /// The problems of a node that only a command can find, because the search may take seconds.
    fn machine_problems(data_dir: &Path) -> Option<Problem>;

    /// A function that returns the address to which notices about a club link.
    fn club_links(client: &mut Client) -> Result<ClubLinks>;
}

pub(crate) type ClubLinks = Box<dyn Fn(&Id) -> Option<String>>;
