//! Reports how much memory other agents' messages take up and how much work the engine has done, so that
//! operators and tests can check the limits.

use crate::engine::Engine;

/// Counts of the items held in memory as a result of other agents' messages, excluding certified history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MemoryUse {
    /// The number of conversations started by strangers in which the local agent has not signed anything yet.
    pub watched: usize,
    /// The number of conversations started by strangers in which the local agent has signed a post.
    pub unaccepted: usize,
    /// The total size in bytes of strangers' envelopes queued in the backlog.
    pub backlog_bytes: usize,
    /// The number of actions held in memory with their signatures and votes.
    pub actions: usize,
    /// The number of votes and proposals buffered by recovering conversations.
    pub buffered: usize,
    /// The number of envelopes in the outbox.
    pub envelopes: usize,
    /// The number of catch-up responses waiting for a store read, each of which holds its request.
    pub responses: usize,
    /// The number of signatures and votes cached as verified.
    pub cached_evidence: usize,
}

/// Counts of the expensive operations performed since the engine was opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WorkCounters {
    /// The number of times the engine has evaluated whether to read a conversation.
    pub read_evaluations: u64,
    /// The number of attempts to decrypt and verify an outer message.
    pub opened: u64,
}

impl Engine {
    /// Returns counts of the expensive operations performed so far.
    pub fn work_counters(&self) -> WorkCounters {
        WorkCounters {
            read_evaluations: self.contacts.read_evaluation_count(),
            opened: self.opened,
        }
    }

    /// Returns the current memory use.
    pub fn memory_use(&self) -> MemoryUse {
        let mut memory_use = MemoryUse {
            watched: self
                .pending_invitations()
                .filter(|pending| !pending.is_signed)
                .count(),
            unaccepted: self
                .pending_invitations()
                .filter(|pending| pending.is_signed)
                .count(),
            backlog_bytes: self.feeds.backlog_bytes(),
            cached_evidence: self.shared.cached_evidence_count(),
            ..MemoryUse::default()
        };
        for (conversation_id, conversation) in &self.conversations {
            let counts = conversation.item_counts();
            memory_use.actions += counts.actions;
            memory_use.buffered += counts.buffered;
            memory_use.envelopes += self.shared.outbox().pending_count(conversation_id);
            memory_use.responses += counts.responses;
        }
        memory_use
    }
}
