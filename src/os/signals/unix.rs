//! Unix signals.
//!
//! SIGHUP also arrives when the terminal closes. The daemon then stops, unless nohup(1) started it.

use std::{ffi::c_int, io};

use rustix::process::{self, Pid};
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::SignalRequest;
use crate::terminal;

/// The handler of SIGHUP. It is installed early, so that the signal never kills the process, and
/// read later.
pub struct HangupHandler {
    signal: Signal,
    /// Whether the process was started in a terminal, and ends with it.
    ends_with_terminal: bool,
}

impl HangupHandler {
    /// Installs the handler. Must be called within a runtime.
    ///
    /// # Errors
    /// If the system cannot register a signal handler.
    pub fn listen() -> io::Result<HangupHandler> {
        // This must be read before the handler is installed.
        let ends_with_terminal = terminal::is_attached() && !ignores_hangup();
        Ok(HangupHandler { signal: signal(SignalKind::hangup())?, ends_with_terminal })
    }
}

/// The handlers of SIGTERM, SIGINT and SIGHUP.
pub struct SignalHandlers {
    hangup: HangupHandler,
    terminate: Signal,
    interrupt: Signal,
}

impl SignalHandlers {
    /// Installs the remaining handlers. Must be called within a runtime.
    ///
    /// # Errors
    /// If the system cannot register a signal handler.
    pub fn listen(hangup: HangupHandler) -> io::Result<SignalHandlers> {
        let terminate = signal(SignalKind::terminate())?;
        let interrupt = signal(SignalKind::interrupt())?;
        Ok(SignalHandlers { hangup, terminate, interrupt })
    }

    /// Waits for a request to stop. A request to reload stays pending.
    pub async fn stop(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }

    /// Waits for the next request.
    pub async fn next(&mut self) -> SignalRequest {
        tokio::select! {
            biased;
            _ = self.terminate.recv() => SignalRequest::Stop,
            _ = self.interrupt.recv() => SignalRequest::Stop,
            _ = self.hangup.signal.recv() => {
                let has_lost_terminal = self.hangup.ends_with_terminal && !terminal::is_attached();
                if has_lost_terminal { SignalRequest::Stop } else { SignalRequest::Reload }
            }
        }
    }
}

/// Sends a request to another process. Only its user and root may do that.
pub(crate) fn send(daemon: Pid, request: SignalRequest) -> io::Result<()> {
    let signal = match request {
        SignalRequest::Reload => process::Signal::HUP,
        SignalRequest::Stop => process::Signal::TERM,
    };
    Ok(process::kill_process(daemon, signal)?)
}

/// Turns a write beyond the file size limit (RLIMIT_FSIZE) into an error. By default SIGXFSZ ends the process.
///
/// The signal is caught, not ignored, because child processes would inherit an ignored signal. tokio's handler would need a
/// runtime, which most commands do not have.
#[expect(unsafe_code, reason = "signal has no safe wrapper")]
pub fn survive_file_size_limit() -> io::Result<()> {
    extern "C" fn do_nothing(_: c_int) {}

    let handler: extern "C" fn(c_int) = do_nothing;
    // SAFETY: the handler is async-signal-safe.
    match unsafe { libc::signal(libc::SIGXFSZ, handler as libc::sighandler_t) } {
        libc::SIG_ERR => Err(io::Error::last_os_error()),
        _ => Ok(()),
    }
}

/// Whether SIGHUP is ignored, as under nohup(1). It is the first bit of the mask in
/// proc_pid_status(5).
#[cfg(all(target_os = "linux", not(feature = "portable")))]
fn ignores_hangup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    mask.is_some_and(|mask| mask & 1 != 0)
}

/// Whether SIGHUP is ignored, as under nohup(1).
#[cfg(any(not(target_os = "linux"), feature = "portable"))]
#[expect(unsafe_code, reason = "sigaction has no safe wrapper")]
fn ignores_hangup() -> bool {
    let mut action = std::mem::MaybeUninit::<libc::sigaction>::zeroed();
    // SAFETY: without a new action the call only fills the buffer, for which zeroes are valid.
    unsafe {
        libc::sigaction(libc::SIGHUP, std::ptr::null(), action.as_mut_ptr()) == 0
            && action.assume_init().sa_sigaction == libc::SIG_IGN
    }
}
