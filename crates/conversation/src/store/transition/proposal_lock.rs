//! Lock the single action that the local agent may sign as the successor of a given record.

use super::{
    GenesisRows, ReadSet, RowRead, Table, TransitionDecision, TransitionRejection, put_once, require_state,
    row_read,
};
use crate::store::rows::{EvidenceRow, ProposalLockRow, StagedRecordRow};
use crate::store::{Key, Row};
use crate::values::{ActionHash, RecordHash};

fn require_consistent(lock: &ProposalLockRow) -> Result<(), TransitionRejection> {
    if lock.predecessor_key != ProposalLockRow::predecessor_key(lock.previous_record_hash) {
        return Err(TransitionRejection::InvalidInput(
            "a lock's key must be its predecessor",
        ));
    }
    Ok(())
}

/// Checks that the lock's predecessor is the conversation's head. An action's lock is deleted on
/// certification, so only this check prevents a second lock at the same predecessor.
fn require_at_head(reads: &ReadSet, lock: &ProposalLockRow) -> Result<(), TransitionRejection> {
    if require_state(reads, lock.conversation_id)?.head_record_hash != lock.previous_record_hash {
        return Err(TransitionRejection::Conflict("head mismatch"));
    }
    Ok(())
}

/// Lock the first proposed action at the conversation's head. Fails with a conflict if a different action is
/// already locked there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockProposal {
    /// The lock.
    pub lock: ProposalLockRow,
}

impl LockProposal {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![
            row_read(&self.lock),
            RowRead::Row(Table::ConversationState, Key::single(self.lock.conversation_id)),
        ]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        require_consistent(&self.lock)?;
        require_at_head(reads, &self.lock)?;
        put_once(reads, &self.lock, "another action is locked at this predecessor")
    }
}

/// Lock a GENESIS and store the new conversation's membership and genesis anchor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockGenesis {
    /// The membership and genesis anchor of the proposed conversation.
    pub genesis_rows: GenesisRows,
    /// The lock.
    pub lock: ProposalLockRow,
}

impl LockGenesis {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        let mut reads = self.genesis_rows.reads();
        reads.push(row_read(&self.lock));
        reads
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        require_consistent(&self.lock)?;
        if self.lock.previous_record_hash.is_some()
            || self.lock.conversation_id != self.genesis_rows.membership.conversation_id
        {
            return Err(TransitionRejection::InvalidInput(
                "a GENESIS lock has a predecessor or the wrong conversation",
            ));
        }
        let mut writes = self.genesis_rows.decide(reads)?;
        if writes.is_empty() {
            require_at_head(reads, &self.lock)?;
        }
        match reads.get::<ProposalLockRow>(&self.lock.key())? {
            None => {
                writes.push(self.lock.put());
                Ok(TransitionDecision::applied(writes))
            }
            Some(existing) if existing == self.lock => Ok(TransitionDecision::already_applied()),
            Some(_) => Err(TransitionRejection::Conflict("another GENESIS is locked")),
        }
    }
}

/// Move a lock to an action that a quorum has signed, and delete the old action's signatures. Fails if the
/// old action is staged.
///
/// The new action's complete certificate is stored with the lock. An endpoint that restarts after a crash
/// therefore finds the action already certified, and does not sign it as a second action at the same
/// position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SupersedeLock {
    /// The action that loses its lock.
    pub superseded_action_hash: ActionHash,
    /// The record hash under which the superseded action would be staged.
    pub superseded_record_hash: RecordHash,
    /// The new lock.
    pub lock: ProposalLockRow,
    /// The complete certificate of the new action.
    pub certificate: Vec<EvidenceRow>,
}

impl SupersedeLock {
    fn superseded_evidence_prefix(&self) -> Key {
        EvidenceRow::subject_prefix(self.lock.conversation_id, self.superseded_action_hash)
    }

    fn superseded_record_key(&self) -> Key {
        Key::single(self.lock.conversation_id).with(self.superseded_record_hash)
    }

    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![
            row_read(&self.lock),
            RowRead::Row(Table::StagedRecords, self.superseded_record_key()),
            RowRead::Prefix(Table::ProtocolEvidence, self.superseded_evidence_prefix()),
        ]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        require_consistent(&self.lock)?;
        if self.lock.previous_record_hash.is_none() {
            return Err(TransitionRejection::InvalidInput(
                "a GENESIS lock cannot be superseded",
            ));
        }
        let names_the_action = |row: &EvidenceRow| {
            row.conversation_id == self.lock.conversation_id && row.has_subject(self.lock.action_hash)
        };
        if self.certificate.is_empty() || !self.certificate.iter().all(names_the_action) {
            return Err(TransitionRejection::InvalidInput(
                "the certificate is for another action",
            ));
        }
        let Some(existing) = reads.get::<ProposalLockRow>(&self.lock.key())? else {
            return Err(TransitionRejection::InvalidInput("there is no lock to supersede"));
        };
        if existing == self.lock {
            return Ok(TransitionDecision::already_applied());
        }
        if existing.action_hash != self.superseded_action_hash {
            return Err(TransitionRejection::Conflict(
                "another action is locked at this predecessor",
            ));
        }
        if reads
            .get::<StagedRecordRow>(&self.superseded_record_key())?
            .is_some()
        {
            return Err(TransitionRejection::Conflict("the locked action is staged"));
        }
        let mut writes: Vec<_> = reads
            .rows_with_prefix::<EvidenceRow>(&self.superseded_evidence_prefix())?
            .iter()
            .map(Row::delete)
            .collect();
        writes.push(self.lock.put());
        writes.extend(self.certificate.iter().map(Row::put));
        Ok(TransitionDecision::applied(writes))
    }
}
