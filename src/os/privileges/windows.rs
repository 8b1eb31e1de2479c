//! Removes privileges from the access token of this process, such as debugging programs or impersonating clients.

#![expect(unsafe_code, reason = "std has no access to tokens")]

use std::{io, os::windows::io::AsRawHandle, ptr, slice};

use windows_sys::Win32::{
    Foundation::LUID,
    Security::{
        AdjustTokenPrivileges, GetTokenInformation, LUID_AND_ATTRIBUTES, LookupPrivilegeValueW,
        SE_CHANGE_NOTIFY_NAME, SE_PRIVILEGE_REMOVED, TOKEN_ADJUST_PRIVILEGES, TOKEN_QUERY,
        TokenPrivileges,
    },
    System::Threading::{GetCurrentProcess, OpenProcessToken},
};

use crate::windows::{check, owned};

/// Removes all privileges for good, except `SeChangeNotifyPrivilege`. Every user has that privilege, and needs it to reach
/// a directory below directories of other users. An administrator stays a member of Administrators.
///
/// # Errors
/// When the system refuses.
pub fn give_up() -> io::Result<()> {
    let mut token = ptr::null_mut();
    let mut kept = LUID { LowPart: 0, HighPart: 0 };
    // SAFETY: the name ends with a NUL. On success `token` is a new handle.
    let token = unsafe {
        check(LookupPrivilegeValueW(ptr::null(), SE_CHANGE_NOTIFY_NAME, &mut kept))?;
        let access = TOKEN_QUERY | TOKEN_ADJUST_PRIVILEGES;
        check(OpenProcessToken(GetCurrentProcess(), access, &mut token))?;
        owned(token)?
    };
    // A `TOKEN_PRIVILEGES`: a count, then three words for each privilege. Windows has fewer than 40.
    let mut buffer = [0_u32; 1 + 3 * 128];
    let size = size_of_val(&buffer) as u32;
    let mut needed = 0;
    let token = token.as_raw_handle();
    let list = buffer.as_mut_ptr();
    // SAFETY: the buffer has `size` bytes and the alignment of the list, which Windows fills with as many entries as it counts.
    unsafe {
        check(GetTokenInformation(token, TokenPrivileges, list.cast(), size, &mut needed))?;
        let first = list.add(1).cast::<LUID_AND_ATTRIBUTES>();
        for privilege in slice::from_raw_parts_mut(first, *list as usize) {
            if (privilege.Luid.LowPart, privilege.Luid.HighPart) != (kept.LowPart, kept.HighPart) {
                privilege.Attributes = SE_PRIVILEGE_REMOVED;
            }
        }
        check(AdjustTokenPrivileges(token, 0, list.cast(), 0, ptr::null_mut(), ptr::null_mut()))
    }
}
