//! Wakes a dormant conversation, and carries out a recovery run from `start_recovery` to `end_recovery`.

use conclave_crypto::AgentId;

use super::{Conversation, ProtocolEvent, SharedState};
use crate::binding::RetentionEpoch;
use crate::engine::io::{IgnoreReason, RecoveryReason, StepBuilder, TimerId};
use crate::engine::protocol::recovery::{DeferredWork, RecoveryRun, RecoveryTask, ResumeState};
use crate::values::{
    CatchUpIncomplete, CatchUpItem, CatchUpPage, CatchUpRequest, CatchUpRequestKind, DirectPacket,
};
use crate::verification::{VerifiedCatchUpIncomplete, VerifiedCatchUpItem, VerifiedCatchUpPage};

impl Conversation {
    /// Records at startup that a message is still in the outbox, so that it is not queued again when the
    /// conversation wakes.
    pub(crate) fn restore_pending_message(&mut self, plaintext: Vec<u8>) {
        self.dormancy.restore_outbox_message(plaintext);
    }

    /// Makes the conversation dormant, because the engine has connected to a new Router instance or has just
    /// loaded the conversation. `may_have_missed` indicates that the engine previously read from a different
    /// instance, and so may have missed messages.
    pub(crate) fn suspend(
        &mut self,
        may_have_missed: bool,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        if !may_have_missed && Some(self.chain.router_instance()) == shared.instance {
            return self.dormancy.defer(DeferredWork::Resume);
        }
        self.dormancy.defer(DeferredWork::Recover);
        shared.outbox.hold_back(self.id(), builder);
        builder.cancel_timer(TimerId::Resend(self.id()));
        builder.cancel_timer(TimerId::CatchUp(self.id()));
    }

    /// Wakes a dormant conversation and performs its deferred resumption or recovery, if any. Call this
    /// before passing the conversation any input.
    pub(crate) fn wake(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        let Some(work) = shared.instance.and_then(|_| self.dormancy.wake()) else {
            return;
        };
        let resume = self.dormancy.take_resume_state();
        match work {
            DeferredWork::Recover => {
                let reason = self
                    .reanchor_reason(shared)
                    .unwrap_or(RecoveryReason::HistoryMissing);
                self.start_recovery(reason, resume, shared, builder);
            }
            DeferredWork::Resume => {
                self.report_status(builder);
                self.resume(&resume.unwrap_or_default(), shared, builder);
            }
        }
        self.report_wait_state(shared, builder);
    }

    /// Queues, for each staged record, the copy with its action certificate that must be sent to the other
    /// members, unless that copy was already queued before the restart.
    pub(super) fn send_pending_record_copies(
        &self,
        resume: &ResumeState,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        for record_hash in resume.records_with_unsent_copy() {
            self.send_record_copy(record_hash, shared, builder);
        }
    }

    /// Queues the record copies that `resume` lists as unsent, plus the local signature and vote for the
    /// locked action unless they are already in the outbox.
    pub(super) fn resend_after_restart(
        &self,
        resume: &ResumeState,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        self.send_pending_record_copies(resume, shared, builder);
        let Some(locked) = self.lock.locked_action() else {
            return;
        };
        for signers in [locked.signatures(), locked.votes()] {
            if let Some(own) = signers.get(&shared.local_id)
                && !resume.is_in_outbox(&own.encoded().to_canonical_bytes())
            {
                shared.enqueue(
                    &self.membership,
                    own.encoded().clone().into(),
                    RetentionEpoch::NONE,
                    builder,
                );
            }
        }
    }

    /// Starts a recovery, because the Router may have dropped unread messages. If the conversation is dormant
    /// or its topic is not being read, the recovery is deferred until it wakes.
    pub(crate) fn on_feed_gap(
        &mut self,
        should_read: bool,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        if !self.dormancy.is_awake() || !should_read {
            return self.dormancy.defer(DeferredWork::Recover);
        }
        if self.recovery.are_retries_suspended() {
            return;
        }
        let reason = self
            .recovery
            .current_run()
            .map_or(RecoveryReason::HistoryMissing, RecoveryRun::reason);
        let resume = self.dormancy.take_resume_state();
        self.start_recovery(reason, resume, shared, builder);
    }

    /// Returns the reason to re-anchor if the chain is anchored to a Router instance other than the current
    /// one.
    pub(super) fn reanchor_reason(&self, shared: &SharedState) -> Option<RecoveryReason> {
        let anchored = self.chain.router_instance();
        let current = shared.instance?;
        (anchored != current).then_some(RecoveryReason::RouterInstanceChanged { anchored, current })
    }

    /// Starts a recovery run, replacing any earlier one: fences the conversation (suspends its normal
    /// traffic) and requests the missing history.
    pub(super) fn start_recovery(
        &mut self,
        reason: RecoveryReason,
        resume: Option<ResumeState>,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        if self.enter_recovery(reason, resume, shared, builder) {
            self.request_catch_up(shared, builder);
        } else {
            self.on_caught_up(shared, builder);
        }
        self.report_status(builder);
    }

    /// Suspends normal traffic and starts a recovery run, without sending anything yet. Returns whether the
    /// run must send a catch-up request before it can treat the local position as the end of the history.
    pub(super) fn enter_recovery(
        &mut self,
        reason: RecoveryReason,
        resume: Option<ResumeState>,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> bool {
        builder.cancel_timer(TimerId::Resend(self.id()));
        shared.outbox.hold_back(self.id(), builder);
        shared.push_event(&self.membership, ProtocolEvent::MessagesLost);
        let request = self.catch_up_request(shared);
        let is_reanchoring = self
            .recovery
            .start(reason, request, self.membership.len(), resume);
        if is_reanchoring {
            // The pending messages were meant for a previous Router instance. Any that are still needed will
            // be recreated.
            shared.outbox.discard_held_back(self.id(), builder);
        }
        // Forget which records were applied early (without voting), because that assumed that the head's
        // certified successor would be read next, and it may be among the lost messages.
        self.early.clear();
        // A GENESIS cannot be certified without the local signature, so an empty conversation with no locked
        // action has no history to request. A sleeping agent skips the request even if an action is locked,
        // because it is never awake long enough to exhaust its retries; it proceeds immediately as
        // `RecoveryTask::EndCatchUpEmpty` would. The exception is a GENESIS that is staged, or that every
        // member has signed and so is about to be staged.
        let may_be_certified = self.lock.locked_action().is_some_and(|locked| {
            locked.is_staged()
                || locked.has_enough_signatures(&self.membership)
                || !shared.local.sleeps_when_idle()
        });
        !is_reanchoring || !self.chain.is_empty() || may_be_certified
    }

    /// Sends a new catch-up request for the item after the local position.
    pub(super) fn request_catch_up(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        let task = self.prepare_catch_up_request(shared);
        self.run_recovery_task(task, shared, builder);
    }

    /// Points the recovery run at the local position with a new catch-up request, and returns the task that
    /// sends it.
    pub(super) fn prepare_catch_up_request(&mut self, shared: &SharedState) -> RecoveryTask {
        let needs_everyone = self
            .candidates
            .votes_for_other_instances(shared.instance, &self.chain)
            .next()
            .is_some();
        self.recovery
            .set_request(self.catch_up_request(shared), needs_everyone)
    }

    /// Builds the catch-up request for the local position. Both hashes are null before GENESIS.
    fn catch_up_request(&self, shared: &SharedState) -> CatchUpRequest {
        let known_record_hash = self.chain.head().copied();
        CatchUpRequest {
            sharness_version: shared.local.wire_version,
            kind: CatchUpRequestKind,
            conversation_id: self.id(),
            membership_hash: *self.membership.hash(),
            requester_agent_id: shared.local_id,
            known_record_hash,
            known_anchor_hash: known_record_hash.map(|_| *self.chain.current_anchor().hash()),
        }
    }

    /// Requests the next item after the head or the anchor has changed. Does nothing outside a recovery run.
    pub(super) fn request_next_item(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        if self.recovery.on_position_changed() {
            self.request_catch_up(shared, builder);
        }
    }

    /// Restarts a paused recovery, because the transport has reconnected to the same Router instance.
    pub(crate) fn on_reconnected(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        if self.dormancy.is_awake() && !self.recovery.are_retries_suspended() {
            self.restart_recovery_retries(shared, builder);
        }
    }

    /// Restarts the retries of a paused recovery run, following activity from the host or the transport.
    pub(super) fn restart_recovery_retries(
        &mut self,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let task = self.recovery.on_activity();
        self.run_recovery_task(task, shared, builder);
    }

    /// Handles the catch-up timer.
    pub(crate) fn retry_catch_up(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        // A sleeping agent is never awake long enough to exhaust its retries, so it ends catch-up as soon as
        // a quorum has responded. Otherwise it would wait forever for an absent member.
        let early = shared
            .local
            .sleeps_when_idle()
            .then(|| self.recovery.end_catch_up_early())
            .flatten();
        let task = early.unwrap_or_else(|| self.recovery.on_timer(self.chain.is_empty()));
        self.run_recovery_task(task, shared, builder);
    }

    /// Verifies and applies the item in a catch-up page.
    pub(super) fn on_catch_up_page(
        &mut self,
        sender: AgentId,
        page: CatchUpPage,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        self.recovery.require_matching_request(sender, &page.request)?;
        if let CatchUpItem::CertifiedRecord(record) = &page.item {
            self.require_extends_head(&record.action_certified_record, &shared.local_id)?;
        }
        let page = VerifiedCatchUpPage::verify(page, &sender, &self.membership, &mut shared.cache)?;
        match page.into_item() {
            VerifiedCatchUpItem::CertifiedRecord(record) => {
                self.apply_certified_record(&record, shared, builder)
            }
            VerifiedCatchUpItem::CompletedReanchor(completed) => {
                self.adopt_reanchor(*completed, shared, builder)
            }
        }
    }

    /// Verifies and counts a member's "incomplete" response, which states that it has no item after the
    /// requested position.
    pub(super) fn on_catch_up_incomplete(
        &mut self,
        sender: AgentId,
        incomplete: CatchUpIncomplete,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        self.recovery
            .require_matching_request(sender, &incomplete.request)?;
        VerifiedCatchUpIncomplete::verify(incomplete, &sender, &self.membership, &mut shared.cache)?;
        let task = self.recovery.on_incomplete_response(sender)?;
        self.run_recovery_task(task, shared, builder);
        Ok(())
    }

    /// Performs the `task` that the recovery run decided on.
    pub(super) fn run_recovery_task(
        &mut self,
        task: RecoveryTask,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let Some(run) = self.recovery.current_run() else {
            return;
        };
        let timer = TimerId::CatchUp(self.id());
        match task {
            RecoveryTask::Wait => {}
            RecoveryTask::Request => {
                let packet: DirectPacket = run.request().clone().into();
                let at_ms = builder.now_ms + run.retry_delay_ms(builder.randomness);
                shared.enqueue(&self.membership, packet.into(), RetentionEpoch::NONE, builder);
                builder.set_timer(timer, at_ms);
            }
            RecoveryTask::EndCatchUp => {
                assert!(
                    !run.responders().contains(&shared.local_id),
                    "only other members answer"
                );
                builder.cancel_timer(timer);
                self.on_caught_up(shared, builder);
            }
            RecoveryTask::EndCatchUpEmpty => self.on_caught_up(shared, builder),
            RecoveryTask::Repeat => {
                self.schedule_retry(builder);
                self.send_staged_record_or_reanchor_vote(shared, builder);
            }
        }
    }

    /// Sets the timer for resending the local re-anchor vote, or the staged record that follows the head.
    /// Used once catch-up has found the end of the history.
    pub(super) fn schedule_retry(&self, builder: &mut StepBuilder<'_>) {
        let Some(run) = self.recovery.current_run() else {
            return;
        };
        let at_ms = builder.now_ms + run.retry_delay_ms(builder.randomness);
        builder.set_timer(TimerId::CatchUp(self.id()), at_ms);
    }

    /// Ends the recovery run and resumes normal traffic.
    pub(super) fn end_recovery(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        let Some(mut run) = self.recovery.end() else {
            return;
        };
        builder.cancel_timer(TimerId::CatchUp(self.id()));
        shared.outbox.release_held_back(self.id());
        shared.recovered.push(self.id());
        self.report_status(builder);
        self.send_staged_successor(None, shared, builder);
        let resume = run.take_resume_state();
        if let Some(resume) = &resume {
            self.resend_after_restart(resume, shared, builder);
        }
        self.resume_resends(shared, builder);
        self.try_stage_and_certify(shared, builder);
        for (sender, proposal) in run.buffer_mut().take_proposals() {
            if self.is_operating_normally() && !self.is_locked() {
                #[expect(
                    clippy::let_underscore_must_use,
                    reason = "still not acceptable; its envelope was logged as ignored"
                )]
                let _ = self.on_proposal(sender, proposal, shared, builder);
            }
        }
        if !self.is_operating_normally() {
            return;
        }
        if self.proposer.is_open() {
            self.proposer.start_waiting(self.id(), builder);
        } else {
            self.resume_proposal(&resume.unwrap_or_default(), shared, builder);
        }
    }
}
