//! Caches the Registry's response to GetSigner, which every active endpoint requests every five minutes.

use bytes::Bytes;

/// How long a GetSigner response is cached. It must stay well below the ten minutes between a new key's
/// publication and its first use.
const LIFETIME_NS: u64 = 10_000_000_000;

#[derive(Debug, Default)]
pub(crate) struct SignerCache {
    /// The cached response, and the time at which the call that fetched it started.
    cached: Option<(Bytes, u64)>,
    /// The number of times the cache has been cleared, used to discard responses that were in flight at the
    /// time.
    generation: u64,
}

/// A cache miss, which records when the resulting call to the Registry started.
#[derive(Debug)]
pub(crate) struct CacheMiss {
    started_ns: u64,
    generation: u64,
}

impl SignerCache {
    pub(crate) fn get(&self, now_ns: u64) -> Result<Bytes, CacheMiss> {
        match &self.cached {
            // Check the lower bound too, because the clock may have been set back.
            Some((response, started_ns)) if (*started_ns..started_ns + LIFETIME_NS).contains(&now_ns) => {
                Ok(response.clone())
            }
            _ => Err(CacheMiss {
                started_ns: now_ns,
                generation: self.generation,
            }),
        }
    }

    /// Caches the `response` fetched after `miss`, unless the cache has been cleared since then, in which
    /// case the keys may have changed.
    pub(crate) fn insert(&mut self, miss: &CacheMiss, response: Bytes) {
        if miss.generation == self.generation {
            self.cached = Some((response, miss.started_ns));
        }
    }

    /// Invalidates the cache. Call this after a key rotation or a restore.
    pub(crate) fn clear(&mut self) {
        self.cached = None;
        self.generation += 1;
    }
}
