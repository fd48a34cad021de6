//! Caches verified evidence messages, to avoid verifying them again.

use std::collections::VecDeque;

use conclave_crypto::identifiers::SignedMessageDigest;
use litemap::LiteMap;

use super::VerifiedEvidence;
use crate::values::EvidenceStatement;

/// A size-limited cache of fully verified evidence messages and their statements.
///
/// Entries are keyed by the digest of the complete signed message. The message contains the digest of its
/// sender's agent card, so a cached message was verified against exactly that card.
#[derive(Debug, Clone)]
pub struct EvidenceCache {
    capacity: usize,
    known: LiteMap<SignedMessageDigest, EvidenceStatement>,
    oldest_first: VecDeque<SignedMessageDigest>,
}

impl EvidenceCache {
    /// The default capacity: enough for the evidence of about thirty posts among 32 members, and under a
    /// megabyte when full.
    pub const CAPACITY_DEFAULT: usize = 2_048;

    /// Creates a cache of at most `capacity` messages that evicts the oldest first. Zero disables caching.
    pub fn new(capacity: usize) -> Self {
        Self {
            capacity,
            known: LiteMap::new(),
            oldest_first: VecDeque::new(),
        }
    }

    /// The number of cached messages.
    pub fn len(&self) -> usize {
        self.known.len()
    }

    /// Whether the cache is empty.
    pub fn is_empty(&self) -> bool {
        self.known.is_empty()
    }

    /// Whether caching is enabled.
    pub(super) fn is_enabled(&self) -> bool {
        self.capacity > 0
    }

    pub(super) fn statement(&self, message: &SignedMessageDigest) -> Option<&EvidenceStatement> {
        self.known.get(message)
    }

    /// Caches evidence that the local agent has just signed.
    pub(crate) fn add(&mut self, evidence: &VerifiedEvidence) {
        self.insert(evidence.encoded().digest(), evidence.statement());
    }

    pub(super) fn insert(&mut self, message: SignedMessageDigest, statement: &EvidenceStatement) {
        if !self.is_enabled() || self.known.contains_key(&message) {
            return;
        }
        self.known.insert(message, statement.clone());
        self.oldest_first.push_back(message);
        if self.oldest_first.len() > self.capacity
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.known.remove(&oldest);
        }
    }
}

impl Default for EvidenceCache {
    fn default() -> Self {
        Self::new(Self::CAPACITY_DEFAULT)
    }
}

#[cfg(test)]
mod tests {
    use conclave_crypto::identifiers::AgentId;
    use conclave_crypto::wire_version::WIRE_VERSION;

    use super::*;
    use crate::values::{ActionHash, ActionSignatureKind, ActionSignatureStatement};

    fn insert(memory: &mut EvidenceCache, byte: u8) {
        let statement = ActionSignatureStatement {
            sharness_version: WIRE_VERSION,
            kind: ActionSignatureKind,
            signer_agent_id: AgentId::from_bytes([byte; 16]),
            action_hash: ActionHash::from_bytes([byte; 32]),
        };
        memory.insert(SignedMessageDigest::from_bytes([byte; 32]), &statement.into());
    }

    #[test]
    fn a_full_cache_evicts_the_oldest_entry() {
        let mut memory = EvidenceCache::new(2);
        for byte in [1, 2, 2, 3] {
            insert(&mut memory, byte);
        }
        assert_eq!(memory.len(), 2);
        let knows = |byte: u8| {
            memory
                .statement(&SignedMessageDigest::from_bytes([byte; 32]))
                .is_some()
        };
        assert!(!knows(1) && knows(2) && knows(3));
    }

    #[test]
    fn a_cache_with_zero_capacity_stores_nothing() {
        let mut memory = EvidenceCache::new(0);
        insert(&mut memory, 1);
        assert!(memory.is_empty());
    }
}
