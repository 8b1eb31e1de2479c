//! One end of a named pipe, with the timeouts and the shutdown of a socket.
//!
//! All I/O is overlapped. Otherwise it could not be interrupted, and a waiting read would block writes to the same pipe.

#![expect(unsafe_code, reason = "std has no overlapped I/O")]

use std::{
    io,
    os::windows::io::{AsHandle, AsRawHandle, BorrowedHandle, OwnedHandle},
    ptr,
    sync::{
        PoisonError, RwLock,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use windows_sys::Win32::{
    Foundation::{
        ERROR_BROKEN_PIPE, ERROR_IO_PENDING, ERROR_NO_DATA, ERROR_OPERATION_ABORTED,
        ERROR_PIPE_CONNECTED, ERROR_PIPE_NOT_CONNECTED, HANDLE, WAIT_OBJECT_0, WAIT_TIMEOUT,
    },
    Storage::FileSystem::{ReadFile, WriteFile},
    System::{
        IO::{CancelIoEx, GetOverlappedResult, OVERLAPPED},
        Pipes::ConnectNamedPipe,
        Threading::{CreateEventW, INFINITE, SetEvent, WaitForMultipleObjects},
    },
};

use crate::windows::{check, owned};

/// The buffer of each direction, and the most bytes of one read or write (choice: a timeout then measures silence).
pub(super) const BUFFER_BYTES: u32 = 64 << 10;

/// Whether an error has this code of Windows.
pub(super) fn has_code(error: &io::Error, code: u32) -> bool {
    error.raw_os_error() == Some(code.cast_signed())
}

/// A timeout as Windows takes it. Neither 0 nor `INFINITE` is an ordinary timeout.
pub(super) fn milliseconds(timeout: Duration) -> u32 {
    u32::try_from(timeout.as_millis()).unwrap_or(INFINITE).clamp(1, INFINITE - 1)
}

pub(super) struct Pipe {
    /// `None` after [`Pipe::close`]. Operations hold the read lock.
    handle: RwLock<Option<OwnedHandle>>,
    /// An event that ends all operations.
    closing: OwnedHandle,
    timeout_milliseconds: AtomicU32,
}

impl Pipe {
    /// Takes a handle that was opened with `FILE_FLAG_OVERLAPPED`.
    pub(crate) fn new(handle: OwnedHandle) -> io::Result<Pipe> {
        let handle = RwLock::new(Some(handle));
        let closing = new_event()?;
        Ok(Pipe { handle, closing, timeout_milliseconds: AtomicU32::new(INFINITE) })
    }

    pub(crate) fn set_timeout(&self, timeout: Option<Duration>) {
        self.timeout_milliseconds.store(timeout.map_or(INFINITE, milliseconds), Ordering::Relaxed);
    }

    /// Interrupts all operations, and closes the handle. The other end can still read what was written.
    pub(crate) fn close(&self) {
        // SAFETY: the event is open.
        unsafe { SetEvent(self.closing.as_raw_handle()) };
        *self.handle.write().unwrap_or_else(PoisonError::into_inner) = None;
    }

    /// Calls `action` with the handle, which stays open meanwhile.
    pub(crate) fn with_handle<T>(
        &self,
        action: impl FnOnce(BorrowedHandle<'_>) -> io::Result<T>,
    ) -> io::Result<T> {
        let handle = self.handle.read().unwrap_or_else(PoisonError::into_inner);
        action(handle.as_ref().ok_or(io::ErrorKind::BrokenPipe)?.as_handle())
    }

    /// Waits until a client has opened this instance. The client may have closed it again.
    pub(crate) fn wait_for_client(&self) -> io::Result<()> {
        // SAFETY: `run` keeps both arguments valid until the operation has ended.
        match self.run(|pipe, state| unsafe { ConnectNamedPipe(pipe, state) }) {
            Err(error) if has_code(&error, ERROR_PIPE_CONNECTED) => Ok(()),
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
            result => result.map(drop),
        }
    }

    /// Returns 0 once either end is closed.
    pub(crate) fn read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        let to = buffer.as_mut_ptr();
        let size = limited(buffer);
        // SAFETY: the buffer has `size` bytes, and `run` returns only after the operation has ended.
        match self.run(|pipe, state| unsafe { ReadFile(pipe, to, size, ptr::null_mut(), state) }) {
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(0),
            result => result,
        }
    }

    pub(crate) fn write(&self, bytes: &[u8]) -> io::Result<usize> {
        // The other end would take an empty write for the end of the data.
        if bytes.is_empty() {
            return Ok(0);
        }
        let from = bytes.as_ptr();
        let size = limited(bytes);
        // SAFETY: the buffer has `size` bytes, and `run` returns only after the operation has ended.
        self.run(|pipe, state| unsafe { WriteFile(pipe, from, size, ptr::null_mut(), state) })
    }

    /// Starts an operation, and waits until it has ended or was cancelled. Returns the number of transferred bytes.
    fn run(&self, start: impl FnOnce(HANDLE, *mut OVERLAPPED) -> i32) -> io::Result<usize> {
        let result = self.with_handle(|pipe| {
            let pipe = pipe.as_raw_handle();
            let done = new_event()?;
            let mut state = OVERLAPPED { hEvent: done.as_raw_handle(), ..OVERLAPPED::default() };
            let state = &raw mut state;
            match check(start(pipe, state)) {
                Err(error) if !has_code(&error, ERROR_IO_PENDING) => return Err(error),
                _ => {}
            }
            let events = [done.as_raw_handle(), self.closing.as_raw_handle()];
            let timeout = self.timeout_milliseconds.load(Ordering::Relaxed);
            let mut count = 0;
            // SAFETY: all handles are open. The last call waits until Windows no longer uses `state` and the buffer.
            let (woken_by, ended) = unsafe {
                let woken_by = WaitForMultipleObjects(2, events.as_ptr(), 0, timeout);
                if woken_by != WAIT_OBJECT_0 {
                    CancelIoEx(pipe, state);
                }
                (woken_by, check(GetOverlappedResult(pipe, state, &mut count, 1)))
            };
            match ended {
                Ok(()) => Ok(count as usize),
                Err(error) if !has_code(&error, ERROR_OPERATION_ABORTED) => Err(error),
                Err(_) if woken_by == WAIT_TIMEOUT => Err(io::ErrorKind::TimedOut.into()),
                Err(_) => Err(io::ErrorKind::BrokenPipe.into()),
            }
        });
        let closed = [ERROR_BROKEN_PIPE, ERROR_NO_DATA, ERROR_PIPE_NOT_CONNECTED];
        result.map_err(|error| match closed.iter().any(|code| has_code(&error, *code)) {
            true => io::ErrorKind::BrokenPipe.into(),
            false => error,
        })
    }
}

fn limited(buffer: &[u8]) -> u32 {
    buffer.len().min(BUFFER_BYTES as usize) as u32
}

/// An event that stays set once it is set.
fn new_event() -> io::Result<OwnedHandle> {
    // SAFETY: both pointers may be null, and the result is null or a new handle.
    unsafe { owned(CreateEventW(ptr::null(), 1, 0, ptr::null())) }
}
