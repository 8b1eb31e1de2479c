//! Code that the Windows variants of the other modules share: strings, errors, handles, accounts, processes and security descriptors.

pub(crate) mod com;
pub(crate) mod processes;
mod security;
mod sid;

use std::{
    ffi::{OsStr, OsString},
    io,
    os::windows::{
        ffi::{OsStrExt, OsStringExt},
        io::{FromRawHandle, OwnedHandle},
    },
    path::PathBuf,
};

use windows_sys::Win32::{
    Foundation::{HANDLE, INVALID_HANDLE_VALUE},
    System::Environment::ExpandEnvironmentStringsW,
};

pub use self::sid::is_elevated;
pub(crate) use self::{security::SecurityDescriptor, sid::Sid};

/// Encodes text as UTF-16 with a final NUL. Fails if the text contains a NUL, at which Windows would cut it short.
pub(crate) fn wide(text: impl AsRef<OsStr>) -> io::Result<Vec<u16>> {
    let mut units: Vec<u16> = text.as_ref().encode_wide().collect();
    if units.contains(&0) {
        return Err(io::Error::new(
            io::ErrorKind::InvalidInput,
            "the name contains a NUL character",
        ));
    }
    units.push(0);
    Ok(units)
}

/// Decodes the UTF-16 text in a buffer, up to the first NUL.
pub(crate) fn from_wide(buffer: &[u16]) -> OsString {
    OsString::from_wide(buffer.split(|unit| *unit == 0).next().unwrap_or_default())
}

/// Replaces variables such as `%SystemDrive%`.
#[expect(unsafe_code, reason = "std does not expand variables")]
pub(crate) fn expanded(path: &str) -> Option<PathBuf> {
    let path = wide(path).ok()?;
    let mut buffer = [0; 1024];
    let size = buffer.len() as u32;
    // SAFETY: the path ends with a NUL, and the buffer has `size` units.
    let needed = unsafe { ExpandEnvironmentStringsW(path.as_ptr(), buffer.as_mut_ptr(), size) };
    (1..=size).contains(&needed).then(|| from_wide(&buffer).into())
}

/// The result of a function that returns `FALSE` and sets the last error when it fails.
pub(crate) fn check(succeeded: i32) -> io::Result<()> {
    if succeeded == 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

/// The result of a function that returns its error code.
pub(crate) fn check_code(code: u32) -> io::Result<()> {
    if code == 0 { Ok(()) } else { Err(io::Error::from_raw_os_error(code.cast_signed())) }
}

/// Takes the handle that a function has just returned. Null and `INVALID_HANDLE_VALUE` give the last error.
///
/// # Safety
/// Any other value is an open handle that has no other owner and that `CloseHandle` closes.
#[expect(unsafe_code, reason = "takes ownership of a raw handle")]
pub(crate) unsafe fn owned(handle: HANDLE) -> io::Result<OwnedHandle> {
    if handle.is_null() || handle == INVALID_HANDLE_VALUE {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: the caller guarantees it.
    Ok(unsafe { OwnedHandle::from_raw_handle(handle) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_never_cut_short_at_a_nul() {
        assert_eq!(from_wide(&wide("Zoë 🎵").unwrap()), "Zoë 🎵");
        assert_eq!(wide("a\0b").unwrap_err().kind(), io::ErrorKind::InvalidInput);
    }
}
