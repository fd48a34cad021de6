//! The trait for sources of random bytes. The browser, the Worker and the tests each supply their own.

/// A source of cryptographically secure random bytes.
pub trait Randomness {
    /// Fills all of `bytes` with random data.
    fn fill(&mut self, bytes: &mut [u8]);
}

impl<R: Randomness + ?Sized> Randomness for &mut R {
    fn fill(&mut self, bytes: &mut [u8]) {
        (**self).fill(bytes);
    }
}

impl<R: Randomness + ?Sized> Randomness for Box<R> {
    fn fill(&mut self, bytes: &mut [u8]) {
        (**self).fill(bytes);
    }
}

/// Returns `N` random bytes.
pub fn random_array<const N: usize>(randomness: &mut (impl Randomness + ?Sized)) -> [u8; N] {
    let mut bytes = [0; N];
    randomness.fill(&mut bytes);
    bytes
}

/// A deterministic source of bytes, computed as the SHA-256 of a seed and a counter. Its output is
/// predictable, so use it only in tests and the simulation.
#[cfg(any(test, feature = "test-support"))]
#[derive(Clone, Debug)]
pub struct SeededRandomness {
    seed: [u8; 32],
    counter: u64,
    block: [u8; 32],
    used: usize,
}

#[cfg(any(test, feature = "test-support"))]
impl SeededRandomness {
    /// Creates a source whose output depends only on `seed`.
    pub fn new(seed: u64) -> Self {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&seed.to_be_bytes());
        Self {
            seed: bytes,
            counter: 0,
            block: [0; 32],
            used: 32,
        }
    }
}

#[cfg(any(test, feature = "test-support"))]
impl Randomness for SeededRandomness {
    fn fill(&mut self, bytes: &mut [u8]) {
        use sha2::{Digest, Sha256};
        for byte in bytes {
            if self.used == self.block.len() {
                let hash = Sha256::new()
                    .chain_update(self.seed)
                    .chain_update(self.counter.to_be_bytes());
                self.block = hash.finalize().into();
                self.counter += 1;
                self.used = 0;
            }
            *byte = self.block[self.used];
            self.used += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeded_randomness_returns_the_same_bytes_regardless_of_read_sizes() {
        let whole: [u8; 100] = random_array(&mut SeededRandomness::new(7));
        let mut source = SeededRandomness::new(7);
        let mut pieces = Vec::new();
        for length in [1, 0, 31, 33, 35] {
            let mut piece = vec![0; length];
            source.fill(&mut piece);
            pieces.extend(piece);
        }
        assert_eq!(whole.as_slice(), pieces);
        assert_ne!(whole, random_array::<100>(&mut SeededRandomness::new(8)));
    }
}
