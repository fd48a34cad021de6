//! Decides when to publish *announcements*, the envelopes that accompany no protocol message: requests for a
//! conversation's secret and their responses, repeated invitations, quota-full notices, signed heads and
//! nudges requested by the host. Start at `Announcer`.
//!
//! Announcements bypass the outbox, because they can be due before a conversation is stored or has a topic.
//! Only the fact that they are due is recorded, so a failed attempt is retried with newly built envelopes.

use super::WatchedConversationTable;
use super::announcement_state::PendingAnnouncement;
use super::watched_conversation::WatchedConversation;
use crate::binding::HeadMessage;
use crate::engine::io::timing::{RESEND_BASE_MS, RttEstimator, backoff_ms};
use crate::engine::io::{AttemptId, SendOutcome, StepBuilder, TimerId};
use crate::values::ConversationId;

/// An in-flight announcement (a publish that bypasses the outbox). Each conversation has at most one.
#[derive(Debug)]
struct Announcement {
    attempt: AttemptId,
    since_ms: u64,
    conversation_id: ConversationId,
    due: PendingAnnouncement,
}

/// The outcome of an attempt to publish an announcement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AnnounceOutcome {
    /// The Router responded to the attempt that started at `since_ms`. The caller must call
    /// [`WatchedConversation::on_announced`].
    Responded { since_ms: u64 },
    /// The attempt failed and will be retried.
    Failed,
    /// A request for the secret has failed repeatedly, so callers that are waiting for the conversation's
    /// posts to be sent should stop waiting.
    DelaysPosts,
}

/// Tracks which announcements (publishes that bypass the outbox, such as invitations) may be due and which
/// are in flight.
#[derive(Debug, Default)]
pub(crate) struct Announcer {
    /// Conversations that may have something to announce at the end of the batch.
    to_announce: Vec<ConversationId>,
    announcements: Vec<Announcement>,
}

impl Announcer {
    /// Marks a conversation to be checked for due announcements at the end of the batch. Call this when its
    /// entry changes or its timer fires.
    pub(crate) fn schedule_check(&mut self, id: ConversationId) {
        self.to_announce.push(id);
    }

    /// Records that the engine has started or resumed reading a conversation's topic. Resets the backoff for
    /// answering requests for the conversation's secret, so that anything due is published promptly.
    pub(crate) fn on_topic_opened(&mut self, watched: &mut WatchedConversation) {
        watched.announcements_mut().reset_response_backoff();
        self.schedule_check(watched.id());
    }

    /// Schedules publishing a message of the exchange in which members confirm where the history ends: a
    /// request, a random marker or a signed statement.
    pub(crate) fn queue_head_message(&mut self, watched: &mut WatchedConversation, message: HeadMessage) {
        watched.announcements_mut().add_head_message(message);
        if !self.to_announce.contains(&watched.id()) {
            self.schedule_check(watched.id());
        }
    }

    /// Schedules a nudge (an empty envelope that wakes sleeping agents) for publishing.
    pub(crate) fn schedule_nudge(&mut self, watched: &mut WatchedConversation) {
        watched.announcements_mut().schedule_nudge();
        self.schedule_check(watched.id());
    }

    /// Schedules new invitations if the last ones may have expired.
    pub(crate) fn reinvite_if_stale(&mut self, watched: &mut WatchedConversation, now_ms: u64) {
        watched.announcements_mut().reinvite_if_stale(now_ms);
        self.schedule_check(watched.id());
    }

    /// Starts requesting a conversation's secret if it is missing.
    ///
    /// A stored conversation requests it immediately, and retries on the same schedule as proposals. An
    /// invited member normally receives the secret without asking, but requests it once after a delay in case
    /// the secret arrived before the invitation.
    pub(crate) fn request_missing_secret(
        &mut self,
        watched: &mut WatchedConversation,
        is_stored: bool,
        builder: &mut StepBuilder<'_>,
    ) {
        if watched.keys().is_some() || !watched.should_read() {
            return;
        }
        watched.announcements_mut().reset_request_backoff();
        let is_overdue = builder.now_ms.abs_diff(watched.row().created_ms) >= RESEND_BASE_MS;
        if is_stored || is_overdue {
            self.request_secret(watched, is_stored, builder);
        } else {
            schedule_secret_request(watched.id(), 0, builder);
        }
    }

    /// Handles the resend timer by requesting a missing secret again, unless the response to the last request
    /// may still be in flight.
    pub(crate) fn retry_secret_request(
        &mut self,
        watched: &mut WatchedConversation,
        is_stored: bool,
        rtt: RttEstimator,
        builder: &mut StepBuilder<'_>,
    ) {
        if watched.keys().is_some() {
            return;
        }
        let asked_ms = watched.announcements().secret_requested_ms();
        match asked_ms.and_then(|asked_ms| rtt.postpone_until_ms(asked_ms, builder.now_ms)) {
            Some(at_ms) => builder.set_timer(TimerId::Resend(watched.id()), at_ms),
            None => self.request_secret(watched, is_stored, builder),
        }
    }

    fn request_secret(
        &mut self,
        watched: &mut WatchedConversation,
        is_stored: bool,
        builder: &mut StepBuilder<'_>,
    ) {
        self.schedule_check(watched.id());
        if let Some(doublings) = watched
            .announcements_mut()
            .request_secret(is_stored, builder.now_ms)
        {
            schedule_secret_request(watched.id(), doublings, builder);
        }
    }

    /// Drops an unloaded conversation's in-flight announcement, so that its outcome is ignored.
    pub(crate) fn remove(&mut self, id: &ConversationId) {
        self.announcements.retain(|sent| sent.conversation_id != *id);
    }

    /// Returns and clears the list of conversations that may have something to announce.
    pub(crate) fn take_scheduled_checks(&mut self) -> Vec<ConversationId> {
        std::mem::take(&mut self.to_announce)
    }

    /// Returns when a conversation's in-flight announcement was sent, or `None` if none is awaiting the
    /// Router's response.
    pub(crate) fn unconfirmed_since_ms(&self, id: &ConversationId) -> Option<u64> {
        let sent = self.announcements.iter().find(|sent| sent.conversation_id == *id);
        sent.map(|sent| sent.since_ms)
    }

    /// Returns whether a conversation has an announcement that is due or in flight.
    pub(crate) fn has_work(&self, watched: &WatchedConversation) -> bool {
        self.unconfirmed_since_ms(&watched.id()).is_some() || self.wait_ms(watched, 0).is_some()
    }

    /// Returns the delay in milliseconds before a conversation's next announcement may be sent, or `None` if
    /// none is due or one is already in flight.
    pub(crate) fn wait_ms(&self, watched: &WatchedConversation, now_ms: u64) -> Option<u64> {
        let wait_ms = watched.announcements().wait_ms(watched.should_read(), now_ms);
        wait_ms.filter(|_| self.unconfirmed_since_ms(&watched.id()).is_none())
    }

    /// Records that an announcement is in flight.
    pub(crate) fn on_sent(
        &mut self,
        conversation_id: ConversationId,
        due: PendingAnnouncement,
        attempt: AttemptId,
        now_ms: u64,
    ) {
        self.announcements.push(Announcement {
            attempt,
            since_ms: now_ms,
            conversation_id,
            due,
        });
    }

    /// Handles the outcome of a publish attempt, and schedules a retry if it failed. Returns `None` if
    /// `attempt` is not an announcement.
    pub(crate) fn on_outcome(
        &mut self,
        attempt: AttemptId,
        outcome: &SendOutcome,
        topics: &mut WatchedConversationTable,
        builder: &mut StepBuilder<'_>,
    ) -> Option<(ConversationId, AnnounceOutcome)> {
        let index = self
            .announcements
            .iter()
            .position(|sent| sent.attempt == attempt)?;
        let sent = self.announcements.swap_remove(index);
        let id = sent.conversation_id;
        // Treat a rejected announcement as done: retrying cannot help, and no protocol guarantee depends on
        // it.
        if let SendOutcome::Accepted { .. } | SendOutcome::MessageInvalid = outcome {
            self.schedule_check(id);
            return Some((
                id,
                AnnounceOutcome::Responded {
                    since_ms: sent.since_ms,
                },
            ));
        }
        if let Some(watched) = topics.get_mut(&id) {
            let retry = watched
                .announcements_mut()
                .on_failure(sent.due, builder.randomness);
            builder.set_timer(TimerId::Announce(id), builder.now_ms + retry.delay_ms);
            if retry.delays_posts {
                return Some((id, AnnounceOutcome::DelaysPosts));
            }
        }
        Some((id, AnnounceOutcome::Failed))
    }
}

fn schedule_secret_request(id: ConversationId, doublings: u32, builder: &mut StepBuilder<'_>) {
    let at_ms = builder.now_ms + backoff_ms(RESEND_BASE_MS, doublings, builder.randomness);
    builder.set_timer(TimerId::Resend(id), at_ms);
}
