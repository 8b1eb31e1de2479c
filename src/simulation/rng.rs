//! Deterministic random numbers from a seed.

/// A pseudo-random number generator (SplitMix64, Steele et al. 2014; public-domain constants).
#[derive(Clone, Debug)]
pub(crate) struct SeededRng(u64);

impl SeededRng {
    /// Creates a generator. Equal seeds give equal numbers.
    pub(crate) fn new(seed: u64) -> SeededRng {
        SeededRng(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ 0x5851_f42d_4c95_7f2d)
    }

    /// Returns any number.
    pub(crate) fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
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
