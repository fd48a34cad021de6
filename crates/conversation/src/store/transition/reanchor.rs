//! Stage, complete or adopt a re-anchor, and restart a conversation that has no record yet.
//!
//! Completing a re-anchor deletes all candidates that leave the same anchor, and their votes. They can never
//! complete once that anchor is no longer current.

use super::{
    ReadSet, RowRead, RowWrite, Table, TransitionDecision, TransitionRejection, require_state, row_read,
};
use crate::store::rows::{
    AnchorRow, ConversationStateRow, DisseminationObligationRow, EvidenceKind, EvidenceRow, MembershipRow,
    ProposalLockRow, ReanchorRow, StagedRecordRow,
};
use crate::store::{Key, Row};
use crate::values::{ActionHash, RecordHash};

/// The action locked at the head that a re-anchor selects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeadLock {
    /// The locked action.
    pub action_hash: ActionHash,
    /// The hash of the action's record.
    pub record_hash: RecordHash,
}

/// Stage a re-anchor candidate before voting for it. Fails if another candidate has the same previous anchor
/// and Router instance, or if a successor of the head is staged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StageReanchor {
    /// The re-anchor candidate, which must not be completed yet.
    pub candidate: ReanchorRow,
    /// The action locked at the selected head, if any.
    pub locked: Option<HeadLock>,
}

impl StageReanchor {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        let mut reads = chain_position_reads(&self.candidate);
        reads.extend(
            self.locked
                .iter()
                .map(|locked| staged_record_read(&self.candidate, locked)),
        );
        reads
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let candidate = &self.candidate;
        if candidate.canonical_completed_reanchor.is_some() {
            return Err(TransitionRejection::InvalidInput(
                "a new candidate is already completed",
            ));
        }
        let of_scope = competing_candidates(reads, candidate)?
            .into_iter()
            .find(|existing| existing.router_instance_id == candidate.router_instance_id);
        match of_scope {
            Some(existing) if existing == *candidate => return Ok(TransitionDecision::already_applied()),
            Some(_) => {
                return Err(TransitionRejection::Conflict(
                    "another candidate is staged in this scope",
                ));
            }
            None => {}
        }
        require_at_head(reads, candidate)?;
        require_lock(reads, candidate, self.locked.as_ref())?;
        if let Some(locked) = &self.locked
            && reads
                .get::<StagedRecordRow>(&Key::single(candidate.conversation_id).with(locked.record_hash))?
                .is_some()
        {
            return Err(TransitionRejection::Conflict(
                "a successor of the selected head is staged",
            ));
        }
        Ok(TransitionDecision::applied(vec![candidate.put()]))
    }
}

/// Make a completed re-anchor the current anchor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SwitchAnchor {
    /// The completed re-anchor.
    pub reanchor: ReanchorRow,
    /// The new anchor.
    pub anchor: AnchorRow,
    /// The action that is locked at the head where the new anchor is placed, if any. Its lock and all related
    /// rows are deleted.
    pub released: Option<HeadLock>,
    /// Whether another member completed the re-anchor. If not, its candidate must already be staged in this
    /// store.
    pub adopted: bool,
}

impl SwitchAnchor {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        let conversation = Key::single(self.reanchor.conversation_id);
        let mut reads = chain_position_reads(&self.reanchor);
        reads.push(RowRead::Prefix(Table::Anchors, conversation.clone()));
        reads.push(RowRead::Prefix(
            Table::ProtocolEvidence,
            conversation.with(EvidenceKind::Reanchor.name()),
        ));
        if let Some(released) = &self.released {
            reads.push(staged_record_read(&self.reanchor, released));
            reads.push(RowRead::Row(
                Table::DisseminationObligations,
                Key::single(self.reanchor.conversation_id).with(released.record_hash),
            ));
            reads.extend(
                self.released_evidence_prefixes(released)
                    .map(|prefix| RowRead::Prefix(Table::ProtocolEvidence, prefix)),
            );
        }
        reads
    }

    fn released_evidence_prefixes(&self, released: &HeadLock) -> [Key; 2] {
        let id = self.reanchor.conversation_id;
        [
            EvidenceRow::subject_prefix(id, released.action_hash),
            EvidenceRow::subject_prefix(id, released.record_hash),
        ]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let SwitchAnchor {
            reanchor,
            anchor,
            released,
            adopted,
        } = self;
        let consistent = reanchor.canonical_completed_reanchor.as_ref() == Some(&anchor.canonical_anchor)
            && anchor.conversation_id == reanchor.conversation_id
            && anchor.anchor_hash == reanchor.anchor_hash
            && anchor.previous_anchor_hash == Some(reanchor.previous_anchor_hash)
            && anchor.selected_record_hash == Some(reanchor.selected_record_hash);
        if !consistent {
            return Err(TransitionRejection::InvalidInput(
                "the anchor is not the completed re-anchor",
            ));
        }
        let conversation = Key::single(reanchor.conversation_id);
        let anchors = reads.rows_with_prefix::<AnchorRow>(&conversation)?;
        if anchors.contains(anchor) {
            return Ok(TransitionDecision::already_applied());
        }
        let state = require_at_head(reads, reanchor)?;
        require_lock(reads, reanchor, released.as_ref())?;
        if anchor.position != anchors.len() as u64 {
            return Err(TransitionRejection::Conflict("anchor index mismatch"));
        }
        let left = competing_candidates(reads, reanchor)?;
        let same = |existing: &ReanchorRow| {
            existing.anchor_hash == reanchor.anchor_hash && existing.canonical_body == reanchor.canonical_body
        };
        if !adopted && !left.iter().any(same) {
            return Err(TransitionRejection::InvalidInput("the candidate is not staged"));
        }
        let mut writes = vec![
            anchor.put(),
            ConversationStateRow {
                current_anchor_hash: anchor.anchor_hash,
                ..state
            }
            .put(),
        ];
        for candidate in left {
            let of_it = |row: &EvidenceRow| row.has_subject(candidate.anchor_hash);
            let prefix = conversation.clone().with(EvidenceKind::Reanchor.name());
            let votes = reads.rows_with_prefix::<EvidenceRow>(&prefix)?;
            writes.extend(votes.iter().filter(|row| of_it(row)).map(Row::delete));
            writes.push(candidate.delete());
        }
        if let Some(released) = released {
            self.release_lock(reads, released, &mut writes)?;
        }
        Ok(TransitionDecision::applied(writes))
    }

    /// Appends the writes that delete the lock at the selected head, the locked action's signatures, and its
    /// staged record with that record's votes and obligation.
    fn release_lock(
        &self,
        reads: &ReadSet,
        released: &HeadLock,
        writes: &mut Vec<RowWrite>,
    ) -> Result<(), TransitionRejection> {
        let id = self.reanchor.conversation_id;
        let record = Key::single(id).with(released.record_hash);
        if let Some(lock) = reads.get::<ProposalLockRow>(&lock_key(&self.reanchor))? {
            writes.push(lock.delete());
        }
        for prefix in self.released_evidence_prefixes(released) {
            writes.extend(
                reads
                    .rows_with_prefix::<EvidenceRow>(&prefix)?
                    .iter()
                    .map(Row::delete),
            );
        }
        if let Some(staged) = reads.get::<StagedRecordRow>(&record)? {
            writes.push(staged.delete());
        }
        if let Some(obligation) = reads.get::<DisseminationObligationRow>(&record)? {
            writes.push(obligation.delete());
        }
        Ok(())
    }
}

/// Replace the genesis anchor of a conversation that has no certified record. Keeps its pending posts, and
/// deletes its locks, staged records and evidence.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplaceGenesisAnchor {
    /// The membership, exactly as stored.
    pub membership: MembershipRow,
    /// The current genesis anchor, exactly as stored.
    pub expected: AnchorRow,
    /// The new genesis anchor.
    pub anchor: AnchorRow,
}

/// The tables whose rows are deleted when an empty conversation restarts.
const TABLES_CLEARED_ON_RESTART: [Table; 5] = [
    Table::DisseminationObligations,
    Table::ProtocolEvidence,
    Table::ProposalLocks,
    Table::StagedRecords,
    Table::Reanchors,
];

impl ReplaceGenesisAnchor {
    fn conversation_key(&self) -> Key {
        Key::single(self.membership.conversation_id)
    }

    pub(super) fn reads(&self) -> Vec<RowRead> {
        let mut reads = vec![
            row_read(&self.membership),
            RowRead::Prefix(Table::Anchors, self.conversation_key()),
            RowRead::Row(Table::ConversationState, self.conversation_key()),
        ];
        reads.extend(TABLES_CLEARED_ON_RESTART.map(|table| RowRead::Prefix(table, self.conversation_key())));
        reads
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let key = self.conversation_key();
        let genesis =
            |row: &AnchorRow| row.conversation_id == self.membership.conversation_id && row.is_genesis();
        if !genesis(&self.anchor) || !genesis(&self.expected) {
            return Err(TransitionRejection::InvalidInput(
                "an empty conversation needs a genesis anchor",
            ));
        }
        if reads.get::<MembershipRow>(&self.membership.key())?.as_ref() != Some(&self.membership) {
            return Err(TransitionRejection::Conflict("membership mismatch"));
        }
        let state = require_state(reads, self.membership.conversation_id)?;
        if state.head_record_hash.is_some() || state.head_ordinal != -1 {
            return Err(TransitionRejection::Conflict("the conversation is not empty"));
        }
        let anchors = reads.rows_with_prefix::<AnchorRow>(&key)?;
        if anchors == [self.anchor.clone()] {
            return Ok(TransitionDecision::already_applied());
        }
        if anchors != [self.expected.clone()] || state.current_anchor_hash != self.expected.anchor_hash {
            return Err(TransitionRejection::Conflict("genesis anchor mismatch"));
        }
        let mut writes: Vec<RowWrite> = Vec::new();
        for table in TABLES_CLEARED_ON_RESTART {
            writes.extend(reads.delete_with_prefix(table, &key)?);
        }
        writes.push(self.expected.delete());
        writes.push(self.anchor.put());
        writes.push(
            ConversationStateRow {
                current_anchor_hash: self.anchor.anchor_hash,
                ..state
            }
            .put(),
        );
        Ok(TransitionDecision::applied(writes))
    }
}

fn lock_key(reanchor: &ReanchorRow) -> Key {
    ProposalLockRow::key_for(reanchor.conversation_id, Some(reanchor.selected_record_hash))
}

fn staged_record_read(reanchor: &ReanchorRow, locked: &HeadLock) -> RowRead {
    RowRead::Row(
        Table::StagedRecords,
        Key::single(reanchor.conversation_id).with(locked.record_hash),
    )
}

fn chain_position_reads(reanchor: &ReanchorRow) -> Vec<RowRead> {
    let conversation = Key::single(reanchor.conversation_id);
    vec![
        RowRead::Row(Table::ConversationState, conversation.clone()),
        RowRead::Row(Table::ProposalLocks, lock_key(reanchor)),
        RowRead::Prefix(Table::Reanchors, conversation),
    ]
}

/// Returns the stored re-anchor candidates that would replace the same previous anchor as `reanchor`.
fn competing_candidates(
    reads: &ReadSet,
    reanchor: &ReanchorRow,
) -> Result<Vec<ReanchorRow>, TransitionRejection> {
    let mut existing = reads.rows_with_prefix::<ReanchorRow>(&Key::single(reanchor.conversation_id))?;
    existing.retain(|row| row.previous_anchor_hash == reanchor.previous_anchor_hash);
    Ok(existing)
}

/// Checks that the re-anchor replaces the conversation's current anchor and is placed at its current head.
fn require_at_head(
    reads: &ReadSet,
    reanchor: &ReanchorRow,
) -> Result<ConversationStateRow, TransitionRejection> {
    let state = require_state(reads, reanchor.conversation_id)?;
    if state.current_anchor_hash != reanchor.previous_anchor_hash {
        return Err(TransitionRejection::Conflict("anchor mismatch"));
    }
    if state.head_record_hash != Some(reanchor.selected_record_hash) {
        return Err(TransitionRejection::Conflict("head mismatch"));
    }
    Ok(state)
}

/// Checks that `named` matches the lock that is stored at the head where the re-anchor is placed.
fn require_lock(
    reads: &ReadSet,
    reanchor: &ReanchorRow,
    named: Option<&HeadLock>,
) -> Result<(), TransitionRejection> {
    let existing = reads.get::<ProposalLockRow>(&lock_key(reanchor))?;
    if existing.map(|lock| lock.action_hash) == named.map(|lock| lock.action_hash) {
        Ok(())
    } else {
        Err(TransitionRejection::Conflict(
            "another action is locked at the selected head",
        ))
    }
}
