//! The start at login on Windows: a value in the user's `Run` key.

use std::{io, path::PathBuf};

use super::{AutostartEntry, AutostartProgram, StartOutcome};

const KEY: &str = r"Software\Microsoft\Windows\CurrentVersion\Run";

/// Windows ignores a longer command ("Run and RunOnce Registry Keys").
const LINE_CHARACTERS_MAX: usize = 260;

pub(super) fn enable(program: AutostartProgram, command: &[String]) -> io::Result<AutostartEntry> {
    let name = program.name();
    set_new(name, &line(command)?)?;
    Ok(AutostartEntry {
        file: format!(r"HKCU\{KEY}").into(),
        disable_command: Some(format!(r"reg delete HKCU\{KEY} /v {name} /f")),
        start: StartOutcome::Left,
        condition: None,
    })
}

pub(super) fn entries(program: AutostartProgram, argument: &str) -> Vec<PathBuf> {
    let name = program.name();
    let word = quoted_for_windows(&[argument.to_owned()]);
    let line = get(name).filter(|line| line.contains(&word));
    Vec::from_iter(line.map(|_| PathBuf::from(format!(r"HKCU\{KEY}\{name}"))))
}

/// The command line for the key. Windows opens a console window for it, which `--background` closes again.
fn line(command: &[String]) -> io::Result<String> {
    let line = format!("{} --background", quoted_for_windows(command));
    match line.encode_utf16().count() <= LINE_CHARACTERS_MAX {
        true => Ok(line),
        false => Err(io::Error::other(format!(
            "with these paths, its command is longer than the {LINE_CHARACTERS_MAX} characters that Windows allows"
        ))),
    }
}

/// Sets the value, unless it exists with another command: that may start another node.
#[cfg(windows)]
fn set_new(name: &str, line: &str) -> io::Result<()> {
    let key = windows_registry::CURRENT_USER.create(KEY)?;
    match key.get_string(name) {
        Ok(present) if present == line => Ok(()),
        Ok(_) => Err(io::Error::other(format!(
            r"the value {name} in HKCU\{KEY} already starts another command"
        ))),
        Err(_) => Ok(key.set_string(name, line)?),
    }
}

#[cfg(windows)]
fn get(name: &str) -> Option<String> {
    windows_registry::CURRENT_USER.open(KEY).ok()?.get_string(name).ok()
}

#[cfg(windows)]
pub(crate) fn remove(program: AutostartProgram) -> io::Result<()> {
    Ok(windows_registry::CURRENT_USER.create(KEY)?.remove_value(program.name())?)
}

#[cfg(not(windows))]
fn set_new(_name: &str, _line: &str) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(not(windows))]
fn get(_name: &str) -> Option<String> {
    None
}

#[cfg(not(windows))]
pub(crate) fn remove(_program: AutostartProgram) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// A command line that `CommandLineToArgvW` splits into these words. Backslashes are special only before a quote.
fn quoted_for_windows(command: &[String]) -> String {
    let quote = |word: &String| {
        let mut quoted = String::from('"');
        let mut backslashes = 0;
        for c in word.chars() {
            if c == '"' {
                quoted.push_str(&"\\".repeat(backslashes + 1));
            }
            backslashes = if c == '\\' { backslashes + 1 } else { 0 };
            quoted.push(c);
        }
        quoted + &"\\".repeat(backslashes) + "\""
    };
    command.iter().map(quote).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_stay_text_in_a_command_line() {
        let command = [r"C:\a b\djdns.exe", r"D:\", r#"a\"b"#].map(str::to_owned);
        assert_eq!(line(&command).unwrap(), r#""C:\a b\djdns.exe" "D:\\" "a\\\"b" --background"#);
    }

    #[test]
    fn a_command_that_windows_ignores_is_refused() {
        assert!(line(&["x".repeat(245)]).is_ok());
        assert!(line(&["x".repeat(246)]).is_err());
    }
}
