//! The files of a data directory, and the steps after a restore.

use djdns_base::id::Id;
use djdns_store::{Store, files};
use serde::{Deserialize, Serialize};

use super::grants::StoredAccess;

/// The data directory of the system's service on Linux.
pub const SERVICE_DATA_DIR: &str = "/var/lib/djdns";

/// The file in which `djdns system enable` records its changes. It exists until `djdns system disable`.
pub const SYSTEM_CHANGES_FILE: &str = "/var/lib/djdns-system/system.json";

/// The record of the service that `djdns system enable` installs on Linux.
pub const SERVICE_CHANGES_FILE: &str = "/var/lib/djdns-system/service.json";

/// Whether `djdns system enable` is in effect on Linux. While its service is stopped, only the service has a record.
pub fn is_system_nameserver() -> bool {
    [SYSTEM_CHANGES_FILE, SERVICE_CHANGES_FILE]
        .iter()
        .any(|record| std::path::Path::new(record).exists())
}

/// The problems of the stored files.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct FilesReport {
    /// A message for each file that is lost or not stored yet.
    pub troubles: Vec<String>,
    /// The files that may be taken from a backup, each with the hash that a key must have.
    pub wanted: Vec<(String, Option<Id>)>,
    /// The steps that are left after a restore, except the choice of the new node.
    pub steps: Vec<String>,
    /// What came from a backup, and is still closed.
    pub unconfirmed: Vec<StoredAccess>,
}

/// The set-up of a backup's machine, beside the files in the backup.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct OldMachineSetup {
    /// The key of its node.
    pub node: Option<String>,
    /// The nodes that this machine had replaced in an unfinished restore, newest first. Pages may still name them.
    pub earlier_nodes: Vec<String>,
    pub had_daemon: bool,
    /// Whether `djdns system enable` was in effect.
    pub was_nameserver: bool,
    /// Whether `djdns system https` was in effect.
    pub had_https: bool,
    /// The secrets that the backup does not have.
    pub left_out: Vec<String>,
}

/// The most nodes of earlier restores that a backup names (choice: more machines than one person loses in a row).
const EARLIER_NODES_MAX: usize = 16;

impl OldMachineSetup {
    /// The machine from whose backup a data directory was restored, while steps of that restore are left.
    pub fn load(store: &Store) -> Option<OldMachineSetup> {
        serde_json::from_slice(&store.load(files::OLD_MACHINE)).ok()
    }

    /// The nodes that a new backup of this data directory has to name as earlier nodes.
    pub fn replaced_nodes(store: &Store) -> Vec<String> {
        let Some(old) = OldMachineSetup::load(store) else { return Vec::new() };
        old.node.into_iter().chain(old.earlier_nodes).take(EARLIER_NODES_MAX).collect()
    }
}
