//! The user's terminal: its size, its colours, and input that is not echoed.

use std::io::IsTerminal;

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

/// The size of a terminal, in characters. A dimension is 0 if the terminal does not report it.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    pub columns: usize,
    pub rows: usize,
}

/// An output stream that may be a terminal.
pub trait TerminalOutput: IsTerminal {
    /// The size, if the stream is a terminal.
    fn size(&self) -> Option<Size>;

    /// Whether the stream is a terminal that takes ANSI escape sequences. On Windows this call turns them on.
    fn shows_colours(&self) -> bool;
}
