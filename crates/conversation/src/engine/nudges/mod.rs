//! Decides which publishes include a *nudge*, an empty envelope that wakes sleeping agents (decision 0060).
//! Start at `WakeUpNudgeTracker::decide_wake_up_nudge`.
//!
//! A post notice wakes every member once. But a person may sign days later, and a sleeping agent must then
//! wake again to vote. An agent that wakes resends its unfinished messages, and if those carried nudges, two
//! agents would keep waking each other forever.

use litemap::LiteMap;

use crate::engine::io::limits::NUDGED_REPEATS_MAX;
use crate::engine::io::timing::AWAKE_MS;
use crate::engine::outbox::Outbox;
use crate::values::ConversationId;

/// The state that determines whether a publish on one conversation's topic needs a nudge.
#[derive(Clone, Copy, Debug)]
struct TopicWakeUpState {
    /// When the Router last stored an envelope that woke the sleeping agents, on the context's clock.
    woken_ms: Option<u64>,
    /// An exclusive upper bound on the outbox sequence number of the latest new message (one that is not a
    /// resend).
    new_below: u64,
    /// The number of nudges (empty envelopes that wake sleeping agents) that have accompanied only resent
    /// messages since the latest new message.
    repeats: u32,
    /// When the current bundle was assembled, if it contains a new message but was sent without a nudge
    /// because the sleeping agents were assumed to be awake.
    skipped_ms: Option<u64>,
}

impl TopicWakeUpState {
    fn is_awake(&self, now_ms: u64) -> bool {
        self.woken_ms
            .is_some_and(|woken_ms| (woken_ms..woken_ms + AWAKE_MS).contains(&now_ms))
    }
}

/// Tracks, for each stored conversation, whether its sleeping agents need a nudge to wake them. This state is
/// not persisted, because a restart costs at most one unnecessary nudge.
#[derive(Debug)]
pub(crate) struct WakeUpNudgeTracker {
    /// Whether the local agent itself sleeps and is woken by nudges.
    sleeps: bool,
    /// The outbox's next sequence number at startup. Messages with lower numbers were restored from the
    /// store, and are treated as new rather than as resends when deciding whether to wake sleeping agents.
    restored_below: u64,
    topics: LiteMap<ConversationId, TopicWakeUpState>,
}

impl WakeUpNudgeTracker {
    pub(crate) fn new(sleeps: bool, outbox: &Outbox) -> Self {
        WakeUpNudgeTracker {
            sleeps,
            restored_below: outbox.next_sequence(),
            topics: LiteMap::new(),
        }
    }

    /// Records that an envelope stored at `stored_ms` has woken the conversation's sleeping agents. A time
    /// far in the future indicates a wrong clock, and is ignored.
    pub(crate) fn on_agents_woken(&mut self, id: ConversationId, stored_ms: u64, now_ms: u64) {
        if stored_ms.abs_diff(now_ms) < AWAKE_MS {
            let topic = self.topic_state_mut(id);
            topic.woken_ms = Some(stored_ms.min(now_ms));
        }
    }

    /// Records that the outbox contains a new proposal, signature or vote from the local agent, as opposed to
    /// a resend.
    pub(crate) fn on_new_message(&mut self, id: ConversationId, outbox: &Outbox) {
        let topic = self.topic_state_mut(id);
        (topic.new_below, topic.repeats) = (outbox.next_sequence(), 0);
    }

    /// Decides whether a conversation's next bundle of messages includes a nudge to wake sleeping agents.
    pub(crate) fn decide_wake_up_nudge(&mut self, id: ConversationId, outbox: &Outbox, now_ms: u64) -> bool {
        let sleeps = self.sleeps;
        let topic = self.topic_state_mut(id);
        topic.skipped_ms = None;
        if outbox.has_notice(&id) {
            return false;
        }
        let has_new_message = outbox.has_sequence_below(&id, topic.new_below);
        if topic.is_awake(now_ms) {
            topic.skipped_ms = has_new_message.then_some(now_ms);
            return false;
        }
        if !has_new_message {
            // Limit the nudges that accompany resends. Otherwise they could continue forever, because each
            // woken agent sends a catch-up request, which restarts our retries.
            if sleeps || topic.repeats >= NUDGED_REPEATS_MAX {
                return false;
            }
            topic.repeats += 1;
        }
        topic.woken_ms = Some(now_ms);
        true
    }

    /// Decides whether to send a nudge after a bundle that the Router has just stored. One is needed if the
    /// bundle omitted its nudge because the agents were awake, but took so long that they may have gone back
    /// to sleep.
    pub(crate) fn decide_late_wake_up_nudge(&mut self, id: ConversationId, now_ms: u64) -> bool {
        let topic = self.topic_state_mut(id);
        let is_late = topic
            .skipped_ms
            .take()
            .is_some_and(|cut_ms| now_ms >= cut_ms + AWAKE_MS);
        if !is_late || topic.is_awake(now_ms) {
            return false;
        }
        topic.woken_ms = Some(now_ms);
        true
    }

    /// Drops the nudge state of a conversation that is being unloaded.
    pub(crate) fn remove(&mut self, id: &ConversationId) {
        self.topics.remove(id);
    }

    fn topic_state_mut(&mut self, id: ConversationId) -> &mut TopicWakeUpState {
        self.topics.entry(id).or_insert(TopicWakeUpState {
            woken_ms: None,
            new_below: self.restored_below,
            repeats: 0,
            skipped_ms: None,
        })
    }
}
