//! Starts processes, and measures their memory.

use std::{
    ffi::OsStr,
    io::{self, Read},
    process::{Command, Stdio},
    sync::mpsc,
    thread,
    time::Duration,
};

cfg_select! {
    unix => {
        mod unix;
        pub use unix::*;
    }
    windows => {
        mod windows;
        pub use windows::*;
    }
}

/// A command that runs this program again, on Linux even if an update has replaced its file. Ctrl-C does not reach its process.
pub fn command_for_this_program() -> Command {
    match cfg!(all(target_os = "linux", not(feature = "portable"))) {
        true => detached("/proc/self/exe"),
        // Without a path the command fails when it is started.
        false => detached(std::env::current_exe().unwrap_or_default()),
    }
}

/// A command whose process does not belong to this terminal.
///
/// A daemon that was started with a terminal takes the first SIGHUP after the terminal's end as a request to stop.
pub fn command_without_terminal(program: impl AsRef<OsStr>) -> Command {
    #[cfg(unix)]
    return in_new_session(program);
    #[cfg(windows)]
    detached(program)
}

/// Continues this process as another command. Returns only if that fails, as it always does on Windows.
pub fn replace_with(command: &mut Command) -> io::Error {
    #[cfg(unix)]
    return std::os::unix::process::CommandExt::exec(command);
    #[cfg(windows)]
    io::Error::other(format!("{} cannot replace this process", command.get_program().display()))
}

/// Ends another process.
pub fn terminate(process: u32) -> io::Result<()> {
    #[cfg(unix)]
    {
        use rustix::process::{Pid, Signal, kill_process};

        let process = i32::try_from(process).ok().and_then(Pid::from_raw);
        Ok(kill_process(process.ok_or(io::ErrorKind::InvalidInput)?, Signal::TERM)?)
    }
    #[cfg(windows)]
    {
        let program = super::windows_services::system_program("taskkill");
        let mut taskkill = Command::new(program.unwrap_or_else(|_| "taskkill.exe".to_owned()));
        taskkill.args(["/F", "/PID", &process.to_string()]);
        output_within(&mut taskkill, Duration::from_secs(10)).map(drop)
    }
}

/// Whether a shell on Unix finds a program by this name.
pub fn is_in_path(name: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|dir| dir.join(name).is_file())
}

/// Runs a command without input, and returns its output.
///
/// # Errors
/// Its error output, if it fails. If its output has not ended after `timeout`, it is killed.
pub fn output_within(command: &mut Command, timeout: Duration) -> io::Result<String> {
    fn read(pipe: Option<impl Read + Send + 'static>) -> mpsc::Receiver<String> {
        let (sender, receiver) = mpsc::channel();
        thread::spawn(move || {
            let mut bytes = Vec::new();
            let _ = pipe.map(|mut pipe| pipe.read_to_end(&mut bytes));
            sender.send(String::from_utf8_lossy_owned(bytes))
        });
        receiver
    }
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn()?;
    let output = read(child.stdout.take());
    let errors = read(child.stderr.take());
    let Ok(output) = output.recv_timeout(timeout) else {
        child.kill()?;
        child.wait()?;
        let message = format!("it did not end within {} s", timeout.as_secs());
        return Err(io::Error::new(io::ErrorKind::TimedOut, message));
    };
    let status = child.wait()?;
    if status.success() {
        return Ok(output);
    }
    let errors = errors.recv_timeout(timeout).ok().filter(|text| !text.trim().is_empty());
    Err(io::Error::other(errors.map_or(status.to_string(), |text| text.trim().to_owned())))
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use rustix::process::{Pid, getsid};

    use super::*;

    #[test]
    fn a_command_gives_output_errors_or_a_timeout() {
        let run = |script, timeout| output_within(Command::new("sh").args(["-c", script]), timeout);
        let long = Duration::from_secs(60);
        assert_eq!(run("echo out; echo noise >&2", long).unwrap(), "out\n");
        assert_eq!(run("echo why >&2; exit 1", long).unwrap_err().to_string(), "why");
        let late = run("exec sleep 60", Duration::from_millis(10)).unwrap_err();
        assert_eq!(late.kind(), io::ErrorKind::TimedOut);
    }

    #[test]
    fn a_daemon_leads_its_own_session() {
        let mut child = command_without_terminal("cat").stdin(Stdio::piped()).spawn().unwrap();
        let pid = Pid::from_child(&child);
        let session = getsid(Some(pid));
        // This closes the input.
        child.wait().unwrap();
        assert_eq!(session, Ok(pid));
    }
}
