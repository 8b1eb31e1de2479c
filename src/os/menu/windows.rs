//! A shortcut in the user's Start menu. It has no arguments, so it acts like a double click on the program.

#![expect(unsafe_code, reason = "std has no access to the folders and shortcuts of the shell")]

use std::{
    ffi::c_void,
    fs, io,
    path::{Path, PathBuf},
    ptr,
};

use windows_sys::{
    Win32::{
        Foundation::MAX_PATH,
        UI::Shell::{CSIDL_FLAG_CREATE, CSIDL_PROGRAMS, SHGetFolderPathW},
    },
    w,
};

use crate::windows::{com, com::ComObject, from_wide, wide};

const LINK_CLASS: u128 = 0x00021401_0000_0000_c000_000000000046;

/// `IShellLinkW`, and the places of its methods.
const LINK: u128 = 0x000214f9_0000_0000_c000_000000000046;
const GET_PATH: usize = 3;
const SET_DESCRIPTION: usize = 7;
const SET_PATH: usize = 20;

/// `IPersistFile`, and the places of its methods.
const FILE: u128 = 0x0000010b_0000_0000_c000_000000000046;
const LOAD: usize = 5;
const SAVE: usize = 6;

pub(super) fn file(_program: &Path) -> io::Result<PathBuf> {
    let folder = (CSIDL_PROGRAMS | CSIDL_FLAG_CREATE).cast_signed();
    let none = ptr::null_mut();
    let mut path = [0; MAX_PATH as usize];
    // SAFETY: the buffer has `MAX_PATH` units. The window and the token may be null.
    com::check(unsafe { SHGetFolderPathW(none, folder, none, 0, path.as_mut_ptr()) })?;
    Ok(Path::new(&from_wide(&path)).join("djdns.lnk"))
}

pub(super) fn write(file: &Path, program: &Path, _icon: &str) -> io::Result<()> {
    let path = wide(file)?;
    let program = wide(program)?;
    // SAFETY: each method takes a string that ends with a NUL. `Save` also takes a `BOOL`.
    com::with_object(LINK_CLASS, LINK, |link| unsafe {
        link.call1(SET_PATH, program.as_ptr())?;
        link.call1(SET_DESCRIPTION, w!("Open the console"))?;
        link.with_interface(FILE, |file| file.call2(SAVE, path.as_ptr(), 1_i32))
    })
}

pub(super) fn starts(file: &Path, program: &Path) -> bool {
    let read = |link: &ComObject| {
        let path = wide(file)?;
        let mut target = [0_u16; MAX_PATH as usize];
        let no_details = ptr::null_mut::<c_void>();
        // SAFETY: `Load` takes a string and a mode. `GetPath` takes a buffer, its length, an optional result and flags.
        unsafe {
            link.with_interface(FILE, |file| file.call2(LOAD, path.as_ptr(), 0_u32))?;
            link.call4(GET_PATH, (target.as_mut_ptr(), MAX_PATH.cast_signed(), no_details, 0_u32))?;
        }
        Ok(fs::canonicalize(from_wide(&target))? == program.canonicalize()?)
    };
    file.exists() && com::with_object(LINK_CLASS, LINK, read).unwrap_or(false)
}

/// Removes an entry.
pub fn remove(file: &Path) -> io::Result<()> {
    fs::remove_file(file)
}
