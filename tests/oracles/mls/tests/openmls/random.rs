//! A seeded random number generator that can also corrupt bytes.

/// A deterministic SplitMix64 random number generator.
#[derive(Clone, Debug)]
pub(crate) struct Random(u64);

impl Random {
    #[must_use]
    pub(crate) const fn new(seed: u64) -> Random {
        Random(seed)
    }

    pub(crate) fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a random number less than `bound`, which must not be 0.
    pub(crate) fn below(&mut self, bound: usize) -> usize {
        let bound = u64::try_from(bound).unwrap_or(u64::MAX);
        usize::try_from(self.next_u64() % bound).unwrap_or(0)
    }

    /// Picks a random item. `items` must not be empty.
    pub(crate) fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.below(items.len())]
    }

    /// Returns true with probability `1 / chances`.
    pub(crate) fn one_in(&mut self, chances: usize) -> bool {
        self.below(chances) == 0
    }

    /// Copies `bytes` with up to three random changes: overwrite, insert, remove, truncate or append. Prefers
    /// small values, because lengths, kinds and presence bytes are small.
    pub(crate) fn damage(&mut self, bytes: &[u8]) -> Vec<u8> {
        let mut damaged = bytes.to_vec();
        for _ in 0..self.below(4) {
            let at = self.below(damaged.len() + 1);
            let value = if self.one_in(2) {
                self.below(5)
            } else {
                self.below(256)
            };
            let value = u8::try_from(value).unwrap_or(0);
            match self.below(8) {
                0 => damaged.insert(at, value),
                1 if at < damaged.len() => drop(damaged.remove(at)),
                2 if self.one_in(4) => damaged.truncate(at),
                3 if self.one_in(4) => damaged.push(value),
                _ => {
                    if let Some(byte) = damaged.get_mut(at) {
                        *byte = value;
                    }
                }
            }
        }
        damaged
    }
}
