//! Reads tables of the macOS kernel (sysctl(3)). The functions for their fields are compiled for the tests of every system.

use std::net::{IpAddr, Ipv6Addr};

/// The bytes of a field at an offset.
pub(super) fn field<const N: usize>(record: &[u8], offset: usize) -> Option<[u8; N]> {
    record.get(offset..)?.first_chunk().copied()
}

/// An IPv6 address of the kernel, which stores the interface of a link-local address in the second word.
pub(super) fn ipv6(mut octets: [u8; 16]) -> IpAddr {
    if Ipv6Addr::from(octets).is_unicast_link_local() {
        octets[2..4].fill(0);
    }
    octets.into()
}

/// The value with a numeric name.
#[cfg(target_os = "macos")]
#[expect(unsafe_code, reason = "no library of this program has sysctl")]
pub(super) fn read(name: &mut [i32]) -> std::io::Result<Vec<u8>> {
    use std::{io, ptr};

    /// How often a table that grew in the meantime is requested (choice).
    const TRIES: usize = 4;

    let mut request = |buffer: *mut u8, mut size: usize| {
        let parts = name.len() as u32;
        let name = name.as_mut_ptr();
        // SAFETY: the name has `parts` numbers. The buffer is null, or has `size` bytes. Nothing is set.
        let done =
            unsafe { libc::sysctl(name, parts, buffer.cast(), &mut size, ptr::null_mut(), 0) };
        if done == 0 { Ok(size) } else { Err(io::Error::last_os_error()) }
    };
    for _ in 0..TRIES {
        let mut value = vec![0; 2 * request(ptr::null_mut(), 0)? + 1];
        match request(value.as_mut_ptr(), value.len()) {
            Err(error) if error.raw_os_error() == Some(libc::ENOMEM) => {}
            size => {
                value.truncate(size?);
                return Ok(value);
            }
        }
    }
    Err(io::ErrorKind::OutOfMemory.into())
}

/// The value with a name such as `net.inet.tcp.pcblist_n`.
#[cfg(target_os = "macos")]
#[expect(unsafe_code, reason = "no library of this program has sysctl")]
pub(super) fn read_named(name: &std::ffi::CStr) -> std::io::Result<Vec<u8>> {
    let mut numbers = [0; 12];
    let mut count = 12;
    // SAFETY: the name ends with a NUL, and the list has `count` numbers.
    match unsafe { libc::sysctlnametomib(name.as_ptr(), numbers.as_mut_ptr(), &mut count) } {
        0 => read(&mut numbers[..count]),
        _ => Err(std::io::Error::last_os_error()),
    }
}
