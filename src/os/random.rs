//! Randomness from the operating system. The layers below get random values as arguments.

#![expect(clippy::disallowed_methods, reason = "the only real randomness")]

use std::cell::RefCell;

/// Random bytes from the operating system.
///
/// # Panics
/// If the system has none. Keys and signatures would not be safe.
pub fn bytes<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).expect("the system has random numbers");
    bytes
}

/// Unpredictable bits. Each thread draws some in advance, since a system call costs as much as the rest of a small task.
pub fn words() -> [u64; 5] {
    const DRAWS_PER_REFILL: usize = 64;
    thread_local!(static DRAWN: RefCell<Vec<[u64; 5]>> = const { RefCell::new(Vec::new()) });
    DRAWN.with_borrow_mut(|drawn| {
        if let Some(words) = drawn.pop() {
            return words;
        }
        let bytes = bytes::<{ 40 * DRAWS_PER_REFILL }>();
        let word = |at: usize| u64::from_ne_bytes(std::array::from_fn(|n| bytes[at + n]));
        let draw = |n: usize| std::array::from_fn(|m| word(40 * n + 8 * m));
        drawn.extend((1..DRAWS_PER_REFILL).map(draw));
        draw(0)
    })
}
