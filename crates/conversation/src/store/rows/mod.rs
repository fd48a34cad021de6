//! The row types of every table.
//!
//! All rows but those of certified records and their pages are JSON. Ids are typed here and stored as text. `canonical_*` fields contain a value's exact RFC 8785 text. A decoded row is
//! not trusted: startup and history reads verify it.

mod buckets;
mod certified;
mod chain_mac;
mod ids;
mod notice;
mod page;
mod send_key;
mod summary;
mod tombstone;
mod traffic;

use conclave_crypto::{AgentId, RouterInstanceId};
use serde::{Deserialize, Serialize};

use super::{Key, Row, Table};
use crate::values::{ActionHash, AnchorHash, ConversationId, MembershipHash, PostId, RecordHash};

pub use buckets::{BucketsRow, Budget, StoredBucket};
pub use certified::{
    CertifiedRecordRow, DeliveryState, Origin, PackedAction, PackedRecord, PackedStatement, StatementForm,
};
pub use chain_mac::{ChainMac, MacTag};
pub use ids::{Feed, Party, SubjectId};
pub use notice::NoticeRow;
pub use page::{PAGE_RECORDS, RecordFacts, RecordPageRow};
pub use send_key::{SEND_KEY_BYTES_MAX, SendKey, SendKeyError};
pub use summary::{Due, Index, IndexRow, ReadTo, SummaryRow, UsageRow};
pub use tombstone::{DeletionRow, TombstoneRow};
pub use traffic::*;

/// The agent this store belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IdentityBindingRow {
    /// The local agent.
    pub agent_id: AgentId,
    /// Its card.
    pub canonical_agent_card: String,
    /// Whether another endpoint was seen to use the agent's key. Such a store never signs again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub key_used_elsewhere: bool,
}
row!(IdentityBindingRow, IdentityBinding, |_row| {
    IdentityBindingRow::singleton_key()
});

impl IdentityBindingRow {
    /// The key of the one row.
    pub fn singleton_key() -> Key {
        Key::of(1_u64)
    }
}

/// The membership of one conversation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MembershipRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// Hash of the descriptor.
    pub membership_hash: MembershipHash,
    /// The descriptor.
    pub canonical_membership: String,
}
row!(MembershipRow, Memberships, |row| Key::of(row.conversation_id));

/// One anchor of one conversation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AnchorRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// Hash of the anchor's body.
    pub anchor_hash: AnchorHash,
    /// Position among the conversation's anchors, from 0.
    pub position: u64,
    /// The anchor this one replaced; none for a genesis anchor.
    pub previous_anchor_hash: Option<AnchorHash>,
    /// The head a re-anchor selected; none for a genesis anchor.
    pub selected_record_hash: Option<RecordHash>,
    /// The genesis body or the completed re-anchor.
    pub canonical_anchor: String,
}
row!(AnchorRow, Anchors, |row| Key::of(row.conversation_id)
    .with(row.anchor_hash));

impl AnchorRow {
    /// Whether this is the first anchor of its conversation.
    pub fn is_genesis(&self) -> bool {
        self.position == 0 && self.previous_anchor_hash.is_none() && self.selected_record_hash.is_none()
    }
}

/// A conversation's current anchor and head.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ConversationStateRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// Hash of its membership.
    pub membership_hash: MembershipHash,
    /// The anchor that new actions must name.
    pub current_anchor_hash: AnchorHash,
    /// The last certified record; none while the conversation is empty.
    pub head_record_hash: Option<RecordHash>,
    /// The head's ordinal, from 0; -1 while the conversation is empty.
    pub head_ordinal: i64,
    /// What proves that the old records are still those that were verified.
    #[serde(default, skip_serializing_if = "ChainMac::is_empty")]
    pub mac: ChainMac,
}
row!(ConversationStateRow, ConversationState, |row| Key::of(
    row.conversation_id
));

impl ConversationStateRow {
    /// The number of certified records, or `None` if the head's ordinal is below -1.
    pub fn records(&self) -> Option<u64> {
        u64::try_from(self.head_ordinal.checked_add(1)?).ok()
    }
}

/// One unfinished post of the local agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PostIntentRow {
    /// The author: the local agent.
    pub author_agent_id: AgentId,
    /// The post.
    pub post_id: PostId,
    /// Sequence number in the order in which intents were stored, from 0.
    pub intent_sequence: u64,
    /// The conversation.
    pub conversation_id: ConversationId,
    /// Hash of its membership.
    pub membership_hash: MembershipHash,
    /// The intent.
    pub canonical_intent: String,
    /// The host's key for the post, if it gave one. No other post of the conversation has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub send_key: Option<SendKey>,
}
row!(PostIntentRow, PostIntents, |row| PostIntentRow::key_of(
    row.conversation_id,
    row.author_agent_id,
    row.post_id
));

impl PostIntentRow {
    /// The key of a post's row.
    pub fn key_of(conversation_id: ConversationId, author_agent_id: AgentId, post_id: PostId) -> Key {
        Key::of(conversation_id).with(author_agent_id).with(post_id)
    }
}

/// The one action this endpoint may sign at a predecessor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProposalLockRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The predecessor's record hash, or the empty text for GENESIS.
    pub predecessor_key: String,
    /// The predecessor; none for GENESIS.
    pub previous_record_hash: Option<RecordHash>,
    /// Hash of the locked action.
    pub action_hash: ActionHash,
    /// The locked action.
    pub canonical_action_core: String,
}
row!(ProposalLockRow, ProposalLocks, |row| ProposalLockRow::key_of(
    row.conversation_id,
    row.previous_record_hash
));

impl ProposalLockRow {
    /// The key of the lock at a predecessor.
    pub fn key_of(conversation_id: ConversationId, previous_record_hash: Option<RecordHash>) -> Key {
        Key::of(conversation_id).with(Self::predecessor_key(previous_record_hash).as_str())
    }

    /// The last part of a lock's key.
    pub fn predecessor_key(previous_record_hash: Option<RecordHash>) -> String {
        previous_record_hash.map_or_else(String::new, |hash| hash.to_string())
    }
}

/// A durably stored record core that is not certified yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StagedRecordRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// Hash of the core.
    pub record_hash: RecordHash,
    /// The record it extends; none for GENESIS.
    pub previous_record_hash: Option<RecordHash>,
    /// Hash of the conversation's membership.
    pub membership_hash: MembershipHash,
    /// Hash of the record's anchor.
    pub anchor_hash: AnchorHash,
    /// Hash of its action.
    pub action_hash: ActionHash,
    /// The post's author.
    pub author_agent_id: AgentId,
    /// The post.
    pub post_id: PostId,
    /// The core.
    pub canonical_record_core: String,
}
row!(StagedRecordRow, StagedRecords, |row| Key::of(row.conversation_id)
    .with(row.record_hash));

/// The kind of a stored statement.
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
    /// The kind's name in keys.
    pub const fn name(self) -> &'static str {
        match self {
            EvidenceKind::Action => "action",
            EvidenceKind::Durability => "durability",
            EvidenceKind::Reanchor => "reanchor",
        }
    }
}

/// One signer's statement about a locked action, a staged record or a re-anchor candidate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EvidenceRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The kind of statement.
    pub evidence_kind: EvidenceKind,
    /// The hash that the statement is about.
    pub subject_id: SubjectId,
    /// The signer's agent id.
    pub evidence_key: AgentId,
    /// The complete signed message.
    pub canonical_evidence: String,
}
row!(EvidenceRow, ProtocolEvidence, |row| {
    EvidenceRow::below_kind(row.conversation_id, row.evidence_kind)
        .with(row.subject_id)
        .with(row.evidence_key)
});

impl EvidenceRow {
    /// The key prefix of all statements of one kind.
    pub fn below_kind(conversation_id: ConversationId, kind: EvidenceKind) -> Key {
        Key::of(conversation_id).with(kind.name())
    }

    /// The key prefix of all statements about one subject.
    pub fn below(conversation_id: ConversationId, subject: impl Into<SubjectId>) -> Key {
        let subject = subject.into();
        Self::below_kind(conversation_id, subject.kind()).with(subject)
    }

    /// Whether this row is filed as a statement about `subject`.
    pub fn is_about(&self, subject: impl Into<SubjectId>) -> bool {
        self.subject_id == subject.into() && self.evidence_kind == self.subject_id.kind()
    }
}

/// A re-anchor candidate, completed or not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReanchorRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// Hash of the body.
    pub anchor_hash: AnchorHash,
    /// The anchor it replaces.
    pub previous_anchor_hash: AnchorHash,
    /// The Router instance it names.
    pub router_instance_id: RouterInstanceId,
    /// The head it selects.
    pub selected_record_hash: RecordHash,
    /// The body.
    pub canonical_body: String,
    /// The completed re-anchor; none while it is a candidate.
    pub canonical_completed_reanchor: Option<String>,
}
row!(ReanchorRow, Reanchors, |row| Key::of(row.conversation_id)
    .with(row.anchor_hash));
