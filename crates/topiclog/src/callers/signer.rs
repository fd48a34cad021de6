//! Caches the Registry's answer to GetSigner, which every active endpoint asks for every five minutes.

use bytes::Bytes;

/// How long an answer is served. It must stay far below the ten minutes between a new key's publication and its first use.
const LIFETIME_NS: u64 = 10_000_000_000;

#[derive(Debug, Default)]
pub(crate) struct SignerCache {
    /// The response, and when its call began.
    kept: Option<(Bytes, u64)>,
    /// How often the cache was cleared.
    generation: u64,
}

/// A call to the Registry that has begun.
#[derive(Debug)]
pub(crate) struct Miss {
    began_ns: u64,
    generation: u64,
}

impl SignerCache {
    pub(crate) fn get(&self, now_ns: u64) -> Result<Bytes, Miss> {
        match &self.kept {
            // The clock may have been set back.
            Some((response, began_ns)) if (*began_ns..began_ns + LIFETIME_NS).contains(&now_ns) => {
                Ok(response.clone())
            }
            _ => Err(Miss {
                began_ns: now_ns,
                generation: self.generation,
            }),
        }
    }

    /// Keeps the response to `miss`, unless the keys may have changed since its call began.
    pub(crate) fn keep(&mut self, miss: &Miss, response: Bytes) {
        if miss.generation == self.generation {
            self.kept = Some((response, miss.began_ns));
        }
    }

    /// Call this after a rotation or a restore.
    pub(crate) fn clear(&mut self) {
        self.kept = None;
        self.generation += 1;
    }
}
