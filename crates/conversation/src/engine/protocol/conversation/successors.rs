//! Handles staged successors during recovery: records that extend the head and are staged but not certified.
//!
//! A member with a staged successor sends it instead of responding "incomplete", and never votes to re-anchor
//! at that head. A re-anchoring member stages another member's successor only once it has both the record and
//! votes from more than `n - q(n)` other members, where `q(n)` is the quorum of `n` members. Until then it
//! buffers only one record and each member's latest vote, which bounds memory use.

use conclave_crypto::AgentId;

use super::{Conversation, Shared};
use crate::binding::Epoch;
use crate::certificates::{Subject, VerifiedEvidence, conversion_votes};
use crate::engine::io::{Ignored, StepBuilder};
use crate::engine::protocol::answering::Asker;
use crate::values::{ActionCertifiedRecord, DirectPacket, RecordHash};
use crate::verification::VerifiedActionCertifiedRecord;

impl Conversation {
    /// Sends the staged successor (the staged but uncertified record after the head), if there is one,
    /// followed by the local vote for it.
    pub(super) fn show_successor(
        &self,
        requester: Option<AgentId>,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some(progress) = self.voting.staged() else {
            return;
        };
        let copy = progress.action_certified(self.chain.current_anchor(), &self.membership);
        let vote = progress.votes().get(&shared.local_id);
        let (Some(copy), Some(vote)) = (copy, vote) else {
            return;
        };
        let packet: DirectPacket = copy.to_value().into();
        for plaintext in [packet.into(), vote.encoded().clone().into()] {
            match requester {
                Some(requester) => {
                    shared.enqueue_answer(&self.membership, plaintext, Asker::Again(requester), builder)
                }
                None => shared.enqueue(&self.membership, plaintext, Epoch::NONE, builder),
            }
        }
    }

    /// Handles an action-certified record during recovery.
    pub(super) fn on_successor(
        &mut self,
        value: ActionCertifiedRecord,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        self.require_open(&value, &shared.local_id)?;
        if self.candidates.is_leaving() {
            return Err(Ignored::CandidateStaged);
        }
        let verified = VerifiedActionCertifiedRecord::verify(value, &self.membership, &mut shared.memory)?;
        if self.chain.is_empty() {
            // An empty conversation never re-anchors, so there is no need to wait for votes.
            return self.take_genesis(&verified, shared, builder);
        }
        let is_staged = self
            .voting
            .staged()
            .is_some_and(|progress| progress.record().hash() == verified.record().hash());
        if is_staged || !self.recovery.is_reanchoring() {
            self.lock_certified(verified.record(), verified.signatures(), builder)?;
            self.evaluate(shared, builder);
            return Ok(());
        }
        let buffer = self.recovery.buffer_mut().ok_or(Ignored::NotRecovering)?;
        buffer.add_successor(verified)?;
        self.convert(shared, builder);
        Ok(())
    }

    /// Handles a durability vote during recovery.
    pub(super) fn on_successor_vote(
        &mut self,
        record_hash: RecordHash,
        vote: VerifiedEvidence,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        if self
            .actions()
            .any(|action| action.is_staged() && *action.record().hash() == record_hash)
        {
            return self.take_evidence(&vote, shared, builder);
        }
        if self.chain.contains(&record_hash) || *vote.signer() == shared.local_id {
            return Err(Ignored::Duplicate);
        }
        if !self.is_about_this_conversation(&vote) {
            return Err(Ignored::NoSubject);
        }
        if self.candidates.is_leaving() {
            return Err(Ignored::CandidateStaged);
        }
        if !self.recovery.is_reanchoring() {
            return Err(Ignored::NotStaged);
        }
        let buffer = self.recovery.buffer_mut().ok_or(Ignored::NotRecovering)?;
        buffer.add_successor_vote(vote)?;
        self.convert(shared, builder);
        Ok(())
    }

    fn is_about_this_conversation(&self, vote: &VerifiedEvidence) -> bool {
        matches!(vote.subject(), Subject::Record { conversation_id, membership_hash, .. }
            if conversation_id == self.id() && membership_hash == *self.membership.hash())
    }

    /// Stages the buffered successor of the head once enough other members have voted for it. This is
    /// attempted only once per position.
    fn convert(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let needed = conversion_votes(self.membership.len());
        let buffer = self.recovery.buffer_mut();
        let Some((record, votes)) = buffer.and_then(|buffer| buffer.take_voted_successor(needed)) else {
            return;
        };
        let Ok(()) = self.lock_certified(record.record(), record.signatures(), builder) else {
            return;
        };
        // Votes count only once the record is staged, so call `evaluate` twice: first to stage the record,
        // and again after adding the buffered votes, which may certify it.
        self.evaluate(shared, builder);
        if let Some(locked) = self.voting.locked_mut() {
            for vote in &votes {
                locked.add_and_store(vote, builder);
            }
        }
        self.evaluate(shared, builder);
    }
}
