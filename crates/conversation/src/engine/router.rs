//! Handles Router connections and restarts (`attach`), send outcomes and timers.

use conclave_crypto::RouterInstanceId;

use super::drain::Drained;
use super::input::{AttemptId, Feed, SendOutcome, TimerId};
use super::pacing::Backlog;
use super::run::Engine;
use super::step_builder::StepBuilder;
use crate::values::ConversationId;

impl Engine {
    /// Handles a connection to the Router or a change of its instance. Starts recovery where needed.
    pub(super) fn attach(&mut self, instance: RouterInstanceId, builder: &mut StepBuilder<'_>) {
        let before = self.shared.instance.replace(instance);
        if before == Some(instance) {
            self.shared.outbox.wake(builder);
            for (id, conversation) in &mut self.conversations {
                if conversation.dormant.is_none() && self.shared.is_read(id) {
                    conversation.rearm(&mut self.shared, builder);
                }
            }
            return;
        }
        self.restart_conversations(before.is_some(), builder);
        self.watch_all(builder);
        for request in std::mem::take(&mut self.waiting) {
            builder.cancel_timer(TimerId::Attach(request.request_id));
            self.bind(request, instance, builder);
        }
    }

    /// Asks the shell to read the invitation feed and every conversation's feed.
    pub(super) fn watch_all(&mut self, builder: &mut StepBuilder<'_>) {
        // Envelopes of the old instance may still be on their way. New readers tell them apart.
        self.backlog = Backlog::default();
        while let Some((feed, _)) = self.readings.last() {
            self.stop_reading(*feed, builder);
        }
        self.start_reading(Feed::Invitations, builder);
        self.open_topics(self.shared.watched.keys().copied().collect(), builder);
    }

    /// Returns the feed's cursor position, if it belongs to the current Router instance.
    pub(super) fn read_up_to(&self, feed: Feed) -> Option<u64> {
        let cursor = self.cursors.get(&feed)?;
        (Some(cursor.router_instance_id) == self.shared.instance).then_some(cursor.position)
    }

    pub(super) fn outcome(
        &mut self,
        attempt: AttemptId,
        outcome: &SendOutcome,
        builder: &mut StepBuilder<'_>,
    ) {
        if self.on_announcement_outcome(attempt, outcome, builder) {
            return;
        }
        let Some(conversation_id) = self.shared.outbox.settle(attempt) else {
            return;
        };
        let (Some(instance), Some(queue)) =
            (self.shared.instance, self.shared.outbox.queue(&conversation_id))
        else {
            return;
        };
        match queue.outcome(instance, outcome, builder) {
            Ok(Drained::Stored) => self.on_receipt(&conversation_id, builder),
            Ok(Drained::GoesOn) => {}
            Ok(Drained::RanOut) => self.stop_waiting(&conversation_id, builder),
            Err(reason) => return self.shared.fail(reason),
        }
        if let SendOutcome::RouterRestarted { router_instance_id } = *outcome {
            self.attach(router_instance_id, builder);
        }
    }

    /// Handles the proof that the Router stored a conversation's bundle: its answer, or an echo.
    pub(super) fn on_receipt(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        self.shared.outbox.complete(id, builder);
        if let Some(conversation) = self.conversations.get_mut(id) {
            conversation.resume_resends(builder);
        }
    }

    /// Sends the due announcements, and starts sending on every outbox queue that is ready.
    pub(super) fn begin_sending(&mut self, builder: &mut StepBuilder<'_>) {
        let Some(instance) = self.shared.instance else {
            return;
        };
        for conversation_id in std::mem::take(&mut self.to_announce) {
            self.announce(conversation_id, builder);
        }
        for conversation_id in self.shared.outbox.to_begin() {
            if self.make_bundle(&conversation_id, builder).is_none() {
                continue;
            }
            let attempt = self.shared.outbox.new_attempt();
            if let Some(queue) = self.shared.outbox.queue(&conversation_id) {
                queue.attempt(attempt, instance, builder);
            }
        }
    }

    pub(super) fn timer(&mut self, timer: TimerId, builder: &mut StepBuilder<'_>) {
        match timer {
            TimerId::Attach(request_id) => self.give_up_waiting(request_id, builder),
            TimerId::Delivery(request_id) => self.give_up_delivery(request_id, builder),
            TimerId::Announce(conversation_id) => self.to_announce.push(conversation_id),
            TimerId::Backlog => self.take_turn(builder),
            TimerId::InvitationCursor => self.keep_invitation_cursor(builder),
            TimerId::Room => self.needs_review = true,
            TimerId::Resend(conversation_id) => {
                self.ask_again(conversation_id, builder);
                if let Some(conversation) = self.conversations.get_mut(&conversation_id) {
                    conversation.resend(&mut self.shared, builder);
                }
            }
            TimerId::CatchUp(conversation_id) => {
                if let Some(conversation) = self.conversations.get_mut(&conversation_id) {
                    conversation.retry_catch_up(&mut self.shared, builder);
                }
            }
            TimerId::Stall(conversation_id) => {
                if let Some(conversation) = self.conversations.get_mut(&conversation_id) {
                    conversation.wait_lasts();
                }
            }
            TimerId::Drain(conversation_id) => {
                if let Some(queue) = self.shared.outbox.queue(&conversation_id) {
                    queue.timer();
                }
            }
            TimerId::Commit => {}
        }
    }
}
