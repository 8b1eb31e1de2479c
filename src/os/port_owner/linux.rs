//! Finds the process of a socket in /proc. Processes of other users are not found.

use std::{
    ffi::OsStr,
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use super::Holder;
use crate::socket_table::{conflicts, procfs::read_ip};

/// The process with a socket on this local address, or on its port on all addresses.
pub fn of(transport: &str, address: SocketAddr) -> Option<Holder> {
    let tables = [format!("/proc/net/{transport}"), format!("/proc/net/{transport}6")];
    let inodes: Vec<String> = tables
        .iter()
        .filter_map(|table| fs::read_to_string(table).ok())
        .flat_map(|table| listening_inodes(&table, address))
        .map(|inode| format!("socket:[{inode}]"))
        .collect();
    let processes = fs::read_dir("/proc").ok()?.flatten().map(|process| process.path());
    // Processes have numeric names. `self` and `thread-self` are links to one of them.
    let numbered = |path: &PathBuf| path.file_name().is_some_and(is_number);
    let holder = processes.filter(numbered).find(|path| process_has_socket(path, &inodes))?;
    let name = fs::read_to_string(holder.join("comm")).ok()?.trim().to_owned();
    let pid = holder.file_name()?.to_str()?.parse().ok()?;
    Some(Holder { name, pid })
}

/// Whether a process has the socket with this inode, or a visible process with the same program name. `process` is an id or `self`.
pub(crate) fn is_held_by_program(process: &str, inode: u64) -> bool {
    let own = &Path::new("/proc").join(process);
    let socket = [format!("socket:[{inode}]")];
    let name = |process: &Path| fs::read(process.join("comm")).ok();
    let own_name = name(own);
    let mut processes = fs::read_dir("/proc").into_iter().flatten().flatten();
    process_has_socket(own, &socket)
        || processes.any(|process| {
            is_number(&process.file_name())
                && name(&process.path()) == own_name
                && process_has_socket(&process.path(), &socket)
        })
}

/// The inodes of listening sockets that block this address, from a table as in `proc(5)`.
pub(crate) fn listening_inodes(table: &str, address: SocketAddr) -> Vec<String> {
    let inode = |line: &str| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let (ip, port) = fields.get(1)?.rsplit_once(':')?;
        let same_port = u16::from_str_radix(port, 16).ok()? == address.port();
        let alone = fields.get(2)?.ends_with(":0000");
        (same_port && alone && conflicts(read_ip(ip)?, address.ip()))
            .then(|| fields.get(9).map(|inode| (*inode).to_owned()))?
    };
    table.lines().skip(1).filter_map(inode).collect()
}

fn is_number(name: &OsStr) -> bool {
    name.as_encoded_bytes().iter().all(u8::is_ascii_digit)
}

fn process_has_socket(process: &Path, inodes: &[String]) -> bool {
    let Ok(files) = fs::read_dir(process.join("fd")) else { return false };
    files
        .flatten()
        .filter_map(|file| fs::read_link(file.path()).ok())
        .any(|target| inodes.iter().any(|inode| target.as_os_str() == inode.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_listening_sockets_inode_is_found() {
        let table = "sl local rem st tx:rx tr:tm retr uid timeout inode\n\
             0: 0100007F:0035 00000000:0000 0A 0:0 00:0 0 0 0 4711 1\n\
             1: 0100007F:0035 0100007F:9999 01 0:0 00:0 0 0 0 4712 1\n\
             2: 0100007F:0036 00000000:0000 0A 0:0 00:0 0 0 0 4713 1\n\
             3: 3500007F:0035 00000000:0000 0A 0:0 00:0 0 0 0 4714 1\n\
             4: 00000000:0037 00000000:0000 0A 0:0 00:0 0 0 0 4715 1\n";
        let table6 = "head\n\
             0: 00000000000000000000000001000000:0035 00000000000000000000000000000000:0000 0A 0:0 00:0 0 0 0 61 1\n\
             1: 00000000000000000000000000000000:0038 00000000000000000000000000000000:0000 0A 0:0 00:0 0 0 0 62 1\n";
        let check = |table: &str, address: &str, expect: &[&str]| {
            assert_eq!(listening_inodes(table, address.parse().unwrap()), expect, "{address}");
        };
        // The expected value is that of a little-endian machine.
        if cfg!(target_endian = "little") {
            check(table, "127.0.0.1:53", &["4711"]);
            check(table, "127.0.0.53:53", &["4714"]);
            check(table, "0.0.0.0:53", &["4711", "4714"]);
            check(table6, "[::1]:53", &["61"]);
            check(table6, "[::]:53", &["61"]);
        }
        check(table, "127.0.0.9:55", &["4715"]);
        check(table, "[::1]:55", &[]);
        check(table6, "127.0.0.1:56", &["62"]);
        check(table6, "[::1]:56", &["62"]);
        check("", "127.0.0.1:53", &[]);
    }
}
