//! The seeded random generator. It is a simulation's only source of randomness, so a seed replays the run.

use std::cell::Cell;

/// A SplitMix64 generator. Callers must use it in a deterministic order.
#[derive(Debug)]
pub struct Random(Cell<u64>);

impl Random {
    /// Creates a generator whose output is fully determined by `seed`.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        // Discard the first value, so that neighbouring seeds produce unrelated sequences.
        let random = Self(Cell::new(seed ^ 0x5851_f42d_4c95_7f2d));
        random.next();
        random
    }

    /// Returns 64 random bits.
    pub fn next(&self) -> u64 {
        let state = self.0.get().wrapping_add(0x9e37_79b9_7f4a_7c15);
        self.0.set(state);
        let mixed = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a random number in `0..bound`, or 0 if `bound` is 0.
    pub fn below(&self, bound: usize) -> usize {
        usize::try_from(self.next() >> 1).unwrap_or(0) % bound.max(1)
    }

    /// Returns a random number in `low..=high`.
    pub fn between(&self, low: u64, high: u64) -> u64 {
        low + self.next() % (high - low + 1)
    }

    /// Returns an exponentially distributed number, which models the interval between events of a Poisson
    /// process.
    pub fn exponential(&self, mean: u64) -> u64 {
        let uniform = self.between(1, u32::MAX.into()) as f64 / f64::from(u32::MAX);
        (-uniform.ln() * mean as f64) as u64
    }

    /// Returns true with a chance of `per_mille` in 1,000.
    pub fn chance(&self, per_mille: u64) -> bool {
        // Consume a random number even if `per_mille` is 0, so that disabling a fault does not affect later
        // random choices.
        self.next() % 1000 < per_mille
    }

    /// Returns a random element of `choices`, which must not be empty.
    pub fn pick<'a, T>(&self, choices: &'a [T]) -> &'a T {
        &choices[self.below(choices.len())]
    }

    /// Fills `bytes` with random data.
    pub fn fill(&self, bytes: &mut [u8]) {
        bytes.fill_with(|| self.next().to_le_bytes()[0]);
    }
}
