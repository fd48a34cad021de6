//! Votes for a re-anchor, counts the members' votes, and switches to the new anchor. Start at `settle`.

use conclave_crypto::{AgentId, RouterInstanceId};

use super::{Conversation, Fact, Shared};
use crate::binding::Epoch;
use crate::certificates::{SignerMap, Subject, VerifiedEvidence};
use crate::engine::io::text::utf8;
use crate::engine::io::{Ignored, RecoveryReason, StepBuilder};
use crate::engine::protocol::durability::evidence_row;
use crate::engine::protocol::recovery::{Run, Settlement, VoteUse, reanchor_row};
use crate::store::rows::AnchorRow;
use crate::store::transition::{LeaveAnchor, MergeEvidence, StageReanchor};
use crate::values::{
    ClosedValue, CompletedReanchor, DirectPacket, EvidenceStatement, ReanchorBody, ReanchorBodyKind,
    ReanchorVoteKind, ReanchorVoteStatement, RouterAnchor,
};
use crate::verification::{VerifiedCompletedReanchor, VerifiedRouterAnchor};

impl Conversation {
    /// Ends the recovery run or starts the re-anchor, once catch-up has found the end of the history.
    pub(super) fn settle(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let Some(instance) = shared.instance else { return };
        match self
            .candidates
            .on_settled(instance, &self.chain, self.is_staged())
        {
            Settlement::End => {
                if self.recovery.run().is_some_and(Run::has_left_anchor) {
                    self.relay(shared, builder);
                }
                self.end_run(shared, builder);
            }
            Settlement::RestartEmpty => self.restart_empty(instance, shared, builder),
            Settlement::ShowSuccessor => {
                self.schedule_retry(builder);
                self.show_successor(None, shared, builder);
            }
            Settlement::Vote => {
                self.schedule_retry(builder);
                self.stage_candidate(instance, shared, builder);
                self.take_buffered_votes(instance, shared, builder);
            }
            Settlement::RepeatVote => {
                self.schedule_retry(builder);
                self.send_own_vote(instance, shared, builder);
                self.take_buffered_votes(instance, shared, builder);
            }
            Settlement::Wait => self.schedule_retry(builder),
        }
    }

    /// Stages a re-anchor that selects the head, and votes for it.
    fn stage_candidate(
        &mut self,
        instance: RouterInstanceId,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        assert!(!self.is_staged(), "no re-anchor drops a staged record");
        let Some(head) = self.recent.head() else { return };
        let body = ReanchorBody {
            // All members must build an identical re-anchor body, so its wire version comes from the head
            // record rather than from this build.
            sharness_version: head.record().sharness_version(),
            kind: ReanchorBodyKind,
            conversation_id: self.id(),
            membership_hash: *self.membership.hash(),
            previous_anchor_hash: *self.chain.current_anchor().hash(),
            selected_record_hash: *head.record().hash(),
            router_instance_id: instance,
        };
        builder.commit(StageReanchor {
            candidate: reanchor_row(&body, None),
            locked: self.voting.head_lock(),
        });
        let statement = ReanchorVoteStatement {
            sharness_version: body.sharness_version,
            kind: ReanchorVoteKind,
            signer_agent_id: shared.local_id,
            anchor_hash: body.hash(),
            reanchor: body.clone(),
        };
        let mut votes = SignerMap::new(Subject::Reanchor(statement.anchor_hash));
        let Some(vote) = shared.sign(statement.into()) else {
            return;
        };
        self.keep_vote(&vote, builder);
        #[expect(
            clippy::let_underscore_must_use,
            reason = "cannot fail: the map's subject is this body"
        )]
        let _ = votes.merge(vote);
        self.candidates.add(body, votes);
        self.send_own_vote(instance, shared, builder);
        shared.tell(&self.membership, Fact::Made);
    }

    /// Sends the staged but uncertified record that follows the head or, if there is none, the local vote to
    /// re-anchor at the head. Used once catch-up has found the end of the history.
    pub(super) fn show_settled(&self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if self.is_staged() {
            self.show_successor(None, shared, builder);
        } else if let Some(instance) = shared.instance {
            self.send_own_vote(instance, shared, builder);
        }
    }

    fn send_own_vote(&self, instance: RouterInstanceId, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if let Some(vote) = self.candidates.own_vote(instance, &self.chain, &shared.local_id) {
            shared.enqueue(
                &self.membership,
                vote.encoded().clone().into(),
                Epoch::NONE,
                builder,
            );
        }
    }

    fn keep_vote(&self, vote: &VerifiedEvidence, builder: &mut StepBuilder<'_>) {
        if let Some(evidence) = evidence_row(self.id(), vote) {
            builder.commit(MergeEvidence {
                evidence,
                previous_record_hash: None,
            });
        }
    }

    /// Processes the re-anchor votes that were buffered before the local agent voted.
    fn take_buffered_votes(
        &mut self,
        instance: RouterInstanceId,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let buffer = self
            .recovery
            .buffer_mut()
            .map(|buffer| buffer.take_reanchor_votes());
        for (_, vote) in buffer.unwrap_or_default() {
            if !self.recovery.run().is_some_and(Run::is_settled) {
                return;
            }
            if let Err(reason) = self.on_reanchor_vote(vote, shared, builder) {
                builder.ignore(reason);
            }
        }
        self.complete_candidate(instance, shared, builder);
    }

    /// Handles a member's re-anchor vote during recovery.
    pub(super) fn on_reanchor_vote(
        &mut self,
        vote: VerifiedEvidence,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let EvidenceStatement::ReanchorVote(statement) = vote.statement() else {
            return Err(Ignored::NoSubject);
        };
        let body = &statement.reanchor;
        if body.conversation_id != self.id() || body.membership_hash != *self.membership.hash() {
            return Err(Ignored::NoSubject);
        }
        if *vote.signer() == shared.local_id {
            return Err(Ignored::Duplicate);
        }
        let (Some(run), Some(instance)) = (self.recovery.run(), shared.instance) else {
            return Err(Ignored::NotRecovering);
        };
        let voter = *vote.signer();
        let has_staged = self.is_staged();
        let vote_use = self
            .candidates
            .on_vote(body, run, instance, &self.chain, has_staged)?;
        match vote_use {
            VoteUse::Count => {
                self.candidates.count(instance, vote.clone())?;
                self.keep_vote(&vote, builder);
                self.complete_candidate(instance, shared, builder);
            }
            VoteUse::Buffer | VoteUse::BufferAndAsk => {
                if let Some(buffer) = self.recovery.buffer_mut() {
                    buffer.add_reanchor_vote(vote);
                }
                if vote_use == VoteUse::BufferAndAsk && self.recovery.on_hint(voter) {
                    self.ask(shared, builder);
                }
            }
            VoteUse::WaitForAll => self.recovery.on_vote_for_other_instance()?,
        }
        Ok(())
    }

    /// Handles a re-anchor vote outside recovery. The vote is not counted, but it can trigger a catch-up in a
    /// conversation that has no records.
    pub(super) fn on_vote_after_recovery(
        &mut self,
        vote: &VerifiedEvidence,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let EvidenceStatement::ReanchorVote(statement) = vote.statement() else {
            return Err(Ignored::NotRecovering);
        };
        let of_it = statement.reanchor.membership_hash == *self.membership.hash();
        let is_new = of_it && self.chain.is_empty() && *vote.signer() != shared.local_id;
        if !is_new || !self.recovery.on_vote_while_empty(*vote.signer()) {
            return Err(Ignored::NotRecovering);
        }
        self.begin_run(RecoveryReason::HistoryMissing, None, shared, builder);
        Ok(())
    }

    /// Switches to the new anchor once a quorum has voted for the local agent's re-anchor candidate at the
    /// head.
    fn complete_candidate(
        &mut self,
        instance: RouterInstanceId,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let complete = self
            .candidates
            .complete(instance, &self.chain, self.membership.len());
        let Some((body, votes)) = complete.filter(|_| !self.is_recovered()) else {
            return;
        };
        let Some(completed) = VerifiedCompletedReanchor::assemble(body, votes, &self.membership) else {
            return shared.fail_own_value("failed to assemble a complete re-anchor");
        };
        self.leave_anchor(completed, false, builder);
        self.relay(shared, builder);
        self.end_run(shared, builder);
    }

    /// Handles a completed re-anchor that a member relayed.
    pub(super) fn on_completed_reanchor(
        &mut self,
        sender: AgentId,
        value: CompletedReanchor,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        if self.chain.anchor(&value.anchor_hash).is_some() {
            return Err(Ignored::Duplicate);
        }
        let completed = VerifiedCompletedReanchor::verify(value, &self.membership, &mut shared.memory)?;
        if self.chain.is_extended_by(completed.body()) {
            return self.adopt(completed, shared, builder);
        }
        // The re-anchor may apply once we have the items that precede it, so request them.
        if self.recovery.on_hint(sender) {
            self.ask(shared, builder);
        }
        Ok(())
    }

    /// Adopts a completed re-anchor at the current position, then catches up from the new anchor.
    pub(super) fn adopt(
        &mut self,
        completed: VerifiedCompletedReanchor,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        if !self.chain.is_extended_by(completed.body()) {
            return Err(Ignored::NotGapFree);
        }
        self.leave_anchor(completed, true, builder);
        shared.advanced.push(self.id());
        self.move_on(shared, builder);
        Ok(())
    }

    /// Makes a completed re-anchor the current anchor.
    fn leave_anchor(
        &mut self,
        completed: VerifiedCompletedReanchor,
        adopted: bool,
        builder: &mut StepBuilder<'_>,
    ) {
        let body = completed.body();
        assert!(
            self.chain.is_extended_by(body),
            "a re-anchor selects the current head and anchor"
        );
        let row = reanchor_row(body, Some(completed.value()));
        let anchor_row = AnchorRow {
            conversation_id: row.conversation_id,
            anchor_hash: row.anchor_hash,
            position: self.chain.anchors().len() as u64,
            previous_anchor_hash: Some(row.previous_anchor_hash),
            selected_record_hash: Some(row.selected_record_hash),
            canonical_anchor: utf8(RouterAnchor::from(completed.value().clone()).encode()),
        };
        builder.commit(LeaveAnchor {
            reanchor: row,
            anchor: anchor_row,
            released: self.voting.head_lock(),
            adopted,
        });
        self.chain.push_anchor(VerifiedRouterAnchor::from(completed));
        self.drop_old_anchor(builder);
        self.recovery.on_anchor_left();
    }

    /// Drops all state tied to the previous anchor: the lock and its staged record, the open proposal, and
    /// the re-anchor candidates.
    pub(super) fn drop_old_anchor(&mut self, builder: &mut StepBuilder<'_>) {
        self.voting.release();
        self.authoring.close(self.id(), builder);
        self.candidates.clear();
    }

    /// Sends the members the completed re-anchor that established the current anchor.
    fn relay(&self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if let RouterAnchor::Completed(completed) = self.chain.current_anchor().value() {
            let packet: DirectPacket = (**completed).clone().into();
            shared.enqueue(&self.membership, packet.into(), Epoch::NONE, builder);
        }
    }
}
