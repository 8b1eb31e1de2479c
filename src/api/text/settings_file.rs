//! Refusals and warnings about a change of the configuration file.

use std::{net::SocketAddr, path::Path};

use djdns_base::util::message::{Message, Step, message, step, to_message};

use super::shell_word::shell_quote;

/// Why the new text of a file is not saved.
pub fn describe_refused_change(file: &Path, cause: &Message) -> Message {
    message!("nothing was changed, because {} would have an error", file.display()).then(cause)
}

pub fn describe_listener_overlap(
    setting: &str,
    address: SocketAddr,
    other: &str,
    other_address: SocketAddr,
) -> Message {
    message!("{address} in `{setting}` overlaps {other_address} in `{other}`")
        .step("Remove one of the addresses, or choose another port")
}

pub fn describe_port_in_use(address: SocketAddr, holder: &str) -> Message {
    message!("djdns cannot start while {holder} uses {address}")
        .step("Stop that program before the next start, or choose another address or port")
}

/// `owner` is what has the password.
///
/// `repair` makes the file private. The machine's file has no such step, because the daemon reads it as another user.
pub fn describe_exposed_password(owner: &str, file: &Path, repair: Option<Step>) -> Message {
    let repair = repair.unwrap_or_else(|| {
        step!("Give the file to the daemon's group, and let only that group read it")
    });
    message!(
        "the {owner}'s password was not saved, because every user could read it in {}",
        file.display()
    )
    .step(repair)
    .step("Then repeat this command")
    .joined(". ")
}

pub fn describe_unusable_data_dir(dir: &Path, cause: &str) -> String {
    format!("{} cannot be the data directory: {cause}", dir.display())
}

/// For a start at login with a directory that only an option names.
pub fn suggest_waiting_for_disk(dir: &str) -> Step {
    step!(
        "if this directory is on a disk that may be mounted late, let djdns wait for it: "
        ["djdns config set data-dir {}", shell_quote(dir)]
    )
}

/// The new data directory has a node too, which may be a copy.
pub fn warn_of_other_node(old: &Path, new: &Path) -> Message {
    message!("commands now use the data in {}", new.display()).cause(format!(
        "The data in {} stays there, and a running daemon uses it until you stop that daemon",
        old.display()
    ))
}

/// The old data directory has only the demonstration, but a daemon may still start with it.
pub fn warn_of_abandoned_demo(left: &AbandonedDataDir<'_>) -> Message {
    let warning = warn_of_other_node(left.old, left.new);
    if !left.starts_at_login {
        return warning;
    }
    let old = shell_quote(left.old.display());
    warning
        .step(step!("To start with the new directory at login:"))
        .step(step!("  "["djdns autostart --off --data-dir {old}"]))
        .step(step!("  "["djdns serve --stop --data-dir {old}"]))
        .step(step!("  "["djdns autostart"]))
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

to_message!(AbandonedDataDir<'_>);

impl AbandonedDataDir<'_> {
    pub fn message(&self) -> Message {
        let refusal =
            message!("nothing was changed, because djdns would start without your pages").cause(
                format!("They are in {}, and the setting does not move them", self.old.display()),
            );
        if self.is_of_service {
            return refusal
                .cause("The system service always uses that directory")
                .step("To use another disk, mount the disk there")
                .joined(". ");
        }
        // Moving the data there could replace the user's files.
        if self.new_state == DirState::HasFiles {
            return refusal
                .cause(format!("{} has other files", self.new.display()))
                .step("Name a new directory")
                .joined(". ");
        }

        let old = shell_quote(self.old.display());
        let new = shell_quote(self.new.display());
        let contents = if self.new_state == DirState::Missing { "" } else { "/*" };
        let lacks_parent = self.new_state == DirState::MissingParent;
        refusal
            .step("Move the data, and then repeat this command:")
            .step(self.starts_at_boot.then(|| step!("  "["djdns system disable"])))
            .step(self.starts_at_login.then(|| step!("  "["djdns autostart --off"])))
            .step(step!("  "["djdns serve --stop"]))
            .step(lacks_parent.then(|| step!("  "["mkdir -p {new}"])))
            .step(step!("  "["mv {old}{contents} {new}"]))
            .step(self.starts_at_boot.then(
                || step!("Afterwards, " ["djdns system enable"] " sets up the service again"),
            ))
            .step(
                self.starts_at_login.then(
                    || step!("Afterwards, " ["djdns autostart"] " starts djdns at login again"),
                ),
            )
    }
}
