//! The effect of removing djdns from this machine, as plain data.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::Serialize;

/// The data that the user has asked to delete, besides the program and its set-up.
#[derive(Clone, Copy, Debug, Default)]
pub struct DeletionScope {
    /// The data directory and the settings.
    pub data: bool,
    pub keys: bool,
}

/// Everything of djdns on this machine, in the order of its removal.
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct Installation {
    pub items: Vec<InstalledItem>,
    /// The clubs in which the user is a member, with their ids.
    pub clubs: Vec<(String, String)>,
    /// The path of the running program.
    pub program: PathBuf,
}

/// A part of an [`Installation`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct InstalledItem {
    pub kind: InstalledItemKind,
    pub path: Option<PathBuf>,
    /// Why djdns cannot remove it.
    pub obstacle: Option<RemovalObstacle>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum InstalledItemKind {
    /// The changes of `system enable`.
    Nameserver,
    HttpsRoot,
    /// The entry that starts the daemon or `djdns watch`.
    AtLogin,
    /// The entry in the menu of programs.
    Menu,
    RunningDaemon,
    /// A log of the daemon that starts at login on macOS.
    Log,
    Data,
    Settings,
    Keys,
    Program,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RemovalObstacle {
    NeedsRoot,
    /// The Debian package has installed the program.
    Packaged,
    /// A service of the system runs the program.
    SystemService,
    /// Windows deletes no running program.
    Running,
}

/// The result of removing an [`Installation`].
#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct UninstallReport {
    pub removed: Vec<InstalledItem>,
    /// The items that the user keeps, or has to remove.
    pub kept: Vec<InstalledItem>,
    /// Files in the directories of djdns that are not its files. They stay.
    pub foreign: Vec<PathBuf>,
}

impl InstalledItem {
    /// Whether an uninstall removes it.
    pub fn will_be_removed(&self, deleting: DeletionScope) -> bool {
        let is_wanted = match self.kind {
            InstalledItemKind::Data | InstalledItemKind::Settings => deleting.data,
            InstalledItemKind::Keys => deleting.keys,
            _ => true,
        };
        is_wanted && self.obstacle.is_none()
    }
}

impl Installation {
    /// Whether root has to undo the set-up of the system first. Without its daemon, the machine would resolve no names.
    pub fn needs_root_first(&self) -> bool {
        let is_set_up = |item: &&InstalledItem| {
            matches!(item.kind, InstalledItemKind::Nameserver | InstalledItemKind::HttpsRoot)
        };
        self.items.iter().filter(is_set_up).any(|item| item.obstacle.is_some())
    }
}
