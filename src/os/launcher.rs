//! Finds out how a running process was started, so that it can be started again. Only Linux reports that.

use std::{
    ffi::OsString,
    fs, io,
    path::PathBuf,
    process::{Command, Stdio},
};

use super::{platform::Platform, privileges, users};
use std::env;

/// What has started a process.
#[derive(Debug, PartialEq, Eq)]
pub enum ProcessLauncher {
    /// It is the main process of a systemd unit.
    Unit(SystemdUnit),
    /// It is the first process of a container.
    Container,
    /// A command of this user.
    Command(Invocation),
    /// The process belongs to another user, has privileges or namespaces of its own, or runs on another system.
    Unknown,
}

#[derive(Debug, PartialEq, Eq)]
pub struct SystemdUnit {
    pub name: String,
    /// Whether this user's own manager runs the unit, and not the system's manager.
    pub is_of_user: bool,
}

/// The arguments, directory and environment with which a process was started.
#[derive(Debug, PartialEq, Eq)]
pub struct Invocation {
    /// Without the program's name.
    pub arguments: Vec<String>,
    pub directory: PathBuf,
    pub environment: Vec<(OsString, OsString)>,
}

pub fn find(process: u32) -> ProcessLauncher {
    if Platform::CURRENT != Platform::Linux {
        return ProcessLauncher::Unknown;
    }
    if process == 1 {
        return ProcessLauncher::Container;
    }

    let groups = fs::read_to_string(format!("/proc/{process}/cgroup")).unwrap_or_default();
    match enclosing_unit(&groups) {
        Some((_, Some(user))) if user != users::real_id().to_string() => {
            return ProcessLauncher::Unknown;
        }
        Some((name, user)) => {
            // A terminal or an SSH server is a unit too, but has another main process.
            let unit = SystemdUnit { name: name.to_owned(), is_of_user: user.is_some() };
            if unit.main_process() == Some(process) {
                return ProcessLauncher::Unit(unit);
            }
        }
        None => {}
    }

    // Root can read every process, but must not run another user's command line.
    let invocation = invocation(process, &users::effective_id().to_string());
    invocation.map_or(ProcessLauncher::Unknown, ProcessLauncher::Command)
}

/// How a process of this user was started, in whichever way.
pub fn invocation_of(process: u32, user: u32) -> Option<Invocation> {
    read_invocation(process, &user.to_string()).ok()
}

/// Whether a process has this argument. Only Linux can tell.
pub fn has_argument(process: u32, argument: &str) -> bool {
    read_words(process, "cmdline").is_ok_and(|words| words.iter().any(|word| word == argument))
}

/// The path by which a process was started.
pub fn program(process: u32) -> Option<String> {
    let words = read_words(process, "cmdline").ok()?;
    words.into_iter().next()
}

/// The service in the contents of `/proc/PID/cgroup`, and the id of the user whose manager runs it.
fn enclosing_unit(groups: &str) -> Option<(&str, Option<&str>)> {
    let path = groups.lines().find(|line| line.ends_with(".service"))?;
    let name = path.rsplit('/').next()?;

    let user =
        path.split('/').find_map(|part| part.strip_prefix("user@")?.strip_suffix(".service"));
    Some((name, user))
}

fn invocation(process: u32, user: &str) -> io::Result<Invocation> {
    // In this process's namespaces, the same options would mean other files and networks.
    for kind in ["mnt", "net", "pid"] {
        let namespace = fs::read_link(format!("/proc/{process}/ns/{kind}"))?;
        if namespace != fs::read_link(format!("/proc/self/ns/{kind}"))? {
            return Err(io::ErrorKind::Unsupported.into());
        }
    }
    read_invocation(process, user)
}

fn read_invocation(process: u32, user: &str) -> io::Result<Invocation> {
    let arguments = read_words(process, "cmdline")?.into_iter().skip(1).collect();
    let directory = fs::read_link(format!("/proc/{process}/cwd"))?;

    let mut environment = Vec::new();
    for variable in read_words(process, "environ")? {
        environment
            .extend(variable.split_once('=').map(|(name, value)| (name.into(), value.into())));
    }

    let owner = super::permissions::owner(&fs::metadata(format!("/proc/{process}"))?).0;
    if owner.to_string() != user {
        return Err(io::ErrorKind::PermissionDenied.into());
    }
    Ok(Invocation { arguments, directory, environment })
}

/// The words of a file in which each word ends with a zero byte.
fn read_words(process: u32, file: &str) -> io::Result<Vec<String>> {
    let text = fs::read_to_string(format!("/proc/{process}/{file}"))?;
    Ok(text.split_terminator('\0').map(str::to_owned).collect())
}

impl Invocation {
    /// The value of an option that is given as `NAME VALUE` or `NAME=VALUE`.
    pub fn option(&self, name: &str) -> Option<&str> {
        let mut words = self.arguments.iter();
        while let Some(word) = words.next() {
            if word == name {
                return words.next().map(String::as_str);
            }
            if let Some(value) = word.strip_prefix(name).and_then(|rest| rest.strip_prefix('=')) {
                return Some(value);
            }
        }
        None
    }

    pub fn env_variable(&self, name: &str) -> Option<OsString> {
        let (_, value) = self.environment.iter().find(|(known, _)| known == name)?;
        Some(value.clone())
    }
}

impl SystemdUnit {
    fn systemctl_command(&self) -> Vec<String> {
        let mut words = Vec::new();
        // `su`, `sudo -u` and cron do not set the variable that leads to the user's manager.
        if self.is_of_user && env::var_os("XDG_RUNTIME_DIR").is_none() {
            words.push("env".to_owned());
            words.push(format!("XDG_RUNTIME_DIR=/run/user/{}", users::real_id()));
        }

        words.push("systemctl".to_owned());
        words.extend(self.is_of_user.then(|| "--user".to_owned()));
        words
    }

    fn main_process(&self) -> Option<u32> {
        let words = self.systemctl_command();
        let mut command = Command::new(&words[0]);
        command.args(&words[1..]).args(["show", "--property=MainPID", "--value", "--", &self.name]);

        let output = command.stdin(Stdio::null()).output().ok()?;
        String::from_utf8_lossy(&output.stdout).trim().parse().ok()
    }

    /// Whether this user needs the rights of root to restart the unit.
    pub fn needs_root(&self) -> bool {
        !self.is_of_user && !privileges::is_root()
    }

    /// The command that restarts the unit.
    pub fn restart_command(&self) -> Vec<String> {
        let mut words = self.systemctl_command();
        words.extend(["restart", self.name.trim_end_matches(".service")].map(str::to_owned));
        words
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_is_found_with_its_manager() {
        let of_user = "0::/user.slice/user-1000.slice/user@1000.service/app.slice/djdns.service\n";
        assert_eq!(enclosing_unit(of_user), Some(("djdns.service", Some("1000"))));
        assert_eq!(enclosing_unit("0::/system.slice/dns.service\n"), Some(("dns.service", None)));
        assert_eq!(enclosing_unit("0::/user.slice/user-1000.slice/session-3.scope\n"), None);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_command_is_found_with_its_arguments() {
        use std::io::Read;

        let mut command = Command::new("sh");
        command.args(["-c", "echo; read line", "a b", ""]).current_dir("/").env("MARK", "x=y");
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        child.stdout.take().unwrap().read_exact(&mut [0]).unwrap();

        let found = invocation(child.id(), &users::effective_id().to_string()).unwrap();
        child.wait().unwrap();
        assert_eq!(found.arguments, ["-c", "echo; read line", "a b", ""]);
        assert_eq!(found.directory, PathBuf::from("/"));
        assert_eq!(found.option("-c"), Some("echo; read line"));
        assert_eq!(found.env_variable("MARK"), Some("x=y".into()));
    }
}
