//! Opens the inputs that a command names, where `-` is standard input.

use std::path::Path;

use djdns_base::util::text_file;
use djdns_client::{
    ClientError, Result,
    input::{InputLimit, InputSource},
};
use djdns_os::stdio;

/// Reads a whole file; `-` is standard input.
///
/// # Errors
/// When it cannot be read, exceeds the limit, or does not fit in memory.
pub(crate) fn read(path: &Path, limit: InputLimit<'_>) -> Result<Vec<u8>> {
    open_input(path)?.read_to_end(Vec::new(), limit)
}

/// Reads standard input as text. PowerShell may send UTF-16, or put a byte order mark in front.
///
/// # Errors
/// As [`read`]; or when it is no text.
pub fn read_stdin_text(limit: InputLimit<'_>) -> Result<String> {
    text_file::read(&read(Path::new("-"), limit)?)
        .map_err(|fault| ClientError::refused(format!("standard input cannot be read: {fault}")))
}

/// Opens a file; `-` is standard input.
///
/// # Errors
/// If the input cannot be opened.
pub fn open_input(path: &Path) -> Result<InputSource> {
    if path.as_os_str() != "-" {
        return InputSource::open_file(path);
    }
    InputSource::from_open_result(stdio::input_file(), "standard input".to_owned())
}
