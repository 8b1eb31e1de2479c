//! The memory that a page may use in a 32-bit process.
//!
//! The node checks each page against it, and the client a zone file before it parses that.

use crate::{
    limits::{
        MEMORY_PER_LEAF, MEMORY_PER_STATE_BYTE, PAGES_MEMORY_RESERVE_DIVISOR,
        PAGES_MEMORY_SMALL_DIVISOR,
    },
    problem::MemoryLimit,
};

/// The memory for this many leaves of a state, whose values have this many bytes.
pub fn estimate_for_leaves(count: usize, bytes: usize) -> u64 {
    count as u64 * MEMORY_PER_LEAF + bytes as u64 * MEMORY_PER_STATE_BYTE
}

/// The memory limit as one page sees it.
#[derive(Clone, Copy, Debug)]
pub struct MemoryBudget {
    /// Bytes for all pages together.
    pub max: u64,
    /// Bytes that the other pages need.
    pub taken: u64,
    /// Whether a user of this machine chose the page. Pages that only queries brought never get the reserve.
    pub is_chosen: bool,
}

impl MemoryBudget {
    /// The budget of a page that is alone.
    pub fn for_single_page(max: u64) -> MemoryBudget {
        MemoryBudget { max, taken: 0, is_chosen: true }
    }

    /// Bytes that a stored page may need at the start.
    pub fn free_bytes(self) -> u64 {
        self.max.saturating_sub(self.taken)
    }

    /// Bytes that a page of this size may need when it arrives or grows.
    fn allowed_bytes(self, needed: u64) -> u64 {
        let is_small = needed <= self.max / PAGES_MEMORY_SMALL_DIVISOR;
        let reserve =
            if is_small && self.is_chosen { 0 } else { self.max / PAGES_MEMORY_RESERVE_DIVISOR };
        self.free_bytes().saturating_sub(reserve)
    }

    /// Checks a page that needs this many bytes when it has arrived or grown.
    pub fn check(self, needed: u64) -> Result<(), PageTooLargeError> {
        let allowed = self.allowed_bytes(needed);
        if needed <= allowed { Ok(()) } else { Err(PageTooLargeError { allowed, budget: self }) }
    }

    /// The refusal of a stored page that needs more than [`MemoryBudget::free_bytes`].
    pub fn exceeded_error(self) -> PageTooLargeError {
        PageTooLargeError { allowed: self.free_bytes(), budget: self }
    }

    pub fn others_are_large(self) -> bool {
        self.taken > self.max / PAGES_MEMORY_SMALL_DIVISOR
    }
}

/// A page needs more memory than is left.
#[derive(Clone, Copy, Debug)]
pub struct PageTooLargeError {
    /// Bytes that the page may need.
    pub allowed: u64,
    budget: MemoryBudget,
}

impl PageTooLargeError {
    /// The limit, which prints as the cause and the remedy.
    pub fn memory_limit(&self) -> MemoryLimit {
        MemoryLimit {
            allowed: self.allowed,
            max: self.budget.max,
            others_are_large: self.budget.others_are_large(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_pages_leave_a_reserve_for_small_pages() {
        let fits = |taken, needed| {
            MemoryBudget { taken, ..MemoryBudget::for_single_page(6400) }.check(needed).is_ok()
        };
        assert!(fits(0, 5600) && !fits(0, 5601));
        assert!(fits(5000, 600) && !fits(5000, 601));
        assert!(fits(5600, 100) && !fits(5600, 101));
        assert!(fits(6350, 50) && !fits(6350, 51) && !fits(7000, 1));
        assert!(MemoryBudget { max: 6400, taken: 5600, is_chosen: false }.check(1).is_err());
    }

    #[test]
    fn a_refusal_has_its_cause_and_a_remedy() {
        let refusal = |taken: u64| {
            let budget =
                MemoryBudget { taken: taken << 20, ..MemoryBudget::for_single_page(768 << 20) };
            budget.check(700 << 20).unwrap_err().to_string()
        };
        assert_eq!(
            refusal(0),
            "the page is too large for a 32-bit machine\n\
             It needs more than the 672 MiB of memory that are available for it. All pages together may use 768 MiB.\n\
             Use a 64-bit system for this page"
        );
        assert!(refusal(100).contains("572 MiB") && refusal(100).ends_with("`djdns page forget`"));
    }
}
