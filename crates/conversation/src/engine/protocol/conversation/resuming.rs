//! Resumes a conversation after a restart, and keeps a program that sleeps from repeating itself. Start at `open`.

use super::{Conversation, Shared};
use crate::engine::io::{RecoveryReason, StepBuilder, TimerId};
use crate::engine::protocol::recovery::{Resume, Work};
use crate::engine::protocol::resend_state::{LockProgress, Resumption};

impl Conversation {
    /// Like [`wake`](Self::wake), when neither a member nor the host has written. Returns whether a program that sleeps has
    /// sent its one catch-up request for this Router instance. `has_asked` says whether it did so before.
    ///
    /// Such a program leaves a finished conversation dormant. The recovery of any other waits for a member or the host.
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
        // The request may be among these, and a new run discards them.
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

    /// Goes on where a restart interrupted the conversation.
    pub(super) fn resume(&mut self, resume: &Resume, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let found = self.lock_progress();
        let sleeps = shared.local.sleeps();
        // A lock is stored with the signature's envelope, which stays in the outbox until it is on the topic.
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

    /// Resumes suppressed resends, because another member is online or is being woken. A running recovery does that when it
    /// ends.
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

    /// Sends again what the members may lack, because the host wakes them.
    pub(crate) fn on_nudge(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        self.wake(shared, builder);
        self.rearm(shared, builder);
        self.resume_resends(shared, builder);
    }

    /// Proposes after the host's new post was bound. If a restart has withheld the open proposal, sends one copy of it.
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
