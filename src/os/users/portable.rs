//! Users from the C library. On macOS, people are in Open Directory and not in /etc/passwd.

#![expect(unsafe_code, reason = "std and rustix do not read the user database")]

use std::{
    ffi::{CStr, OsStr, c_char},
    os::unix::ffi::OsStrExt,
    sync::{Mutex, PoisonError},
};

use super::{User, effective_id};

/// The user of this process, and all users that the system lists. A directory service may list none of its users.
pub fn all() -> Vec<User> {
    /// The C library has one position in the list, and one buffer for the entry.
    static DATABASE: Mutex<()> = Mutex::new(());
    let _reading = DATABASE.lock().unwrap_or_else(PoisonError::into_inner);
    // SAFETY: only this function calls these, under the lock. Each entry is copied before the next call.
    unsafe {
        let own = copy(libc::getpwuid(effective_id()));
        libc::setpwent();
        let mut users: Vec<User> = std::iter::from_fn(|| copy(libc::getpwent())).collect();
        libc::endpwent();
        users.extend(own.filter(|own| users.iter().all(|user| user.id != own.id)));
        users
    }
}

/// # Safety
/// `entry` is null, or an entry that the C library has just returned.
unsafe fn copy(entry: *const libc::passwd) -> Option<User> {
    // SAFETY: the caller guarantees it.
    let entry = unsafe { entry.as_ref() }?;
    let text = |field: *mut c_char| match field.is_null() {
        true => OsStr::new(""),
        // SAFETY: the fields of an entry end with a NUL.
        false => OsStr::from_bytes(unsafe { CStr::from_ptr(field) }.to_bytes()),
    };
    let name = text(entry.pw_name).to_string_lossy().into_owned();
    Some(User { name, id: entry.pw_uid, home: text(entry.pw_dir).into() })
}
