//! Decides which action to lock and sign ("Proposal ordering and recovery identity"). Start at `on_proposal`.
//!
//! Each handler either changes nothing and returns the reason, or adds all its transitions to one step. So the lock,
//! the signature and the envelope become durable together, before anything is sent.

use std::collections::BTreeSet;

use conclave_crypto::{AgentId, EncodedSignedMessage, RouterInstanceId};

use super::action_progress::{ActionProgress, evidence_row};
use super::conversation::{Conversation, TopicFacts, foundation, sealable};
use super::facts::Fact;
use super::shared::Shared;
use crate::certificates::{Merge, SignerMap, Subject, VerifiedEvidence, verify_evidence};
use crate::engine::io::{Ignored, Stage, StepBuilder};
use crate::membership::Membership;
use crate::store::transition::{LockGenesis, LockProposal, MergeEvidence, SupersedeLock};
use crate::values::{
    ActionCertifiedRecord, ActionCore, ActionHash, ActionProposal, ActionSignatureKind,
    ActionSignatureStatement, EvidenceStatement, RouterAnchor,
};
use crate::verification::{
    VerifiedAction, VerifiedActionCertifiedRecord, VerifiedRecordCore, VerifiedRouterAnchor,
};

impl Conversation {
    /// Locks and signs a proposal if it is the first valid one at the head.
    pub(super) fn on_proposal(
        &mut self,
        sender: AgentId,
        proposal: ActionProposal,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let intent = proposal.action.post_intent();
        if intent.author_agent_id != sender {
            return Err(Ignored::ForeignProposal);
        }
        self.require_new_post(intent, &shared.local_id)?;
        // Check the position before verifying the action: this is cheap and rejects most duplicates.
        if proposal.action.previous_record_hash() != self.head_record() {
            return Err(Ignored::NotGapFree);
        }
        let action = VerifiedAction::verify(proposal.action, &self.membership)?;
        if action.position() != self.position() {
            return Err(Ignored::NotGapFree);
        }
        match self.locked {
            Some(locked) if locked == *action.hash() => return Err(Ignored::Duplicate),
            Some(_) => return Err(Ignored::Locked),
            None => {}
        }
        let progress = ActionProgress::new(VerifiedRecordCore::of_action(action));
        builder.commit(LockProposal {
            lock: progress.lock_row(),
        });
        self.take_candidate(progress, shared, builder);
        Ok(())
    }

    /// Creates a conversation from the first GENESIS proposal on its topic, and locks and signs it.
    pub(crate) fn from_genesis(
        sender: AgentId,
        proposal: ActionProposal,
        membership: &Membership,
        topic: TopicFacts,
        delivering: RouterInstanceId,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<Self, Ignored> {
        let ActionCore::Genesis(genesis) = &proposal.action else {
            return Err(Ignored::UnknownConversation);
        };
        if genesis.post_intent.author_agent_id != sender {
            return Err(Ignored::ForeignProposal);
        }
        // A local post is stored together with its conversation.
        if sender == shared.local_id {
            return Err(Ignored::NotOurPost);
        }
        if genesis.anchor.router_instance_id != delivering {
            return Err(Ignored::NotGapFree);
        }
        if !sealable(membership) {
            return Err(Ignored::NotSealable);
        }
        let anchor = RouterAnchor::from(genesis.anchor.clone());
        let anchor = VerifiedRouterAnchor::verify(anchor, membership, &mut shared.memory)?;
        let action = VerifiedAction::verify(proposal.action, membership)?;
        let progress = ActionProgress::new(VerifiedRecordCore::of_action(action));
        builder.commit(LockGenesis {
            foundation: foundation(membership, &anchor),
            lock: progress.lock_row(),
        });
        let mut conversation = Conversation::founded(membership.clone(), anchor);
        conversation.set_topic(topic);
        conversation.show_status(builder);
        conversation.take_candidate(progress, shared, builder);
        Ok(conversation)
    }

    /// Signs a candidate whose lock is already in the step being built.
    fn take_candidate(
        &mut self,
        mut progress: ActionProgress,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        assert!(self.locked.is_none(), "a member signs one action at a head");
        let action_hash = *progress.record.action_hash();
        progress.report(Stage::Proposed, builder);
        let statement = ActionSignatureStatement {
            sharness_version: progress.record.sharness_version(),
            kind: ActionSignatureKind,
            signer_agent_id: shared.local_id,
            action_hash,
        };
        if let Some(signature) = self.sign(statement.into(), &progress.record, shared, builder) {
            progress.report(Stage::ActionSigned { by: shared.local_id }, builder);
            // Cannot fail: the map's subject is this action.
            let _ = progress.signatures.merge(signature);
        }
        self.locked = Some(action_hash);
        self.actions.insert(action_hash, progress);
        shared.advanced.push(*self.membership.conversation_id());
        shared.tell(&self.membership, Fact::Locked);
        self.evaluate(action_hash, shared, builder);
    }

    /// Signs a statement, stores it and queues it for sending.
    pub(super) fn sign(
        &self,
        statement: EvidenceStatement,
        record: &VerifiedRecordCore,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Option<VerifiedEvidence> {
        let signed = shared.sign(statement)?;
        keep(record, &signed, builder);
        shared.enqueue(&self.membership, signed.encoded().clone().into(), None, builder);
        shared.tell(&self.membership, Fact::Made);
        Some(signed)
    }

    /// Queues the local signature and vote for the locked action again, unless they are still in the outbox.
    pub(super) fn resend_evidence(
        &self,
        pending: &BTreeSet<Vec<u8>>,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some(progress) = self.locked_action() else {
            return;
        };
        let own = [
            progress.signatures.get(&shared.local_id),
            progress.votes.get(&shared.local_id),
        ];
        for evidence in own.into_iter().flatten() {
            if !pending.contains(&evidence.encoded().to_canonical_bytes()) {
                shared.enqueue(&self.membership, evidence.encoded().clone().into(), None, builder);
            }
        }
    }

    /// Handles a signed statement, which any member may relay.
    pub(super) fn on_evidence(
        &mut self,
        message: &EncodedSignedMessage,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let evidence = verify_evidence(message, &self.membership, &mut shared.memory)?;
        let action_hash = match evidence.subject() {
            Subject::Action(action_hash) if self.actions.contains_key(&action_hash) => action_hash,
            Subject::Action(_) => return Err(Ignored::NoSubject),
            Subject::Record { record_hash, .. } => self.action_of(&record_hash).ok_or(Ignored::NoSubject)?,
            Subject::Reanchor(_) => return self.on_vote_after_recovery(&evidence, shared, builder),
            Subject::CatchUp => return Err(Ignored::NoSubject),
        };
        self.take_evidence(action_hash, evidence, shared, builder)
    }

    /// Merges a signature or vote into an action's progress, stores it, and advances the action.
    pub(super) fn take_evidence(
        &mut self,
        action_hash: ActionHash,
        evidence: VerifiedEvidence,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let progress = self.actions.get_mut(&action_hash).ok_or(Ignored::NoSubject)?;
        let signer = *evidence.signer();
        let (map, stage) = match evidence.subject() {
            Subject::Record { .. } if !progress.staged => return Err(Ignored::NotStaged),
            Subject::Record { .. } => (&mut progress.votes, Stage::Stored { by: signer }),
            _ => (&mut progress.signatures, Stage::ActionSigned { by: signer }),
        };
        // The merge rejects a vote that names another conversation or membership.
        match map.merge(evidence.clone())? {
            Merge::Added => {}
            Merge::Existing => return Err(Ignored::Duplicate),
            Merge::Different => return Err(Ignored::DifferentCopy),
        }
        match progress.ordinal {
            None => keep(&progress.record, &evidence, builder),
            Some(ordinal) => builder.commit(progress.late_evidence(ordinal, &evidence, &self.membership)),
        }
        progress.report(stage, builder);
        self.evaluate(action_hash, shared, builder);
        Ok(())
    }

    /// Handles an action-certified record from a member that staged it.
    pub(super) fn on_action_certified(
        &mut self,
        value: ActionCertifiedRecord,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        self.require_open(&value, &shared.local_id)?;
        // Every member sends a copy. Skip verification if the record is staged and the copy has no new signer.
        let brings_nothing = |progress: &ActionProgress| {
            let mut signatures = value.action_certificate.signatures.iter();
            progress.staged
                && *progress.record.hash() == value.record_hash
                && signatures.all(|signature| progress.signatures.contains(&signature.sender()))
        };
        if self.locked_action().is_some_and(brings_nothing) {
            return Err(Ignored::Duplicate);
        }
        let verified = VerifiedActionCertifiedRecord::verify(value, &self.membership, &mut shared.memory)?;
        if self.head.is_none() {
            return self.take_genesis(&verified, shared, builder);
        }
        let action_hash = self.lock_certified(verified.record(), verified.signatures(), builder)?;
        self.evaluate(action_hash, shared, builder);
        Ok(())
    }

    /// Checks that a record is new and extends the head, before its certificate is verified.
    pub(super) fn require_open(&self, value: &ActionCertifiedRecord, local: &AgentId) -> Result<(), Ignored> {
        if self.chain.holds(&value.record_hash) {
            return Err(Ignored::Duplicate);
        }
        let core = &value.record_core;
        // An empty conversation accepts a fully signed GENESIS under any anchor.
        let of_anchor = core.anchor_hash() == self.anchor.hash() || self.head.is_none();
        if core.previous_record_hash() != self.head_record() || !of_anchor {
            return Err(Ignored::NotGapFree);
        }
        self.require_new_post(core.post_intent(), local)
    }

    /// Locks a verified record's action and merges its signatures. Supersedes another lock where the specification
    /// allows it.
    ///
    /// The local agent does not sign the action, because its certificate is already complete.
    pub(super) fn lock_certified(
        &mut self,
        record: &VerifiedRecordCore,
        signatures: &SignerMap,
        builder: &mut StepBuilder<'_>,
    ) -> Result<ActionHash, Ignored> {
        if record.position() != self.position() {
            return Err(Ignored::NotGapFree);
        }
        let action_hash = *record.action_hash();
        match self.locked {
            Some(locked) if locked == action_hash => {}
            Some(locked) => self.supersede(locked, record, signatures, builder)?,
            None => {
                let progress = ActionProgress::new(record.clone());
                builder.commit(LockProposal {
                    lock: progress.lock_row(),
                });
                progress.report(Stage::Proposed, builder);
                self.actions.insert(action_hash, progress);
                self.locked = Some(action_hash);
            }
        }
        let Some(progress) = self.actions.get_mut(&action_hash) else {
            return Err(Ignored::NoSubject);
        };
        let mut known = true;
        for signature in signatures.iter() {
            if progress.signatures.merge(signature.clone()) == Ok(Merge::Added) {
                known = false;
                keep(&progress.record, signature, builder);
                progress.report(
                    Stage::ActionSigned {
                        by: *signature.signer(),
                    },
                    builder,
                );
            }
        }
        if known && progress.staged {
            Err(Ignored::Duplicate)
        } else {
            Ok(action_hash)
        }
    }

    /// Moves the lock from `locked` to a record that a quorum signed, in one transition with the whole certificate.
    fn supersede(
        &mut self,
        locked: ActionHash,
        record: &VerifiedRecordCore,
        signatures: &SignerMap,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let Some(loser) = self.actions.get(&locked) else {
            return Err(Ignored::Locked);
        };
        if self.head.is_none() {
            return Err(Ignored::Locked);
        }
        if loser.staged {
            return Err(Ignored::LockedAndStaged);
        }
        let mut progress = ActionProgress::new(record.clone());
        progress.signatures = signatures.clone();
        assert!(
            progress.action_complete(&self.membership),
            "only a complete certificate moves a lock"
        );
        builder.commit(SupersedeLock {
            superseded_action_hash: locked,
            superseded_record_hash: *loser.record.hash(),
            lock: progress.lock_row(),
            certificate: progress.evidence_rows(),
        });
        progress.report(Stage::Proposed, builder);
        for signature in signatures.iter() {
            progress.report(
                Stage::ActionSigned {
                    by: *signature.signer(),
                },
                builder,
            );
        }
        self.actions.remove(&locked);
        self.locked = Some(*record.action_hash());
        self.actions.insert(*record.action_hash(), progress);
        Ok(())
    }
}

/// Stores a statement about a record that is not certified yet, or about its action.
pub(super) fn keep(record: &VerifiedRecordCore, evidence: &VerifiedEvidence, builder: &mut StepBuilder<'_>) {
    if let Some(row) = evidence_row(*record.core().conversation_id(), evidence) {
        builder.commit(MergeEvidence {
            evidence: row,
            previous_record_hash: record.core().previous_record_hash().copied(),
        });
    }
}
