//! An entry and an icon as the Desktop Entry Specification and the Icon Theme Specification place them.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use crate::{
    autostart::{desktop_command, directory, home},
    pending_file::write_generated,
    platform::Platform,
};

/// The Debian package installs this file as it is.
const ENTRY: &str = include_str!("djdns.desktop");
const ENTRY_FILE: &str = "applications/djdns.desktop";
const ICON_FILE: &str = "icons/hicolor/scalable/apps/djdns.svg";

/// A program of the whole machine gets an entry for all users.
pub(super) fn file(program: &Path) -> io::Result<PathBuf> {
    if Platform::CURRENT == Platform::MacOs {
        return Err(io::Error::new(
            io::ErrorKind::Unsupported,
            "macOS lists only application bundles",
        ));
    }
    if program.starts_with("/usr/local") {
        return Ok(Path::new("/usr/local/share").join(ENTRY_FILE));
    }
    let default = || home().map(|home| home.join(".local/share"));
    Ok(directory("XDG_DATA_HOME").map_or_else(default, Ok)?.join(ENTRY_FILE))
}

pub(super) fn write(file: &Path, program: &Path, icon: &str) -> io::Result<()> {
    let entry = ENTRY.replace("Exec=djdns ", &exec_line_prefix(program)?);
    let icon_path = icon_file(file);
    for path in [file, icon_path.as_path()] {
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
    }

    // The entry of another copy of the program differs only in its command.
    let is_own = |text: &str| lines_without_command(text) == lines_without_command(ENTRY);
    write_generated(file, entry.as_bytes(), &is_own)?;

    // The user's own icon serves the entry too.
    match write_generated(&icon_path, icon.as_bytes(), &|text| text == icon) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        written => written,
    }
}

fn lines_without_command(entry: &str) -> Vec<&str> {
    let is_command = |line: &str| line.starts_with("Exec=") && line.ends_with(" menu --open");
    entry.lines().filter(|line| !is_command(line)).collect()
}

pub(super) fn starts(file: &Path, program: &Path) -> bool {
    exec_line_prefix(program)
        .is_ok_and(|exec| fs::read_to_string(file).is_ok_and(|text| text.contains(&exec)))
}

/// Removes an entry and its icon.
pub fn remove(file: &Path) -> io::Result<()> {
    // The icon may be gone already.
    let _ = fs::remove_file(icon_file(file));
    fs::remove_file(file)
}

/// The beginning of the line that starts the program.
fn exec_line_prefix(program: &Path) -> io::Result<String> {
    let path = program.to_str().filter(|path| !path.contains(char::is_control));
    let path = path.ok_or_else(|| io::Error::other("the path of djdns is not plain text"))?;
    Ok(format!("Exec={} ", desktop_command(&[path.to_owned()])))
}

fn icon_file(entry: &Path) -> PathBuf {
    entry.ancestors().nth(2).unwrap_or(entry).join(ICON_FILE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_belongs_to_its_program() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join(ENTRY_FILE);
        let program = Path::new("/a b/$djdns");
        write(&file, program, "<svg/>").unwrap();
        let text = fs::read_to_string(&file).unwrap();
        assert!(text.contains("\nExec=\"/a b/\\\\$djdns\" menu --open\n"), "{text}");
        assert_eq!(fs::read_to_string(dir.path().join(ICON_FILE)).unwrap(), "<svg/>");
        assert!(starts(&file, program) && !starts(&file, Path::new("/a b/$dj")));
        assert!(write(&file, Path::new("/a\nExec=b"), "").is_err());
        remove(&file).unwrap();
        assert!(!file.exists() && !dir.path().join(ICON_FILE).exists());
    }
}
