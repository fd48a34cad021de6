//! The row types of every table.
//!
//! All rows are JSON, except for certified records and their checkpoint pages. Ids are typed here and stored
//! as text. `canonical_*` fields contain a value's exact RFC 8785 text. A decoded row is untrusted until
//! startup or a history read has verified it.

mod certified_record;
mod chain_mac;
mod checkpoint_page;
mod conversation_summary;
mod idempotency_key;
mod ids;
mod outbox_and_cursors;
mod post_notice;
mod rate_limit_buckets;
mod tombstone;

use conclave_crypto::{AgentId, RouterInstanceId};
use serde::{Deserialize, Serialize};

use super::{Key, Row, Table};
use crate::values::{ActionHash, AnchorHash, ConversationId, MembershipHash, PostId, RecordHash};

pub use certified_record::{
    CertifiedRecordRow, DeliveryState, PackedAction, PackedRecord, PackedStatement, PostOrigin, StatementForm,
};
pub use chain_mac::{ChainMac, MacTag};
pub use checkpoint_page::{PAGE_RECORDS, RecordMetadata, RecordPageRow};
pub use conversation_summary::{
    ConversationSummaryRow, IndexRange, IndexRow, LoadSchedule, PartyUsageRow, ReadPosition,
};
pub use idempotency_key::{SEND_KEY_BYTES_MAX, SendKey, SendKeyError};
pub use ids::{EvidenceSubjectId, Feed, Party};
pub use outbox_and_cursors::*;
pub use post_notice::NoticeRow;
pub use rate_limit_buckets::{RateLimitBucketsRow, StoredLeakyBucket, TrafficKind};
pub use tombstone::{DeletionProgressRow, TombstoneRow};

/// The agent this store belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IdentityBindingRow {
    /// The local agent.
    pub agent_id: AgentId,
    /// The local agent's card, as canonical JSON.
    pub canonical_agent_card: String,
    /// Whether another endpoint has been seen using the agent's key. If so, this store never signs again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub key_used_elsewhere: bool,
}
row!(IdentityBindingRow, IdentityBinding, |_row| {
    IdentityBindingRow::singleton_key()
});

impl IdentityBindingRow {
    /// Returns the key of the table's only row.
    pub fn singleton_key() -> Key {
        Key::single(1_u64)
    }
}

/// The membership of one conversation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MembershipRow {
    /// The conversation's id.
    pub conversation_id: ConversationId,
    /// The hash of the membership descriptor.
    pub membership_hash: MembershipHash,
    /// The membership descriptor, as canonical JSON.
    pub canonical_membership: String,
}
row!(MembershipRow, Memberships, |row| Key::single(row.conversation_id));

/// A stored anchor: the statement that ties a conversation's history to one Router instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AnchorRow {
    /// The conversation's id.
    pub conversation_id: ConversationId,
    /// Hash of the anchor's body.
    pub anchor_hash: AnchorHash,
    /// Position among the conversation's anchors, from 0.
    pub position: u64,
    /// The hash of the anchor that this one replaced, or `None` for a genesis anchor.
    pub previous_anchor_hash: Option<AnchorHash>,
    /// The hash of the record that the re-anchor selected as the head, or `None` for a genesis anchor.
    pub selected_record_hash: Option<RecordHash>,
    /// The genesis anchor body or the completed re-anchor, as canonical JSON.
    pub canonical_anchor: String,
}
row!(AnchorRow, Anchors, |row| Key::single(row.conversation_id)
    .with(row.anchor_hash));

impl AnchorRow {
    /// Returns whether this is the conversation's first anchor.
    pub fn is_genesis(&self) -> bool {
        self.position == 0 && self.previous_anchor_hash.is_none() && self.selected_record_hash.is_none()
    }
}

/// A conversation's current anchor and head.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ConversationStateRow {
    /// The conversation's id.
    pub conversation_id: ConversationId,
    /// The hash of the conversation's membership.
    pub membership_hash: MembershipHash,
    /// The hash of the current anchor, which new actions must reference.
    pub current_anchor_hash: AnchorHash,
    /// The hash of the last certified record, or `None` while the conversation is empty.
    pub head_record_hash: Option<RecordHash>,
    /// The head's zero-based index in the chain, or -1 while the conversation is empty.
    pub head_ordinal: i64,
    /// The MAC that proves that the older records have not changed since they were verified.
    #[serde(default, skip_serializing_if = "ChainMac::is_empty")]
    pub mac: ChainMac,
}
row!(ConversationStateRow, ConversationState, |row| Key::single(
    row.conversation_id
));

impl ConversationStateRow {
    /// Returns the number of certified records, or `None` if the head's ordinal is invalid (below -1).
    pub fn record_count(&self) -> Option<u64> {
        u64::try_from(self.head_ordinal.checked_add(1)?).ok()
    }
}

/// A post by the local agent that is not yet certified.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PostIntentRow {
    /// The author: the local agent.
    pub author_agent_id: AgentId,
    /// The post's id.
    pub post_id: PostId,
    /// Sequence number in the order in which intents were stored, from 0.
    pub intent_sequence: u64,
    /// The conversation's id.
    pub conversation_id: ConversationId,
    /// The hash of the conversation's membership.
    pub membership_hash: MembershipHash,
    /// The post intent, as canonical JSON.
    pub canonical_intent: String,
    /// The idempotency key that the host supplied for the post, if any. Unique within the conversation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub send_key: Option<SendKey>,
}
row!(PostIntentRow, PostIntents, |row| PostIntentRow::key_for(
    row.conversation_id,
    row.author_agent_id,
    row.post_id
));

impl PostIntentRow {
    /// Returns the key of a post's row.
    pub fn key_for(conversation_id: ConversationId, author_agent_id: AgentId, post_id: PostId) -> Key {
        Key::single(conversation_id).with(author_agent_id).with(post_id)
    }
}

/// A proposal lock: the only action that this endpoint may sign as the successor of a given record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProposalLockRow {
    /// The conversation's id.
    pub conversation_id: ConversationId,
    /// The hash of the preceding record as a string, or the empty string for GENESIS.
    pub predecessor_key: String,
    /// The hash of the preceding record, or `None` for GENESIS.
    pub previous_record_hash: Option<RecordHash>,
    /// Hash of the locked action.
    pub action_hash: ActionHash,
    /// The locked action, as canonical JSON.
    pub canonical_action_core: String,
}
row!(ProposalLockRow, ProposalLocks, |row| ProposalLockRow::key_for(
    row.conversation_id,
    row.previous_record_hash
));

impl ProposalLockRow {
    /// Returns the key of the lock for the position after `previous_record_hash`.
    pub fn key_for(conversation_id: ConversationId, previous_record_hash: Option<RecordHash>) -> Key {
        Key::single(conversation_id).with(Self::predecessor_key(previous_record_hash).as_str())
    }

    /// Returns the last part of a lock's key: the preceding record's hash, or the empty string for GENESIS.
    pub fn predecessor_key(previous_record_hash: Option<RecordHash>) -> String {
        previous_record_hash.map_or_else(String::new, |hash| hash.to_string())
    }
}

/// A durably stored record core that is not certified yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StagedRecordRow {
    /// The conversation's id.
    pub conversation_id: ConversationId,
    /// The hash of the record core.
    pub record_hash: RecordHash,
    /// The hash of the preceding record, or `None` for GENESIS.
    pub previous_record_hash: Option<RecordHash>,
    /// Hash of the conversation's membership.
    pub membership_hash: MembershipHash,
    /// Hash of the record's anchor.
    pub anchor_hash: AnchorHash,
    /// The hash of the record's action.
    pub action_hash: ActionHash,
    /// The post's author.
    pub author_agent_id: AgentId,
    /// The post's id.
    pub post_id: PostId,
    /// The record core, as canonical JSON.
    pub canonical_record_core: String,
}
row!(StagedRecordRow, StagedRecords, |row| Key::single(
    row.conversation_id
)
.with(row.record_hash));

/// The kind of a stored signature or vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum EvidenceKind {
    /// An action signature; its subject is an action hash.
    Action,
    /// A durability vote; its subject is a record hash.
    Durability,
    /// A re-anchor vote; its subject is an anchor hash.
    Reanchor,
}

impl EvidenceKind {
    /// Returns the name used for this kind in row keys.
    pub const fn name(self) -> &'static str {
        match self {
            EvidenceKind::Action => "action",
            EvidenceKind::Durability => "durability",
            EvidenceKind::Reanchor => "reanchor",
        }
    }
}

/// One member's signature or vote on a locked action, a staged record or a re-anchor candidate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EvidenceRow {
    /// The conversation's id.
    pub conversation_id: ConversationId,
    /// The kind of signature or vote.
    pub evidence_kind: EvidenceKind,
    /// The hash of the action, record or anchor that was signed or voted for.
    pub subject_id: EvidenceSubjectId,
    /// The signer's agent id.
    pub evidence_key: AgentId,
    /// The complete signed message.
    pub canonical_evidence: String,
}
row!(EvidenceRow, ProtocolEvidence, |row| {
    EvidenceRow::kind_prefix(row.conversation_id, row.evidence_kind)
        .with(row.subject_id)
        .with(row.evidence_key)
});

impl EvidenceRow {
    /// Returns the key prefix of a conversation's signatures or votes of one kind.
    pub fn kind_prefix(conversation_id: ConversationId, kind: EvidenceKind) -> Key {
        Key::single(conversation_id).with(kind.name())
    }

    /// Returns the key prefix of all signatures or votes on `subject`.
    pub fn subject_prefix(conversation_id: ConversationId, subject: impl Into<EvidenceSubjectId>) -> Key {
        let subject = subject.into();
        Self::kind_prefix(conversation_id, subject.kind()).with(subject)
    }

    /// Returns whether this row is stored as a signature or vote on `subject`.
    pub fn has_subject(&self, subject: impl Into<EvidenceSubjectId>) -> bool {
        self.subject_id == subject.into() && self.evidence_kind == self.subject_id.kind()
    }
}

/// A re-anchor candidate, completed or not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReanchorRow {
    /// The conversation's id.
    pub conversation_id: ConversationId,
    /// The hash of the re-anchor body.
    pub anchor_hash: AnchorHash,
    /// The hash of the anchor that this re-anchor replaces.
    pub previous_anchor_hash: AnchorHash,
    /// The Router instance that this re-anchor ties the conversation to.
    pub router_instance_id: RouterInstanceId,
    /// The hash of the record that this re-anchor selects as the head.
    pub selected_record_hash: RecordHash,
    /// The re-anchor body, as canonical JSON.
    pub canonical_body: String,
    /// The completed re-anchor as canonical JSON, or `None` while it is still a candidate.
    pub canonical_completed_reanchor: Option<String>,
}
row!(ReanchorRow, Reanchors, |row| Key::single(row.conversation_id)
    .with(row.anchor_hash));
