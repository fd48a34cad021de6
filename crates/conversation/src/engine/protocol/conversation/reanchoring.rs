//! Votes for a re-anchor, counts the members' votes, and switches to the new anchor. Start at `on_caught_up`.

use conclave_crypto::{AgentId, RouterInstanceId};

use super::{Conversation, ProtocolEvent, SharedState};
use crate::binding::RetentionEpoch;
use crate::certificates::{EvidenceSubject, SignerMap, VerifiedEvidence};
use crate::engine::io::canonical_text::into_string;
use crate::engine::io::{IgnoreReason, RecoveryReason, StepBuilder};
use crate::engine::protocol::durability::evidence_row;
use crate::engine::protocol::recovery::{AfterCatchUpAction, RecoveryRun, VoteAction, reanchor_row};
use crate::store::rows::AnchorRow;
use crate::store::transition::{MergeEvidence, StageReanchor, SwitchAnchor};
use crate::values::{
    ClosedSchemaValue, CompletedReanchor, DirectPacket, EvidenceStatement, ReanchorBody, ReanchorBodyKind,
    ReanchorVoteKind, ReanchorVoteStatement, RouterAnchor,
};
use crate::verification::{VerifiedCompletedReanchor, VerifiedRouterAnchor};

impl Conversation {
    /// Ends the recovery run or starts the re-anchor, once catch-up has found the end of the history.
    pub(super) fn on_caught_up(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        let Some(instance) = shared.instance else { return };
        match self
            .candidates
            .on_caught_up(instance, &self.chain, self.has_staged_record())
        {
            AfterCatchUpAction::End => {
                if self
                    .recovery
                    .current_run()
                    .is_some_and(RecoveryRun::has_anchor_changed)
                {
                    self.relay_reanchor(shared, builder);
                }
                self.end_recovery(shared, builder);
            }
            AfterCatchUpAction::RestartEmpty => self.restart_empty_conversation(instance, shared, builder),
            AfterCatchUpAction::SendSuccessor => {
                self.schedule_retry(builder);
                self.send_staged_successor(None, shared, builder);
            }
            AfterCatchUpAction::Vote => {
                self.schedule_retry(builder);
                self.stage_reanchor(instance, shared, builder);
                self.process_buffered_votes(instance, shared, builder);
            }
            AfterCatchUpAction::RepeatVote => {
                self.schedule_retry(builder);
                self.send_own_vote(instance, shared, builder);
                self.process_buffered_votes(instance, shared, builder);
            }
            AfterCatchUpAction::Wait => self.schedule_retry(builder),
        }
    }

    /// Stages a re-anchor that selects the head, and votes for it.
    fn stage_reanchor(
        &mut self,
        instance: RouterInstanceId,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        assert!(!self.has_staged_record(), "no re-anchor drops a staged record");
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
            locked: self.lock.lock_hashes(),
        });
        let statement = ReanchorVoteStatement {
            sharness_version: body.sharness_version,
            kind: ReanchorVoteKind,
            signer_agent_id: shared.local_id,
            anchor_hash: body.hash(),
            reanchor: body.clone(),
        };
        let mut votes = SignerMap::new(EvidenceSubject::Reanchor(statement.anchor_hash));
        let Some(vote) = shared.sign(statement.into()) else {
            return;
        };
        self.store_vote(&vote, builder);
        #[expect(
            clippy::let_underscore_must_use,
            reason = "cannot fail: the map's subject is this body"
        )]
        let _ = votes.merge(vote);
        self.candidates.add(body, votes);
        self.send_own_vote(instance, shared, builder);
        shared.push_event(&self.membership, ProtocolEvent::NewMessage);
    }

    /// Sends the staged but uncertified record that follows the head or, if there is none, the local vote to
    /// re-anchor at the head. Used once catch-up has found the end of the history.
    pub(super) fn send_staged_record_or_reanchor_vote(
        &self,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        if self.has_staged_record() {
            self.send_staged_successor(None, shared, builder);
        } else if let Some(instance) = shared.instance {
            self.send_own_vote(instance, shared, builder);
        }
    }

    fn send_own_vote(
        &self,
        instance: RouterInstanceId,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        if let Some(vote) = self.candidates.own_vote(instance, &self.chain, &shared.local_id) {
            shared.enqueue(
                &self.membership,
                vote.encoded().clone().into(),
                RetentionEpoch::NONE,
                builder,
            );
        }
    }

    fn store_vote(&self, vote: &VerifiedEvidence, builder: &mut StepBuilder<'_>) {
        if let Some(evidence) = evidence_row(self.id(), vote) {
            builder.commit(MergeEvidence {
                evidence,
                previous_record_hash: None,
            });
        }
    }

    /// Processes the re-anchor votes that were buffered before the local agent voted.
    fn process_buffered_votes(
        &mut self,
        instance: RouterInstanceId,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let buffer = self
            .recovery
            .buffer_mut()
            .map(|buffer| buffer.take_reanchor_votes());
        for (_, vote) in buffer.unwrap_or_default() {
            if !self.recovery.current_run().is_some_and(RecoveryRun::is_caught_up) {
                return;
            }
            if let Err(reason) = self.on_reanchor_vote(vote, shared, builder) {
                builder.ignore(reason);
            }
        }
        self.complete_reanchor_if_quorum(instance, shared, builder);
    }

    /// Handles a member's re-anchor vote during recovery.
    pub(super) fn on_reanchor_vote(
        &mut self,
        vote: VerifiedEvidence,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let EvidenceStatement::ReanchorVote(statement) = vote.statement() else {
            return Err(IgnoreReason::NoSubject);
        };
        let body = &statement.reanchor;
        if body.conversation_id != self.id() || body.membership_hash != *self.membership.hash() {
            return Err(IgnoreReason::NoSubject);
        }
        if *vote.signer() == shared.local_id {
            return Err(IgnoreReason::Duplicate);
        }
        let (Some(run), Some(instance)) = (self.recovery.current_run(), shared.instance) else {
            return Err(IgnoreReason::NotRecovering);
        };
        let voter = *vote.signer();
        let has_staged = self.has_staged_record();
        let vote_use = self
            .candidates
            .on_vote(body, run, instance, &self.chain, has_staged)?;
        match vote_use {
            VoteAction::Count => {
                self.candidates.count_vote(instance, vote.clone())?;
                self.store_vote(&vote, builder);
                self.complete_reanchor_if_quorum(instance, shared, builder);
            }
            VoteAction::Buffer | VoteAction::BufferAndCatchUp => {
                if let Some(buffer) = self.recovery.buffer_mut() {
                    buffer.add_reanchor_vote(vote);
                }
                if vote_use == VoteAction::BufferAndCatchUp && self.recovery.on_member_ahead(voter) {
                    self.request_catch_up(shared, builder);
                }
            }
            VoteAction::WaitForAll => self.recovery.on_vote_for_other_instance()?,
        }
        Ok(())
    }

    /// Handles a re-anchor vote outside recovery. The vote is not counted, but it can trigger a catch-up in a
    /// conversation that has no records.
    pub(super) fn on_vote_after_recovery(
        &mut self,
        vote: &VerifiedEvidence,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let EvidenceStatement::ReanchorVote(statement) = vote.statement() else {
            return Err(IgnoreReason::NotRecovering);
        };
        let of_it = statement.reanchor.membership_hash == *self.membership.hash();
        let is_new = of_it && self.chain.is_empty() && *vote.signer() != shared.local_id;
        if !is_new || !self.recovery.on_vote_while_empty(*vote.signer()) {
            return Err(IgnoreReason::NotRecovering);
        }
        self.start_recovery(RecoveryReason::HistoryMissing, None, shared, builder);
        Ok(())
    }

    /// Switches to the new anchor once a quorum has voted for the local agent's re-anchor candidate at the
    /// head.
    fn complete_reanchor_if_quorum(
        &mut self,
        instance: RouterInstanceId,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let complete = self
            .candidates
            .candidate_with_quorum(instance, &self.chain, self.membership.len());
        let Some((body, votes)) = complete.filter(|_| !self.is_operating_normally()) else {
            return;
        };
        let Some(completed) = VerifiedCompletedReanchor::assemble(body, votes, &self.membership) else {
            return shared.fail_invalid_own_value("failed to assemble a complete re-anchor");
        };
        self.switch_anchor(completed, false, builder);
        self.relay_reanchor(shared, builder);
        self.end_recovery(shared, builder);
    }

    /// Handles a completed re-anchor that a member relayed.
    pub(super) fn on_completed_reanchor(
        &mut self,
        sender: AgentId,
        value: CompletedReanchor,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        if self.chain.anchor(&value.anchor_hash).is_some() {
            return Err(IgnoreReason::Duplicate);
        }
        let completed = VerifiedCompletedReanchor::verify(value, &self.membership, &mut shared.cache)?;
        if self.chain.is_extended_by(completed.body()) {
            return self.adopt_reanchor(completed, shared, builder);
        }
        // The re-anchor may apply once we have the items that precede it, so request them.
        if self.recovery.on_member_ahead(sender) {
            self.request_catch_up(shared, builder);
        }
        Ok(())
    }

    /// Adopts a completed re-anchor at the current position, then catches up from the new anchor.
    pub(super) fn adopt_reanchor(
        &mut self,
        completed: VerifiedCompletedReanchor,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        if !self.chain.is_extended_by(completed.body()) {
            return Err(IgnoreReason::NotGapFree);
        }
        self.switch_anchor(completed, true, builder);
        shared.advanced.push(self.id());
        self.request_next_item(shared, builder);
        Ok(())
    }

    /// Makes a completed re-anchor the current anchor.
    fn switch_anchor(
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
            canonical_anchor: into_string(RouterAnchor::from(completed.value().clone()).encode()),
        };
        builder.commit(SwitchAnchor {
            reanchor: row,
            anchor: anchor_row,
            released: self.lock.lock_hashes(),
            adopted,
        });
        self.chain.push_anchor(VerifiedRouterAnchor::from(completed));
        self.drop_old_anchor_state(builder);
        self.recovery.on_anchor_changed();
    }

    /// Drops all state tied to the previous anchor: the lock and its staged record, the open proposal, and
    /// the re-anchor candidates.
    pub(super) fn drop_old_anchor_state(&mut self, builder: &mut StepBuilder<'_>) {
        self.lock.release();
        self.proposer.close(self.id(), builder);
        self.candidates.clear();
    }

    /// Sends the members the completed re-anchor that established the current anchor.
    fn relay_reanchor(&self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        if let RouterAnchor::Completed(completed) = self.chain.current_anchor().value() {
            let packet: DirectPacket = (**completed).clone().into();
            shared.enqueue(&self.membership, packet.into(), RetentionEpoch::NONE, builder);
        }
    }
}
