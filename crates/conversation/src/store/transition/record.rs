//! Transitions that stage and certify records, and that maintain the MAC and the pages of old records.

use super::evidence::require_no_staged_reanchor;
use super::{
    Decision, Read, ReadSet, Rejection, Sequence, Table, Write, advance_sequence, require_state, row_read,
    sequence_read,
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
    pub(super) fn reads(&self) -> Vec<Read> {
        let mut reads = position_reads(&self.record);
        reads.push(row_read(&self.record));
        reads.push(row_read(&self.obligation));
        reads.push(sequence_read(Sequence::Obligation));
        reads
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<Decision, Rejection> {
        let owed = self.obligation.conversation_id == self.record.conversation_id
            && self.obligation.record_hash == self.record.record_hash
            && self.obligation.outbound_id.is_none();
        if !owed {
            return Err(Rejection::InvalidInput("the obligation is for another record"));
        }
        match reads.get::<StagedRecordRow>(&self.record.key())? {
            Some(existing) if existing == self.record => return Ok(Decision::already_applied()),
            Some(_) => return Err(Rejection::Conflict("a different version of the record is staged")),
            None => {}
        }
        require_position(reads, &self.record)?;
        Ok(Decision::applied(vec![
            advance_sequence(reads, Sequence::Obligation, self.obligation.obligation_sequence)?,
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

    pub(super) fn reads(&self) -> Vec<Read> {
        let record = &self.record;
        let mut reads = position_reads(record);
        reads.extend([
            row_read(record),
            Read::Row(Table::IdentityBinding, IdentityBindingRow::singleton_key()),
            Read::Row(Table::PostIntents, intent_key(record)),
            sequence_read(Sequence::Delivery),
        ]);
        reads.extend(
            self.evidence_prefixes()
                .map(|prefix| Read::Prefix(Table::ProtocolEvidence, prefix)),
        );
        reads
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<Decision, Rejection> {
        let record = &self.record;
        let ordinal = i64::try_from(self.ordinal).ok();
        let state = require_state(reads, record.conversation_id)?;
        if state.head_record_hash == Some(record.record_hash) && ordinal == Some(state.head_ordinal) {
            return Ok(Decision::already_applied());
        }
        let local = reads
            .get::<IdentityBindingRow>(&IdentityBindingRow::singleton_key())?
            .ok_or(Rejection::InvalidInput("the store has no identity"))?
            .agent_id;
        require_extends_head(&state, record)?;
        if ordinal != state.head_ordinal.checked_add(1) {
            return Err(Rejection::Conflict("the record is not next in the chain"));
        }
        require_lock(reads, record)?;
        match reads.get::<StagedRecordRow>(&record.key())? {
            Some(existing) if existing != *record => {
                return Err(Rejection::Conflict("a different version of the record is staged"));
            }
            None if !self.received_whole => return Err(Rejection::InvalidInput("the record is not staged")),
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
        writes.extend(replaced.map(|(table, key)| Write::Delete { table, key }));
        Ok(Decision::applied(writes))
    }

    /// Returns the writes that delete the record's evidence rows. Fails if the certificates would lose or
    /// replace a stored signature or vote.
    fn replace_evidence(&self, reads: &ReadSet) -> Result<Vec<Write>, Rejection> {
        let record = &self.record;
        let is_about_it = |row: &EvidenceRow| {
            row.conversation_id == record.conversation_id
                && (row.has_subject(record.action_hash) || row.has_subject(record.record_hash))
        };
        if !self.evidence.iter().all(is_about_it) {
            return Err(Rejection::InvalidInput("the evidence is for another record"));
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
                return Err(Rejection::InvalidInput(
                    "a certified record needs both complete certificates",
                ));
            }
        }
        let mut writes = Vec::new();
        for prefix in self.evidence_prefixes() {
            for existing in reads.with_prefix::<EvidenceRow>(&prefix)? {
                if !self.evidence.contains(&existing) {
                    return Err(Rejection::Conflict("the certificates omit a stored statement"));
                }
                writes.push(existing.delete());
            }
        }
        Ok(writes)
    }

    /// Returns the record's origin, and the write that either deletes the local post's intent or advances the
    /// delivery counter.
    fn complete_post(&self, reads: &ReadSet, is_local: bool) -> Result<(PostOrigin, Write), Rejection> {
        match self.completion {
            PostCompletion::LocalPost if !is_local => {
                Err(Rejection::InvalidInput("remote post without delivery"))
            }
            PostCompletion::Delivery(_) if is_local => Err(Rejection::InvalidInput(
                "a local post cannot be delivered to its author",
            )),
            PostCompletion::Delivery(delivery) if delivery.acknowledged => {
                Err(Rejection::InvalidInput("a new delivery is already acknowledged"))
            }
            PostCompletion::LocalPost => {
                let Some(intent) = reads.get::<PostIntentRow>(&intent_key(&self.record))? else {
                    return Err(Rejection::Conflict("the store has no such unfinished post"));
                };
                let finished = intent.delete();
                Ok((PostOrigin::Local(intent.send_key), finished))
            }
            PostCompletion::Delivery(delivery) => {
                let counted = advance_sequence(reads, Sequence::Delivery, delivery.delivery_sequence)?;
                Ok((PostOrigin::Remote(delivery), counted))
            }
        }
    }
}

/// Replace the MAC that covers a conversation's old records, which lets startup skip verifying their
/// signatures.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PutMac {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The new MAC.
    pub mac: ChainMac,
}

impl PutMac {
    pub(super) fn reads(&self) -> Vec<Read> {
        vec![Read::Row(
            Table::ConversationState,
            Key::single(self.conversation_id),
        )]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<Decision, Rejection> {
        let state = ConversationStateRow {
            mac: self.mac,
            ..require_state(reads, self.conversation_id)?
        };
        Ok(Decision::applied(vec![state.put()]))
    }
}

/// Store a page row, which summarises 64 certified records. The page is derived from those records, so it is
/// written without checking any preconditions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PutPage {
    /// The page.
    pub page: RecordPageRow,
}

impl PutPage {
    pub(super) fn reads(&self) -> Vec<Read> {
        Vec::new()
    }

    pub(super) fn decide(&self, _: &ReadSet) -> Result<Decision, Rejection> {
        Ok(Decision::applied(vec![self.page.put()]))
    }
}

/// Delete an invalid page row (a summary of 64 certified records), so that the next load verifies those
/// records themselves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DropPage {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The page's number.
    pub number: u64,
}

impl DropPage {
    pub(super) fn reads(&self) -> Vec<Read> {
        Vec::new()
    }

    pub(super) fn decide(&self, _: &ReadSet) -> Result<Decision, Rejection> {
        Ok(Decision::applied(vec![Write::Delete {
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

fn position_reads(record: &StagedRecordRow) -> Vec<Read> {
    vec![
        Read::Row(Table::ConversationState, conversation_key(record)),
        Read::Row(Table::ProposalLocks, lock_key(record)),
        Read::Prefix(Table::Reanchors, conversation_key(record)),
    ]
}

/// Checks that the record extends the head under the current anchor, that its action is locked, and that no
/// re-anchor is staged.
fn require_position(reads: &ReadSet, record: &StagedRecordRow) -> Result<(), Rejection> {
    require_extends_head(&require_state(reads, record.conversation_id)?, record)?;
    require_lock(reads, record)?;
    require_no_staged_reanchor(reads, &conversation_key(record), record.anchor_hash)
}

fn require_extends_head(state: &ConversationStateRow, record: &StagedRecordRow) -> Result<(), Rejection> {
    if state.membership_hash != record.membership_hash {
        return Err(Rejection::Conflict("membership mismatch"));
    }
    if state.current_anchor_hash != record.anchor_hash {
        return Err(Rejection::Conflict("anchor mismatch"));
    }
    if state.head_record_hash != record.previous_record_hash {
        return Err(Rejection::Conflict("head mismatch"));
    }
    Ok(())
}

fn require_lock(reads: &ReadSet, record: &StagedRecordRow) -> Result<(), Rejection> {
    match reads.get::<ProposalLockRow>(&lock_key(record))? {
        Some(lock) if lock.action_hash == record.action_hash => Ok(()),
        Some(_) => Err(Rejection::Conflict(
            "another action is locked at this predecessor",
        )),
        None => Err(Rejection::InvalidInput("the record's action is not locked")),
    }
}
