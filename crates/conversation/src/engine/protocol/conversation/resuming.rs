//! Resumes a conversation after a restart, and keeps a sleeping agent (one that starts afresh for each piece
//! of work) from resending its messages at every start. Start at `open`.

use super::{Conversation, Shared};
use crate::engine::io::{RecoveryReason, StepBuilder, TimerId};
use crate::engine::protocol::recovery::{Resume, Work};
use crate::engine::protocol::resend_state::{LockProgress, Resumption};

impl Conversation {
    /// Wakes the conversation like [`wake`](Self::wake), but without a message from a member or the host to
    /// prompt it.
    ///
    /// A sleeping agent (one that starts afresh for each piece of work) that needs to recover is handled
    /// differently. If the conversation has no unfinished work, it stays dormant. Otherwise the agent sends
    /// one catch-up request per Router instance, and then pauses the recovery until a member or the host
    /// becomes active. `has_asked` indicates whether that request was already sent. Returns whether this call
    /// sent it.
    pub(crate) fn open(
        &mut self,
        has_asked: bool,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> bool {
        if !shared.local.sleeps() || shared.instance.is_none() || self.dormancy.work() != Some(Work::Recover)
        {
            self.wake(shared, builder);
            return false;
        }
        // If the outbox is not empty, the earlier catch-up request may never have been sent. A new recovery
        // run discards those messages, so the request must then be repeated.
        let has_unsent = shared.outbox.pending(&self.id()) > 0;
        let mut asks = false;
        if self.is_locked() || !self.intents.is_empty() || has_unsent {
            self.dormancy.wake();
            let reason = self
                .instance_change(shared)
                .unwrap_or(RecoveryReason::HistoryMissing);
            let resume = self.dormancy.take_resume();
            if self.fence(reason, resume, shared, builder) {
                let task = self.next_request(shared);
                asks = !has_asked || has_unsent;
                if asks {
                    self.carry_out(task, shared, builder);
                    builder.cancel_timer(TimerId::CatchUp(self.id()));
                }
                self.recovery.park();
            } else {
                self.settle(shared, builder);
            }
        }
        self.show_status(builder);
        self.show_wait(shared, builder);
        asks
    }

    /// Resumes the work that a restart interrupted.
    pub(super) fn resume(&mut self, resume: &Resume, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let found = self.lock_progress();
        let sleeps = shared.local.sleeps();
        // A sleeping agent need not resend its signature: the envelope was stored with the lock, and stays in
        // the outbox until it reaches the topic.
        if sleeps && found.is_some() {
            self.send_owed(resume, shared, builder);
            self.evaluate(shared, builder);
            self.open_proposal(shared);
        } else {
            self.send_again(resume, shared, builder);
            self.evaluate(shared, builder);
            self.resume_proposal(resume, shared, builder);
        }
        if let Some(found) = found.filter(|found| Some(*found) == self.lock_progress()) {
            self.resend_state.on_restart(found, sleeps);
        }
    }

    /// Resumes suppressed resends, because another member is online or is being woken. Does nothing during a
    /// recovery, which resumes them when it ends.
    pub(super) fn resume_resends(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if !self.is_recovered() {
            return;
        }
        match self.resend_state.resume(self.lock_progress()) {
            Resumption::Nothing => {}
            Resumption::Wait => self.authoring.start_waiting(self.id(), builder),
            Resumption::Repeat => {
                self.send_again(&Resume::default(), shared, builder);
                self.send_proposal(shared, builder);
            }
        }
    }

    /// Resends whatever the members may be missing, because the host is waking them with a nudge (an empty
    /// envelope that wakes sleeping agents).
    pub(crate) fn on_nudge(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        self.wake(shared, builder);
        self.rearm(shared, builder);
        self.resume_resends(shared, builder);
    }

    /// Proposes the oldest unfinished post after the host has added a new one. If the open proposal has been
    /// withheld since a restart, sends one copy of it.
    pub(crate) fn on_posted(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        self.try_proposing(shared, builder);
        if self.is_recovered() && self.authoring.is_open() && self.resend_state.on_post() {
            self.send_proposal(shared, builder);
        }
    }

    pub(super) fn lock_progress(&self) -> Option<LockProgress> {
        let locked = self.voting.locked()?;
        Some((*locked.record().action_hash(), locked.is_staged()))
    }
}
