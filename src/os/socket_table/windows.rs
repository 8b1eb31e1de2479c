//! The sockets and processes of Windows, from IP Helper and from the kernel's list of processes.
#![expect(unsafe_code, reason = "no library has these tables")]

use std::{
    ffi::c_void,
    io,
    net::{IpAddr, SocketAddr},
    slice,
};

use windows_sys::Win32::{
    Foundation::ERROR_INSUFFICIENT_BUFFER,
    NetworkManagement::IpHelper::{
        GetExtendedTcpTable, GetExtendedUdpTable, MIB_TCP_STATE_ESTAB, MIB_TCP_STATE_LISTEN,
        MIB_TCP6ROW_OWNER_MODULE, MIB_TCPROW_OWNER_MODULE, MIB_UDP6ROW_OWNER_PID,
        MIB_UDPROW_OWNER_PID, TCP_TABLE_OWNER_MODULE_ALL, UDP_TABLE_OWNER_PID,
    },
    Networking::WinSock::{AF_INET, AF_INET6},
};

use super::entry::SocketEntry;
use crate::{
    sessions,
    windows::{Sid, check_code, processes},
};

/// How often a table that grew in the meantime is requested (choice).
const TRIES: usize = 6;

/// The listening and the established sockets. In later states a socket may have outlived its process.
pub(crate) fn tcp() -> io::Result<Vec<SocketEntry>> {
    let entry = |state: u32, local, remote, process, created: i64| {
        let remote = match state.cast_signed() {
            MIB_TCP_STATE_LISTEN => None,
            MIB_TCP_STATE_ESTAB => Some(remote),
            _ => return None,
        };
        Some(SocketEntry { local, remote, process: Some(process), serial: created.cast_unsigned() })
    };
    // SAFETY: this class of table has these rows, for IPv4 and for IPv6.
    let (v4, v6) = unsafe {
        tables::<MIB_TCPROW_OWNER_MODULE, MIB_TCP6ROW_OWNER_MODULE>(|out, size, family| {
            GetExtendedTcpTable(out, size, 0, family, TCP_TABLE_OWNER_MODULE_ALL, 0)
        })
    }?;
    let v4 = v4.iter().filter_map(|row| {
        let local = address(row.dwLocalAddr.to_ne_bytes(), row.dwLocalPort);
        let remote = address(row.dwRemoteAddr.to_ne_bytes(), row.dwRemotePort);
        entry(row.dwState, local, remote, row.dwOwningPid, row.liCreateTimestamp)
    });
    let v6 = v6.iter().filter_map(|row| {
        let local = address(row.ucLocalAddr, row.dwLocalPort);
        let remote = address(row.ucRemoteAddr, row.dwRemotePort);
        entry(row.dwState, local, remote, row.dwOwningPid, row.liCreateTimestamp)
    });
    Ok(v4.chain(v6).collect())
}

pub(crate) fn udp() -> io::Result<Vec<SocketEntry>> {
    let entry =
        |local, process| SocketEntry { local, remote: None, process: Some(process), serial: 0 };
    // SAFETY: this class of table has these rows, for IPv4 and for IPv6.
    let (v4, v6) = unsafe {
        tables::<MIB_UDPROW_OWNER_PID, MIB_UDP6ROW_OWNER_PID>(|out, size, family| {
            GetExtendedUdpTable(out, size, 0, family, UDP_TABLE_OWNER_PID, 0)
        })
    }?;
    let v4 = v4
        .iter()
        .map(|row| entry(address(row.dwLocalAddr.to_ne_bytes(), row.dwLocalPort), row.dwOwningPid));
    let v6 = v6.iter().map(|row| entry(address(row.ucLocalAddr, row.dwLocalPort), row.dwOwningPid));
    Ok(v4.chain(v6).collect())
}

/// The port is in the low half of its number, in network byte order.
fn address(ip: impl Into<IpAddr>, port: u32) -> SocketAddr {
    SocketAddr::new(ip.into().to_canonical(), u16::from_be(port as u16))
}

/// The rows for IPv4 and, if the machine has it, for IPv6.
///
/// # Safety
/// `request` writes at most the given number of bytes: a count, and that many rows for the given family.
unsafe fn tables<V4: Copy, V6: Copy>(
    request: impl Fn(*mut c_void, *mut u32, u32) -> u32,
) -> io::Result<(Vec<V4>, Vec<V6>)> {
    let table = |family: u16| {
        let mut size = 16 * 1024_u32;
        for _ in 0..TRIES {
            let mut table = vec![0_u64; size as usize / 4];
            size = size_of_val(&table[..]) as u32;
            match request(table.as_mut_ptr().cast(), &raw mut size, family.into()) {
                ERROR_INSUFFICIENT_BUFFER => {}
                code => return check_code(code).map(|()| table),
            }
        }
        Err(io::ErrorKind::OutOfMemory.into())
    };
    /// The rows follow the count, aligned.
    unsafe fn rows<Row: Copy>(table: &[u64]) -> Vec<Row> {
        let start = table.as_ptr().cast::<u32>();
        // SAFETY: the table has a count and that many rows, and is aligned for them.
        unsafe { slice::from_raw_parts(start.byte_add(align_of::<Row>()).cast(), *start as usize) }
            .to_vec()
    }
    let v4 = table(AF_INET)?;
    let v6 = table(AF_INET6);
    let v6 = match v6 {
        Err(error) if error.raw_os_error() == Some(ERROR_NOT_SUPPORTED) => vec![0; 2],
        v6 => v6?,
    };
    // SAFETY: the caller guarantees the types of the rows.
    Ok(unsafe { (rows(&v4), rows(&v6)) })
}

const ERROR_NOT_SUPPORTED: i32 = 50;

impl SocketEntry {
    /// The user of the socket's process. A service may not read the tokens of other accounts. For a service, it is therefore
    /// the user who is signed in to the session of that process, as the privileged service has listed that user.
    pub(crate) fn user(&self) -> Option<Sid> {
        let id = self.process?;
        let user = Sid::for_process(id);
        let processes = processes::all().ok()?;
        let find = |id: u32| processes.iter().find(|process| process.id == id);
        let process = find(id)?;

        // The creator of the socket has ended, and a new process has its id.
        if self.serial != 0 && process.created > self.serial {
            return None;
        }

        let is_service = find(std::process::id()).is_some_and(|own| own.session == 0);
        match user {
            Ok(user) => Some(user),
            Err(_) if process.session != 0 && is_service => {
                sessions::user_of(process.session, &processes)
            }
            Err(_) => None,
        }
    }
}

/// The file name of a process's program.
pub(crate) fn program_name(id: u32) -> Option<String> {
    let process = processes::all().ok()?.into_iter().find(|process| process.id == id)?;
    Some(process.name)
}
