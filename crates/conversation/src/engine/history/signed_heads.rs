//! Signs the head of a history for an export, and collects the other members' confirmations of it (decision
//! 0039).

use conclave_crypto::{AgentId, AgentKey};

use super::HistorySnapshot;
use crate::binding::{HeadSignerRole, HeadStatement, HistoryHead};
use crate::engine::protocol::Conversation;

/// The signed statements that close an export by attesting where its history ends.
#[derive(Clone, Debug)]
pub struct SignedHeads {
    /// The history that the export must contain.
    pub snapshot: HistorySnapshot,
    /// The local agent's head statement, signed in the role of exporter.
    pub own: HeadStatement,
    /// Other members' head statements that are consistent with the exported history.
    pub confirmations: Vec<HeadStatement>,
    /// The members whose signed head is not in the local history.
    pub differing: Vec<AgentId>,
}

impl SignedHeads {
    /// Signs the conversation's head with `key`, and collects the other members' responses to head requests
    /// made at or after `since_ms`.
    pub(crate) fn sign_and_collect(
        conversation: &Conversation,
        key: &AgentKey,
        since_ms: u64,
        now_ms: u64,
    ) -> Option<Self> {
        let membership = conversation.membership();
        let head = conversation.certified_head();
        let pending = conversation.pending_posts();
        let mut signed = SignedHeads {
            snapshot: HistorySnapshot::from_conversation(conversation),
            own: HeadStatement::sign(HeadSignerRole::Exporter, membership, head, pending, now_ms, key)?,
            confirmations: Vec::new(),
            differing: Vec::new(),
        };
        for response in conversation.head_responses(since_ms) {
            let records = conversation
                .chain()
                .ordinal(&response.head.record_hash)
                .map(|ordinal| ordinal + 1);
            if records == Some(response.head.records) || response.head == HistoryHead::EMPTY {
                signed.confirmations.push(*response);
            } else {
                signed.differing.push(response.member);
            }
        }
        Some(signed)
    }
}
