//! Reports the memory used because of other agents' messages, and the work done, so that operators and tests can check the limits.

use crate::engine::Engine;

/// Counts of the items in memory because of other agents' messages, excluding certified history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MemoryUse {
    /// Strangers' invitations for which nothing is signed.
    pub watched: usize,
    /// Strangers' conversations in which a post is signed.
    pub unasked: usize,
    /// Bytes of strangers' envelopes that wait in the backlog.
    pub backlog_bytes: usize,
    /// Actions with their signatures and votes.
    pub actions: usize,
    /// Votes and proposals that recovering conversations keep for later.
    pub buffered: usize,
    /// Envelopes in the outbox.
    pub envelopes: usize,
    /// Catch-up answers that wait for a store read, each with its request.
    pub answers: usize,
    /// Statements cached as verified.
    pub remembered: usize,
}

/// Counts of expensive work since the engine opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Work {
    /// Decisions whether a conversation is read.
    pub verdicts: u64,
    /// Attempts to open and verify an outer message.
    pub opened: u64,
}

impl Engine {
    /// Returns the work done so far.
    pub fn work(&self) -> Work {
        Work {
            verdicts: self.contacts.verdicts(),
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
            unasked: self
                .pending_invitations()
                .filter(|pending| pending.is_signed)
                .count(),
            backlog_bytes: self.feeds.backlog_bytes(),
            remembered: self.shared.remembered(),
            ..MemoryUse::default()
        };
        for (conversation_id, conversation) in &self.conversations {
            let counts = conversation.item_counts();
            memory_use.actions += counts.actions;
            memory_use.buffered += counts.buffered;
            memory_use.envelopes += self.shared.outbox().pending(conversation_id);
            memory_use.answers += counts.answers;
        }
        memory_use
    }
}
