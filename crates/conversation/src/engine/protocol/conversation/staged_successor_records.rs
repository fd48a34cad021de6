//! Handles staged successors during recovery: records that extend the head and are staged but not certified.
//!
//! A member with a staged successor sends it instead of responding "incomplete", and never votes to re-anchor
//! at that head. A re-anchoring member stages another member's successor only once it has both the record and
//! votes from more than `n - q(n)` other members, where `q(n)` is the quorum of `n` members. Until then it
//! buffers only one record and each member's latest vote, which bounds memory use.

use conclave_crypto::AgentId;

use super::{Conversation, SharedState};
use crate::binding::RetentionEpoch;
use crate::certificates::{EvidenceSubject, VerifiedEvidence, successor_votes_needed};
use crate::engine::io::{IgnoreReason, StepBuilder};
use crate::engine::protocol::answering::RequestOrigin;
use crate::values::{ActionCertifiedRecord, DirectPacket, RecordHash};
use crate::verification::VerifiedActionCertifiedRecord;

impl Conversation {
    /// Sends the staged successor (the staged but uncertified record after the head), if there is one,
    /// followed by the local vote for it.
    pub(super) fn send_staged_successor(
        &self,
        requester: Option<AgentId>,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some(progress) = self.lock.staged_action() else {
            return;
        };
        let copy = progress.to_action_certified_record(self.chain.current_anchor(), &self.membership);
        let vote = progress.votes().get(&shared.local_id);
        let (Some(copy), Some(vote)) = (copy, vote) else {
            return;
        };
        let packet: DirectPacket = copy.to_value().into();
        for plaintext in [packet.into(), vote.encoded().clone().into()] {
            match requester {
                Some(requester) => shared.enqueue_response(
                    &self.membership,
                    plaintext,
                    RequestOrigin::Repeat(requester),
                    builder,
                ),
                None => shared.enqueue(&self.membership, plaintext, RetentionEpoch::NONE, builder),
            }
        }
    }

    /// Handles an action-certified record during recovery.
    pub(super) fn on_successor(
        &mut self,
        value: ActionCertifiedRecord,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        self.require_extends_head(&value, &shared.local_id)?;
        if self.candidates.has_voted() {
            return Err(IgnoreReason::CandidateStaged);
        }
        let verified = VerifiedActionCertifiedRecord::verify(value, &self.membership, &mut shared.cache)?;
        if self.chain.is_empty() {
            // An empty conversation never re-anchors, so there is no need to wait for votes.
            return self.stage_genesis(&verified, shared, builder);
        }
        let is_staged = self
            .lock
            .staged_action()
            .is_some_and(|progress| progress.record().hash() == verified.record().hash());
        if is_staged || !self.recovery.is_reanchoring() {
            self.lock_certified_action(verified.record(), verified.signatures(), builder)?;
            self.try_stage_and_certify(shared, builder);
            return Ok(());
        }
        let buffer = self.recovery.buffer_mut().ok_or(IgnoreReason::NotRecovering)?;
        buffer.add_successor(verified)?;
        self.stage_buffered_successor(shared, builder);
        Ok(())
    }

    /// Handles a durability vote during recovery.
    pub(super) fn on_successor_vote(
        &mut self,
        record_hash: RecordHash,
        vote: VerifiedEvidence,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        if self
            .actions()
            .any(|action| action.is_staged() && *action.record().hash() == record_hash)
        {
            return self.add_evidence(&vote, shared, builder);
        }
        if self.chain.contains(&record_hash) || *vote.signer() == shared.local_id {
            return Err(IgnoreReason::Duplicate);
        }
        if !self.is_about_this_conversation(&vote) {
            return Err(IgnoreReason::NoSubject);
        }
        if self.candidates.has_voted() {
            return Err(IgnoreReason::CandidateStaged);
        }
        if !self.recovery.is_reanchoring() {
            return Err(IgnoreReason::NotStaged);
        }
        let buffer = self.recovery.buffer_mut().ok_or(IgnoreReason::NotRecovering)?;
        buffer.add_successor_vote(vote)?;
        self.stage_buffered_successor(shared, builder);
        Ok(())
    }

    fn is_about_this_conversation(&self, vote: &VerifiedEvidence) -> bool {
        matches!(vote.subject(), EvidenceSubject::Record { conversation_id, membership_hash, .. }
            if conversation_id == self.id() && membership_hash == *self.membership.hash())
    }

    /// Stages the buffered successor of the head once enough other members have voted for it. This is
    /// attempted only once per position.
    fn stage_buffered_successor(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        let needed = successor_votes_needed(self.membership.len());
        let buffer = self.recovery.buffer_mut();
        let Some((record, votes)) = buffer.and_then(|buffer| buffer.take_successor_with_enough_votes(needed))
        else {
            return;
        };
        let Ok(()) = self.lock_certified_action(record.record(), record.signatures(), builder) else {
            return;
        };
        // Votes count only once the record is staged, so call `try_stage_and_certify` twice: first to stage
        // the record, and again after adding the buffered votes, which may certify it.
        self.try_stage_and_certify(shared, builder);
        if let Some(locked) = self.lock.locked_action_mut() {
            for vote in &votes {
                locked.add_and_store_evidence(vote, builder);
            }
            builder.report_post(locked.post_progress());
        }
        self.try_stage_and_certify(shared, builder);
    }
}
