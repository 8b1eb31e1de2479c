//! Describes what removing djdns from this machine does.

use std::path::Path;

use djdns_base::util::{
    message::{Step, step},
    plural::format_count,
};
use djdns_os::platform::Platform;

use super::{plain_text::sanitize, shell_word::shell_quote};
use crate::uninstall::{
    Installation, InstalledItem, InstalledItemKind, RemovalObstacle, UninstallReport,
};

/// Files of other programs that are named (choice: a few lines).
const FOREIGN_FILES_LISTED_MAX: usize = 5;

/// The advice for a user who is still a member.
pub const LEAVE_FIRST_ADVICE: &str = "Leave each club first, and keep djdns running until that is final. \
                               Otherwise the other members miss your vote and your machine.";
pub const KEYS_WARNING: &str =
    "Without your keys or their recovery code, you can never vote as this member again.";
pub const DATA_WARNING: &str = "Sites and music that no other machine has are lost with the data.";
pub const NEEDS_ADMIN_MESSAGE: &str =
    "This machine uses djdns for its names, and only an administrator can undo that.";

impl InstalledItem {
    /// The item as a noun.
    pub fn title(&self) -> &'static str {
        match self.kind {
            InstalledItemKind::Nameserver => "djdns as this machine's nameserver",
            InstalledItemKind::HttpsRoot => "the root certificates for https",
            InstalledItemKind::AtLogin => "the start at login",
            InstalledItemKind::Menu => "the entry in the menu of programs",
            InstalledItemKind::RunningDaemon => "the running daemon",
            InstalledItemKind::Log => "the daemon's log",
            InstalledItemKind::Data => "your data: clubs, sites and music",
            InstalledItemKind::Settings => "your settings",
            InstalledItemKind::Keys => "your keys",
            InstalledItemKind::Program => "the program",
        }
    }

    /// The title and the path.
    pub fn to_line(&self) -> String {
        let path = self.path.as_ref().map(|path| format!(" ({})", path.display()));
        sanitize(&format!("{}{}", self.title(), path.unwrap_or_default()))
    }

    /// How the user removes a program that djdns cannot remove.
    pub fn remedy(&self) -> Option<Step> {
        let path = shell_quote(self.path.as_deref()?.display());
        Some(match self.obstacle? {
            RemovalObstacle::NeedsRoot if self.kind == InstalledItemKind::Menu => {
                step!("To remove the entry, run "["sudo rm {path}"])
            }
            RemovalObstacle::NeedsRoot => step!("To delete the program, run "["sudo rm {path}"]),
            RemovalObstacle::Packaged => {
                step!("To remove its package, run "["sudo apt remove djdns"])
            }
            RemovalObstacle::SystemService => {
                step!(
                    "A system service uses the program. Run "
                    ["sudo systemctl disable --now djdns.service djdns.socket"]
                    ", then "
                    ["sudo rm {path}"]
                )
            }
            RemovalObstacle::Running => {
                step!("Windows deletes no running program. Delete that file when djdns has ended")
            }
        })
    }
}

impl Installation {
    /// The command by which an administrator undoes the set-up of the system.
    pub fn root_command(&self) -> String {
        let program = shell_quote(self.program.display());
        if Platform::CURRENT == Platform::Windows {
            return format!("& {program} system disable");
        }
        format!("sudo {program} system disable")
    }
}

impl UninstallReport {
    /// The result, one sentence on each line.
    pub fn to_lines(&self) -> Vec<String> {
        let has_program = self.kept.iter().any(|item| item.kind == InstalledItemKind::Program);
        let first = if has_program {
            "djdns is removed, except for the program."
        } else {
            "djdns is removed."
        };
        let mut lines = vec![first.to_owned()];
        for item in &self.kept {
            lines.push(format!("Kept: {}", item.to_line()));
            lines.extend(item.remedy().map(|step| step.to_text()));
        }
        let foreign = |path: &Path| {
            sanitize(&format!("Kept, because djdns did not write it: {}", path.display()))
        };
        lines.extend(self.foreign.iter().take(FOREIGN_FILES_LISTED_MAX).map(|path| foreign(path)));
        let more = self.foreign.len().saturating_sub(FOREIGN_FILES_LISTED_MAX);
        lines.extend(
            (more > 0)
                .then(|| format!("Kept for the same reason: {}", format_count(more, "more file"))),
        );
        lines
    }
}
