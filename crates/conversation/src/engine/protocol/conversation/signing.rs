//! Locks and signs actions, and collects the members' signatures and votes. Start at `on_proposal`.
//!
//! Each handler either changes nothing and returns the reason for ignoring the message, or adds all its
//! transitions to one step. The lock, the signature and its envelope therefore become durable together,
//! before anything is sent.

use conclave_crypto::{AgentId, EncodedSignedMessage};

use super::{Conversation, ProtocolEvent, SharedState};
use crate::binding::RetentionEpoch;
use crate::certificates::{EvidenceSubject, SignerMap, VerifiedEvidence, verify_evidence};
use crate::engine::io::{IgnoreReason, StepBuilder};
use crate::engine::protocol::durability::CertificationProgress;
use crate::engine::protocol::stored::pack_statement;
use crate::store::rows::EvidenceKind;
use crate::store::transition::AddLateEvidence;
use crate::values::{
    ActionCertifiedRecord, ActionProposal, ActionSignatureKind, ActionSignatureStatement, EvidenceStatement,
    PostIntent,
};
use crate::verification::{VerifiedActionCertifiedRecord, VerifiedRecordCore};

impl Conversation {
    /// Locks and signs a proposal if it is the first valid one at the head.
    pub(super) fn on_proposal(
        &mut self,
        sender: AgentId,
        proposal: ActionProposal,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let intent = proposal.action.post_intent();
        if intent.author_agent_id != sender {
            return Err(IgnoreReason::ForeignProposal);
        }
        self.require_new_post(intent, &shared.local_id)?;
        self.lock
            .on_proposal(proposal.action, &self.chain, &self.membership, builder)?;
        self.sign_locked_action(shared, builder);
        Ok(())
    }

    /// Signs the action that has just been locked in the current step.
    pub(super) fn sign_locked_action(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        let Some(locked) = self.lock.locked_action() else {
            return;
        };
        let statement = ActionSignatureStatement {
            sharness_version: locked.record().sharness_version(),
            kind: ActionSignatureKind,
            signer_agent_id: shared.local_id,
            action_hash: *locked.record().action_hash(),
        };
        self.sign(statement.into(), shared, builder);
        shared.advanced.push(self.id());
        shared.push_event(&self.membership, ProtocolEvent::Locked);
        self.try_stage_and_certify(shared, builder);
    }

    /// Signs a statement (an action signature or a durability vote) about the locked action, then counts it,
    /// stores it and queues it for sending. This also reports that the post has been locked or staged.
    pub(super) fn sign(
        &mut self,
        statement: EvidenceStatement,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let (Some(locked), Some(signed)) = (self.lock.locked_action_mut(), shared.sign(statement)) else {
            return;
        };
        locked.add_and_store_evidence(&signed, builder);
        builder.report_post(locked.post_progress());
        let epoch = RetentionEpoch::for_post(self.chain.record_count());
        shared.enqueue(&self.membership, signed.encoded().clone().into(), epoch, builder);
        shared.push_event(&self.membership, ProtocolEvent::NewMessage);
    }

    /// Handles a signed statement, which any member may relay.
    pub(super) fn on_evidence(
        &mut self,
        message: &EncodedSignedMessage,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let evidence = verify_evidence(message, &self.membership, &mut shared.cache)?;
        match evidence.subject() {
            EvidenceSubject::Action(_) | EvidenceSubject::Record { .. } => {
                self.add_evidence(&evidence, shared, builder)
            }
            EvidenceSubject::Reanchor(_) => self.on_vote_after_recovery(&evidence, shared, builder),
            EvidenceSubject::CatchUp => Err(IgnoreReason::NoSubject),
        }
    }

    /// Counts and stores a signature or vote, for the locked action or for a recently certified one.
    pub(super) fn add_evidence(
        &mut self,
        evidence: &VerifiedEvidence,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let subject = evidence.subject();
        let action = self
            .lock
            .find_by_subject(&subject)
            .or_else(|| self.recent.find_by_subject(&subject));
        let action = action.ok_or(IgnoreReason::NoSubject)?;
        action.add_evidence(evidence.clone())?;
        match action.ordinal() {
            None => {
                action.store_evidence(evidence, builder);
                builder.report_post(action.post_progress());
                self.try_stage_and_certify(shared, builder);
            }
            Some(ordinal) => builder.commit(AddLateEvidence {
                conversation_id: *self.membership.conversation_id(),
                ordinal,
                record_hash: *action.record().hash(),
                kind: match subject {
                    EvidenceSubject::Action(_) => EvidenceKind::Action,
                    _ => EvidenceKind::Durability,
                },
                signer: *evidence.signer(),
                statement: pack_statement(evidence, &self.membership),
            }),
        }
        Ok(())
    }

    /// Handles an action-certified record from a member that staged it.
    pub(super) fn on_action_certified(
        &mut self,
        value: ActionCertifiedRecord,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        self.require_extends_head(&value, &shared.local_id)?;
        // Every member sends a copy. Skip verification if the record is staged and the copy has no new
        // signer.
        let brings_nothing = |staged: &CertificationProgress| {
            let mut signatures = value.action_certificate.signatures.iter();
            *staged.record().hash() == value.record_hash
                && signatures.all(|signature| staged.signatures().contains(&signature.sender()))
        };
        if self.lock.staged_action().is_some_and(brings_nothing) {
            return Err(IgnoreReason::Duplicate);
        }
        let verified = VerifiedActionCertifiedRecord::verify(value, &self.membership, &mut shared.cache)?;
        if self.chain.is_empty() {
            return self.stage_genesis(&verified, shared, builder);
        }
        self.lock_certified_action(verified.record(), verified.signatures(), builder)?;
        self.try_stage_and_certify(shared, builder);
        Ok(())
    }

    /// Locks an action whose certificate is complete, if `lock` allows it.
    pub(super) fn lock_certified_action(
        &mut self,
        record: &VerifiedRecordCore,
        signatures: &SignerMap,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        self.lock
            .on_certificate(record, signatures, &self.chain, &self.membership, builder)
    }

    /// Checks that a record is new and extends the head. Call this before verifying its certificate.
    pub(super) fn require_extends_head(
        &self,
        value: &ActionCertifiedRecord,
        local: &AgentId,
    ) -> Result<(), IgnoreReason> {
        if self.chain.contains(&value.record_hash) {
            return Err(IgnoreReason::Duplicate);
        }
        let core = &value.record_core;
        // An empty conversation accepts a fully signed GENESIS under any anchor.
        let of_anchor = core.anchor_hash() == self.chain.current_anchor().hash() || self.chain.is_empty();
        if core.previous_record_hash() != self.chain.head() || !of_anchor {
            return Err(IgnoreReason::NotGapFree);
        }
        self.require_new_post(core.post_intent(), local)
    }

    /// Rejects a post whose id is already certified, or that claims to be from the local agent but matches no
    /// stored intent.
    pub(super) fn require_new_post(&self, intent: &PostIntent, local: &AgentId) -> Result<(), IgnoreReason> {
        if self.chain.post(intent.author_agent_id, intent.post_id).is_some() {
            return Err(IgnoreReason::PostExists);
        }
        if intent.author_agent_id == *local && !self.intents.posts().any(|own| own == intent) {
            return Err(IgnoreReason::NotOurPost);
        }
        Ok(())
    }
}
