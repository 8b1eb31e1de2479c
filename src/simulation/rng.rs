//! Deterministic random numbers from a seed.

use rand_xoshiro::{
    SplitMix64,
    rand_core::{Rng as _, SeedableRng as _},
};

/// A pseudo-random number generator.
#[derive(Clone, Debug)]
pub(crate) struct SeededRng(SplitMix64);

impl SeededRng {
    /// Creates a generator. Equal seeds give equal numbers.
    pub(crate) fn new(seed: u64) -> SeededRng {
        let state = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ 0x5851_f42d_4c95_7f2d;
        SeededRng(SplitMix64::seed_from_u64(state))
    }

    /// Returns any number.
    pub(crate) fn next_u64(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns a number below `end`, or 0 if `end` is 0.
    pub(crate) fn next_below(&mut self, end: u64) -> u64 {
        self.next_u64().checked_rem(end).unwrap_or(0)
    }

    /// Returns a number from `from` to `to`, both included.
    pub(crate) fn next_between(&mut self, from: u64, to: u64) -> u64 {
        from + self.next_below(to.saturating_sub(from).saturating_add(1))
    }

    /// Returns true with a probability in ten-thousandths.
    pub(crate) fn happens_with_basis_points(&mut self, in_ten_thousand: u64) -> bool {
        self.next_below(10_000) < in_ten_thousand
    }

    /// Returns a random element.
    pub(crate) fn choose<'t, T>(&mut self, all: &'t [T]) -> Option<&'t T> {
        all.get(self.next_below(all.len() as u64) as usize)
    }
}
