//! The names and paths that each system allows.

use std::{
    io,
    path::{Path, PathBuf},
};

use super::platform::Platform;

/// Characters that Windows, FAT, exFAT and NTFS do not allow in names.
pub const RESERVED_CHARACTERS: [char; 8] = [':', '?', '*', '"', '<', '>', '|', '\\'];

/// Why a system does not allow this name for a file, or would take it for something else.
pub fn refusal(platform: Platform, name: &str) -> Option<String> {
    if platform != Platform::Windows {
        return None;
    }
    if let Some(reserved) = name.chars().find(|letter| RESERVED_CHARACTERS.contains(letter)) {
        Some(format!("Windows does not allow `{reserved}` in a name"))
    } else if name.contains(|letter| letter < ' ') {
        Some("Windows does not allow a control character, such as a tab, in a name".to_owned())
    } else if name.ends_with(['.', ' ']) {
        Some("Windows does not allow a dot or a space at the end of a name".to_owned())
    } else {
        device(name).map(|device| format!("Windows reserves the name `{device}` for a device"))
    }
}

/// The device that Windows opens for this name, in every directory and with every extension.
pub fn device(name: &str) -> Option<&str> {
    let stem = name.split('.').next()?.trim_end_matches(' ');
    let lowercase = stem.to_ascii_lowercase();
    let port = lowercase.strip_prefix("com").or_else(|| lowercase.strip_prefix("lpt"));
    let is_digit = |digit: char| digit.is_ascii_digit() || "¹²³".contains(digit);
    let is_port = port.is_some_and(|port| port.strip_prefix(is_digit) == Some(""));
    let is_other = ["con", "prn", "aux", "nul", "conin$", "conout$"].contains(&&*lowercase);
    (is_port || is_other).then_some(stem)
}

/// The absolute path without links, as people write it. On Windows `canonicalize` puts `\\?\` in front, which many programs
/// do not accept.
pub fn real_path(path: &Path) -> io::Result<PathBuf> {
    let real = path.canonicalize()?;
    Ok(real.to_str().and_then(strip_verbatim_prefix).map_or(real, PathBuf::from))
}

/// A path with `\\?\` in its ordinary form, if that means the same file.
fn strip_verbatim_prefix(path: &str) -> Option<String> {
    let rest = path.strip_prefix(r"\\?\")?;
    let (root, names) = match rest.strip_prefix(r"UNC\") {
        Some(share) => (r"\\", share),
        None => rest.split_at_checked(3).filter(|(drive, _)| drive.ends_with(r":\"))?,
    };
    let is_plain = |name| refusal(Platform::Windows, name).is_none();
    names.split('\\').all(is_plain).then(|| format!("{root}{names}"))
}

/// An absolute Windows path with `\\?\`, which lifts the limit of 260 characters. `None` if it needs no change.
#[cfg(any(windows, test))]
pub(super) fn verbatim(path: &str) -> Option<String> {
    match path.strip_prefix(r"\\") {
        Some(rest) if rest.starts_with(r"?\") || rest.starts_with(r".\") => None,
        Some(share) => Some(format!(r"\\?\UNC\{share}")),
        None => Some(format!(r"\\?\{path}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_refuses_devices_streams_and_final_dots() {
        for name in [
            "a:b",
            r"..\a",
            "a?",
            "a\tb",
            "a.",
            ".. ",
            "CON",
            "nul.tar.gz",
            "aux .x",
            "Com1",
            "lpt²",
        ] {
            assert!(refusal(Platform::Windows, name).is_some(), "{name}");
            assert_eq!(refusal(Platform::MacOs, name), None);
        }
        for name in ["ann.key", ".a", "console", "com", "com10", "a.con", "con-2", "Zoë 🎵"] {
            assert_eq!(refusal(Platform::Windows, name), None, "{name}");
        }
    }

    #[test]
    fn verbatim_paths_are_converted_both_ways() {
        for (plain, long) in [
            (r"C:\", r"\\?\C:\"),
            (r"C:\Users\Zoë", r"\\?\C:\Users\Zoë"),
            (r"\\nas\music\a", r"\\?\UNC\nas\music\a"),
        ] {
            assert_eq!(verbatim(plain).as_deref(), Some(long));
            assert_eq!(strip_verbatim_prefix(long).as_deref(), Some(plain));
            assert_eq!(verbatim(long), None);
        }
        for kept in [r"\\?\C:\a.\b", r"\\?\C:\nul", r"\\?\Volume{1}\a", "/home/ann"] {
            assert_eq!(strip_verbatim_prefix(kept), None);
        }
    }
}
