//! Finds out why a path cannot be used.
//!
//! The system's error does not say which part of a path is at fault, and often misleads: a link to an unmounted disk
//! gives "File exists".

use std::{
    fs,
    io::{self, ErrorKind},
    path::{Component, Path, PathBuf},
};

use crate::{
    file_names,
    file_names::RESERVED_CHARACTERS,
    permissions,
    permissions::{has_modes, is_read_denied, is_write_denied},
    platform::Platform,
    users,
};

/// The error with its cause as the text, if the cause can be found. Its kind stays.
pub fn explained(path: &Path, error: io::Error) -> io::Error {
    match cause(path, &error) {
        Some(cause) => io::Error::new(error.kind(), cause),
        None => error,
    }
}

/// The cause of the system's error about a path. `None` if there is nothing to add to the error.
pub fn cause(path: &Path, error: &io::Error) -> Option<String> {
    error.raw_os_error()?;
    find_blocking_component(path).or_else(|| {
        let existing = path.ancestors().map(current_dir_if_empty).find(|above| above.exists())?;
        let missing =
            path.ancestors().take_while(|above| !current_dir_if_empty(above).exists()).last();
        let reserved =
            || path.file_name()?.to_str()?.chars().find(|c| RESERVED_CHARACTERS.contains(c));
        match error.kind() {
            ErrorKind::ReadOnlyFilesystem => Some(read_only_message(existing)),
            ErrorKind::PermissionDenied
                if Platform::CURRENT == Platform::Windows
                    && path.is_dir()
                    && !is_read_denied(path)
                    && !is_write_denied(path) =>
            {
                Some("it is a directory".to_owned())
            }
            ErrorKind::PermissionDenied => {
                Some(describe_missing_permission(existing, missing.is_some()))
            }
            ErrorKind::AlreadyExists if path.is_dir() => Some("it is a directory".to_owned()),
            ErrorKind::AlreadyExists => Some("it already exists".to_owned()),
            ErrorKind::NotFound if missing != Some(path) => {
                Some(format!("the directory {} does not exist", missing?.display()))
            }
            ErrorKind::NotFound | ErrorKind::InvalidInput if !has_modes(existing) => {
                Some(format!("this file system does not allow `{}` in a name", reserved()?))
            }
            _ => None,
        }
    })
}

/// The first part of a path that exists and cannot be passed, or whose name is impossible.
pub fn find_blocking_component(path: &Path) -> Option<String> {
    let mut here = PathBuf::new();
    for part in path.components() {
        let above = current_dir_if_empty(&here).to_owned();
        here.push(part);
        // A drive or a share of Windows cannot be examined without its root.
        if matches!(part, Component::Prefix(_)) {
            continue;
        }
        let Err(error) = fs::metadata(&here) else { continue };
        if let Component::Normal(name) = part
            && let Some(reason) = file_names::refusal(Platform::CURRENT, &name.to_string_lossy())
        {
            return Some(reason);
        }
        if let Ok(target) = fs::read_link(&here) {
            let link = format!("{} is a symbolic link to {}", here.display(), target.display());
            return Some(match error.kind() {
                ErrorKind::NotFound => format!("{link}, which does not exist"),
                _ => format!("{link}, which cannot be reached: {error}"),
            });
        }
        return match error.kind() {
            ErrorKind::NotADirectory => Some(format!("{} is not a directory", above.display())),
            // Windows does not tell a file on the way from a missing directory.
            ErrorKind::NotFound if above.is_file() => {
                Some(format!("{} is not a directory", above.display()))
            }
            ErrorKind::PermissionDenied => {
                Some(permission_denied_message("enter the directory", &above))
            }
            ErrorKind::InvalidFilename => {
                let bytes = part.as_os_str().len();
                Some(format!("a name of {bytes} bytes is too long for this file system"))
            }
            _ => None,
        };
    }
    None
}

/// The parent of a bare name is an empty path.
fn current_dir_if_empty(path: &Path) -> &Path {
    if path.as_os_str().is_empty() { Path::new(".") } else { path }
}

fn read_only_message(existing: &Path) -> String {
    let sandbox = match std::env::var_os("INVOCATION_ID") {
        Some(_) => "\nA systemd service may need this path in `ReadWritePaths=`",
        None => "",
    };
    format!("{} is on a read-only file system{sandbox}", existing.display())
}

/// The permission that is missing for a file, or for the directory in which a file is to be made.
fn describe_missing_permission(existing: &Path, is_parent: bool) -> String {
    let dir =
        if is_parent { existing } else { existing.parent().map_or(existing, current_dir_if_empty) };
    if !is_parent && is_read_denied(existing) {
        permission_denied_message("read", existing)
    } else if !is_parent && is_write_denied(existing) {
        permission_denied_message("change", existing)
    } else if is_write_denied(dir) {
        permission_denied_message("write in the directory", dir)
    } else {
        let others = match Platform::CURRENT {
            Platform::Linux => "the file system, `chattr +i` or a security policy",
            Platform::MacOs => "the file's lock or a Privacy & Security setting",
            Platform::Windows => "a program that has the file open, or Controlled folder access,",
        };
        format!("the permissions allow it, but {others} does not")
    }
}

fn permission_denied_message(verb: &str, path: &Path) -> String {
    let owner = permissions::ownership(path).map(|owner| format!(", which belongs to {owner}"));
    let user = users::name(users::effective_id());
    format!("{user} may not {verb} {}{}", path.display(), owner.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(windows)]
    fn a_reserved_name_and_a_file_on_the_way_are_named() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("file"), "").unwrap();
        for (name, expect) in [("file/a", "file is not a directory"), ("a?/b", "allow `?`")] {
            let path = dir.path().join(name);
            let said = explained(&path, fs::create_dir(&path).unwrap_err()).to_string();
            assert!(said.contains(expect), "{said}");
        }
    }

    #[test]
    #[cfg(unix)]
    fn the_part_at_fault_is_named() {
        use std::os::unix::fs::symlink;

        use rustix::io::Errno;

        let dir = tempfile::tempdir().unwrap();
        let at = |name: &str| dir.path().join(name);
        fs::write(at("file"), "").unwrap();
        symlink("/mnt/none/djdns", at("link")).unwrap();
        symlink("circle", at("circle")).unwrap();
        let check = |name: &str, expect: &str| {
            let error = fs::create_dir(at(name)).unwrap_err();
            let kind = error.kind();
            let explained = explained(&at(name), error);
            let said = explained.to_string().replace(&format!("{}/", dir.path().display()), "");
            assert!(said.starts_with(expect) && explained.kind() == kind, "{said}");
        };
        check("file/a/b", "file is not a directory");
        check("none/a/b", "the directory none does not exist");
        check("link", "link is a symbolic link to /mnt/none/djdns, which does not exist");
        check("link/a", "link is a symbolic link to /mnt/none/djdns, which does not exist");
        check("circle/a", "circle is a symbolic link to circle, which cannot be reached");
        check("file", "it already exists");
        check(&"a".repeat(300), "a name of 300 bytes is too long");
        let of = |errno: Errno| cause(&at("new"), &errno.into());
        assert!(of(Errno::ROFS).unwrap().contains("is on a read-only file system"));
        assert!(of(Errno::PERM).unwrap().starts_with("the permissions allow it"));
        assert_eq!((of(Errno::NOENT), of(Errno::NOSPC)), (None, None));
    }
}
