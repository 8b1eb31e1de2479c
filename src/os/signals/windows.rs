//! The replacements of signals on Windows: named events, the events of a console, and the end of the user's session.
//!
//! A program that loads user32.dll, as djdns does, learns of a logoff or shutdown only through a window. So the daemon has a hidden
//! window. `taskkill` without `/F` closes that window, which stops the daemon too.

#![expect(unsafe_code, reason = "std has neither console events nor windows")]

use std::{io, os::windows::io::AsRawHandle, ptr, thread};

use tokio::sync::Notify;
use windows_sys::{
    Win32::{
        Foundation::{HWND, LPARAM, LRESULT, WAIT_OBJECT_0, WPARAM},
        System::{
            Console::{
                CTRL_BREAK_EVENT, CTRL_C_EVENT, CTRL_CLOSE_EVENT, CTRL_SHUTDOWN_EVENT,
                SetConsoleCtrlHandler,
            },
            Threading::{
                CreateEventW, EVENT_MODIFY_STATE, INFINITE, OpenEventW, SetEvent,
                WaitForSingleObject,
            },
        },
        UI::WindowsAndMessaging::{
            CreateWindowExW, DefWindowProcW, DispatchMessageW, GWLP_WNDPROC, GetMessageW, MSG,
            SetWindowLongPtrW, WM_CLOSE, WM_ENDSESSION,
        },
    },
    w,
};

use super::SignalRequest;
use crate::windows::{SecurityDescriptor, check, owned, wide};

static RELOAD: Notify = Notify::const_new();
static STOP: Notify = Notify::const_new();

/// Asks the daemon in this process to stop. The request stays pending until the daemon listens.
pub(crate) fn request_stop() {
    STOP.notify_one();
}

/// Asks the daemon in this process to reload its configuration. The request stays pending until the daemon listens.
pub(crate) fn request_reload() {
    RELOAD.notify_one();
}

/// Lets other processes [`send`] a request to this one, for as long as it runs. `daemon` is a name that they cannot guess.
pub(crate) fn accept(
    daemon: &str,
    request: SignalRequest,
    senders: &SecurityDescriptor,
) -> io::Result<()> {
    let name = event_name(daemon, request)?;
    let attributes = senders.attributes();
    // SAFETY: the name ends with a NUL, the descriptor outlives the call, and the result is null or a new handle.
    let event = unsafe { owned(CreateEventW(&attributes, 0, 0, name.as_ptr())) }?;
    let wait = move || {
        // SAFETY: the event is open.
        while unsafe { WaitForSingleObject(event.as_raw_handle(), INFINITE) } == WAIT_OBJECT_0 {
            match request {
                SignalRequest::Reload => request_reload(),
                SignalRequest::Stop => request_stop(),
            }
        }
    };
    thread::Builder::new().name("requests".to_owned()).spawn(wait).map(drop)
}

/// Sends a request to the process that has called [`accept`] with this name.
pub(crate) fn send(daemon: &str, request: SignalRequest) -> io::Result<()> {
    let name = event_name(daemon, request)?;
    // SAFETY: the name ends with a NUL, and the result is null or a new handle.
    unsafe {
        let event = owned(OpenEventW(EVENT_MODIFY_STATE, 0, name.as_ptr()))?;
        check(SetEvent(event.as_raw_handle()))
    }
}

/// The name is global, because a service runs in another session than its user.
fn event_name(daemon: &str, request: SignalRequest) -> io::Result<Vec<u16>> {
    let purpose = match request {
        SignalRequest::Reload => "reload",
        SignalRequest::Stop => "stop",
    };
    wide(format!(r"Global\{daemon}-{purpose}"))
}

/// The source of requests to reload. On Windows it needs no handler.
pub struct HangupHandler;

impl HangupHandler {
    pub fn listen() -> io::Result<HangupHandler> {
        Ok(HangupHandler)
    }
}

/// The handlers of the console's events and of the session's end.
pub struct SignalHandlers(());

impl SignalHandlers {
    /// Installs the handlers.
    ///
    /// # Errors
    /// If the system cannot register a handler or start a thread.
    pub fn listen(_: HangupHandler) -> io::Result<SignalHandlers> {
        // SAFETY: the handler is a function, so it lives as long as the process.
        check(unsafe { SetConsoleCtrlHandler(Some(on_console_event), 1) })?;
        thread::Builder::new().name("session".to_owned()).spawn(watch_session)?;
        Ok(SignalHandlers(()))
    }

    /// Waits for a request to stop. A request to reload stays pending.
    pub async fn stop(&mut self) {
        STOP.notified().await;
    }

    /// Waits for the next request.
    pub async fn next(&mut self) -> SignalRequest {
        tokio::select! {
            () = STOP.notified() => SignalRequest::Stop,
            () = RELOAD.notified() => SignalRequest::Reload,
        }
    }
}

/// Windows has no limit on the size of a process's files.
pub fn survive_file_size_limit() -> io::Result<()> {
    Ok(())
}

/// Windows calls this in a new thread.
extern "system" fn on_console_event(event: u32) -> i32 {
    match event {
        CTRL_C_EVENT | CTRL_BREAK_EVENT => {
            request_stop();
            1
        }
        CTRL_CLOSE_EVENT | CTRL_SHUTDOWN_EVENT => stop_and_wait(),
        // Only a service gets a logoff here, and it keeps running.
        _ => 0,
    }
}

/// Windows ends the process when the handler of such an event returns, or after about five seconds.
fn stop_and_wait() -> ! {
    request_stop();
    loop {
        thread::park();
    }
}

/// Creates the hidden window, and handles its messages until the process ends. A service may have no desktop for it.
fn watch_session() {
    let procedure: extern "system" fn(HWND, u32, WPARAM, LPARAM) -> LRESULT = on_window_message;
    let class = w!("STATIC");
    let title = w!("djdns");
    let none = ptr::null_mut();
    let mut message = MSG::default();
    // SAFETY: the strings are static, the handles may be null, and the procedure has the type that Windows calls.
    unsafe {
        let window = CreateWindowExW(0, class, title, 0, 0, 0, 0, 0, none, none, none, ptr::null());
        if window.is_null() {
            return;
        }
        SetWindowLongPtrW(window, GWLP_WNDPROC, (procedure as usize).cast_signed());
        while GetMessageW(&mut message, none, 0, 0) > 0 {
            DispatchMessageW(&message);
        }
    }
}

extern "system" fn on_window_message(
    window: HWND,
    message: u32,
    first: WPARAM,
    second: LPARAM,
) -> LRESULT {
    match message {
        // With 0, another program has cancelled the end of the session.
        WM_ENDSESSION if first != 0 => stop_and_wait(),
        WM_CLOSE => {
            request_stop();
            0
        }
        // SAFETY: these are the arguments that Windows has passed.
        _ => unsafe { DefWindowProcW(window, message, first, second) },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_named_event_becomes_a_request() {
        let name = format!("djdns-test-{}", std::process::id());
        assert!(send(&name, SignalRequest::Reload).is_err());
        let everyone = SecurityDescriptor::from_sddl("D:(A;;0x2;;;WD)").unwrap();
        accept(&name, SignalRequest::Reload, &everyone).unwrap();
        send(&name, SignalRequest::Reload).unwrap();
        assert_eq!(SignalHandlers(()).next().await, SignalRequest::Reload);
    }
}
