//! Builds the list of sockets on Linux, where only the feature `portable` uses it.

use std::{collections::HashMap, fs, io};

use super::{entry::SocketEntry, procfs};

pub(crate) fn tcp() -> io::Result<Vec<SocketEntry>> {
    list("tcp")
}

pub(crate) fn udp() -> io::Result<Vec<SocketEntry>> {
    list("udp")
}

fn list(transport: &str) -> io::Result<Vec<SocketEntry>> {
    let tables = procfs::tables(transport)?;
    let processes = processes_by_inode()?;
    let lines = tables.iter().flat_map(|table| table.lines()).filter_map(procfs::read_line);
    let entries = lines.filter(|line| line.inode != 0).map(|line| SocketEntry {
        local: line.local,
        remote: Some(line.remote).filter(|remote| remote.port() != 0),
        process: processes.get(&line.inode).copied(),
        serial: line.inode,
        user: line.user,
    });
    Ok(entries.collect())
}

fn processes_by_inode() -> io::Result<HashMap<u64, u32>> {
    let inode = |file: fs::DirEntry| {
        let target = fs::read_link(file.path()).ok()?;
        target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse::<u64>().ok()
    };
    let mut processes = HashMap::new();
    for process in fs::read_dir("/proc")?.flatten() {
        let Ok(id) = process.file_name().to_string_lossy().parse::<u32>() else { continue };
        let files = fs::read_dir(process.path().join("fd")).into_iter().flatten().flatten();
        // A child that is being started has its parent's sockets for a moment.
        for inode in files.filter_map(inode) {
            processes.entry(inode).or_insert(id);
        }
    }
    Ok(processes)
}

pub(crate) fn program_name(process: u32) -> Option<String> {
    Some(fs::read_to_string(format!("/proc/{process}/comm")).ok()?.trim().to_owned())
}
