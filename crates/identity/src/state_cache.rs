//! Caches association states by the hash of the log prefix that produced them, in the memory of one process.
//!
//! A log is append-only, and replaying it depends only on its bytes. So a cached state never goes stale, and
//! only later entries need verifying. Losing the cache only costs time.

use std::sync::Arc;

use lru::LruCache;
use sha2::{Digest as _, Sha256};

use crate::state::AssociationState;

/// A hash chain over a prefix of an inbox's log: each entry's message hash is combined with the hash of the
/// preceding entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LogPrefixHash([u8; 32]);

impl LogPrefixHash {
    /// The hash of the empty prefix.
    pub const EMPTY: LogPrefixHash = LogPrefixHash([0; 32]);

    /// Returns the hash of this prefix extended by one entry with the given message hash.
    #[must_use]
    pub fn extended_with(&self, message_hash: &[u8; 32]) -> LogPrefixHash {
        LogPrefixHash(
            Sha256::new()
                .chain_update(self.0)
                .chain_update(message_hash)
                .finalize()
                .into(),
        )
    }
}

/// A least-recently-used cache of inbox association states, keyed by the hash of the log prefix that produced
/// each.
#[derive(Debug)]
pub struct StateCache {
    budget_bytes: usize,
    used_bytes: usize,
    /// Each state with its size in bytes.
    states: LruCache<LogPrefixHash, (Arc<AssociationState>, usize)>,
}

/// The approximate overhead of a cache entry, in bytes.
const ENTRY_BYTES: usize = 256;

impl StateCache {
    /// Creates a cache that uses at most about `budget_bytes`. 0 disables caching.
    #[must_use]
    pub fn new(budget_bytes: usize) -> StateCache {
        StateCache {
            budget_bytes,
            used_bytes: 0,
            states: LruCache::unbounded(),
        }
    }

    /// Returns the cached state that results from replaying the log prefix, if any.
    pub fn get(&mut self, prefix: &LogPrefixHash) -> Option<Arc<AssociationState>> {
        self.states.get(prefix).map(|(state, _)| Arc::clone(state))
    }

    /// Caches the state that results from replaying a log prefix, which must already have been verified.
    pub fn put(&mut self, prefix: LogPrefixHash, state: Arc<AssociationState>) {
        let bytes = ENTRY_BYTES + state.approximate_bytes();
        if bytes > self.budget_bytes {
            return;
        }
        self.used_bytes += bytes;
        if let Some((_, replaced_bytes)) = self.states.put(prefix, (state, bytes)) {
            self.used_bytes -= replaced_bytes;
        }
        while self.used_bytes > self.budget_bytes
            && let Some((_, (_, freed_bytes))) = self.states.pop_lru()
        {
            self.used_bytes -= freed_bytes;
        }
    }
}
