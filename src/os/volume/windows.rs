//! The volumes of Windows. A drive letter does not identify one, because the next drive gets the same letter.
#![expect(unsafe_code, reason = "std does not describe volumes")]

use std::{
    fs::{File, OpenOptions},
    os::windows::{fs::OpenOptionsExt, io::AsRawHandle},
    path::Path,
    ptr::null_mut,
};

use windows_sys::Win32::Storage::FileSystem::{
    FILE_FLAG_BACKUP_SEMANTICS, FILE_READ_ATTRIBUTES, GetFinalPathNameByHandleW,
    GetVolumeInformationByHandleW, VOLUME_NAME_GUID,
};

use crate::windows::check;

pub(super) fn identity(dir: &Path) -> Option<String> {
    if !is_local(dir) {
        return None;
    }

    // A driver without such numbers reports 0.
    let number = serial_number(dir)?;
    (number != 0).then(|| format!("{number:08x}"))
}

/// The number that a volume got when it was formatted.
pub(super) fn serial_number(dir: &Path) -> Option<u32> {
    let dir = open(dir)?;
    let mut number = 0;
    // SAFETY: the handle is open, and the other results are optional.
    let status = unsafe {
        GetVolumeInformationByHandleW(
            dir.as_raw_handle(),
            null_mut(),
            0,
            &mut number,
            null_mut(),
            null_mut(),
            null_mut(),
            0,
        )
    };
    check(status).ok()?;
    Some(number)
}

/// Only a volume that the mount manager knows has a path with a GUID. A network share has none.
fn is_local(dir: &Path) -> bool {
    let Some(dir) = open(dir) else { return false };
    let mut path = [0_u16; 1];
    // SAFETY: the handle is open, and the buffer has one unit. The call returns the length that it needs, or 0 after a failure.
    let needed = unsafe {
        GetFinalPathNameByHandleW(dir.as_raw_handle(), path.as_mut_ptr(), 1, VOLUME_NAME_GUID)
    };
    needed > 0
}

fn open(dir: &Path) -> Option<File> {
    let mut options = OpenOptions::new();
    options.access_mode(FILE_READ_ATTRIBUTES).custom_flags(FILE_FLAG_BACKUP_SEMANTICS);
    options.open(dir).ok()
}
