//! The users of this machine.

cfg_select! {
    all(target_os = "linux", not(feature = "portable")) => {
        mod linux;
        pub use linux::all;
        pub(crate) use linux::groups;
    }
    unix => {
        mod portable;
        pub use portable::all;
    }
    windows => {
        mod windows;
        pub(crate) use windows::name;
        pub use {windows::all, windows::effective_id, windows::effective_id as real_id};
    }
}

use std::{path::PathBuf, process::Command};

/// The id of a user: a number on Unix, a security identifier on Windows. It is `Copy`, `Ord`, `Hash` and `Display`.
#[cfg(unix)]
pub(crate) type UserId = u32;
#[cfg(windows)]
pub(crate) type UserId = super::windows::Sid;

/// The user of the system itself.
#[cfg(unix)]
pub(crate) const ROOT: UserId = 0;
#[cfg(windows)]
pub(crate) const ROOT: UserId = UserId::SYSTEM;

/// The id of the user whose permissions this process has.
#[cfg(unix)]
pub fn effective_id() -> UserId {
    rustix::process::geteuid().as_raw()
}

/// The id of the user who started this process.
#[cfg(unix)]
pub fn real_id() -> UserId {
    rustix::process::getuid().as_raw()
}

/// An account on this machine.
pub struct User {
    pub name: String,
    pub id: UserId,
    pub home: PathBuf,
}

/// The first user that meets a condition.
pub fn find(is_wanted: impl Fn(&User) -> bool) -> Option<User> {
    all().into_iter().find(is_wanted)
}

/// A command that root runs as another user, without root's variables.
pub fn command_as(program: &str, user: u32, group: u32) -> Command {
    let mut command = Command::new(program);
    command.env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path))).current_dir("/");

    #[cfg(unix)]
    std::os::unix::process::CommandExt::uid(&mut command, user);
    #[cfg(unix)]
    std::os::unix::process::CommandExt::gid(&mut command, group);
    #[cfg(windows)]
    let _ = (user, group);
    command
}

/// The name of a user for messages.
#[cfg(unix)]
pub(crate) fn name(id: UserId) -> String {
    format!("user {}", find(|user| user.id == id).map_or_else(|| id.to_string(), |user| user.name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(unix)]
    fn root_has_a_name_and_a_home() {
        let root = find(|user| user.name == "root").unwrap();
        assert_eq!((root.id, name(ROOT)), (ROOT, "user root".to_owned()));
        assert!(root.home.is_absolute());
        assert_eq!(name(3_999_999_999), "user 3999999999");
    }

    #[test]
    #[cfg(windows)]
    fn profiles_have_full_paths() {
        let users = all();
        assert!(!users.is_empty() && users.iter().all(|user| user.home.is_absolute()));
        assert!(!name(ROOT).contains("S-1-"));
    }
}
