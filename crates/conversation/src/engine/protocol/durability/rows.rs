//! Builds the store rows for an uncertified action and for the signed statements about it.

use crate::certificates::{EvidenceSubject, VerifiedEvidence};
use crate::engine::io::canonical_text::{message_text, to_canonical_text};
use crate::store::rows::{EvidenceRow, EvidenceSubjectId, ProposalLockRow, StagedRecordRow};
use crate::values::ConversationId;
use crate::verification::VerifiedRecordCore;

/// Builds a record core's row from its already encoded canonical text.
pub(crate) fn staged_row_from_text(
    record: &VerifiedRecordCore,
    canonical_record_core: String,
) -> StagedRecordRow {
    let core = record.core();
    StagedRecordRow {
        conversation_id: *core.conversation_id(),
        record_hash: *record.hash(),
        previous_record_hash: core.previous_record_hash().copied(),
        membership_hash: *record.membership_hash(),
        anchor_hash: *record.anchor_hash(),
        action_hash: *record.action_hash(),
        author_agent_id: *record.author(),
        post_id: core.post_intent().post_id,
        canonical_record_core,
    }
}

/// Builds the row that locks a record's action at the position after its predecessor.
pub(super) fn lock_row(record: &VerifiedRecordCore) -> ProposalLockRow {
    let previous = record.core().previous_record_hash().copied();
    ProposalLockRow {
        conversation_id: *record.core().conversation_id(),
        predecessor_key: ProposalLockRow::predecessor_key(previous),
        previous_record_hash: previous,
        action_hash: *record.action_hash(),
        canonical_action_core: to_canonical_text(&record.core().to_action()),
    }
}

/// Builds the row for a signed statement. Returns `None` for a catch-up attestation, which is never stored.
pub(crate) fn evidence_row(
    conversation_id: ConversationId,
    evidence: &VerifiedEvidence,
) -> Option<EvidenceRow> {
    let subject_id = subject_id(evidence.subject())?;
    Some(EvidenceRow {
        conversation_id,
        evidence_kind: subject_id.kind(),
        subject_id,
        evidence_key: *evidence.signer(),
        canonical_evidence: message_text(evidence.encoded()),
    })
}

/// Returns the hash under which statements about `subject` are stored, or `None` if they are never stored.
pub(crate) fn subject_id(subject: EvidenceSubject) -> Option<EvidenceSubjectId> {
    match subject {
        EvidenceSubject::Action(hash) => Some(hash.into()),
        EvidenceSubject::Record { record_hash, .. } => Some(record_hash.into()),
        EvidenceSubject::Reanchor(hash) => Some(hash.into()),
        EvidenceSubject::CatchUp => None,
    }
}
