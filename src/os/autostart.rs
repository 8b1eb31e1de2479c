//! Starts a program now and at each login: as a systemd user service, or else as an XDG autostart entry.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

const UNIT: &str = "djdns.service";
/// The daemon keeps running if the kernel kills a task of an agent. Older versions wrote the unit without this line.
const OOM_POLICY: &str = "OOMPolicy=continue\n";

/// A program that starts at each login.
pub(crate) struct Autostart {
    /// The file that starts the program.
    pub file: PathBuf,
    /// The command that ends the automatic start, if deleting the file is not enough.
    pub disable_command: Option<String>,
}

/// Starts `command`, a program with its arguments. `config_home` is the user's configuration directory.
///
/// # Errors
/// If the file exists with other contents, or the program cannot be started.
pub(crate) fn enable(config_home: &Path, command: &[String]) -> io::Result<Autostart> {
    let (program, arguments) = command.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    if command.iter().any(|word| word.contains(char::is_control)) {
        return Err(io::Error::other(
            "the path of djdns or of one of its files has a control character",
        ));
    }
    if systemctl(&["show-environment"]).is_ok() {
        let file = config_home.join("systemd/user").join(UNIT);
        write_new(&file, &unit(command))?;
        systemctl(&["daemon-reload"])?;
        systemctl(&["enable", "--now", UNIT])?;
        return Ok(Autostart {
            file,
            disable_command: Some("systemctl --user disable --now djdns".to_owned()),
        });
    }
    let file = config_home.join("autostart/djdns.desktop");
    write_new(&file, &desktop_entry(command))?;
    let mut daemon = super::process::detached(program);
    daemon
        .args(arguments)
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let mut child = daemon.spawn()?;
    std::thread::spawn(move || child.wait());
    Ok(Autostart { file, disable_command: None })
}

/// The command that restarts a process, if the process is the user service of [`enable`].
pub(crate) fn restart_command(process: u32) -> Option<&'static str> {
    let groups = fs::read_to_string(format!("/proc/{process}/cgroup")).ok()?;
    let is_unit = |line: &str| line.contains("/user@") && line.rsplit('/').next() == Some(UNIT);
    groups.lines().any(is_unit).then_some("systemctl --user restart djdns")
}

fn systemctl(arguments: &[&str]) -> io::Result<()> {
    let output =
        Command::new("systemctl").arg("--user").args(arguments).stdin(Stdio::null()).output()?;
    match output.status.success() {
        true => Ok(()),
        false => Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim().to_owned())),
    }
}

/// Writes a file, unless it exists with other contents: that may start another node.
fn write_new(file: &Path, text: &str) -> io::Result<()> {
    match fs::read_to_string(file) {
        Ok(present) if present == text => Ok(()),
        Ok(present) if present == text.replace(OOM_POLICY, "") => fs::write(file, text),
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

fn quoted(command: &[String], escape: impl Fn(char) -> String) -> String {
    let quote = |word: &String| format!("\"{}\"", word.chars().map(&escape).collect::<String>());
    command.iter().map(quote).collect::<Vec<_>>().join(" ")
}

/// A command as the value of `ExecStart=`.
pub(crate) fn unit_command(command: &[String]) -> String {
    quoted(command, |c| match c {
        '"' | '\\' => format!("\\{c}"),
        '%' | '$' => format!("{c}{c}"),
        _ => c.to_string(),
    })
}

fn unit(command: &[String]) -> String {
    let command = unit_command(command);
    format!(
        "[Unit]\nDescription=djdns\n\n[Service]\nType=notify\nExecStart={command}\nRestart=on-failure\nRestartSec=2s\n\
         {OOM_POLICY}TimeoutStartSec=300s\n\n[Install]\nWantedBy=default.target\n"
    )
}

/// The Desktop Entry Specification unescapes the value twice: as a string, and as a command line.
fn desktop_entry(command: &[String]) -> String {
    let command = quoted(command, |c| match c {
        '\\' => r"\\\\".to_owned(),
        '"' | '`' | '$' => format!(r"\\{c}"),
        '%' => "%%".to_owned(),
        _ => c.to_string(),
    });
    format!("[Desktop Entry]\nType=Application\nName=djdns\nExec={command}\nNoDisplay=true\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_stay_text_in_both_formats() {
        let command = ["/a b/djdns", r#"50% "$x" \"#].map(str::to_owned);
        assert!(unit(&command).contains(r#"ExecStart="/a b/djdns" "50%% \"$$x\" \\""#));
        assert!(desktop_entry(&command).contains(r#"Exec="/a b/djdns" "50%% \\"\\$x\\" \\\\""#));
    }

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
