//! The sockets and processes of macOS.
//!
//! Up to macOS 26 the kernel's list has the sockets of all users. Since macOS 27 a process without root gets only its own
//! sockets there. libproc then adds the sockets of the user's other processes.

use std::{
    ffi::{CStr, c_void},
    io, ptr,
};

use super::{entry::SocketEntry, pcb_list, socket_info};
use crate::{sysctl, sysctl::field, users};

/// From `sys/proc_info.h`.
const PROC_UID_ONLY: u32 = 4;
const PROC_PIDFDSOCKETINFO: i32 = 3;

pub(crate) fn tcp() -> io::Result<Vec<SocketEntry>> {
    sockets(c"net.inet.tcp.pcblist_n", socket_info::TCP)
}

pub(crate) fn udp() -> io::Result<Vec<SocketEntry>> {
    sockets(c"net.inet.udp.pcblist_n", socket_info::UDP)
}

fn sockets(list: &CStr, protocol: u32) -> io::Result<Vec<SocketEntry>> {
    let mut entries = pcb_list::read(&sysctl::read_named(list)?);
    let user = users::effective_id();
    // A list with a socket of another user is not filtered.
    if entries.iter().all(|entry| entry.user == user) {
        for process in processes_of(user)? {
            entries.extend(sockets_of(process, protocol, user));
        }
    }
    Ok(entries)
}

/// Calls a function of libproc for the size of a list, and then for the list. The list is empty after an error.
fn read_list(call: impl Fn(*mut c_void, i32) -> i32) -> Vec<u8> {
    // The size includes spare entries.
    let size = call(ptr::null_mut(), 0).max(0);
    let mut list = vec![0_u8; size as usize];
    let written = call(list.as_mut_ptr().cast(), size);
    list.truncate(written.max(0) as usize);
    list
}

#[expect(unsafe_code, reason = "no library of this program has proc_listpids")]
fn processes_of(user: u32) -> io::Result<Vec<i32>> {
    let list = read_list(|buffer, size| {
        // SAFETY: the buffer is null, or has `size` bytes.
        unsafe { libc::proc_listpids(PROC_UID_ONLY, user, buffer, size) }
    });
    // Without an error, the list has at least this process.
    if list.is_empty() {
        return Err(io::Error::last_os_error());
    }
    Ok(list.chunks(4).filter_map(|id| field(id, 0)).map(i32::from_ne_bytes).collect())
}

/// Empty if the process has ended.
#[expect(unsafe_code, reason = "no library of this program has proc_pidfdinfo")]
fn sockets_of(process: i32, protocol: u32, user: u32) -> Vec<SocketEntry> {
    let files = read_list(|buffer, size| {
        // SAFETY: the buffer is null, or has `size` bytes.
        unsafe { libc::proc_pidinfo(process, libc::PROC_PIDLISTFDS, 0, buffer, size) }
    });
    // A `struct proc_fdinfo` has the number of a descriptor, and then its type.
    let socket = |file: &[u8]| {
        if i32::from_ne_bytes(field(file, 4)?) != libc::PROX_FDTYPE_SOCKET {
            return None;
        }
        let number = i32::from_ne_bytes(field(file, 0)?);
        let mut info = [0_u8; socket_info::BYTES];
        let buffer = info.as_mut_ptr().cast();
        let size = socket_info::BYTES as i32;
        // SAFETY: the kernel writes at most `size` bytes.
        let written =
            unsafe { libc::proc_pidfdinfo(process, number, PROC_PIDFDSOCKETINFO, buffer, size) };
        socket_info::entry(&info, protocol, process.cast_unsigned(), user)
            .filter(|_| written == size)
    };
    files.chunks(size_of::<libc::proc_fdinfo>()).filter_map(socket).collect()
}

/// The first 15 characters of the name of a process's program.
#[expect(unsafe_code, reason = "no library of this program has proc_pidinfo")]
pub(crate) fn program_name(process: u32) -> Option<String> {
    // SAFETY: all zeros is a value of this type, which has only numbers.
    let mut info: libc::proc_bsdshortinfo = unsafe { std::mem::zeroed() };
    let process = process.try_into().ok()?;
    let size = size_of_val(&info) as i32;
    // SAFETY: the kernel writes at most `size` bytes.
    let written = unsafe {
        libc::proc_pidinfo(process, libc::PROC_PIDT_SHORTBSDINFO, 0, (&raw mut info).cast(), size)
    };
    let mut name = info.pbsi_comm.map(i8::cast_unsigned);
    name[15] = 0;
    let name = CStr::from_bytes_until_nul(&name).ok().filter(|_| written == size)?;
    Some(name.to_string_lossy().into_owned())
}
