//! Handles staged successors during recovery: records that extend the head and are staged but not certified.
//!
//! A member with a staged successor sends it instead of answering "incomplete", and never votes to re-anchor at that
//! head. A re-anchoring member stages another member's successor only once it has the record and votes from more than
//! `n - q(n)` others. Until then it buffers only one record and each member's latest vote, which limits memory use.

use conclave_crypto::AgentId;

use crate::certificates::{Merge, Subject, VerifiedEvidence, conversion_votes};
use crate::engine::io::{Ignored, Stage, StepBuilder};
use crate::engine::protocol::action_progress::ActionProgress;
use crate::engine::protocol::answer_budget::Asker;
use crate::engine::protocol::vote::keep;
use crate::engine::protocol::{Conversation, Shared};
use crate::values::{ActionCertifiedRecord, DirectPacket, RecordHash};
use crate::verification::VerifiedActionCertifiedRecord;

impl Conversation {
    /// Returns the locally staged, uncertified successor of the head.
    pub(in crate::engine::protocol) fn staged_successor(&self) -> Option<&ActionProgress> {
        self.locked_action().filter(|progress| progress.staged)
    }

    /// Sends the staged successor, then the local vote for it.
    pub(super) fn show_successor(
        &self,
        requester: Option<AgentId>,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some(progress) = self.staged_successor() else {
            return;
        };
        let copy = progress.action_certified(&self.anchor, &self.membership);
        let vote = progress.votes.get(&shared.local_id);
        let (Some(copy), Some(vote)) = (copy, vote) else {
            return;
        };
        let packet: DirectPacket = copy.to_value().into();
        for plaintext in [packet.into(), vote.encoded().clone().into()] {
            match requester {
                Some(requester) => {
                    shared.enqueue_answer(&self.membership, plaintext, Asker::Again(requester), builder)
                }
                None => shared.enqueue(&self.membership, plaintext, None, builder),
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
        if self.has_candidate() {
            return Err(Ignored::CandidateStaged);
        }
        let verified = VerifiedActionCertifiedRecord::verify(value, &self.membership, &mut shared.memory)?;
        if self.head.is_none() {
            // An empty conversation never re-anchors, so there is no need to wait for votes.
            return self.take_genesis(&verified, shared, builder);
        }
        let is_staged = self
            .staged_successor()
            .is_some_and(|progress| progress.record.hash() == verified.record().hash());
        let Some(run) = self.run_mut() else {
            return Err(Ignored::NotRecovering);
        };
        if is_staged || !run.is_reanchoring() {
            let action_hash = self.lock_certified(verified.record(), verified.signatures(), builder)?;
            self.evaluate(action_hash, shared, builder);
            return Ok(());
        }
        run.kept_mut().keep_successor(verified)?;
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
        if let Some(action_hash) = self.action_of(&record_hash)
            && self
                .actions
                .get(&action_hash)
                .is_some_and(|progress| progress.staged)
        {
            return self.take_evidence(action_hash, vote, shared, builder);
        }
        if self.chain.holds(&record_hash) || *vote.signer() == shared.local_id {
            return Err(Ignored::Duplicate);
        }
        if !self.is_about_this_conversation(&vote) {
            return Err(Ignored::NoSubject);
        }
        if self.has_candidate() {
            return Err(Ignored::CandidateStaged);
        }
        match self.run_mut() {
            Some(run) if run.is_reanchoring() => run.kept_mut().keep_successor_vote(vote)?,
            _ => return Err(Ignored::NotStaged),
        }
        self.convert(shared, builder);
        Ok(())
    }

    fn is_about_this_conversation(&self, vote: &VerifiedEvidence) -> bool {
        matches!(vote.subject(), Subject::Record { conversation_id, membership_hash, .. }
            if conversation_id == *self.membership.conversation_id() && membership_hash == *self.membership.hash())
    }

    /// Stages the buffered record once enough others have voted for it. Tries once per position.
    fn convert(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let needed = conversion_votes(self.membership.len());
        let Some(run) = self.run_mut() else { return };
        let Some((record, votes)) = run.kept_mut().take_voted_successor(needed) else {
            return;
        };
        let Ok(action_hash) = self.lock_certified(record.record(), record.signatures(), builder) else {
            return;
        };
        self.evaluate(action_hash, shared, builder);
        let Some(progress) = self
            .actions
            .get_mut(&action_hash)
            .filter(|progress| progress.staged)
        else {
            return;
        };
        for vote in votes {
            if progress.votes.merge(vote.clone()) == Ok(Merge::Added) {
                keep(&progress.record, &vote, builder);
                progress.report(Stage::Stored { by: *vote.signer() }, builder);
            }
        }
        self.evaluate(action_hash, shared, builder);
    }
}
