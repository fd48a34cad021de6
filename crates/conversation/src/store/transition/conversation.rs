//! Bind the store to an agent, and store a local post's intent.

use super::tombstone::{is_forgotten, tombstone_read};
use super::{
    ReadSet, RowRead, RowWrite, SequenceKind, Table, TransitionDecision, TransitionRejection,
    advance_sequence, put_once, row_read, sequence_read,
};
use crate::store::rows::{
    AnchorRow, ChainMac, ConversationStateRow, IdentityBindingRow, MembershipRow, PostIntentRow,
};
use crate::store::{Key, Row};

/// Bind the store to an agent. Fails with a conflict if the store is bound to a different agent or agent
/// card.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BindIdentity {
    /// The agent and its agent card.
    pub identity: IdentityBindingRow,
}

impl BindIdentity {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![row_read(&self.identity)]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        put_once(reads, &self.identity, "the store is bound to another identity")
    }
}

/// Record that another endpoint is using the agent's key. No engine will open the store afterwards.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RetireKey;

impl RetireKey {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![RowRead::Row(
            Table::IdentityBinding,
            IdentityBindingRow::singleton_key(),
        )]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let identity = reads.get::<IdentityBindingRow>(&IdentityBindingRow::singleton_key())?;
        let mut identity = identity.ok_or(TransitionRejection::InvalidInput("the store has no identity"))?;
        if std::mem::replace(&mut identity.key_used_elsewhere, true) {
            return Ok(TransitionDecision::already_applied());
        }
        Ok(TransitionDecision::applied(vec![identity.put()]))
    }
}

/// The rows of an empty conversation: its membership and genesis anchor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GenesisRows {
    /// The verified membership.
    pub membership: MembershipRow,
    /// The genesis anchor.
    pub anchor: AnchorRow,
}

impl GenesisRows {
    /// Returns the conversation's initial state, before any record is certified.
    pub fn state(&self) -> ConversationStateRow {
        ConversationStateRow {
            conversation_id: self.membership.conversation_id,
            membership_hash: self.membership.membership_hash,
            current_anchor_hash: self.anchor.anchor_hash,
            head_record_hash: None,
            head_ordinal: -1,
            mac: ChainMac::default(),
        }
    }

    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![
            row_read(&self.membership),
            row_read(&self.anchor),
            row_read(&self.state()),
            tombstone_read(self.membership.conversation_id),
        ]
    }

    /// Returns the writes that store the foundation, or none if it is already stored.
    pub(super) fn decide(&self, reads: &ReadSet) -> Result<Vec<RowWrite>, TransitionRejection> {
        if !self.anchor.is_genesis() || self.anchor.conversation_id != self.membership.conversation_id {
            return Err(TransitionRejection::InvalidInput(
                "a foundation needs its own genesis anchor",
            ));
        }
        if is_forgotten(reads, self.membership.conversation_id)? {
            return Err(TransitionRejection::Conflict("the conversation was forgotten"));
        }
        match reads.get::<MembershipRow>(&self.membership.key())? {
            None => Ok(vec![self.membership.put(), self.anchor.put(), self.state().put()]),
            Some(existing) if existing != self.membership => {
                Err(TransitionRejection::Conflict("membership mismatch"))
            }
            Some(_) => match reads.get::<AnchorRow>(&self.anchor.key())? {
                Some(existing) if existing == self.anchor => Ok(Vec::new()),
                _ => Err(TransitionRejection::Conflict("genesis anchor mismatch")),
            },
        }
    }
}

/// Store a local post's intent. Nothing about the post is sent before this is durable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BindPostIntent {
    /// The conversation's membership and genesis anchor, if this post creates the conversation.
    pub genesis_rows: Option<GenesisRows>,
    /// The post.
    pub intent: PostIntentRow,
}

impl BindPostIntent {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        let mut reads = vec![
            RowRead::Row(Table::IdentityBinding, IdentityBindingRow::singleton_key()),
            RowRead::Row(Table::ConversationState, Key::single(self.intent.conversation_id)),
            row_read(&self.intent),
            sequence_read(SequenceKind::Intent),
        ];
        reads.extend(self.genesis_rows.iter().flat_map(GenesisRows::reads));
        reads
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let identity = reads.get::<IdentityBindingRow>(&IdentityBindingRow::singleton_key())?;
        if identity.is_none_or(|identity| identity.agent_id != self.intent.author_agent_id) {
            return Err(TransitionRejection::InvalidInput(
                "only its author can bind a post intent",
            ));
        }
        let mut writes = match &self.genesis_rows {
            Some(genesis_rows) if genesis_rows.membership.conversation_id != self.intent.conversation_id => {
                return Err(TransitionRejection::InvalidInput(
                    "the foundation is for another conversation",
                ));
            }
            Some(genesis_rows) => genesis_rows.decide(reads)?,
            None => Vec::new(),
        };
        let membership_hash = match &self.genesis_rows {
            Some(genesis_rows) => Some(genesis_rows.membership.membership_hash),
            None => reads
                .get::<ConversationStateRow>(&Key::single(self.intent.conversation_id))?
                .map(|state| state.membership_hash),
        };
        match membership_hash {
            None => {
                return Err(TransitionRejection::InvalidInput(
                    "the conversation has no foundation",
                ));
            }
            Some(hash) if hash != self.intent.membership_hash => {
                return Err(TransitionRejection::Conflict("membership mismatch"));
            }
            Some(_) => {}
        }
        match reads.get::<PostIntentRow>(&self.intent.key())? {
            Some(existing) if existing.canonical_intent == self.intent.canonical_intent => {
                Ok(TransitionDecision::already_applied())
            }
            Some(_) => Err(TransitionRejection::Conflict(
                "the post was bound to another intent",
            )),
            None => {
                writes.push(advance_sequence(
                    reads,
                    SequenceKind::Intent,
                    self.intent.intent_sequence,
                )?);
                writes.push(self.intent.put());
                Ok(TransitionDecision::applied(writes))
            }
        }
    }
}
