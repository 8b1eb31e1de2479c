//! Drops all capabilities of the process that answering DNS does not need (capabilities(7)).
//!
//! Capabilities belong to threads, and a new thread inherits those of its parent. So this runs
//! before any other thread starts.

use std::io;

use rustix::thread::{
    CapabilitySet, CapabilitySets, capabilities, capability_is_in_bounding_set,
    clear_ambient_capability_set, remove_capability_from_bounding_set, set_capabilities,
    set_no_new_privs,
};

/// Drops all capabilities of this thread and its future children, also across exec. Root keeps
/// access to its own files.
///
/// # Errors
/// When the system refuses.
pub fn give_up() -> io::Result<()> {
    // Only CAP_SETPCAP allows narrowing the bounding set. With no_new_privs that set has no effect
    // anyway.
    if capabilities(None)?.effective.contains(CapabilitySet::SETPCAP) {
        for right in all().take_while(|right| capability_is_in_bounding_set(*right).is_ok()) {
            remove_capability_from_bounding_set(right)?;
        }
    }
    clear_ambient_capability_set()?;
    set_no_new_privs(true)?;
    let none = CapabilitySet::empty();
    set_capabilities(None, CapabilitySets { effective: none, permitted: none, inheritable: none })?;
    Ok(())
}

/// Every capability bit, including those that this kernel does not know.
fn all() -> impl Iterator<Item = CapabilitySet> {
    (0..u64::BITS).map(|bit| CapabilitySet::from_bits_retain(1 << bit))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The capabilities of this thread by name, as /proc shows them.
    fn rights() -> Vec<(String, u64)> {
        let status = std::fs::read_to_string("/proc/thread-self/status").unwrap();
        let of = |line: &str| {
            let (name, mask) = line.split_once(":\t").unwrap();
            (name.to_owned(), u64::from_str_radix(mask, 16).unwrap())
        };
        let is_right = |line: &&str| line.starts_with("Cap") || line.starts_with("NoNewPrivs");
        status.lines().filter(is_right).map(of).collect()
    }

    #[test]
    fn no_capability_is_left_or_can_be_regained() {
        let could_narrow = capabilities(None).unwrap().effective.contains(CapabilitySet::SETPCAP);
        let after = std::thread::spawn(|| {
            give_up().unwrap();
            give_up().unwrap();
            // A thread inherits its parent's capabilities.
            std::thread::spawn(rights).join().unwrap()
        });
        for (name, value) in after.join().unwrap() {
            match name.as_str() {
                "NoNewPrivs" => assert_eq!(value, 1),
                "CapBnd" if !could_narrow => {}
                _ => assert_eq!(value, 0, "{name}"),
            }
        }
    }
}
