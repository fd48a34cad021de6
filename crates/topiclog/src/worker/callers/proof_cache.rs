//! Caches verified agent proofs, so that a call costs one hash instead of two signature verifications.

use conclave_crypto::agent_proof::ProvenAgent;
use lru::LruCache;
use sha2::{Digest as _, Sha256};

const PROOFS_MAX: usize = 4_096;

/// An LRU cache of verified proofs. It keeps only each agent's latest proof, so an agent that signs many
/// proofs cannot evict other agents' entries.
#[derive(Debug)]
pub(crate) struct AgentProofCache(LruCache<[u8; 32], ProvenAgent>);

impl Default for AgentProofCache {
    fn default() -> Self {
        // A bounded `LruCache` would allocate its full capacity up front, so `insert` enforces the bound
        // instead.
        Self(LruCache::unbounded())
    }
}

impl AgentProofCache {
    /// Returns the agent for `proof` if the proof has already been verified and has not expired.
    pub(crate) fn get(&mut self, proof: &str, now_seconds: u64) -> Option<ProvenAgent> {
        let proven = self.0.get(&hash(proof))?;
        (now_seconds <= proven.accepted_until_seconds).then_some(*proven)
    }

    pub(crate) fn insert(&mut self, proof: &str, proven: ProvenAgent) {
        // This linear search costs far less than the signature verification that precedes it.
        if let Some((&earlier, _)) = self.0.iter().find(|(_, other)| other.agent == proven.agent) {
            self.0.pop(&earlier);
        } else if self.0.len() == PROOFS_MAX {
            self.0.pop_lru();
        }
        self.0.put(hash(proof), proven);
    }
}

fn hash(proof: &str) -> [u8; 32] {
    Sha256::digest(proof).into()
}

#[cfg(test)]
mod tests {
    use conclave_crypto::AgentId;

    use super::*;

    fn proven(agent: usize) -> ProvenAgent {
        ProvenAgent {
            agent: AgentId::from_bytes((agent as u128).to_be_bytes()),
            user: None,
            accepted_until_seconds: 10,
        }
    }

    #[test]
    fn a_cached_proof_is_not_evicted_by_a_flood_of_proofs_from_another_agent() {
        let mut cache = AgentProofCache::default();
        cache.insert("first", proven(0));
        (0..PROOFS_MAX).for_each(|number| cache.insert(&number.to_string(), proven(1)));
        assert_eq!(cache.get("first", 10), Some(proven(0)));
        assert_eq!(cache.get("first", 11), None);
    }

    #[test]
    fn a_full_cache_evicts_the_least_recently_used_proof() {
        let mut cache = AgentProofCache::default();
        (0..=PROOFS_MAX).for_each(|number| cache.insert(&number.to_string(), proven(number)));
        assert_eq!([cache.get("0", 0), cache.get("1", 0)], [None, Some(proven(1))]);
    }
}
