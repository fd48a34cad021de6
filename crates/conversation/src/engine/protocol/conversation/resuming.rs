//! Resumes a conversation after a restart, and keeps a sleeping agent (one that starts afresh for each piece
//! of work) from resending its messages at every start. Start at `wake_without_new_messages`.

use super::{Conversation, SharedState};
use crate::engine::io::{RecoveryReason, StepBuilder, TimerId};
use crate::engine::protocol::recovery::{DeferredWork, ResumeState};
use crate::engine::protocol::resend_state::{LockProgress, ResumeAction};

impl Conversation {
    /// Wakes the conversation like [`wake`](Self::wake), but without a message from a member or the host to
    /// prompt it.
    ///
    /// A sleeping agent (one that starts afresh for each piece of work) that needs to recover is handled
    /// differently. If the conversation has no unfinished work, it stays dormant. Otherwise the agent sends
    /// one catch-up request per Router instance, and then pauses the recovery until a member or the host
    /// becomes active. `has_requested_catch_up` indicates whether that request was already sent. Returns
    /// whether this call sent it.
    pub(crate) fn wake_without_new_messages(
        &mut self,
        has_requested_catch_up: bool,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) -> bool {
        if !shared.local.sleeps_when_idle()
            || shared.instance.is_none()
            || self.dormancy.deferred_work() != Some(DeferredWork::Recover)
        {
            self.wake(shared, builder);
            return false;
        }
        // If the outbox is not empty, the earlier catch-up request may never have been sent. A new recovery
        // run discards those messages, so the request must then be repeated.
        let has_unsent = shared.outbox.pending_count(&self.id()) > 0;
        let mut asks = false;
        if self.is_locked() || !self.intents.is_empty() || has_unsent {
            self.dormancy.wake();
            let reason = self
                .reanchor_reason(shared)
                .unwrap_or(RecoveryReason::HistoryMissing);
            let resume = self.dormancy.take_resume_state();
            if self.enter_recovery(reason, resume, shared, builder) {
                let task = self.prepare_catch_up_request(shared);
                asks = !has_requested_catch_up || has_unsent;
                if asks {
                    self.run_recovery_task(task, shared, builder);
                    builder.cancel_timer(TimerId::CatchUp(self.id()));
                }
                self.recovery.suspend_retries();
            } else {
                self.on_caught_up(shared, builder);
            }
        }
        self.report_status(builder);
        self.report_wait_state(shared, builder);
        asks
    }

    /// Returns whether the conversation needs to recover, but is waiting for a member or the host to become
    /// active, because it is dormant or has paused after its single catch-up request.
    pub(crate) fn is_recovery_postponed(&self) -> bool {
        self.dormancy.deferred_work() == Some(DeferredWork::Recover) || self.recovery.are_retries_suspended()
    }

    /// Resumes the work that a restart interrupted.
    pub(super) fn resume(
        &mut self,
        resume: &ResumeState,
        shared: &mut SharedState,
        builder: &mut StepBuilder<'_>,
    ) {
        let found = self.lock_progress();
        let sleeps = shared.local.sleeps_when_idle();
        // A sleeping agent need not resend its signature: the envelope was stored with the lock, and stays in
        // the outbox until it reaches the topic.
        if sleeps && found.is_some() {
            self.send_pending_record_copies(resume, shared, builder);
            self.try_stage_and_certify(shared, builder);
            self.open_proposal(shared);
        } else {
            self.resend_after_restart(resume, shared, builder);
            self.try_stage_and_certify(shared, builder);
            self.resume_proposal(resume, shared, builder);
        }
        if let Some(found) = found.filter(|found| Some(*found) == self.lock_progress()) {
            self.resend_state.on_restart(found, sleeps);
        }
    }

    /// Resumes suppressed resends, because another member is online or is being woken. Does nothing during a
    /// recovery, which resumes them when it ends.
    pub(super) fn resume_resends(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        if !self.is_operating_normally() {
            return;
        }
        match self.resend_state.resume(self.lock_progress()) {
            ResumeAction::Nothing => {}
            ResumeAction::Wait => self.proposer.start_waiting(self.id(), builder),
            ResumeAction::Repeat => {
                self.resend_after_restart(&ResumeState::default(), shared, builder);
                self.send_proposal(shared, builder);
            }
        }
    }

    /// Resends whatever the members may be missing, because the host is waking them with a nudge (an empty
    /// envelope that wakes sleeping agents).
    pub(crate) fn on_nudge(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        self.wake(shared, builder);
        self.restart_recovery_retries(shared, builder);
        self.resume_resends(shared, builder);
    }

    /// Proposes the oldest unfinished post after the host has added a new one. If the open proposal has been
    /// withheld since a restart, sends one copy of it.
    pub(crate) fn on_own_post_added(&mut self, shared: &mut SharedState, builder: &mut StepBuilder<'_>) {
        self.try_proposing(shared, builder);
        if self.is_operating_normally() && self.proposer.is_open() && self.resend_state.on_new_local_post() {
            self.send_proposal(shared, builder);
        }
    }

    pub(super) fn lock_progress(&self) -> Option<LockProgress> {
        let locked = self.lock.locked_action()?;
        Some((*locked.record().action_hash(), locked.is_staged()))
    }
}
