//! Starts processes, and measures their memory.

use std::{ffi::OsStr, process::Command};

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub(crate) use unix::*;
#[cfg(windows)]
pub(crate) use windows::*;

/// A command that runs this program again, on Linux even if an update has replaced its file. Ctrl-C does not reach its process.
pub(crate) fn this_program() -> Command {
    match cfg!(all(target_os = "linux", not(feature = "portable"))) {
        true => detached("/proc/self/exe"),
        // Without a path the command fails when it is started.
        false => detached(std::env::current_exe().unwrap_or_default()),
    }
}

/// A command whose process does not belong to this terminal.
///
/// A daemon that was started with a terminal takes the first SIGHUP after the terminal's end as a request to stop.
pub(crate) fn without_terminal(program: impl AsRef<OsStr>) -> Command {
    #[cfg(unix)]
    return in_new_session(program);
    #[cfg(windows)]
    detached(program)
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::process::Stdio;

    use rustix::process::{Pid, getsid};

    use super::*;

    #[test]
    fn a_daemon_leads_its_own_session() {
        let mut child = without_terminal("cat").stdin(Stdio::piped()).spawn().unwrap();
        let pid = Pid::from_child(&child);
        let session = getsid(Some(pid));
        // This closes the input.
        child.wait().unwrap();
        assert_eq!(session, Ok(pid));
    }
}
