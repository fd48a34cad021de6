//! One entry of the conversation cache, and the eviction policy. Start at `CacheEntry::plan_eviction`.
//!
//! A conversation is normally evicted when it has nothing to read or send, and has been idle for some seconds. If others
//! wait for its slot, it is evicted sooner, and at the end of its time slice even if it is busy. While a caller waits for
//! it, it is *pinned*: only closing the engine evicts it.
//!
//! Eviction loses no data, because the store has everything. But it drops the conversation's timers. So the entry computes
//! when unfinished work is *due* again, with exponential backoff, and writes that time into the conversation's summary row.
//! While the conversation is cached, its summary says "due at once", so that it is loaded again after a reset (a crash).
//! `tries` counts the loads in a row that ended in a reset, to detect a crash loop.
//!
//! Not every envelope causes a webhook. A member adds a *nudge*, an envelope that does, only if it thinks that we sleep. So
//! the topic must be read until the *quiet time* (`QUIET_MS`) after its last envelope has passed.

use conclave_crypto::RouterInstanceId;

use crate::engine::io::timing::{
    DAY_MS, DELIVERY_BACKOFF_MS, QUIET_MS, STABLE_AFTER_MS, TIME_SLICE_MS, UNUSED_MS, WAIT_BACKOFF_MS,
    WORK_BACKOFF_MS,
};
use crate::store::rows::{Due, ReadTo, SummaryRow};

/// How urgently a conversation's slot is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pressure {
    None,
    /// Another conversation waits for the slot, or the cache is over its capacity.
    Contended,
    /// The loaded conversations have too many notices, and this one must give way at once.
    Overflow,
    /// The engine is about to close.
    Closing,
}

/// What the eviction policy must know about a loaded conversation.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ConversationFacts {
    /// A caller waits for one of its posts, or a read of the store is on its way.
    pub(crate) is_pinned: bool,
    /// It has something to send that needs no other member.
    pub(crate) is_sending: bool,
    /// It has a topic that should be read.
    pub(crate) has_feed: bool,
    /// The position of that topic's last envelope, if the engine has read the topic to its end.
    pub(crate) head: Option<(RouterInstanceId, u64)>,
    pub(crate) is_recovering: bool,
    /// The app has not acknowledged one of its deliveries.
    pub(crate) has_deliveries: bool,
    /// It waits for a member.
    pub(crate) is_waiting: bool,
    /// It waits, and a nudge could wake one of its members.
    pub(crate) needs_nudge: bool,
    /// It is not read, because a quota is used up or the owner has not accepted it. That can change while it is evicted.
    pub(crate) lacks_room: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// The check for a due nudge has not run yet. It waits for a connection to the Router.
    JustLoaded,
    Cached,
    /// It is evicted at the end of the batch, unless it is used before that. Has the values for its final summary.
    Evicting(ReadTo, Option<Due>),
}

/// The cache's bookkeeping for one loaded conversation.
#[derive(Debug)]
pub(crate) struct CacheEntry {
    /// The summary that was last written. `None` in a negative entry: the store has no such conversation.
    summary: Option<SummaryRow>,
    /// How far the topic was read. This and `due` go into the next summary.
    read_to: ReadTo,
    due: Due,
    phase: Phase,
    loaded_ms: u64,
    used_ms: u64,
    /// The highest position on the topic that a webhook, or the periodic sweep for lost webhooks, has reported.
    reported_position: u64,
    is_pinned: bool,
}

impl CacheEntry {
    pub(super) fn new(summary: Option<SummaryRow>, now_ms: u64) -> Self {
        let due = summary.as_ref().and_then(|summary| summary.due);
        let never_read = ReadTo {
            at_ms: now_ms,
            ..ReadTo::default()
        };
        let mut read_to = summary.as_ref().map_or(never_read, |summary| summary.read_to);
        // An eviction would have replaced "due at once" (0). So the engine was reset, perhaps just after an envelope.
        if due.is_some_and(|due| due.at_ms == 0) {
            read_to.active_ms = now_ms;
        }
        CacheEntry {
            read_to,
            due: Due {
                at_ms: 0,
                since_ms: due.map_or(now_ms, |due| due.since_ms),
                tries: due.map_or(1, |due| due.tries.max(1)),
            },
            summary,
            phase: Phase::JustLoaded,
            loaded_ms: now_ms,
            used_ms: now_ms,
            reported_position: 0,
            is_pinned: false,
        }
    }

    pub(crate) fn summary(&self) -> Option<&SummaryRow> {
        self.summary.as_ref()
    }

    pub(super) fn loaded_ms(&self) -> u64 {
        self.loaded_ms
    }

    /// Copies this entry's read position and due time into the new summary. Returns the old summary and the new one.
    pub(super) fn replace_summary(&mut self, mut next: Option<SummaryRow>) -> [Option<SummaryRow>; 2] {
        if let Some(next) = &mut next {
            let has_moved = self.summary.as_ref().is_none_or(|last| last.topic != next.topic);
            if has_moved {
                (self.read_to.instance, self.read_to.position) = (None, 0);
            }
            self.read_to.is_subscribed &= next.is_read && !has_moved;
            // Storing the time of each envelope would rewrite the summary with every step. A reset counts as activity anyway.
            let active_ms = self.summary.as_ref().map_or(0, |last| last.read_to.active_ms);
            next.read_to = ReadTo {
                active_ms,
                ..self.read_to
            };
            next.due = Some(self.due);
        }
        [std::mem::replace(&mut self.summary, next.clone()), next]
    }

    /// Returns the old summary, and the final one that the eviction was planned with.
    pub(super) fn evict(self) -> [Option<SummaryRow>; 2] {
        let mut last = self.summary.clone();
        if let (Some(last), Phase::Evicting(read_to, due)) = (&mut last, self.phase) {
            (last.read_to, last.due) = (read_to, due);
        }
        [self.summary, last]
    }

    /// Notes that the app has asked about the conversation, or that it has new work. Cancels a planned eviction.
    pub(crate) fn on_use(&mut self, now_ms: u64) {
        self.used_ms = now_ms;
        if self.is_evicting() {
            self.phase = Phase::Cached;
        }
    }

    /// Notes an envelope. One that was read before the last eviction can come again, and does not count as activity.
    pub(crate) fn on_envelope(&mut self, instance: RouterInstanceId, position: u64, now_ms: u64) {
        self.on_use(now_ms);
        if self.read_to.instance != Some(instance) || position > self.read_to.position {
            self.on_activity(now_ms);
        }
    }

    /// Notes a new envelope or a change of the store.
    pub(crate) fn on_activity(&mut self, now_ms: u64) {
        self.on_use(now_ms);
        self.read_to.active_ms = now_ms;
    }

    /// Notes a certified post or an acknowledgment. Restarts the backoff, and the count of tries that leads to quarantine.
    pub(crate) fn on_progress(&mut self, now_ms: u64) {
        (self.due.since_ms, self.due.tries) = (now_ms, 0);
    }

    pub(super) fn on_new_envelope(&mut self, position: u64, now_ms: u64) {
        self.reported_position = self.reported_position.max(position);
        self.on_use(now_ms);
    }

    /// Notes that webhooks now report the topic's envelopes. An envelope from just before that gets none and may still be
    /// on its way, so the quiet time begins again.
    pub(super) fn on_subscribed(&mut self, now_ms: u64) {
        if !std::mem::replace(&mut self.read_to.is_subscribed, true) {
            self.on_activity(now_ms);
        }
    }

    /// Completes the load and returns whether a nudge is due, or `None` if the load was completed before. A nudge is due
    /// when nothing has happened for a day, because a member may have missed its webhook.
    pub(super) fn complete_load(&mut self, now_ms: u64) -> Option<bool> {
        (self.phase == Phase::JustLoaded).then(|| {
            self.phase = Phase::Cached;
            // Reading our own nudge back counts as activity, so no second one follows within a day.
            self.due.since_ms.max(self.read_to.active_ms) + DAY_MS <= now_ms
        })
    }

    /// Whether its last loads ended in resets, and this one may still do so.
    pub(super) fn is_suspect(&self) -> bool {
        super::quarantine::is_suspect(self.due.tries)
    }

    /// Whether it counts against the capacity. A pinned entry does not, or posts to absent members could block all slots.
    pub(super) fn takes_slot(&self) -> bool {
        !self.is_pinned && !self.is_evicting()
    }

    pub(super) fn is_evicting(&self) -> bool {
        matches!(self.phase, Phase::Evicting(..))
    }

    /// Clears the count of tries once the load has lasted without a reset. Returns whether the summary must be stored.
    pub(crate) fn clear_tries_if_stable(&mut self, now_ms: u64) -> bool {
        let has_lasted = now_ms.abs_diff(self.loaded_ms) >= STABLE_AFTER_MS;
        // A count of 1 is not worth a write of its own: the next summary clears it.
        has_lasted && std::mem::take(&mut self.due.tries) > 1
    }

    /// Decides whether the conversation is evicted at the end of this batch, and if so, when it is due again.
    pub(crate) fn plan_eviction(&mut self, facts: ConversationFacts, pressure: Pressure, now_ms: u64) {
        let cached_ms = now_ms.abs_diff(self.loaded_ms);
        let unused_ms = now_ms.abs_diff(self.used_ms);
        self.is_pinned = facts.is_pinned;
        let is_caught_up = !facts.has_feed || (facts.head.is_some() && self.read_to.is_subscribed);
        let is_done = is_caught_up && !facts.is_sending;
        // Until this time a member assumes that we are still reading, and may write without the nudge that causes a
        // webhook.
        let quiet_at_ms = self.read_to.active_ms + QUIET_MS;
        let is_quiet = !(self.read_to.active_ms..quiet_at_ms).contains(&now_ms);
        let evicts = match pressure {
            Pressure::Closing => true,
            Pressure::Overflow => !facts.is_pinned,
            _ if facts.is_pinned || self.phase == Phase::JustLoaded => false,
            Pressure::Contended => (is_done && unused_ms >= UNUSED_MS) || cached_ms >= TIME_SLICE_MS,
            Pressure::None => is_done && is_quiet && !facts.has_deliveries && unused_ms >= QUIET_MS,
        };
        if !evicts {
            return;
        }
        let mut read_to = ReadTo {
            is_waiting: facts.is_waiting,
            ..self.read_to
        };
        if let Some((instance, position)) = facts.head {
            (read_to.instance, read_to.position) = (Some(instance), position);
            if !facts.is_recovering {
                read_to.at_ms = now_ms;
            }
        }
        let has_unread = facts.has_feed && read_to.position < self.reported_position;
        let waited_ms = now_ms.saturating_sub(self.due.since_ms);
        // Waiting as long again as it has waited without progress doubles the delay each time.
        let backoff = |(least_ms, most_ms)| now_ms + waited_ms.clamp(least_ms, most_ms);
        // If it is evicted before `quiet_at_ms`, its topic must be read once more. A recovery backs off: each of its loads
        // may send a catch-up request, and reading that back begins another quiet time.
        let recheck_ms = quiet_at_ms.max(if facts.is_recovering {
            backoff(WORK_BACKOFF_MS)
        } else {
            0
        });
        let times = [
            (!is_done || has_unread).then(|| backoff(WORK_BACKOFF_MS)),
            (!is_quiet && facts.has_feed).then_some(recheck_ms),
            facts.has_deliveries.then(|| backoff(DELIVERY_BACKOFF_MS)),
            (facts.needs_nudge || facts.lacks_room).then(|| backoff(WAIT_BACKOFF_MS)),
        ];
        let due = times.into_iter().flatten().min().map(|at_ms| Due {
            at_ms,
            since_ms: self.due.since_ms,
            tries: 0,
        });
        self.phase = Phase::Evicting(read_to, due);
    }
}
