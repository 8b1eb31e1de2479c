//! Standard input and output as files.

use std::{fs::File, io};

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

/// Standard input as an unbuffered file.
pub fn input_file() -> io::Result<File> {
    duplicate(&io::stdin())
}

/// Whether a write has failed because the reader of a pipe has gone.
pub fn is_reader_gone(error: &io::Error) -> bool {
    /// Windows reports it for a pipe that its creator has disconnected.
    const ERROR_PIPE_NOT_CONNECTED: i32 = 233;
    error.kind() == io::ErrorKind::BrokenPipe
        || cfg!(windows) && error.raw_os_error() == Some(ERROR_PIPE_NOT_CONNECTED)
}

/// Standard output as an unbuffered file.
pub fn output_file() -> io::Result<File> {
    duplicate(&io::stdout())
}
