//! The system's list of all TCP or UDP sockets, with their owners.
//!
//! POSIX has no such list. With the feature `portable`, Linux builds it from /proc, so that its users can be tested there.

#[cfg(not(all(target_os = "linux", not(feature = "portable"))))]
mod entry;
#[cfg(target_os = "macos")]
mod macos;
#[cfg(any(target_os = "macos", all(unix, test, feature = "portable")))]
mod pcb_list;
#[cfg(target_os = "linux")]
pub(super) mod procfs;
#[cfg(all(target_os = "linux", feature = "portable"))]
mod procfs_list;
#[cfg(any(target_os = "macos", all(unix, test, feature = "portable")))]
mod socket_info;
#[cfg(windows)]
mod windows;

use std::net::IpAddr;

#[cfg(not(all(target_os = "linux", not(feature = "portable"))))]
pub(super) use self::entry::bound_to;
#[cfg(target_os = "macos")]
pub(super) use self::macos::{program_name, tcp, udp};
#[cfg(all(target_os = "linux", feature = "portable"))]
pub(super) use self::procfs_list::{program_name, tcp, udp};
#[cfg(windows)]
pub(super) use self::windows::{program_name, tcp, udp};

/// Whether a socket on `held` blocks `wanted`. A socket on `[::]` may block all IPv4 addresses too.
pub(super) fn conflicts(held: IpAddr, wanted: IpAddr) -> bool {
    let held = held.to_canonical();
    let all_of_it = held.is_unspecified() && (held.is_ipv6() || wanted.is_ipv4());
    held == wanted || all_of_it || (wanted.is_unspecified() && held.is_ipv4() == wanted.is_ipv4())
}
