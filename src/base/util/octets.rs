//! Compares, copies and prefetches short strings of octets, and converts addresses to and from them.
//!
//! Names and records have some dozen octets. A call of `memcmp` or `memcpy` costs more than moving whole words.

use std::net::{IpAddr, SocketAddr};

/// The 4 or 16 octets of an address.
pub fn from_ip(ip: IpAddr) -> Vec<u8> {
    match ip {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    }
}

/// Reads an address of 4 or 16 octets.
pub fn to_ip(octets: &[u8]) -> Option<IpAddr> {
    let v4 = <[u8; 4]>::try_from(octets).map(IpAddr::from);
    v4.or_else(|_| <[u8; 16]>::try_from(octets).map(IpAddr::from)).ok()
}

/// The octets of an address, followed by two octets of the port.
pub fn from_socket(address: SocketAddr) -> Vec<u8> {
    [&from_ip(address.ip())[..], &address.port().to_be_bytes()].concat()
}

/// Reads an address and a port from 6 or 18 octets.
pub fn to_socket(octets: &[u8]) -> Option<SocketAddr> {
    let (ip, port) = octets.split_last_chunk()?;
    Some(SocketAddr::new(to_ip(ip)?, u16::from_be_bytes(*port)))
}

/// Whether two strings are equal.
#[inline(always)]
pub fn bytes_equal(one: &[u8], other: &[u8]) -> bool {
    match one.len() {
        len if len != other.len() => false,
        4..8 => head_and_tail_equal::<4>(one, other),
        8..=16 => head_and_tail_equal::<8>(one, other),
        _ => one == other,
    }
}

/// Copies a string to a place of the same length.
#[inline(always)]
pub fn copy(to: &mut [u8], from: &[u8]) {
    match from.len() {
        2..4 => copy_head_and_tail::<2>(to, from),
        4..8 => copy_head_and_tail::<4>(to, from),
        8..16 => copy_head_and_tail::<8>(to, from),
        16..=32 => copy_head_and_tail::<16>(to, from),
        33..=64 => copy_head_and_tail::<32>(to, from),
        _ => to.copy_from_slice(from),
    }
}

#[inline(always)]
fn copy_head_and_tail<const N: usize>(to: &mut [u8], from: &[u8]) {
    if let (Some(to), Some(from)) = (to.first_chunk_mut::<N>(), from.first_chunk()) {
        *to = *from;
    }
    if let (Some(to), Some(from)) = (to.last_chunk_mut::<N>(), from.last_chunk()) {
        *to = *from;
    }
}

#[inline(always)]
fn head_and_tail_equal<const N: usize>(one: &[u8], other: &[u8]) -> bool {
    one.first_chunk::<N>() == other.first_chunk() && one.last_chunk::<N>() == other.last_chunk()
}

/// Asks the processor to bring this address into its cache, if it has an instruction for that.
#[inline(always)]
pub fn prefetch(address: *const u8) {
    #[cfg(target_arch = "x86_64")]
    #[expect(unsafe_code, reason = "stable Rust has no safe prefetch")]
    // SAFETY: every x86-64 processor has SSE, and the instruction accepts any address.
    unsafe {
        std::arch::x86_64::_mm_prefetch::<{ std::arch::x86_64::_MM_HINT_T0 }>(address.cast());
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = address;
}

/// Brings the first and the last octet into the processor's cache. No later instruction waits for them.
#[inline(always)]
pub fn prefetch_first_and_last(octets: &[u8]) {
    let [first, .., last] = octets else { return };
    if cfg!(target_arch = "x86_64") {
        prefetch(first);
        prefetch(last);
    } else {
        std::hint::black_box(first ^ last);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_octet_is_copied_and_compared() {
        for len in 0..70 {
            let from: Vec<u8> = (1..=len).collect();
            let mut to = vec![0; from.len()];
            copy(&mut to, &from);
            assert!(to == from && bytes_equal(&to, &from));
            assert!(!bytes_equal(&to, &[&from[..], &from, &[len]].concat()));
            for at in 0..to.len() {
                to[at] ^= 1;
                assert!(!bytes_equal(&to, &from), "{at} of {len}");
                to[at] ^= 1;
            }
        }
    }
}
