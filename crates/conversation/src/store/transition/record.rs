//! Transitions that stage and certify records, and that maintain the MAC and the pages of old records.

use super::evidence::require_no_staged_reanchor;
use super::{
    ReadSet, RowRead, RowWrite, SequenceKind, Table, TransitionDecision, TransitionRejection,
    advance_sequence, require_state, row_read, sequence_read,
};
use crate::store::rows::{
    CertifiedRecordRow, ChainMac, ConversationStateRow, DeliveryState, DisseminationObligationRow,
    EvidenceKind, EvidenceRow, IdentityBindingRow, PackedRecord, PostIntentRow, PostOrigin, ProposalLockRow,
    RecordPageRow, StagedRecordRow,
};
use crate::store::{Key, Row};
use crate::values::ConversationId;

/// Store a record, and the obligation to send its copy, before voting for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StageRecord {
    /// The record.
    pub record: StagedRecordRow,
    /// The obligation to send the record's copy.
    pub obligation: DisseminationObligationRow,
}

impl StageRecord {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        let mut reads = chain_position_reads(&self.record);
        reads.push(row_read(&self.record));
        reads.push(row_read(&self.obligation));
        reads.push(sequence_read(SequenceKind::Obligation));
        reads
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let owed = self.obligation.conversation_id == self.record.conversation_id
            && self.obligation.record_hash == self.record.record_hash
            && self.obligation.outbound_id.is_none();
        if !owed {
            return Err(TransitionRejection::InvalidInput(
                "the obligation is for another record",
            ));
        }
        match reads.get::<StagedRecordRow>(&self.record.key())? {
            Some(existing) if existing == self.record => return Ok(TransitionDecision::already_applied()),
            Some(_) => {
                return Err(TransitionRejection::Conflict(
                    "a different version of the record is staged",
                ));
            }
            None => {}
        }
        require_valid_chain_position(reads, &self.record)?;
        Ok(TransitionDecision::applied(vec![
            advance_sequence(
                reads,
                SequenceKind::Obligation,
                self.obligation.obligation_sequence,
            )?,
            self.record.put(),
            self.obligation.put(),
        ]))
    }
}

/// The effect of certifying a record, which depends on who wrote the post.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PostCompletion {
    /// A pending local post is completed. Posts are not delivered to their own author.
    LocalPost,
    /// A remote post becomes a pending delivery.
    Delivery(DeliveryState),
}

/// Append a record to the certified chain. A single row replaces the record's lock, staged core, evidence,
/// obligation and post intent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertifyRecord {
    /// The record.
    pub record: StagedRecordRow,
    /// The record's index in the chain.
    pub ordinal: u64,
    /// The record's action signatures and durability votes. Must include all those that are already stored.
    pub evidence: Vec<EvidenceRow>,
    /// The record and its evidence in their packed storage form.
    pub packed: PackedRecord,
    /// Whether certification completes a local post or creates a delivery.
    pub completion: PostCompletion,
    /// Whether the record arrived with both certificates. If not, it must be staged already.
    pub received_whole: bool,
}

impl CertifyRecord {
    /// Returns the key prefixes of the record's action signatures and of its durability votes.
    fn evidence_prefixes(&self) -> [Key; 2] {
        let record = &self.record;
        [
            EvidenceRow::subject_prefix(record.conversation_id, record.action_hash),
            EvidenceRow::subject_prefix(record.conversation_id, record.record_hash),
        ]
    }

    pub(super) fn reads(&self) -> Vec<RowRead> {
        let record = &self.record;
        let mut reads = chain_position_reads(record);
        reads.extend([
            row_read(record),
            RowRead::Row(Table::IdentityBinding, IdentityBindingRow::singleton_key()),
            RowRead::Row(Table::PostIntents, intent_key(record)),
            sequence_read(SequenceKind::Delivery),
        ]);
        reads.extend(
            self.evidence_prefixes()
                .map(|prefix| RowRead::Prefix(Table::ProtocolEvidence, prefix)),
        );
        reads
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let record = &self.record;
        let ordinal = i64::try_from(self.ordinal).ok();
        let state = require_state(reads, record.conversation_id)?;
        if state.head_record_hash == Some(record.record_hash) && ordinal == Some(state.head_ordinal) {
            return Ok(TransitionDecision::already_applied());
        }
        let local = reads
            .get::<IdentityBindingRow>(&IdentityBindingRow::singleton_key())?
            .ok_or(TransitionRejection::InvalidInput("the store has no identity"))?
            .agent_id;
        require_extends_head(&state, record)?;
        if ordinal != state.head_ordinal.checked_add(1) {
            return Err(TransitionRejection::Conflict(
                "the record is not next in the chain",
            ));
        }
        require_lock(reads, record)?;
        match reads.get::<StagedRecordRow>(&record.key())? {
            Some(existing) if existing != *record => {
                return Err(TransitionRejection::Conflict(
                    "a different version of the record is staged",
                ));
            }
            None if !self.received_whole => {
                return Err(TransitionRejection::InvalidInput("the record is not staged"));
            }
            _ => {}
        }
        let is_own_vote =
            |row: &EvidenceRow| row.evidence_kind == EvidenceKind::Durability && row.evidence_key == local;
        if self.received_whole && self.evidence.iter().any(is_own_vote) {
            require_no_staged_reanchor(reads, &conversation_key(record), record.anchor_hash)?;
        }
        let mut writes = self.replace_evidence(reads)?;
        let (origin, completed) = self.complete_post(reads, local == record.author_agent_id)?;
        let row = CertifiedRecordRow {
            conversation_id: record.conversation_id,
            ordinal: self.ordinal,
            record_hash: record.record_hash,
            anchor_hash: record.anchor_hash,
            origin,
            packed: self.packed.clone(),
        };
        let state = ConversationStateRow {
            head_record_hash: Some(record.record_hash),
            head_ordinal: state.head_ordinal + 1,
            ..state
        };
        writes.extend([row.put(), state.put(), completed]);
        let replaced = [
            (Table::ProposalLocks, lock_key(record)),
            (Table::StagedRecords, record.key()),
            (Table::DisseminationObligations, record.key()),
        ];
        writes.extend(replaced.map(|(table, key)| RowWrite::Delete { table, key }));
        Ok(TransitionDecision::applied(writes))
    }

    /// Returns the writes that delete the record's evidence rows. Fails if the certificates would lose or
    /// replace a stored signature or vote.
    fn replace_evidence(&self, reads: &ReadSet) -> Result<Vec<RowWrite>, TransitionRejection> {
        let record = &self.record;
        let is_about_it = |row: &EvidenceRow| {
            row.conversation_id == record.conversation_id
                && (row.has_subject(record.action_hash) || row.has_subject(record.record_hash))
        };
        if !self.evidence.iter().all(is_about_it) {
            return Err(TransitionRejection::InvalidInput(
                "the evidence is for another record",
            ));
        }
        for (kind, packed) in [
            (EvidenceKind::Action, &self.packed.signatures),
            (EvidenceKind::Durability, &self.packed.votes),
        ] {
            let count = self
                .evidence
                .iter()
                .filter(|row| row.evidence_kind == kind)
                .count();
            if count == 0 || count != packed.len() {
                return Err(TransitionRejection::InvalidInput(
                    "a certified record needs both complete certificates",
                ));
            }
        }
        let mut writes = Vec::new();
        for prefix in self.evidence_prefixes() {
            for existing in reads.rows_with_prefix::<EvidenceRow>(&prefix)? {
                if !self.evidence.contains(&existing) {
                    return Err(TransitionRejection::Conflict(
                        "the certificates omit a stored statement",
                    ));
                }
                writes.push(existing.delete());
            }
        }
        Ok(writes)
    }

    /// Returns the record's origin, and the write that either deletes the local post's intent or advances the
    /// delivery counter.
    fn complete_post(
        &self,
        reads: &ReadSet,
        is_local: bool,
    ) -> Result<(PostOrigin, RowWrite), TransitionRejection> {
        match self.completion {
            PostCompletion::LocalPost if !is_local => {
                Err(TransitionRejection::InvalidInput("remote post without delivery"))
            }
            PostCompletion::Delivery(_) if is_local => Err(TransitionRejection::InvalidInput(
                "a local post cannot be delivered to its author",
            )),
            PostCompletion::Delivery(delivery) if delivery.acknowledged => Err(
                TransitionRejection::InvalidInput("a new delivery is already acknowledged"),
            ),
            PostCompletion::LocalPost => {
                let Some(intent) = reads.get::<PostIntentRow>(&intent_key(&self.record))? else {
                    return Err(TransitionRejection::Conflict(
                        "the store has no such unfinished post",
                    ));
                };
                let finished = intent.delete();
                Ok((PostOrigin::Local(intent.send_key), finished))
            }
            PostCompletion::Delivery(delivery) => {
                let counted = advance_sequence(reads, SequenceKind::Delivery, delivery.delivery_sequence)?;
                Ok((PostOrigin::Remote(delivery), counted))
            }
        }
    }
}

/// Replace the MAC that covers a conversation's old records, which lets startup skip verifying their
/// signatures.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PutChainMac {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The new MAC.
    pub mac: ChainMac,
}

impl PutChainMac {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![RowRead::Row(
            Table::ConversationState,
            Key::single(self.conversation_id),
        )]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let state = ConversationStateRow {
            mac: self.mac,
            ..require_state(reads, self.conversation_id)?
        };
        Ok(TransitionDecision::applied(vec![state.put()]))
    }
}

/// Store a page row, which summarises 64 certified records. The page is derived from those records, so it is
/// written without checking any preconditions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PutRecordPage {
    /// The page.
    pub page: RecordPageRow,
}

impl PutRecordPage {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        Vec::new()
    }

    pub(super) fn decide(&self, _: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        Ok(TransitionDecision::applied(vec![self.page.put()]))
    }
}

/// Delete an invalid page row (a summary of 64 certified records), so that the next load verifies those
/// records themselves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeleteRecordPage {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The page's number.
    pub number: u64,
}

impl DeleteRecordPage {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        Vec::new()
    }

    pub(super) fn decide(&self, _: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        Ok(TransitionDecision::applied(vec![RowWrite::Delete {
            table: Table::RecordPages,
            key: RecordPageRow::key_for(self.conversation_id, self.number),
        }]))
    }
}

fn conversation_key(record: &StagedRecordRow) -> Key {
    Key::single(record.conversation_id)
}

fn lock_key(record: &StagedRecordRow) -> Key {
    ProposalLockRow::key_for(record.conversation_id, record.previous_record_hash)
}

fn intent_key(record: &StagedRecordRow) -> Key {
    PostIntentRow::key_for(record.conversation_id, record.author_agent_id, record.post_id)
}

fn chain_position_reads(record: &StagedRecordRow) -> Vec<RowRead> {
    vec![
        RowRead::Row(Table::ConversationState, conversation_key(record)),
        RowRead::Row(Table::ProposalLocks, lock_key(record)),
        RowRead::Prefix(Table::Reanchors, conversation_key(record)),
    ]
}

/// Checks that the record extends the head under the current anchor, that its action is locked, and that no
/// re-anchor is staged.
fn require_valid_chain_position(
    reads: &ReadSet,
    record: &StagedRecordRow,
) -> Result<(), TransitionRejection> {
    require_extends_head(&require_state(reads, record.conversation_id)?, record)?;
    require_lock(reads, record)?;
    require_no_staged_reanchor(reads, &conversation_key(record), record.anchor_hash)
}

fn require_extends_head(
    state: &ConversationStateRow,
    record: &StagedRecordRow,
) -> Result<(), TransitionRejection> {
    if state.membership_hash != record.membership_hash {
        return Err(TransitionRejection::Conflict("membership mismatch"));
    }
    if state.current_anchor_hash != record.anchor_hash {
        return Err(TransitionRejection::Conflict("anchor mismatch"));
    }
    if state.head_record_hash != record.previous_record_hash {
        return Err(TransitionRejection::Conflict("head mismatch"));
    }
    Ok(())
}

fn require_lock(reads: &ReadSet, record: &StagedRecordRow) -> Result<(), TransitionRejection> {
    match reads.get::<ProposalLockRow>(&lock_key(record))? {
        Some(lock) if lock.action_hash == record.action_hash => Ok(()),
        Some(_) => Err(TransitionRejection::Conflict(
            "another action is locked at this predecessor",
        )),
        None => Err(TransitionRejection::InvalidInput(
            "the record's action is not locked",
        )),
    }
}
