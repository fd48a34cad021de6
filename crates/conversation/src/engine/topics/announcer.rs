//! Decides when to publish the envelopes that accompany no message: requests for a secret, their answers, repeated
//! invitations, full notices, signed heads and the host's nudges. Start at `Announcer`.
//!
//! They bypass the outbox, because they are due before a conversation is stored or has a topic. Only the fact that they
//! are due is kept. A failed attempt is repeated with new envelopes.

use super::Topics;
use super::announcing::Due;
use super::watched::Watched;
use crate::binding::HeadMessage;
use crate::engine::io::timing::{RESEND_BASE_MS, RttEstimator, backoff_ms};
use crate::engine::io::{AttemptId, SendOutcome, StepBuilder, TimerId};
use crate::values::ConversationId;

/// An announcement that waits for its outcome. A conversation has at most one.
#[derive(Debug)]
struct Announcement {
    attempt: AttemptId,
    since_ms: u64,
    conversation_id: ConversationId,
    due: Due,
}

/// What became of an announcement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Announced {
    /// The Router answered the attempt that began at `since_ms`. Call [`Watched::on_announced`].
    Answered { since_ms: u64 },
    /// The attempt failed.
    Failed,
    /// The attempt failed again, and the callers of the conversation's posts should stop waiting.
    DelaysPosts,
}

/// The announcements that may be due, and those on their way.
#[derive(Debug, Default)]
pub(crate) struct Announcer {
    /// Conversations that may have something to announce at the end of the batch.
    to_announce: Vec<ConversationId>,
    announcements: Vec<Announcement>,
}

impl Announcer {
    /// Looks at a conversation at the end of the batch. Call this when its entry has changed, or its timer has fired.
    pub(crate) fn check(&mut self, id: ConversationId) {
        self.to_announce.push(id);
    }

    /// Notes that a conversation's topic is read anew, so that what is due in it leaves soon.
    pub(crate) fn on_opened(&mut self, watched: &mut Watched) {
        watched.announcing_mut().restart_answering();
        self.check(watched.id());
    }

    /// Makes it due to publish a message about heads.
    pub(crate) fn send_head_message(&mut self, watched: &mut Watched, message: HeadMessage) {
        watched.announcing_mut().add_head_message(message);
        if !self.to_announce.contains(&watched.id()) {
            self.check(watched.id());
        }
    }

    /// Makes it due to publish a nudge.
    pub(crate) fn nudge(&mut self, watched: &mut Watched) {
        watched.announcing_mut().nudge();
        self.check(watched.id());
    }

    /// Schedules new invitations if the last ones may have expired.
    pub(crate) fn reinvite_if_stale(&mut self, watched: &mut Watched, now_ms: u64) {
        watched.announcing_mut().reinvite_if_stale(now_ms);
        self.check(watched.id());
    }

    /// Starts asking for a conversation's secret, if it is missing.
    ///
    /// A stored conversation asks at once, and again on the schedule of proposals. An invited member normally gets the
    /// secret without asking. It asks once after a delay, because the answer may have overtaken the invitation.
    pub(crate) fn seek_secret(
        &mut self,
        watched: &mut Watched,
        is_stored: bool,
        builder: &mut StepBuilder<'_>,
    ) {
        if watched.keys().is_some() || !watched.is_read() {
            return;
        }
        watched.announcing_mut().restart_asking();
        let is_overdue = builder.now_ms.abs_diff(watched.row().created_ms) >= RESEND_BASE_MS;
        if is_stored || is_overdue {
            self.ask_for_secret(watched, is_stored, builder);
        } else {
            schedule_ask(watched.id(), 0, builder);
        }
    }

    /// Handles the resend timer: asks again for a missing secret, unless the answer may still be on its way.
    pub(crate) fn ask_again(
        &mut self,
        watched: &mut Watched,
        is_stored: bool,
        rtt: RttEstimator,
        builder: &mut StepBuilder<'_>,
    ) {
        if watched.keys().is_some() {
            return;
        }
        let asked_ms = watched.announcing().asked_ms();
        match asked_ms.and_then(|asked_ms| rtt.postponed(asked_ms, builder.now_ms)) {
            Some(at_ms) => builder.set_timer(TimerId::Resend(watched.id()), at_ms),
            None => self.ask_for_secret(watched, is_stored, builder),
        }
    }

    fn ask_for_secret(&mut self, watched: &mut Watched, is_stored: bool, builder: &mut StepBuilder<'_>) {
        self.check(watched.id());
        if let Some(doublings) = watched.announcing_mut().ask(is_stored, builder.now_ms) {
            schedule_ask(watched.id(), doublings, builder);
        }
    }

    /// Forgets a conversation that is unloaded, and ignores the outcome of its announcement.
    pub(crate) fn remove(&mut self, id: &ConversationId) {
        self.announcements.retain(|sent| sent.conversation_id != *id);
    }

    /// Returns the conversations that may have something to announce since the last call.
    pub(crate) fn take_to_announce(&mut self) -> Vec<ConversationId> {
        std::mem::take(&mut self.to_announce)
    }

    /// When a conversation's announcement left, if the Router has not yet answered.
    pub(crate) fn unconfirmed_since_ms(&self, id: &ConversationId) -> Option<u64> {
        let sent = self.announcements.iter().find(|sent| sent.conversation_id == *id);
        sent.map(|sent| sent.since_ms)
    }

    /// Whether a conversation has an announcement that is due or on its way.
    pub(crate) fn has_work(&self, watched: &Watched) -> bool {
        self.unconfirmed_since_ms(&watched.id()).is_some() || self.wait_ms(watched, 0).is_some()
    }

    /// How many milliseconds a conversation's next announcement must wait; `None` if none is due, or one is on its way.
    pub(crate) fn wait_ms(&self, watched: &Watched, now_ms: u64) -> Option<u64> {
        let wait_ms = watched.announcing().wait_ms(watched.is_read(), now_ms);
        wait_ms.filter(|_| self.unconfirmed_since_ms(&watched.id()).is_none())
    }

    /// Notes that an announcement is on its way.
    pub(crate) fn on_sent(
        &mut self,
        conversation_id: ConversationId,
        due: Due,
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

    /// Handles an attempt's outcome, and sets the timer for a retry. Returns `None` if `attempt` is no announcement.
    pub(crate) fn on_outcome(
        &mut self,
        attempt: AttemptId,
        outcome: &SendOutcome,
        topics: &mut Topics,
        builder: &mut StepBuilder<'_>,
    ) -> Option<(ConversationId, Announced)> {
        let index = self
            .announcements
            .iter()
            .position(|sent| sent.attempt == attempt)?;
        let sent = self.announcements.swap_remove(index);
        let id = sent.conversation_id;
        // Repeating a refused announcement cannot help, and no promise of the protocol depends on one.
        if let SendOutcome::Accepted { .. } | SendOutcome::MessageInvalid = outcome {
            self.check(id);
            return Some((
                id,
                Announced::Answered {
                    since_ms: sent.since_ms,
                },
            ));
        }
        if let Some(watched) = topics.get_mut(&id) {
            let retry = watched.announcing_mut().on_failure(sent.due, builder.randomness);
            builder.set_timer(TimerId::Announce(id), builder.now_ms + retry.delay_ms);
            if retry.delays_posts {
                return Some((id, Announced::DelaysPosts));
            }
        }
        Some((id, Announced::Failed))
    }
}

fn schedule_ask(id: ConversationId, doublings: u32, builder: &mut StepBuilder<'_>) {
    let at_ms = builder.now_ms + backoff_ms(RESEND_BASE_MS, doublings, builder.randomness);
    builder.set_timer(TimerId::Resend(id), at_ms);
}
