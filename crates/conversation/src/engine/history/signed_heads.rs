//! Signs where a history ends, and adds the other members' confirmations (decision 0039).

use conclave_crypto::{AgentId, AgentKey};

use super::HistorySnapshot;
use crate::binding::{Head, HeadRole, HeadStatement};
use crate::engine::protocol::Conversation;

/// The statements that end an export.
#[derive(Clone, Debug)]
pub struct SignedHeads {
    /// The history that the export must contain.
    pub snapshot: HistorySnapshot,
    /// The local agent's statement, as the exporter.
    pub own: HeadStatement,
    /// Other members' statements about records of that history.
    pub confirmations: Vec<HeadStatement>,
    /// The members that signed a record which the local agent does not have.
    pub differing: Vec<AgentId>,
}

impl SignedHeads {
    /// Signs a conversation's head with `key`, and adds the answers to requests that were made at or after `since_ms`.
    pub(crate) fn of(
        conversation: &Conversation,
        key: &AgentKey,
        since_ms: u64,
        now_ms: u64,
    ) -> Option<Self> {
        let membership = conversation.membership();
        let head = conversation.certified_head();
        let pending = conversation.pending_posts();
        let mut signed = SignedHeads {
            snapshot: HistorySnapshot::of(conversation),
            own: HeadStatement::sign(HeadRole::Exporter, membership, head, pending, now_ms, key)?,
            confirmations: Vec::new(),
            differing: Vec::new(),
        };
        for answer in conversation.head_answers(since_ms) {
            let records = conversation
                .chain()
                .ordinal(&answer.head.record_hash)
                .map(|ordinal| ordinal + 1);
            if records == Some(answer.head.records) || answer.head == Head::EMPTY {
                signed.confirmations.push(*answer);
            } else {
                signed.differing.push(answer.member);
            }
        }
        Some(signed)
    }
}
