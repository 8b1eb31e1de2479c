//! The console of Windows. std writes text to it as UTF-16, so its code page does not matter.
//!
//! Only `djdns pipe` uses the code page, because it passes bytes on unchanged.

#![expect(unsafe_code, reason = "std has no access to the modes and the size of a console")]

use std::{
    fs::File,
    io::{self, IsTerminal},
    os::windows::io::{AsHandle, AsRawHandle, BorrowedHandle},
    ptr,
};

use windows_sys::Win32::System::Console::{
    CONSOLE_SCREEN_BUFFER_INFO, ENABLE_ECHO_INPUT, ENABLE_LINE_INPUT, ENABLE_PROCESSED_INPUT,
    ENABLE_PROCESSED_OUTPUT, ENABLE_VIRTUAL_TERMINAL_PROCESSING, FlushConsoleInputBuffer,
    GetConsoleMode, GetConsoleProcessList, GetConsoleScreenBufferInfo, GetConsoleWindow,
    ReadConsoleW, SetConsoleMode, WriteConsoleW,
};
use zeroize::Zeroizing;

use super::{Size, TerminalOutput};
use crate::{limits::PROMPT_BYTES_MAX, windows::check};

impl<T: IsTerminal + AsHandle> TerminalOutput for T {
    fn size(&self) -> Option<Size> {
        let screen = self.as_handle();
        let mut info = CONSOLE_SCREEN_BUFFER_INFO::default();
        // SAFETY: the handle is open, and `info` outlives the call.
        check(unsafe { GetConsoleScreenBufferInfo(screen.as_raw_handle(), &mut info) }).ok()?;
        // The buffer also has the lines that have scrolled away.
        let window = info.srWindow;
        let span = |first: i16, last: i16| usize::try_from(last - first).map_or(0, |span| span + 1);
        Some(Size {
            columns: span(window.Left, window.Right),
            rows: span(window.Top, window.Bottom),
        })
    }

    fn shows_colours(&self) -> bool {
        const ESCAPES: u32 = ENABLE_PROCESSED_OUTPUT | ENABLE_VIRTUAL_TERMINAL_PROCESSING;
        self.is_terminal()
            && match mode(self.as_handle()) {
                Ok(mode) => set_mode(self.as_handle(), mode | ESCAPES).is_ok(),
                // The terminal of MSYS2 and Cygwin is a pipe.
                Err(_) => true,
            }
    }
}

/// Whether the terminal closes when this process ends, before the user can read it. That is so after a double click in Explorer.
pub fn closes_with_process() -> bool {
    let mut processes = [0; 2];
    // SAFETY: the buffer has the stated length.
    let sharing = unsafe { GetConsoleProcessList(processes.as_mut_ptr(), 2) };
    sharing == 1 && io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// The console of this process.
pub struct Console {
    input: File,
    output: File,
}

/// Opens the console, which is available even if standard input and output are redirected.
pub fn open() -> io::Result<Console> {
    // SAFETY: the function has no preconditions.
    let has_window = !unsafe { GetConsoleWindow() }.is_null();
    // A process that was started without a window has a console in which the user cannot type.
    if !has_window && !io::stdin().is_terminal() && !io::stderr().is_terminal() {
        return Err(io::ErrorKind::NotFound.into());
    }
    let open = |name| File::options().read(true).write(true).open(name);
    Ok(Console { input: open("CONIN$")?, output: open("CONOUT$")? })
}

/// Prints a prompt on the console, and reads a line without echo. The line ending is removed.
pub fn read_hidden(console: &Console, prompt: &str) -> io::Result<Zeroizing<String>> {
    let input = console.input.as_handle();
    let before = mode(input)?;
    set_mode(input, (before | ENABLE_LINE_INPUT | ENABLE_PROCESSED_INPUT) & !ENABLE_ECHO_INPUT)?;
    // SAFETY: the handle is open.
    unsafe { FlushConsoleInputBuffer(input.as_raw_handle()) };
    let line = console.write(prompt).and_then(|()| console.read_line());
    set_mode(input, before)?;
    console.write("\r\n")?;
    line
}

impl Console {
    fn write(&self, text: &str) -> io::Result<()> {
        let units: Vec<u16> = text.encode_utf16().collect();
        let output = self.output.as_raw_handle();
        let count = units.len() as u32;
        let mut written = 0;
        // SAFETY: the buffer has `count` units, and the last argument must be null.
        check(unsafe { WriteConsoleW(output, units.as_ptr(), count, &mut written, ptr::null()) })
    }

    fn read_line(&self) -> io::Result<Zeroizing<String>> {
        let mut units = Zeroizing::new(vec![0_u16; PROMPT_BYTES_MAX as usize]);
        let input = self.input.as_raw_handle();
        let size = units.len() as u32;
        let mut count = 0;
        // SAFETY: the buffer has `size` units, and the last argument may be null.
        check(unsafe {
            ReadConsoleW(input, units.as_mut_ptr().cast(), size, &mut count, ptr::null())
        })?;
        // After Ctrl-C the call succeeds without a line.
        if count == 0 {
            return Err(io::ErrorKind::Interrupted.into());
        }
        let line = String::from_utf16(&units[..count as usize]).map_err(io::Error::other)?;
        let line = Zeroizing::new(line);
        Ok(Zeroizing::new(line.trim_end_matches(['\r', '\n']).to_owned()))
    }
}

fn mode(console: BorrowedHandle<'_>) -> io::Result<u32> {
    let mut mode = 0;
    // SAFETY: the handle is open, and `mode` outlives the call.
    check(unsafe { GetConsoleMode(console.as_raw_handle(), &mut mode) }).map(|()| mode)
}

fn set_mode(console: BorrowedHandle<'_>, mode: u32) -> io::Result<()> {
    // SAFETY: the handle is open.
    check(unsafe { SetConsoleMode(console.as_raw_handle(), mode) })
}
