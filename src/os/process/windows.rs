//! Processes on Windows.

#![expect(unsafe_code, reason = "std has no access to jobs, the shell and memory counters")]

use std::{
    ffi::OsStr, os::windows::process::CommandExt, panic, path::Path, process::Command, ptr, thread,
};

use windows_sys::{
    Win32::{
        System::{
            Com::{COINIT_APARTMENTTHREADED, COINIT_DISABLE_OLE1DDE, CoInitializeEx},
            JobObjects::{
                JOB_OBJECT_LIMIT_BREAKAWAY_OK, JOBOBJECT_BASIC_LIMIT_INFORMATION,
                JobObjectBasicLimitInformation, QueryInformationJobObject,
            },
            ProcessStatus::{K32GetProcessMemoryInfo, PROCESS_MEMORY_COUNTERS},
            Threading::{
                CREATE_BREAKAWAY_FROM_JOB, CREATE_NEW_PROCESS_GROUP, CREATE_NO_WINDOW,
                GetCurrentProcess,
            },
        },
        UI::{Shell::ShellExecuteW, WindowsAndMessaging::SW_SHOWNORMAL},
    },
    w,
};

use crate::windows::{check, wide};

/// As on Linux and macOS. Only the pages in use take memory.
const MAIN_STACK_BYTES: usize = 8 << 20;

/// Runs the program's main function with enough stack. The main thread may have only 1 MiB.
pub fn with_main_stack<T: Send + 'static>(main: impl Fn() -> T + Copy + Send + 'static) -> T {
    match thread::Builder::new().name("main".to_owned()).stack_size(MAIN_STACK_BYTES).spawn(main) {
        Ok(thread) => thread.join().unwrap_or_else(|panic| panic::resume_unwind(panic)),
        Err(_) => main(),
    }
}

/// A command whose process survives the end of this terminal. It has a console of its own, without a window.
pub fn detached(program: impl AsRef<OsStr>) -> Command {
    // An SSH server ends all processes in the job of a session.
    let leave_job = if may_leave_job() { CREATE_BREAKAWAY_FROM_JOB } else { 0 };
    let mut command = Command::new(program);
    command.creation_flags(CREATE_NO_WINDOW | CREATE_NEW_PROCESS_GROUP | leave_job);
    command
}

/// Whether this process is in a job object that lets children leave. Otherwise the request to leave fails.
fn may_leave_job() -> bool {
    let mut limits = JOBOBJECT_BASIC_LIMIT_INFORMATION::default();
    let class = JobObjectBasicLimitInformation;
    let size = size_of_val(&limits) as u32;
    let own_job = ptr::null_mut();
    let out = (&raw mut limits).cast();
    // SAFETY: the buffer has `size` bytes, and the last argument may be null.
    let is_known = unsafe { QueryInformationJobObject(own_job, class, out, size, ptr::null_mut()) };
    is_known != 0 && limits.LimitFlags & JOB_OBJECT_LIMIT_BREAKAWAY_OK != 0
}

/// The command in a variable such as `%PAGER%`: the path of a program, or a program with arguments.
///
/// cmd.exe is not used, because its exit code does not show that the program is missing.
pub fn from_command_line(line: &str) -> Command {
    let line = line.trim();
    let (program, arguments) = match line.strip_prefix('"') {
        Some(quoted) => quoted.split_once('"').unwrap_or((quoted, "")),
        None if Path::new(line).is_file() => (line, ""),
        None => line.split_once(' ').unwrap_or((line, "")),
    };
    let mut command = Command::new(program);
    command.raw_arg(arguments);
    command
}

/// Opens a web address in the user's browser. Returns false if there is none.
pub fn start_browser(address: &str) -> bool {
    /// ShellExecuteW returns a larger number if it succeeds.
    const LAST_ERROR_CODE: usize = 32;
    let Ok(address) = wide(address) else { return false };
    let apartment = (COINIT_APARTMENTTHREADED | COINIT_DISABLE_OLE1DDE).cast_unsigned();
    let window = ptr::null_mut();
    let none = ptr::null();
    // SAFETY: both strings end with a NUL, and the other pointers may be null. Extensions of the shell need COM.
    let result = unsafe {
        CoInitializeEx(ptr::null(), apartment);
        ShellExecuteW(window, w!("open"), address.as_ptr(), none, none, SW_SHOWNORMAL)
    };
    result.addr() > LAST_ERROR_CODE
}

/// The working set of this process, if known.
pub fn resident_bytes() -> Option<u64> {
    let size = size_of::<PROCESS_MEMORY_COUNTERS>() as u32;
    let mut counters = PROCESS_MEMORY_COUNTERS { cb: size, ..Default::default() };
    // SAFETY: the pseudo handle is always valid, and the buffer has `size` bytes.
    check(unsafe { K32GetProcessMemoryInfo(GetCurrentProcess(), &mut counters, size) }).ok()?;
    Some(counters.WorkingSetSize as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_line_is_split_after_its_program() {
        let check = |line: &str, program: &str, arguments: &str| {
            let command = from_command_line(line);
            assert_eq!(command.get_program(), program);
            assert_eq!(command.get_args().collect::<Vec<_>>(), [arguments]);
        };
        check("more.com", "more.com", "");
        check("less -R -S", "less", "-R -S");
        check(r#""C:\Program Files\less.exe" -R"#, r"C:\Program Files\less.exe", " -R");
    }
}
