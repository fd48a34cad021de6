//! Store a signature or vote.

use conclave_crypto::AgentId;

use super::{
    ReadSet, RowRead, Table, TransitionDecision, TransitionRejection, put_once, require_state, row_read,
};
use crate::store::rows::{
    CertifiedRecordRow, EvidenceKind, EvidenceRow, EvidenceSubjectId, IdentityBindingRow, PackedStatement,
    ProposalLockRow, ReanchorRow, StagedRecordRow,
};
use crate::store::{Key, Row};
use crate::values::{ActionHash, AnchorHash, ConversationId, RecordHash};

/// Store one signer's statement about a locked action, a staged record or a re-anchor candidate.
///
/// An action signature requires the lock on that action, and a durability vote requires the staged record.
/// The local agent's own durability vote also requires the lock, and that no re-anchor away from the record's
/// anchor is staged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MergeEvidence {
    /// The signature or vote to store.
    pub evidence: EvidenceRow,
    /// The predecessor of the action or record that the signature or vote refers to, or `None` for a GENESIS.
    pub previous_record_hash: Option<RecordHash>,
}

impl MergeEvidence {
    fn lock_key(&self) -> Key {
        ProposalLockRow::key_for(self.evidence.conversation_id, self.previous_record_hash)
    }

    fn record_key(&self) -> Key {
        Key::single(self.evidence.conversation_id).with(self.evidence.subject_id)
    }

    fn conversation_key(&self) -> Key {
        Key::single(self.evidence.conversation_id)
    }

    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![
            RowRead::Row(Table::IdentityBinding, IdentityBindingRow::singleton_key()),
            RowRead::Row(Table::ConversationState, self.conversation_key()),
            RowRead::Row(Table::ProposalLocks, self.lock_key()),
            RowRead::Row(Table::StagedRecords, self.record_key()),
            RowRead::Prefix(Table::Reanchors, self.conversation_key()),
            row_read(&self.evidence),
        ]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        require_state(reads, self.evidence.conversation_id)?;
        if self.evidence.evidence_kind != self.evidence.subject_id.kind() {
            return Err(TransitionRejection::InvalidInput(
                "the subject is of the wrong kind",
            ));
        }
        match self.evidence.subject_id {
            EvidenceSubjectId::Action(action_hash) => self.require_lock(reads, action_hash)?,
            EvidenceSubjectId::Record(_) => self.require_staged_record(reads)?,
            EvidenceSubjectId::Anchor(_) => self.require_staged_reanchor(reads)?,
        }
        put_once(
            reads,
            &self.evidence,
            "a different copy of the statement is stored",
        )
    }

    fn require_lock(&self, reads: &ReadSet, action_hash: ActionHash) -> Result<(), TransitionRejection> {
        match reads.get::<ProposalLockRow>(&self.lock_key())? {
            Some(lock) if lock.action_hash == action_hash => Ok(()),
            _ => Err(TransitionRejection::InvalidInput(
                "the statement's action is not locked",
            )),
        }
    }

    fn require_staged_reanchor(&self, reads: &ReadSet) -> Result<(), TransitionRejection> {
        let candidates = reads.rows_with_prefix::<ReanchorRow>(&self.conversation_key())?;
        if candidates
            .iter()
            .any(|row| self.evidence.has_subject(row.anchor_hash))
        {
            Ok(())
        } else {
            Err(TransitionRejection::InvalidInput(
                "the vote's re-anchor is not staged",
            ))
        }
    }

    fn require_staged_record(&self, reads: &ReadSet) -> Result<(), TransitionRejection> {
        let Some(record) = reads.get::<StagedRecordRow>(&self.record_key())? else {
            return Err(TransitionRejection::InvalidInput(
                "the vote's record is not staged",
            ));
        };
        if record.previous_record_hash != self.previous_record_hash {
            return Err(TransitionRejection::InvalidInput(
                "the vote's predecessor does not match",
            ));
        }
        if is_local(reads, self.evidence.evidence_key)? {
            self.require_lock(reads, record.action_hash)?;
            require_no_staged_reanchor(reads, &self.conversation_key(), record.anchor_hash)?;
        }
        Ok(())
    }
}

/// Add a late signature or vote to the row of an already certified record.
///
/// The local agent's own durability vote is refused if a re-anchor away from the record's anchor is staged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddLateEvidence {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The record's index in the chain.
    pub ordinal: u64,
    /// The hash of the certified record.
    pub record_hash: RecordHash,
    /// Whether the statement is a signature on the record's action, or a vote for the record.
    pub kind: EvidenceKind,
    /// The member that signed.
    pub signer: AgentId,
    /// The signature or vote to add.
    pub statement: PackedStatement,
}

impl AddLateEvidence {
    fn key(&self) -> Key {
        CertifiedRecordRow::key_for(self.conversation_id, self.ordinal)
    }

    pub(super) fn record_read(&self) -> RowRead {
        RowRead::Row(Table::CertifiedRecords, self.key())
    }

    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![
            self.record_read(),
            RowRead::Row(Table::IdentityBinding, IdentityBindingRow::singleton_key()),
            RowRead::Prefix(Table::Reanchors, Key::single(self.conversation_id)),
        ]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let row = reads.get::<CertifiedRecordRow>(&self.key())?;
        let Some(mut row) = row.filter(|row| row.record_hash == self.record_hash) else {
            return Err(TransitionRejection::InvalidInput(
                "the statement's record is not certified at that position",
            ));
        };
        let existing = match self.kind {
            EvidenceKind::Action => &mut row.packed.signatures,
            EvidenceKind::Durability => &mut row.packed.votes,
            EvidenceKind::Reanchor => {
                return Err(TransitionRejection::InvalidInput(
                    "the subject is of the wrong kind",
                ));
            }
        };
        match existing.binary_search_by_key(&self.statement.member, |existing| existing.member) {
            Ok(index) if existing[index] == self.statement => {
                return Ok(TransitionDecision::already_applied());
            }
            Ok(_) => {
                return Err(TransitionRejection::Conflict(
                    "a different copy of the statement is stored",
                ));
            }
            Err(index) => existing.insert(index, self.statement.clone()),
        }
        if self.kind == EvidenceKind::Durability && is_local(reads, self.signer)? {
            require_no_staged_reanchor(reads, &Key::single(self.conversation_id), row.anchor_hash)?;
        }
        Ok(TransitionDecision::applied(vec![row.put()]))
    }
}

/// Returns whether the store is bound to `agent`.
fn is_local(reads: &ReadSet, agent: AgentId) -> Result<bool, TransitionRejection> {
    let identity = reads.get::<IdentityBindingRow>(&IdentityBindingRow::singleton_key())?;
    Ok(identity.is_some_and(|identity| identity.agent_id == agent))
}

/// Fails if a re-anchor away from `anchor_hash` is staged, because records under that anchor may then no
/// longer be staged or voted for.
pub(super) fn require_no_staged_reanchor(
    reads: &ReadSet,
    conversation: &Key,
    anchor_hash: AnchorHash,
) -> Result<(), TransitionRejection> {
    let candidates = reads.rows_with_prefix::<ReanchorRow>(conversation)?;
    let away = |row: &ReanchorRow| {
        row.previous_anchor_hash == anchor_hash && row.canonical_completed_reanchor.is_none()
    };
    if candidates.iter().any(away) {
        return Err(TransitionRejection::Conflict(
            "a re-anchor from the record's anchor is staged",
        ));
    }
    Ok(())
}
