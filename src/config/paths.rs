//! Expands `~`, `~user`, `$NAME` and `${NAME}` in paths, as a shell does. On Windows it also expands `%NAME%`.
//!
//! A shell leaves them in `--data-dir=~/djdns`, and configuration files, systemd units and Docker have no shell. Older
//! versions of djdns created directories with these names, so a path that exists as it is written stays in use.
//!
//! A variable that is not set stays as it is. On Windows, `~` and `$HOME` mean `%USERPROFILE%`. A relative path in an option or a
//! variable starts at the working directory.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
};

use djdns_diagnostics::settings::LiteralPath;
use djdns_os::{platform::Platform, users};

use super::{Environment, directories, non_empty_var};

/// The path that the user means. `base` is the directory of relative paths.
pub fn resolve(base: &Path, path: &Path, env: Environment<'_>) -> PathBuf {
    let literal = base.join(path);
    match expand(Platform::CURRENT, path, env) {
        Ok(expanded) if expanded != path && literal.symlink_metadata().is_err() => {
            base.join(expanded)
        }
        _ => literal,
    }
}

/// Why [`resolve`] leaves `~` or a variable in a path. `None` if it does not.
pub fn explain_unexpanded(base: &Path, path: &Path, env: Environment<'_>) -> Option<LiteralPath> {
    let literal = base.join(path);
    let text = |path: &Path| path.display().to_string();
    match expand(Platform::CURRENT, path, env) {
        Err(cause) => Some(LiteralPath::Unknown { path: text(path), cause }),
        Ok(expanded) if expanded != path && literal.symlink_metadata().is_ok() => {
            Some(LiteralPath::Exists {
                path: text(path),
                literal: text(&std::path::absolute(&literal).unwrap_or(literal)),
                expanded: text(&base.join(expanded)),
            })
        }
        Ok(_) => None,
    }
}

/// Whether a path was written for another system, and cannot mean the same directory on this system.
pub fn is_for_other_platform(platform: Platform, path: &str) -> bool {
    let has_drive = path.starts_with(|c: char| c.is_ascii_alphabetic())
        && matches!(path.get(1..3), Some(r":\" | ":/"));
    let is_of_windows = has_drive || [r"\", r"~\", "%"].iter().any(|start| path.starts_with(start));
    match platform {
        Platform::Linux => {
            is_of_windows || path.starts_with("/Users/") || path.starts_with("/Volumes/")
        }
        Platform::MacOs => {
            is_of_windows
                || ["/home/", "/mnt/", "/media/", "/srv/"]
                    .iter()
                    .any(|start| path.starts_with(start))
        }
        Platform::Windows => path.starts_with('/') && !path.starts_with("//"),
    }
}

/// Replaces a leading `~` and the variables, whose names are in capitals. A path that begins with `./` stays as it is.
fn expand(platform: Platform, path: &Path, env: Environment<'_>) -> Result<PathBuf, String> {
    let is_windows = platform == Platform::Windows;
    let is_separator = |c: char| c == '/' || is_windows && c == '\\';
    let is_literal =
        |text: &str| text.strip_prefix('.').is_some_and(|rest| rest.starts_with(is_separator));
    let Some(mut rest) = path.to_str().filter(|text| !is_literal(text)) else {
        return Ok(path.to_owned());
    };
    let mut expanded = OsString::new();
    if let Some(tail) = rest.strip_prefix('~') {
        let (user, tail) = tail.split_at(tail.find(is_separator).unwrap_or(tail.len()));
        expanded = match user {
            "" => look_up_variable(platform, "HOME", env)?,
            name => users::find(|user| user.name == name)
                .map(|user| user.home.into())
                .ok_or_else(|| format!("there is no user `{name}`"))?,
        };
        rest = tail;
    }
    let is_of_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    while let Some(at) = rest.find(|c| c == '$' || is_windows && c == '%') {
        let before = &rest[..at];
        let sign = &rest[at..=at];
        let after = &rest[at + 1..];
        expanded.push(before);
        if sign == "%" {
            let is_name = |name: &str| {
                name.starts_with(|c: char| c.is_ascii_alphabetic()) && name.chars().all(is_of_name)
            };
            let (value, tail) = match after.split_once('%').filter(|(name, _)| is_name(name)) {
                Some((name, tail)) => {
                    (non_empty_var(env, name).ok_or_else(|| format!("%{name}% is not set"))?, tail)
                }
                None => (sign.into(), after),
            };
            expanded.push(value);
            rest = tail;
            continue;
        }
        let braced = after.strip_prefix('{').and_then(|after| after.split_once('}'));
        let bare = after.split_at(after.find(|c| !is_of_name(c)).unwrap_or(after.len()));
        let (name, tail) = braced.unwrap_or(bare);
        if name.starts_with(|c: char| c.is_ascii_uppercase()) && name == name.to_uppercase() {
            expanded.push(look_up_variable(platform, name, env)?);
            rest = tail;
        } else {
            expanded.push("$");
            rest = after;
        }
    }
    expanded.push(rest);
    Ok(expanded.into())
}

/// The value of a variable. Services often have no `$HOME`.
fn look_up_variable(
    platform: Platform,
    name: &str,
    env: Environment<'_>,
) -> Result<OsString, String> {
    let listed = || Some(users::find(|user| user.id == users::effective_id())?.home);
    let value = match name {
        "HOME" => directories::home_dir(platform, env).or_else(listed).map(OsString::from),
        _ => non_empty_var(env, name),
    };
    value.ok_or_else(|| format!("${name} is not set"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn env(name: &str) -> Option<OsString> {
        [("HOME", "/h"), ("USERPROFILE", "/h"), ("USER", "ann")]
            .iter()
            .find(|row| row.0 == name)
            .map(|row| row.1.into())
    }

    #[test]
    fn windows_has_backslashes_and_percent_signs() {
        let env = |name: &str| (name != "NONE").then(|| format!("<{name}>").into());
        let check = |written: &str, windows: Result<&str, &str>| {
            let found = expand(Platform::Windows, Path::new(written), &env);
            assert_eq!(found, windows.map(PathBuf::from).map_err(str::to_owned));
        };
        check(r"~\a", Ok(r"<USERPROFILE>\a"));
        check("$HOME/a", Ok("<USERPROFILE>/a"));
        check(r"%LocalAppData%\50% of %USER%", Ok(r"<LocalAppData>\50% of <USER>"));
        check(r"a%20b%20c\100%", Ok(r"a%20b%20c\100%"));
        check(r".\%USER%", Ok(r".\%USER%"));
        check("%NONE%", Err("%NONE% is not set"));
        assert_eq!(expand(Platform::Linux, Path::new("%USER%"), &env), Ok("%USER%".into()));
    }

    #[test]
    fn a_path_of_another_system_is_recognized() {
        for (path, expect) in [
            ("/home/ann/d", [false, true, true]),
            ("/Users/ann/d", [true, false, true]),
            (r"D:\djdns", [true, true, false]),
            (r"%LOCALAPPDATA%\d", [true, true, false]),
            ("~/djdns", [false; 3]),
            ("pages", [false; 3]),
        ] {
            let all = [Platform::Linux, Platform::MacOs, Platform::Windows];
            assert_eq!(all.map(|platform| is_for_other_platform(platform, path)), expect, "{path}");
        }
    }

    #[test]
    #[cfg(unix)]
    fn the_home_directory_and_variables_are_expanded() {
        let root = users::find(|user| user.name == "root").unwrap().home;
        for (written, meant, reason) in [
            ("~", "/h", ""),
            ("~/a", "/h/a", ""),
            ("~root", root.to_str().unwrap(), ""),
            ("$HOME/a", "/h/a", ""),
            ("${HOME}/a-$USER.d", "/h/a-ann.d", ""),
            ("a/~/share$/$uicide", "/none/a/~/share$/$uicide", ""),
            ("./~/$HOME", "/none/~/$HOME", ""),
            ("$DATA/a", "/none/$DATA/a", "$DATA is not set"),
            ("~no-user/a", "/none/~no-user/a", "there is no user `no-user`"),
        ] {
            let base = Path::new("/none");
            let path = Path::new(written);
            assert_eq!(resolve(base, path, &env), Path::new(meant));
            let said =
                explain_unexpanded(base, path, &env).map_or_default(|literal| literal.to_string());
            assert!(said.contains(reason) && said.is_empty() == reason.is_empty(), "{said}");
        }
    }

    #[test]
    #[expect(clippy::join_absolute_paths, reason = "on Windows the path keeps the drive")]
    fn a_literal_path_that_exists_stays_in_use() {
        let dir = tempfile::tempdir().unwrap();
        for path in ["~/djdns", "$HOME/djdns"].map(Path::new) {
            std::fs::create_dir_all(dir.path().join(path)).unwrap();
            assert_eq!(resolve(dir.path(), path, &env), dir.path().join(path));
            let advice = format!("move that path to {}", dir.path().join("/h/djdns").display());
            assert!(
                explain_unexpanded(dir.path(), path, &env).unwrap().to_string().ends_with(&advice)
            );
        }
    }
}
