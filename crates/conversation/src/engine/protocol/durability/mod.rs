//! Decides when a record is staged, and when it is certified ("Action validity and storage durability" in the
//! conversation specification). Start at [`CertificationProgress::next_action`]. `conversation/certifying.rs`
//! acts on its answer, and `tests/engine/certification.rs` tests the rule.
//!
//! ```text
//!     Signing ── enough signatures ──▶ Staged ── a quorum of votes ──▶ Certified
//!        └────────────── the record arrives with both certificates ───────┘
//! ```

mod recent_actions;
mod rows;

use super::record_size::RecordSizeEstimate;
use crate::certificates::{CertificateRule, EvidenceSubject, MergeOutcome, SignerMap, VerifiedEvidence};
use crate::engine::io::canonical_text::to_canonical_text;
use crate::engine::io::{IgnoreReason, PostProgress, PostStage, StepBuilder};
use crate::membership::Membership;
use crate::store::rows::{EvidenceRow, ProposalLockRow, StagedRecordRow};
use crate::store::transition::MergeEvidence;
use crate::values::RecordCore;
use crate::verification::{
    VerifiedActionCertifiedRecord, VerifiedCertifiedRecord, VerifiedRecordCore, VerifiedRouterAnchor,
};

pub(super) use self::recent_actions::RecentActions;
pub(super) use self::rows::{evidence_row, staged_row_from_text, subject_id};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CertificationPhase {
    /// The action is collecting signatures. Votes do not count yet.
    Signing,
    /// The record is stored durably and is collecting votes.
    Staged,
    /// The record has this index in the chain. Late signatures and votes are still stored.
    Certified { ordinal: u64 },
}

/// What the conversation must do next for an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum NextCertificationStep {
    Nothing,
    /// Store the record, send a copy of it, and vote for it.
    Stage,
    /// Append the record to the history.
    Certify,
}

/// Tracks one action's progress from being locked to becoming a certified record.
#[derive(Clone, Debug)]
pub(crate) struct CertificationProgress {
    /// The record core that contains the action.
    record: VerifiedRecordCore,
    phase: CertificationPhase,
    signatures: SignerMap,
    /// The durability votes for the record.
    votes: SignerMap,
    /// The length of the post's encoded content, in bytes.
    content_bytes: usize,
}

impl CertificationProgress {
    /// Starts tracking an action with no signatures or votes.
    pub(crate) fn new(record: VerifiedRecordCore) -> Self {
        let signatures = SignerMap::new(record.action_evidence_subject());
        let votes = SignerMap::new(record.durability_evidence_subject());
        CertificationProgress::from_certificates(record, signatures, votes)
    }

    /// Starts tracking an action with the signatures and votes of a stored record.
    pub(crate) fn from_certificates(
        record: VerifiedRecordCore,
        signatures: SignerMap,
        votes: SignerMap,
    ) -> Self {
        CertificationProgress {
            content_bytes: record.core().post_intent().content.as_str().len(),
            record,
            phase: CertificationPhase::Signing,
            signatures,
            votes,
        }
    }

    /// Decides whether the action is ready to be staged or certified. `may_stage` indicates whether the local
    /// agent may currently vote for a record.
    pub(crate) fn next_action(&self, may_stage: bool, membership: &Membership) -> NextCertificationStep {
        match self.phase {
            CertificationPhase::Signing if may_stage && self.has_enough_signatures(membership) => {
                NextCertificationStep::Stage
            }
            CertificationPhase::Staged
                if self
                    .votes
                    .satisfies(&CertificateRule::Durability, membership.len()) =>
            {
                NextCertificationStep::Certify
            }
            CertificationPhase::Signing
            | CertificationPhase::Staged
            | CertificationPhase::Certified { .. } => NextCertificationStep::Nothing,
        }
    }

    /// Counts a member's signature or vote.
    pub(crate) fn add_evidence(&mut self, evidence: VerifiedEvidence) -> Result<(), IgnoreReason> {
        let signers = match evidence.subject() {
            EvidenceSubject::Record { .. } if self.phase == CertificationPhase::Signing => {
                return Err(IgnoreReason::NotStaged);
            }
            EvidenceSubject::Record { .. } => &mut self.votes,
            _ => &mut self.signatures,
        };
        add_signer(signers, evidence)
    }

    /// Counts and stores a signature or vote for a record that is not yet certified. Returns whether it was
    /// new.
    pub(crate) fn add_and_store_evidence(
        &mut self,
        evidence: &VerifiedEvidence,
        builder: &mut StepBuilder<'_>,
    ) -> bool {
        let is_new = self.add_evidence(evidence.clone()).is_ok();
        if is_new {
            self.store_evidence(evidence, builder);
        }
        is_new
    }

    /// Counts the votes of a record that arrived with both certificates. A vote that is already known is not
    /// replaced.
    pub(crate) fn add_certificate(&mut self, votes: Vec<VerifiedEvidence>) {
        for vote in votes {
            #[expect(clippy::let_underscore_must_use, reason = "a known vote stays")]
            let _ = self.votes.merge(vote);
        }
    }

    /// Replaces the action's signatures. They must already be stored, or be stored in the same transition as
    /// the lock.
    pub(crate) fn set_signatures(&mut self, signatures: SignerMap) {
        self.signatures = signatures;
    }

    /// Marks the record as staged, so that votes count from now on.
    pub(crate) fn on_staged(&mut self) {
        self.phase = CertificationPhase::Staged;
    }

    /// Marks the record as staged at startup, with the votes loaded from the store.
    pub(crate) fn restore_staged(&mut self, votes: SignerMap) {
        (self.phase, self.votes) = (CertificationPhase::Staged, votes);
    }

    pub(crate) fn record(&self) -> &VerifiedRecordCore {
        &self.record
    }

    pub(crate) fn signatures(&self) -> &SignerMap {
        &self.signatures
    }

    pub(crate) fn votes(&self) -> &SignerMap {
        &self.votes
    }

    /// Returns whether the record is stored durably, which includes certified records.
    pub(crate) fn is_staged(&self) -> bool {
        self.phase != CertificationPhase::Signing
    }

    /// Returns the record's index in the chain, or `None` until it is certified.
    pub(crate) fn ordinal(&self) -> Option<u64> {
        match self.phase {
            CertificationPhase::Certified { ordinal } => Some(ordinal),
            CertificationPhase::Signing | CertificationPhase::Staged => None,
        }
    }

    /// Returns whether a statement's `subject` refers to this action or its record.
    pub(crate) fn matches_subject(&self, subject: &EvidenceSubject) -> bool {
        match subject {
            EvidenceSubject::Action(action_hash) => action_hash == self.record.action_hash(),
            EvidenceSubject::Record { record_hash, .. } => record_hash == self.record.hash(),
            EvidenceSubject::Reanchor(_) | EvidenceSubject::CatchUp => false,
        }
    }

    /// Returns whether the action has enough signatures for its certificate.
    pub(crate) fn has_enough_signatures(&self, membership: &Membership) -> bool {
        self.signatures
            .satisfies(&self.record.action_certificate_rule(), membership.len())
    }

    /// Returns the record with its action certificate, or `None` until there are enough signatures.
    pub(crate) fn to_action_certified_record(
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

    /// Returns the record with both certificates, or `None` until there are enough signatures and votes.
    pub(crate) fn to_certified_record(
        &self,
        anchor: &VerifiedRouterAnchor,
        membership: &Membership,
    ) -> Option<VerifiedCertifiedRecord> {
        let action_certified = self.to_action_certified_record(anchor, membership)?;
        VerifiedCertifiedRecord::assemble(action_certified, self.votes.clone(), membership)
    }

    /// Estimates the size of the record without having to pack it.
    pub(crate) fn record_bytes(&self, members: usize) -> RecordSizeEstimate {
        RecordSizeEstimate::estimate(self.content_bytes, members)
    }

    /// Describes the progress of the action's post, for the host.
    pub(crate) fn post_progress(&self) -> PostProgress {
        let signers = |of: &SignerMap| of.iter().map(|evidence| *evidence.signer()).collect();
        PostProgress {
            intent: self.record.core().post_intent().clone(),
            stage: match self.phase {
                CertificationPhase::Signing => PostStage::Proposed,
                CertificationPhase::Staged => PostStage::Stored,
                CertificationPhase::Certified { .. } => PostStage::Certified,
            },
            is_genesis: matches!(self.record.core(), RecordCore::Genesis(_)),
            signed_by: signers(&self.signatures),
            stored_by: signers(&self.votes),
        }
    }

    /// Builds a row for each signature and vote.
    pub(crate) fn evidence_rows(&self) -> Vec<EvidenceRow> {
        self.signatures
            .iter()
            .chain(self.votes.iter())
            .filter_map(|evidence| evidence_row(*self.record.core().conversation_id(), evidence))
            .collect()
    }

    /// Stores a signature or vote for a record that is not yet certified.
    pub(crate) fn store_evidence(&self, evidence: &VerifiedEvidence, builder: &mut StepBuilder<'_>) {
        let core = self.record.core();
        if let Some(evidence) = evidence_row(*core.conversation_id(), evidence) {
            builder.commit(MergeEvidence {
                evidence,
                previous_record_hash: core.previous_record_hash().copied(),
            });
        }
    }

    pub(crate) fn staged_row(&self) -> StagedRecordRow {
        staged_row_from_text(&self.record, to_canonical_text(self.record.core()))
    }

    pub(crate) fn lock_row(&self) -> ProposalLockRow {
        rows::lock_row(&self.record)
    }
}

/// Adds a signed statement to `signers`. Fails if its signer is already present, or if it is a vote for a
/// different conversation or membership.
pub(super) fn add_signer(signers: &mut SignerMap, evidence: VerifiedEvidence) -> Result<(), IgnoreReason> {
    match signers.merge(evidence)? {
        MergeOutcome::Added => Ok(()),
        MergeOutcome::Existing => Err(IgnoreReason::Duplicate),
        MergeOutcome::Different => Err(IgnoreReason::DifferentCopy),
    }
}
