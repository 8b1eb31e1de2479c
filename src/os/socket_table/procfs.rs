//! Reads the tables of sockets in /proc (proc(5)).

use std::{
    fs, io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
};

/// One socket of a table.
pub(crate) struct ProcSocketRow {
    pub local: SocketAddr,
    pub remote: SocketAddr,
    pub user: u32,
    /// 0 after its process has closed it. The kernel then reports root as its user.
    pub inode: u64,
}

/// The sockets of `tcp` or `udp`, for IPv4 and, if the machine has it, for IPv6.
pub(crate) fn tables(transport: &str) -> io::Result<[String; 2]> {
    let second = fs::read_to_string(format!("/proc/self/net/{transport}6")).unwrap_or_default();
    Ok([fs::read_to_string(format!("/proc/self/net/{transport}"))?, second])
}

pub(crate) fn read_line(line: &str) -> Option<ProcSocketRow> {
    let address = |field: &str| {
        let (ip, port) = field.split_once(':')?;
        Some(SocketAddr::new(read_ip(ip)?.to_canonical(), u16::from_str_radix(port, 16).ok()?))
    };
    let fields: Vec<&str> = line.split_whitespace().collect();
    let [_, from, to, _, _, _, _, user, _, inode, ..] = fields[..] else { return None };
    let user = user.parse().ok()?;
    let inode = inode.parse().ok()?;
    Some(ProcSocketRow { local: address(from)?, remote: address(to)?, user, inode })
}

/// Parses an address as the kernel prints it: 32-bit words in native byte order.
pub(crate) fn read_ip(hex: &str) -> Option<IpAddr> {
    let word = |at: usize| u32::from_str_radix(hex.get(at..at + 8)?, 16).ok().map(u32::to_ne_bytes);
    match hex.len() {
        8 => word(0).map(|bytes| Ipv4Addr::from(bytes).into()),
        32 => {
            let mut bytes = [0; 16];
            for (n, chunk) in bytes.chunks_mut(4).enumerate() {
                chunk.copy_from_slice(&word(8 * n)?);
            }
            Some(Ipv6Addr::from(bytes).into())
        }
        _ => None,
    }
}
