//! Processes on Unix.

use std::{ffi::OsStr, os::unix::process::CommandExt, process::Command};

/// Runs the program's main function with enough stack. The main thread has 8 MiB, also with musl.
pub fn with_main_stack<T>(main: impl Fn() -> T + Copy + Send) -> T {
    main()
}

/// A command whose process survives the end of this terminal, because it gets a process group of its own.
pub fn detached(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command.process_group(0);
    command
}

/// A command whose process leads a new session, and so has no controlling terminal (setsid(2)).
#[expect(unsafe_code, reason = "std's wrapper of setsid is not stable")]
pub(super) fn in_new_session(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    let leave = || rustix::process::setsid().map(drop).map_err(std::io::Error::from);
    // SAFETY: setsid is async-signal-safe, and the closure neither allocates nor locks.
    unsafe { command.pre_exec(leave) };
    command
}

/// The command in a variable such as `$PAGER`. If its program is missing, it exits with 127.
pub fn from_command_line(line: &str) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", &format!("exec {line}")]);
    command
}

/// Opens a web address in the user's browser. Returns false if there is none.
pub fn start_browser(address: &str) -> bool {
    let opener = if cfg!(target_os = "macos") { "/usr/bin/open" } else { "xdg-open" };
    // Without a browser, xdg-open writes a line for each program that it has tried.
    let status = Command::new(opener).arg(address).stderr(std::process::Stdio::null()).status();
    status.is_ok_and(|status| status.success())
}

/// The resident memory of this process, if known (proc_pid_statm(5)). POSIX reports only the peak.
#[cfg(not(target_os = "macos"))]
pub fn resident_bytes() -> Option<u64> {
    let text = std::fs::read_to_string("/proc/self/statm").ok()?;
    Some(text.split(' ').nth(1)?.parse::<u64>().ok()? * rustix::param::page_size() as u64)
}

/// The resident memory of this process, if known.
#[cfg(target_os = "macos")]
#[expect(unsafe_code, reason = "proc_pidinfo has no wrapper")]
pub fn resident_bytes() -> Option<u64> {
    let mut task = std::mem::MaybeUninit::<libc::proc_taskinfo>::zeroed();
    let pid = std::process::id().cast_signed();
    let size = size_of_val(&task) as libc::c_int;
    // SAFETY: the buffer has `size` bytes, and the structure has only integers, which are initialised.
    unsafe {
        let written =
            libc::proc_pidinfo(pid, libc::PROC_PIDTASKINFO, 0, task.as_mut_ptr().cast(), size);
        (written == size).then(|| task.assume_init().pti_resident_size)
    }
}
