//! What the client needs from features.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

use djdns_base::id::Id;
use djdns_page::name::Name;

use super::Client;
use crate::{
    api::{grants::AccessGrant, problem::Problem, uninstall::InstalledItemKind},
    client::{Result, SystemOptions},
};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait ClientHooks {
    /// The paths in a data directory that a backup saves besides the declared files. A daemon may be running.
    fn backup_paths(data_dir: &Path) -> Vec<String>;

    /// Refuses to start a daemon for a data directory if a feature runs one for it.
    fn check_may_serve(data_dir: &Path) -> Result<()>;

    /// Updates and restarts the service that a feature runs for the client's data directory. Returns false if there is none.
    fn restart_service(client: &mut Client, program: &Path) -> Result<bool>;

    /// The problems of a node that only a command can find, because the search may take seconds.
    fn machine_problems(data_dir: &Path) -> Option<Problem>;

    /// Whether `djdns system enable` has set up the node of this directory, on whichever port.
    fn is_nameserver(data_dir: &Path) -> bool;

    /// Why programs on this machine do not ask the node for a name.
    fn find_resolver_problem(data_dir: &Path, name: &Name, is_page: bool) -> Option<Problem>;

    /// Ends a grant that a setting of this machine gives to a key or a node. Returns false for any other grant.
    fn revoke_local_grant(client: &mut Client, grant: &AccessGrant) -> Result<bool>;

    /// A function that returns the address to which notices about a club link.
    fn club_links(client: &mut Client) -> Result<ClubUrlFn>;

    /// Whether the daemon is set up to serve names by https, even if it lacks the ports.
    fn has_https(client: &mut Client) -> Result<bool>;

    /// What features have installed outside the user's directories.
    fn system_items(client: &Client, options: &SystemOptions) -> Result<Vec<SystemInstalledItem>>;

    /// Removes all of [`Self::system_items`].
    fn remove_system_items(client: &Client, options: &SystemOptions) -> Result<()>;
}

/// Something that a feature has installed outside the user's directories.
pub(crate) struct SystemInstalledItem {
    pub kind: InstalledItemKind,
    /// The data directory of the daemon on which it depends, if that is recorded.
    pub data_dir: Option<PathBuf>,
    /// The addresses at which it expects that daemon to answer DNS.
    pub dns: Vec<SocketAddr>,
}

pub(crate) type ClubUrlFn = Box<dyn Fn(&Id) -> Option<String>>;
