//! Decides which publishes get a *nudge*, an envelope that wakes sleeping programs (decision 0060). Start at
//! `Nudges::is_needed`.
//!
//! A notice wakes everybody once. But a person may sign days later, and a program must then wake again to vote. A program
//! that wakes sends its unfinished messages again. If those had nudges, two programs would wake each other for ever.

use litemap::LiteMap;

use crate::engine::io::limits::NUDGED_REPEATS_MAX;
use crate::engine::io::timing::AWAKE_MS;
use crate::engine::outbox::Outbox;
use crate::values::ConversationId;

/// What is known about one topic.
#[derive(Clone, Copy, Debug)]
struct Topic {
    /// When the Router last stored an envelope that woke the programs, on the context's clock.
    woken_ms: Option<u64>,
    /// The latest new message has a lower number in the outbox than this.
    new_below: u64,
    /// The nudges without a new message, since the latest new one.
    repeats: u32,
    /// When the current bundle was cut, if it has a new message and got no nudge because the programs were awake.
    spared_ms: Option<u64>,
}

impl Topic {
    fn is_awake(&self, now_ms: u64) -> bool {
        self.woken_ms
            .is_some_and(|woken_ms| (woken_ms..woken_ms + AWAKE_MS).contains(&now_ms))
    }
}

/// The state of all stored conversations' topics. It is not stored: a restart costs at most a needless nudge.
#[derive(Debug)]
pub(crate) struct Nudges {
    /// Whether the local agent is itself a program that nudges wake.
    sleeps: bool,
    /// The messages that were in the outbox at the start have lower numbers. They count as new.
    restored_below: u64,
    topics: LiteMap<ConversationId, Topic>,
}

impl Nudges {
    pub(crate) fn new(sleeps: bool, outbox: &Outbox) -> Self {
        Nudges {
            sleeps,
            restored_below: outbox.next_sequence(),
            topics: LiteMap::new(),
        }
    }

    /// Notes an envelope after which the programs are awake. A time in the far future shows a wrong clock, and is ignored.
    pub(crate) fn on_woken(&mut self, id: ConversationId, stored_ms: u64, now_ms: u64) {
        if stored_ms.abs_diff(now_ms) < AWAKE_MS {
            let topic = self.topic(id);
            topic.woken_ms = Some(stored_ms.min(now_ms));
        }
    }

    /// Notes that the outbox has a proposal, signature or vote that the local agent made for the first time.
    pub(crate) fn on_new_message(&mut self, id: ConversationId, outbox: &Outbox) {
        let topic = self.topic(id);
        (topic.new_below, topic.repeats) = (outbox.next_sequence(), 0);
    }

    /// Decides whether a conversation's next bundle gets a nudge.
    pub(crate) fn is_needed(&mut self, id: ConversationId, outbox: &Outbox, now_ms: u64) -> bool {
        let sleeps = self.sleeps;
        let topic = self.topic(id);
        topic.spared_ms = None;
        if outbox.has_notice(&id) {
            return false;
        }
        let has_new_message = outbox.has_below(&id, topic.new_below);
        if topic.is_awake(now_ms) {
            topic.spared_ms = has_new_message.then_some(now_ms);
            return false;
        }
        if !has_new_message {
            // A woken program's catch-up request restarts our retries, so these nudges need a bound too.
            if sleeps || topic.repeats >= NUDGED_REPEATS_MAX {
                return false;
            }
            topic.repeats += 1;
        }
        topic.woken_ms = Some(now_ms);
        true
    }

    /// Decides whether a nudge must follow a bundle that the Router has just stored. It must if the bundle counted on the
    /// programs being awake, and then took so long that they may have left.
    pub(crate) fn is_overdue(&mut self, id: ConversationId, now_ms: u64) -> bool {
        let topic = self.topic(id);
        let is_late = topic
            .spared_ms
            .take()
            .is_some_and(|cut_ms| now_ms >= cut_ms + AWAKE_MS);
        if !is_late || topic.is_awake(now_ms) {
            return false;
        }
        topic.woken_ms = Some(now_ms);
        true
    }

    /// Forgets a conversation that is unloaded.
    pub(crate) fn remove(&mut self, id: &ConversationId) {
        self.topics.remove(id);
    }

    fn topic(&mut self, id: ConversationId) -> &mut Topic {
        self.topics.entry(id).or_insert(Topic {
            woken_ms: None,
            new_below: self.restored_below,
            repeats: 0,
            spared_ms: None,
        })
    }
}
