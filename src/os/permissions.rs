//! Who may use a file: private files and directories, modes and owners.
//!
//! Only its user and the administrators can use a private file or directory. Every user can read a public one. Unix has modes
//! for this, and Windows has access control lists.

#[cfg(any(windows, test))]
mod accounts;

cfg_select! {
    unix => {
        mod unix;
        pub use unix::*;
    }
    windows => {
        mod acl;
        mod windows;
        pub use windows::*;
    }
}

use std::path::Path;

use djdns_base::util::message::{Step, step};

use super::platform::Platform;

/// The commands that make a file private, as the end of a sentence.
pub fn private_step(path: &Path) -> Step {
    let commands = private_commands(path).into_iter().map(|command| step!(["{command}"]));
    commands.reduce(|first, next| first.and(", then ").and(next)).unwrap_or_default()
}

/// A note about the [`exposed_mode`] of a file, for a message. Windows has no modes.
pub fn mode_note(mode: u32) -> String {
    match Platform::CURRENT {
        Platform::Linux | Platform::MacOs => format!(" (mode {mode:04o})"),
        Platform::Windows => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;

    #[test]
    fn only_a_file_that_others_can_read_is_exposed() {
        let root = tempfile::tempdir().unwrap();
        let dir = root.path().join("a/b");
        let file = root.path().join("a/b/secret");
        create_private_dirs(&dir).unwrap();
        assert!(is_private(&dir));
        create_private(&file).unwrap();
        assert_eq!(create_private(&file).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
        assert_eq!(exposed_mode(&file).unwrap(), None);
        make_public(&file).unwrap();
        assert_eq!(exposed_mode(&file).unwrap(), Some(0o644));
        assert!(!is_world_writable(&file));
    }

    #[test]
    fn a_file_in_a_public_directory_can_be_private() {
        let root = tempfile::tempdir().unwrap();
        // Longer than `MAX_PATH` of Windows.
        let dir = root.path().join("a".repeat(150)).join("b".repeat(150));
        create_public_dirs(&dir).unwrap();
        make_dir_public(&dir).unwrap();
        let file = dir.join("secret");
        let open = || private_options().write(true).create(true).truncate(true).open(&file);
        io::Write::write_all(&mut open().unwrap(), b"old").unwrap();
        assert_eq!(open().unwrap().metadata().unwrap().len(), 0);
        assert!(is_private(&file) && !is_private(&dir));
        make_dir_private(&dir).unwrap();
        assert!(is_private(&dir));
    }
}
