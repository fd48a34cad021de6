//! Tracks one action's progress towards a certified record, and builds its store rows.

use super::stored::pack_statement;
use crate::certificates::{CertificateRule, SignerMap, Subject, VerifiedEvidence};
use crate::engine::io::text::{canonical, message_text};
use crate::engine::io::{Effect, Stage, StepBuilder};
use crate::membership::Membership;
use crate::store::rows::{EvidenceKind, EvidenceRow, ProposalLockRow, StagedRecordRow, SubjectId};
use crate::store::transition::AddLateEvidence;
use crate::values::ConversationId;
use crate::verification::{
    VerifiedActionCertifiedRecord, VerifiedCertifiedRecord, VerifiedRecordCore, VerifiedRouterAnchor,
};

/// The progress of one locked or certified action.
#[derive(Clone, Debug)]
pub(super) struct ActionProgress {
    /// The record core that contains the action.
    pub(super) record: VerifiedRecordCore,
    /// Its action signatures.
    pub(super) signatures: SignerMap,
    /// The votes for its record.
    pub(super) votes: SignerMap,
    /// Whether the record is stored durably.
    pub(super) staged: bool,
    /// The record's index in the chain, once certified.
    pub(super) ordinal: Option<u64>,
    /// The length of the post's encoded content.
    pub(super) content_bytes: usize,
}

impl ActionProgress {
    /// Starts with no signatures or votes.
    pub(super) fn new(record: VerifiedRecordCore) -> Self {
        ActionProgress {
            signatures: SignerMap::new(record.action_subject()),
            votes: SignerMap::new(record.durability_subject()),
            content_bytes: record.core().post_intent().content.encode().len(),
            record,
            staged: false,
            ordinal: None,
        }
    }

    /// Whether the action's signatures complete its certificate.
    pub(super) fn action_complete(&self, membership: &Membership) -> bool {
        self.signatures
            .satisfies(&self.record.action_rule(), membership.len())
    }

    /// Whether the votes complete the record's certificate.
    pub(super) fn durable(&self, membership: &Membership) -> bool {
        self.votes
            .satisfies(&CertificateRule::Durability, membership.len())
    }

    /// The record with its action certificate, once complete.
    pub(super) fn action_certified(
        &self,
        anchor: &VerifiedRouterAnchor,
        membership: &Membership,
    ) -> Option<VerifiedActionCertifiedRecord> {
        VerifiedActionCertifiedRecord::assemble(
            self.record.clone(),
            anchor,
            self.signatures.clone(),
            membership,
        )
    }

    /// The record with both certificates, once complete.
    pub(super) fn certified(
        &self,
        anchor: &VerifiedRouterAnchor,
        membership: &Membership,
    ) -> Option<VerifiedCertifiedRecord> {
        let action_certified = self.action_certified(anchor, membership)?;
        VerifiedCertifiedRecord::assemble(action_certified, self.votes.clone(), membership)
    }

    /// Estimates the bytes of the record before it is packed.
    pub(super) fn record_bytes(&self, members: usize) -> u64 {
        record_bytes(self.content_bytes, members)
    }

    /// Reports that the post reached `stage`.
    pub(super) fn report(&self, stage: Stage, builder: &mut StepBuilder<'_>) {
        builder.effect(Effect::Progress {
            conversation_id: *self.record.core().conversation_id(),
            author_agent_id: *self.record.author(),
            post_id: self.record.core().post_intent().post_id,
            stage,
        });
    }

    /// Builds a row for each signature and vote.
    pub(super) fn evidence_rows(&self) -> Vec<EvidenceRow> {
        self.signatures
            .iter()
            .chain(self.votes.iter())
            .filter_map(|held| evidence_row(*self.record.core().conversation_id(), held))
            .collect()
    }

    /// The transition that adds a signature or vote to the record, which is certified at `ordinal`.
    pub(super) fn late_evidence(
        &self,
        ordinal: u64,
        evidence: &VerifiedEvidence,
        membership: &Membership,
    ) -> AddLateEvidence {
        AddLateEvidence {
            conversation_id: *membership.conversation_id(),
            ordinal,
            record_hash: *self.record.hash(),
            kind: match evidence.subject() {
                Subject::Action(_) => EvidenceKind::Action,
                _ => EvidenceKind::Durability,
            },
            signer: *evidence.signer(),
            statement: pack_statement(evidence, membership),
        }
    }

    pub(super) fn staged_row(&self) -> StagedRecordRow {
        staged_row_of_text(&self.record, canonical(self.record.core()))
    }

    pub(super) fn lock_row(&self) -> ProposalLockRow {
        lock_row(&self.record)
    }
}

/// Estimates the bytes of a record before it is packed: three copies of its post, and a signature and a vote of each member.
/// Packing saves space, but not the time to verify the record at each start, so the limits count these bytes.
pub(crate) const fn record_bytes(content_bytes: usize, members: usize) -> u64 {
    (3_500 + 3 * content_bytes + 2_600 * members) as u64
}

/// Builds a record core's row from its already encoded canonical text.
pub(super) fn staged_row_of_text(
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

/// The row that locks a record's action at its predecessor.
pub(super) fn lock_row(record: &VerifiedRecordCore) -> ProposalLockRow {
    let previous = record.core().previous_record_hash().copied();
    ProposalLockRow {
        conversation_id: *record.core().conversation_id(),
        predecessor_key: ProposalLockRow::predecessor_key(previous),
        previous_record_hash: previous,
        action_hash: *record.action_hash(),
        canonical_action_core: canonical(&record.core().to_action()),
    }
}

/// The row of a statement. None for a catch-up attestation, which is never stored.
pub(super) fn evidence_row(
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

/// The hash under which statements about `subject` are stored, if they are stored.
pub(super) fn subject_id(subject: Subject) -> Option<SubjectId> {
    match subject {
        Subject::Action(hash) => Some(hash.into()),
        Subject::Record { record_hash, .. } => Some(record_hash.into()),
        Subject::Reanchor(hash) => Some(hash.into()),
        Subject::CatchUp => None,
    }
}
