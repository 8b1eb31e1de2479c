//! Refusals and warnings about a change of the configuration file.

use std::{
    fmt::{self, Display, Formatter},
    net::SocketAddr,
    path::Path,
};

use super::shell_word::shell_quote;

/// Why the new text of a file is not saved.
pub fn describe_refused_change(file: &Path, cause: &str) -> String {
    format!("nothing was changed, because {} would have an error\n{cause}", file.display())
}

pub fn describe_listener_overlap(
    setting: &str,
    address: SocketAddr,
    other: &str,
    other_address: SocketAddr,
) -> String {
    format!(
        "{address} in `{setting}` overlaps {other_address} in `{other}`\n\
         Remove one of the addresses, or choose another port"
    )
}

pub fn describe_port_in_use(address: SocketAddr, holder: &str) -> String {
    format!(
        "djdns cannot start while {holder} uses {address}\n\
         Stop that program before the next start, or choose another address or port"
    )
}

/// `owner` is what has the password.
///
/// `command` makes the file private. The machine's file has no such command, because the daemon reads it as another user.
pub fn describe_exposed_password(owner: &str, file: &Path, command: Option<&str>) -> String {
    let remedy = match command {
        Some(command) => format!("Run {command}"),
        None => "Give the file to the daemon's group, and let only that group read it".to_owned(),
    };
    format!(
        "the {owner}'s password was not saved, because every user could read it in {}\n{remedy}. Then repeat this command",
        file.display()
    )
}

pub fn describe_unusable_data_dir(dir: &Path, cause: &str) -> String {
    format!("{} cannot be the data directory: {cause}", dir.display())
}

/// For a start at login with a directory that only an option names.
pub fn late_disk_advice(dir: &str) -> String {
    format!(
        "if this directory is on a disk that may be mounted late, let djdns wait for it: `djdns config set data-dir {}`",
        shell_quote(dir)
    )
}

/// The new data directory has a node too, which may be a copy.
pub fn warn_of_other_node(old: &Path, new: &Path) -> String {
    format!(
        "commands now use the data in {}\n\
         The data in {} stays there, and a running daemon uses it until you stop that daemon",
        new.display(),
        old.display()
    )
}

/// The old data directory has only the demonstration, but a daemon may still start with it.
pub fn warn_of_abandoned_demo(left: &AbandonedDataDir<'_>) -> String {
    let mut text = warn_of_other_node(left.old, left.new);
    if left.starts_at_login {
        text += &format!(
            "\nTo start with the new directory at login:\n  \
             djdns autostart --off --data-dir {0}\n  \
             djdns serve --stop --data-dir {0}\n  \
             djdns autostart",
            shell_quote(left.old.display())
        );
    }
    text
}

/// What is at the place of a new data directory.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum DirState {
    MissingParent,
    Missing,
    Empty,
    HasFiles,
}

/// A change of `data-dir` that would leave the node behind.
pub struct AbandonedDataDir<'a> {
    pub old: &'a Path,
    pub new: &'a Path,
    pub new_state: DirState,
    /// Whether `old` is the directory of the system's service, whose unit names it.
    pub is_of_service: bool,
    /// Whether the service of `djdns system enable` has `old` as an argument.
    pub starts_at_boot: bool,
    /// Whether djdns starts at login, with `old` as an argument.
    pub starts_at_login: bool,
}

impl Display for AbandonedDataDir<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        writeln!(f, "nothing was changed, because djdns would start without your pages")?;
        writeln!(f, "They are in {}, and the setting does not move them", self.old.display())?;
        if self.is_of_service {
            return f.write_str(
                "The system service always uses that directory. To use another disk, mount the disk there",
            );
        }

        // Moving the data there could replace the user's files.
        if self.new_state == DirState::HasFiles {
            return write!(f, "{} has other files. Name a new directory", self.new.display());
        }

        let old = shell_quote(self.old.display());
        let new = shell_quote(self.new.display());
        writeln!(f, "Move the data, and then repeat this command:")?;
        if self.starts_at_boot {
            writeln!(f, "  djdns system disable")?;
        }
        if self.starts_at_login {
            writeln!(f, "  djdns autostart --off")?;
        }
        writeln!(f, "  djdns serve --stop")?;
        if self.new_state == DirState::MissingParent {
            writeln!(f, "  mkdir -p {new}")?;
        }
        match self.new_state {
            DirState::Missing => write!(f, "  mv {old} {new}")?,
            _ => write!(f, "  mv {old}/* {new}")?,
        }
        if self.starts_at_boot {
            f.write_str("\nAfterwards, `djdns system enable` sets up the service again")?;
        }
        if self.starts_at_login {
            f.write_str("\nAfterwards, `djdns autostart` starts djdns at login again")?;
        }
        Ok(())
    }
}
