//! Unix signals.
//!
//! SIGHUP also arrives when the terminal closes. The daemon then stops, unless nohup(1) started it.

use std::{
    ffi::c_int,
    io,
    os::fd::{AsFd, BorrowedFd},
    sync::{
        OnceLock,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
};

use rustix::process::{self, Pid};
use tokio::io::{Interest, unix::AsyncFd};

use super::SignalRequest;
use crate::os::{event::PollableEvent, terminal};

/// Whether SIGHUP is pending.
static HANGUP: AtomicBool = AtomicBool::new(false);
/// Whether SIGTERM or SIGINT is pending.
static STOP: AtomicBool = AtomicBool::new(false);
/// Set when a signal becomes pending.
static ARRIVED: OnceLock<PollableEvent> = OnceLock::new();

/// The handler of SIGHUP. It is installed early, so that the signal never kills the process, and
/// read later.
pub(crate) struct HangupHandler {
    arrived: &'static PollableEvent,
    /// Whether the process was started in a terminal, and ends with it.
    ends_with_terminal: bool,
}

impl HangupHandler {
    /// Installs the handler.
    ///
    /// # Errors
    /// If the system cannot register a signal handler.
    pub(crate) fn listen() -> io::Result<HangupHandler> {
        // This must be read before the handler is installed.
        let ends_with_terminal = terminal::is_attached() && !ignores_hangup();
        let event = PollableEvent::new()?;
        let arrived = ARRIVED.get_or_init(|| event);
        install_handler(libc::SIGHUP)?;
        Ok(HangupHandler { arrived, ends_with_terminal })
    }
}

/// The handlers of SIGTERM, SIGINT and SIGHUP.
pub(crate) struct SignalHandlers {
    hangup: HangupHandler,
    arrived: AsyncFd<BorrowedFd<'static>>,
}

impl SignalHandlers {
    /// Installs the remaining handlers. Must be called within a runtime.
    ///
    /// # Errors
    /// If the system cannot register a signal handler.
    #[expect(unsafe_code, reason = "tokio has no safe way to register a descriptor")]
    pub(crate) fn listen(hangup: HangupHandler) -> io::Result<SignalHandlers> {
        let event: &'static PollableEvent = hangup.arrived;
        // SAFETY: the descriptor is in a static, so it stays open and the same.
        let arrived =
            unsafe { AsyncFd::register_with_interest(event.as_fd(), Interest::READABLE) }?;
        install_handler(libc::SIGTERM)?;
        install_handler(libc::SIGINT)?;
        Ok(SignalHandlers { hangup, arrived })
    }

    /// Waits for a request to stop. A request to reload stays pending.
    pub(crate) async fn stop(&mut self) {
        while !STOP.swap(false, SeqCst) {
            self.wait().await;
        }
    }

    /// Waits for the next request.
    pub(crate) async fn next(&mut self) -> SignalRequest {
        while !STOP.swap(false, SeqCst) {
            if HANGUP.swap(false, SeqCst) {
                let has_lost_terminal = self.hangup.ends_with_terminal && !terminal::is_attached();
                return if has_lost_terminal { SignalRequest::Stop } else { SignalRequest::Reload };
            }
            self.wait().await;
        }
        SignalRequest::Stop
    }

    /// Waits until a signal may be pending.
    async fn wait(&self) {
        // It fails only when the runtime shuts down.
        let Ok(mut ready) = self.arrived.readable().await else {
            return std::future::pending().await;
        };
        ready.clear_ready();
        self.hangup.arrived.clear();
    }
}

/// Makes [`on_signal`] the handler of a signal, until the process ends.
#[expect(unsafe_code, reason = "sigaction has no safe wrapper")]
fn install_handler(signal: c_int) -> io::Result<()> {
    let handler: extern "C" fn(c_int) = on_signal;
    // SAFETY: zeroes are a valid action with an empty mask, and the handler is async-signal-safe.
    let result = unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        action.sa_sigaction = handler as libc::sighandler_t;
        action.sa_flags = libc::SA_RESTART;
        libc::sigaction(signal, &action, std::ptr::null_mut())
    };
    if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Uses only atomics and write(2). It writes once for each pending signal, so the write cannot fail and change `errno`.
extern "C" fn on_signal(signal: c_int) {
    let pending = match signal {
        libc::SIGHUP => &HANGUP,
        libc::SIGTERM | libc::SIGINT => &STOP,
        _ => return,
    };
    if !pending.swap(true, SeqCst)
        && let Some(arrived) = ARRIVED.get()
    {
        arrived.set();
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
/// The signal is caught, not ignored, because child processes would inherit an ignored signal.
pub(crate) fn survive_file_size_limit() -> io::Result<()> {
    install_handler(libc::SIGXFSZ)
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
