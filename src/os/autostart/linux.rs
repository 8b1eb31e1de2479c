//! The start at login on Linux: a systemd user service, or else an XDG autostart entry.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use super::{Autostart, Program, file_contains, start_detached, write_new};

const UNIT: &str = "djdns.service";
/// The daemon keeps running if the kernel kills a task of an agent. Older versions wrote the unit without this line.
const OOM_POLICY: &str = "OOMPolicy=continue\n";

fn unit_file(config_home: &Path, program: Program) -> PathBuf {
    config_home.join(format!("systemd/user/{}.service", program.name()))
}

fn desktop_file(config_home: &Path, program: Program) -> PathBuf {
    config_home.join(format!("autostart/{}.desktop", program.name()))
}

/// `config_home` is the user's configuration directory.
pub(super) fn enable(
    config_home: &Path,
    program: Program,
    command: &[String],
    now: bool,
) -> io::Result<Autostart> {
    if systemctl(&["show-environment"]).is_ok() {
        let (file, name) = (unit_file(config_home, program), program.name());
        let unit = unit(program, command);
        match fs::read_to_string(&file) {
            Ok(present) if present == unit.replace(OOM_POLICY, "") => fs::write(&file, unit)?,
            _ => write_new(&file, &unit)?,
        }
        systemctl(&["daemon-reload"])?;
        let service = format!("{name}.service");
        if now {
            systemctl(&["enable", "--now", &service])?;
        } else {
            systemctl(&["enable", &service])?;
        }
        let disable = format!("systemctl --user disable --now {name}");
        return Ok(Autostart { file, disable_command: Some(disable) });
    }
    let file = desktop_file(config_home, program);
    write_new(&file, &desktop_entry(program, command))?;
    if now {
        start_detached(command)?;
    }
    Ok(Autostart { file, disable_command: None })
}

pub(super) fn entries(config_home: &Path, program: Program, argument: &str) -> Vec<PathBuf> {
    let argument = [argument.to_owned()];
    let candidates = [
        (unit_file(config_home, program), unit_command(&argument)),
        (desktop_file(config_home, program), desktop_command(&argument)),
    ];
    let found = candidates.into_iter().filter(|(file, word)| file_contains(file, word));
    found.map(|(file, _)| file).collect()
}

/// Makes one of the [`entries`] start another copy of the program, with the same arguments.
pub(super) fn replace_program(file: &Path, old: &str, new: &str) -> io::Result<()> {
    let is_unit = file.extension().is_some_and(|extension| extension == "service");
    let quote = if is_unit { unit_command } else { desktop_command };
    let old = format!("={} ", quote(&[old.to_owned()]));
    let new = format!("={} ", quote(&[new.to_owned()]));

    fs::write(file, fs::read_to_string(file)?.replacen(&old, &new, 1))?;
    if is_unit {
        systemctl(&["daemon-reload"])?;
    }
    Ok(())
}

/// Removes one of the [`entries`].
pub(super) fn remove(file: &Path) -> io::Result<()> {
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    if !name.ends_with(".service") {
        return fs::remove_file(file);
    }
    // Outside a session systemd cannot be reached. It then ignores its link to the missing file.
    let _ = systemctl(&["disable", &name]);
    fs::remove_file(file)?;
    let _ = systemctl(&["daemon-reload"]);
    Ok(())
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

fn unit(program: Program, command: &[String]) -> String {
    let (name, command) = (program.name(), unit_command(command));
    let kind = if program == Program::Daemon { "notify" } else { "simple" };
    format!(
        "[Unit]\nDescription={name}\n\n[Service]\nType={kind}\nExecStart={command}\nRestart=on-failure\nRestartSec=2s\n\
         {OOM_POLICY}TimeoutStartSec=300s\n\n[Install]\nWantedBy=default.target\n"
    )
}

/// The Desktop Entry Specification unescapes the value twice: as a string, and as a command line.
pub(in crate::os) fn desktop_command(command: &[String]) -> String {
    quoted(command, |c| match c {
        '\\' => r"\\\\".to_owned(),
        '"' | '`' | '$' => format!(r"\\{c}"),
        '%' => "%%".to_owned(),
        _ => c.to_string(),
    })
}

fn desktop_entry(program: Program, command: &[String]) -> String {
    let (name, command) = (program.name(), desktop_command(command));
    format!("[Desktop Entry]\nType=Application\nName={name}\nExec={command}\nNoDisplay=true\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_stay_text_in_both_formats() {
        let command = ["/a b/djdns", r#"50% "$x" \"#].map(str::to_owned);
        let daemon = Program::Daemon;
        assert!(unit(daemon, &command).contains(r#"ExecStart="/a b/djdns" "50%% \"$$x\" \\""#));
        let entry = desktop_entry(daemon, &command);
        assert!(entry.contains(r#"Exec="/a b/djdns" "50%% \\"\\$x\\" \\\\""#));
    }
}
