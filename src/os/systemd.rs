//! What systemd runs on this machine, read from its files. None of it needs a permission.

use std::{fs, path::Path};

use super::{autostart::unit_command, platform::Platform};

/// The directory of the administrator's units.
pub const UNIT_DIR: &str = "/etc/systemd/system";

/// The unit that runs a user's own daemon from the boot on.
pub const USER_SERVICE: &str = "djdns-user.service";

/// The unit of the Debian package, which can also be installed by hand.
pub const SYSTEM_SERVICE: &str = "djdns.service";

/// The socket by which root reaches the system's manager. Unlike /run/systemd/system, no package or chroot creates it.
const MANAGER_SOCKET: &str = "/run/systemd/private";

/// Whether systemd manages this machine.
pub fn is_running() -> bool {
    Platform::CURRENT == Platform::Linux && Path::new(MANAGER_SOCKET).exists()
}

/// Whether a system unit runs. systemd keeps a link for each such unit.
pub fn is_active(unit: &str) -> bool {
    Path::new(&format!("/run/systemd/units/invocation:{unit}")).is_symlink()
}

/// The directories of systemd's units below the root, by falling priority.
const UNIT_DIRS: [&str; 5] = [
    "etc/systemd/system",
    "run/systemd/system",
    "usr/local/lib/systemd/system",
    "usr/lib/systemd/system",
    "lib/systemd/system",
];

/// Whether a unit is installed and not masked. A masked unit is an empty file, or a link to `/dev/null`.
pub fn is_installed(root: &Path, unit: &str) -> bool {
    let mut files = UNIT_DIRS.iter().map(|dir| root.join(dir).join(unit));
    let file = files.find_map(|file| file.metadata().ok());

    file.is_some_and(|file| file.is_file() && file.len() > 0)
}

/// Whether [`USER_SERVICE`] is installed for this data directory.
pub fn has_user_service(root: &Path, data_dir: &Path) -> bool {
    let unit = fs::read_to_string(root.join(UNIT_DIRS[0]).join(USER_SERVICE));
    let option = unit_command(&["--data-dir".to_owned(), data_dir.display().to_string()]);

    unit.is_ok_and(|text| text.contains(&option))
}

/// Whether a process in this network namespace has a Unix socket at this path.
pub fn has_listener(socket: &Path) -> bool {
    let table = fs::read("/proc/net/unix").unwrap_or_default();
    let ending = format!(" {}", socket.display());

    String::from_utf8_lossy(&table).lines().any(|line| line.ends_with(&ending))
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::os::unix::{fs::symlink, net::UnixListener};

    use super::*;

    #[test]
    fn a_masked_unit_is_not_installed() {
        let root = tempfile::tempdir().unwrap();
        let [local, packaged] = [UNIT_DIRS[0], UNIT_DIRS[3]].map(|dir| root.path().join(dir));
        fs::create_dir_all(&local).unwrap();
        fs::create_dir_all(&packaged).unwrap();
        assert!(!is_installed(root.path(), SYSTEM_SERVICE));

        fs::write(packaged.join("djdns.service"), "[Service]\n").unwrap();
        assert!(is_installed(root.path(), SYSTEM_SERVICE));

        symlink("/dev/null", local.join("djdns.service")).unwrap();
        assert!(!is_installed(root.path(), SYSTEM_SERVICE));
    }

    #[test]
    fn the_user_service_has_one_data_directory() {
        let root = tempfile::tempdir().unwrap();
        let serves = |dir: &str| has_user_service(root.path(), Path::new(dir));
        assert!(!serves("/srv/data"));

        let units = root.path().join(UNIT_DIRS[0]);
        let command = unit_command(&["djdns", "--data-dir", "/srv/data"].map(str::to_owned));
        fs::create_dir_all(&units).unwrap();
        fs::write(units.join(USER_SERVICE), format!("ExecStart={command}\n")).unwrap();

        assert!(serves("/srv/data"));
        assert!(!serves("/srv"));
    }

    #[test]
    fn a_leftover_socket_has_no_listener() {
        let dir = tempfile::tempdir().unwrap();
        let [open, closed] = ["open", "closed"].map(|name| dir.path().join(name));
        let _listener = UnixListener::bind(&open).unwrap();
        fs::write(&closed, "").unwrap();

        assert!(has_listener(&open));
        assert!(!has_listener(&closed));
    }
}
