//! Asks Remote Desktop Services for the sessions, and reads the list of their users.
#![expect(unsafe_code, reason = "std has no access to sessions")]

use std::{fs, io, os::windows::io::AsHandle, path::Path, ptr, slice};

use windows_sys::Win32::System::RemoteDesktop::{
    WTSEnumerateSessionsW, WTSFreeMemory, WTSQueryUserToken,
};

use super::{FILE, listed_user};
use crate::{
    platform::Platform,
    windows::{Sid, check, owned, processes, processes::Process},
};

/// The sessions that have a user. Only LocalSystem gets any.
pub fn signed_in() -> Vec<(u32, Sid)> {
    let with_user = |session| Some((session, query_user(session).ok()?));
    session_numbers().unwrap_or_default().into_iter().filter_map(with_user).collect()
}

/// The text of [`FILE`].
pub fn list() -> io::Result<String> {
    // The processes come first. If a session is replaced in between, its line has a process that has ended.
    let processes = processes::all()?;

    let mut text = String::new();
    for (session, user) in signed_in() {
        if let Some(started) = start_times(&processes, session).into_iter().min() {
            text += &format!("{session} {started} {user}\n");
        }
    }
    Ok(text)
}

/// The user of a session, if the privileged service has listed it.
pub(crate) fn user_of(session: u32, processes: &[Process]) -> Option<Sid> {
    let home = Platform::Windows.service_home().ok()??;
    let list = fs::read_to_string(Path::new(&home).join(FILE)).ok()?;

    listed_user(&list, session, &start_times(processes, session))?.parse().ok()
}

fn start_times(processes: &[Process], session: u32) -> Vec<u64> {
    let of_session = processes.iter().filter(|process| process.session == session);
    of_session.map(|process| process.created).collect()
}

fn session_numbers() -> io::Result<Vec<u32>> {
    let mut sessions = ptr::null_mut();
    let mut count = 0;
    // SAFETY: a null server is this machine, and 1 is the only version of the request.
    check(unsafe { WTSEnumerateSessionsW(ptr::null_mut(), 0, 1, &mut sessions, &mut count) })?;
    if sessions.is_null() {
        return Ok(Vec::new());
    }

    // SAFETY: the array has `count` entries, and is freed after the last read.
    unsafe {
        let entries = slice::from_raw_parts(sessions, count as usize);
        let numbers = entries.iter().map(|entry| entry.SessionId).collect();
        WTSFreeMemory(sessions.cast());
        Ok(numbers)
    }
}

/// Fails for a session without a user.
fn query_user(session: u32) -> io::Result<Sid> {
    let mut token = ptr::null_mut();
    // SAFETY: on success `token` is a new handle.
    let token = unsafe {
        check(WTSQueryUserToken(session, &mut token))?;
        owned(token)?
    };
    Sid::from_token(token.as_handle())
}
