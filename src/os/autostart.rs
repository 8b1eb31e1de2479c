//! Starts a program now and at each login of the user.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::Stdio,
};

use super::platform::Platform;

mod launch_agent;
mod linux;
mod run_key;

pub(crate) use launch_agent::LAUNCH_AGENT;
pub(crate) use linux::{restart_command, unit_command};

/// A program that starts at each login.
pub(crate) struct Autostart {
    /// The file that starts the program. On Windows, the registry key.
    pub file: PathBuf,
    /// The command that ends the automatic start, if deleting the file is not enough.
    pub disable_command: Option<String>,
}

/// Starts `command`, which is `djdns serve` with its arguments.
///
/// # Errors
/// If another command is set up to start in this way, or the program cannot be started.
pub(crate) fn enable(command: &[String]) -> io::Result<Autostart> {
    if command.iter().any(|word| word.contains(char::is_control)) {
        return Err(io::Error::other(
            "the path of djdns or of one of its files has a control character",
        ));
    }
    let directory =
        |name| std::env::var_os(name).map(PathBuf::from).filter(|dir| dir.is_absolute());
    let home = || directory("HOME").ok_or_else(|| io::Error::other("$HOME is not set"));
    match Platform::CURRENT {
        Platform::Linux => match directory("XDG_CONFIG_HOME") {
            Some(config_home) => linux::enable(&config_home, command),
            None => linux::enable(&home()?.join(".config"), command),
        },
        Platform::MacOs => launch_agent::enable(&home()?, command),
        Platform::Windows => run_key::enable(command),
    }
}

/// Starts a command that outlives this process and its terminal.
pub(crate) fn start_detached(command: &[String]) -> io::Result<()> {
    let (program, arguments) = command.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let mut daemon = super::process::without_terminal(program);
    daemon
        .args(arguments)
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let mut child = daemon.spawn()?;
    std::thread::spawn(move || child.wait());
    Ok(())
}

/// Writes a file, unless it exists with other contents: that may start another node.
fn write_new(file: &Path, text: &str) -> io::Result<()> {
    match fs::read_to_string(file) {
        Ok(present) if present == text => Ok(()),
        Ok(_) => Err(io::Error::other(format!(
            "the autostart file {} already exists with different contents",
            file.display()
        ))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            file.parent().map_or(Ok(()), fs::create_dir_all)?;
            fs::write(file, text)
        }
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_start_of_another_node_is_not_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("autostart/djdns.desktop");
        write_new(&file, "first").unwrap();
        write_new(&file, "first").unwrap();
        assert!(write_new(&file, "second").is_err());
        assert_eq!(fs::read_to_string(file).unwrap(), "first");
    }
}
