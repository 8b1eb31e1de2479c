//! The kernel's list of all processes. Unlike `OpenProcess`, it needs no rights on a process.
#![expect(unsafe_code, reason = "no library has this list")]

use std::{ffi::c_void, io, slice};

#[link(name = "ntdll")]
unsafe extern "system" {
    fn NtQuerySystemInformation(class: i32, out: *mut c_void, size: u32, needed: *mut u32) -> i32;
}

const SYSTEM_PROCESS_INFORMATION: i32 = 5;

/// How often a list that grew in the meantime is requested (choice).
const TRIES: usize = 6;

pub(crate) struct Process {
    pub id: u32,
    /// The file name of its program.
    pub name: String,
    pub session: u32,
    /// A `FILETIME`.
    pub created: u64,
}

/// The beginning of `SYSTEM_PROCESS_INFORMATION`.
#[repr(C)]
struct ProcessRecord {
    next_offset: u32,
    _counters: [u32; 7],
    created: u64,
    _times: [u64; 2],
    name_bytes: u16,
    name: *const u16,
    _priority: i32,
    id: usize,
    _parent: usize,
    _handles: u32,
    session: u32,
}

/// All processes but the idle process, which has no name.
pub(crate) fn all() -> io::Result<Vec<Process>> {
    let list = request_list()?;
    let mut processes = Vec::new();
    let mut offset = 0;

    loop {
        // SAFETY: the list has at least one record, and each gives the distance to the next. Wine does not align the records.
        let ProcessRecord { next_offset, created, name_bytes, name, id, session, .. } =
            unsafe { list.as_ptr().byte_add(offset).cast::<ProcessRecord>().read_unaligned() };

        if !name.is_null() {
            // SAFETY: the name lies in the list.
            let name = unsafe { slice::from_raw_parts(name, usize::from(name_bytes / 2)) };
            let name = String::from_utf16_lossy(name);
            processes.push(Process { id: id as u32, name, session, created });
        }
        if next_offset == 0 {
            return Ok(processes);
        }
        offset += next_offset as usize;
    }
}

fn request_list() -> io::Result<Vec<u64>> {
    let mut needed = 256 * 1024_u32;

    for _ in 0..TRIES {
        let mut list = vec![0_u64; needed as usize / 4];
        let size = size_of_val(&list[..]) as u32;
        let out = list.as_mut_ptr().cast();
        // SAFETY: the buffer has `size` bytes.
        let status =
            unsafe { NtQuerySystemInformation(SYSTEM_PROCESS_INFORMATION, out, size, &mut needed) };
        if status >= 0 {
            return Ok(list);
        }
    }
    Err(io::Error::other("Windows does not list its processes"))
}
