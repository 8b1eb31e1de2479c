//! Returns the memory pages of the program's code to the system.
//!
//! The start runs code from all over the program, and Linux maps 64 KiB around each page that is used. That is most of the
//! memory of an idle daemon. Pages that are unmapped stay in the page cache, from which the system reclaims them first.

/// Unmaps the code of the program. Code that runs later is mapped again, by a minor page fault.
#[cfg(all(target_os = "linux", not(feature = "portable")))]
#[expect(unsafe_code, reason = "madvise(2) takes an address")]
pub(crate) fn unmap() {
    let Ok(maps) = std::fs::read_to_string("/proc/self/maps") else { return };
    let Some(code) = code_around(&maps, unmap as fn() as usize) else { return };
    // SAFETY: the range is one mapping of a file that was never writable, so its pages are read again as they are.
    unsafe { libc::madvise(code.start as *mut libc::c_void, code.len(), libc::MADV_DONTNEED) };
}

/// Other systems trim the memory of idle processes themselves.
#[cfg(not(all(target_os = "linux", not(feature = "portable"))))]
pub(crate) fn unmap() {}

/// The mapping with this address, if it is code from a file (proc_pid_maps(5)). A program that was unpacked into memory
/// has no file to read its code from again.
#[cfg(all(target_os = "linux", not(feature = "portable")))]
fn code_around(maps: &str, address: usize) -> Option<std::ops::Range<usize>> {
    maps.lines().find_map(|line| {
        let fields: Vec<&str> = line.split_ascii_whitespace().collect();
        let [range, "r-xp", _, _, inode, ..] = fields[..] else { return None };
        let (start, end) = range.split_once('-')?;
        let range = usize::from_str_radix(start, 16).ok()?..usize::from_str_radix(end, 16).ok()?;
        (inode != "0" && range.contains(&address)).then_some(range)
    })
}

#[cfg(all(test, target_os = "linux", not(feature = "portable")))]
mod tests {
    use super::*;

    #[test]
    fn only_code_from_a_file_is_unmapped() {
        let maps = "1000-2000 r--p 00000000 fe:00 77   /usr/bin/djdns\n\
                    2000-5000 r-xp 00001000 fe:00 77   /usr/bin/djdns\n\
                    5000-6000 rw-p 00004000 fe:00 77   /usr/bin/djdns\n\
                    7000-8000 r-xp 00000000 00:00 0\n";
        assert_eq!(code_around(maps, 0x4fff), Some(0x2000..0x5000));
        for address in [0x1000, 0x5000, 0x7000, 0x9000] {
            assert_eq!(code_around(maps, address), None, "{address:x}");
        }
    }
}
