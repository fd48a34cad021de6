//! One entry of the conversation cache, and the eviction policy. Start at `CacheEntry::plan_eviction`.
//!
//! A conversation is normally evicted when it has nothing to read or send and has been idle for a few
//! seconds. If other conversations are waiting for its slot, it is evicted sooner, and at the end of its time
//! slice even if it is busy. While a caller is waiting on it, it is *pinned*, and only closing the engine
//! evicts it.
//!
//! Eviction loses no data, because everything is in the store, but it does drop the conversation's timers.
//! The entry therefore computes when unfinished work is *due* again, with exponential backoff, and writes
//! that time to the conversation's summary row. While the conversation is cached, its summary marks it as due
//! immediately, so that it is reloaded after a reset (a crash). `tries` counts the consecutive loads that
//! ended in a reset, to detect a crash loop.
//!
//! Not every envelope triggers a webhook. A member adds a *nudge*, an envelope that does trigger one, only if
//! it believes that the local agent is asleep. The engine must therefore keep reading a topic for a *quiet
//! period* (`QUIET_MS`) after its last envelope.

use conclave_crypto::RouterInstanceId;

use crate::engine::io::timing::{
    DAY_MS, DELIVERY_BACKOFF_MS, QUIET_MS, STABLE_AFTER_MS, TIME_SLICE_MS, UNUSED_MS, WAIT_BACKOFF_MS,
    WORK_BACKOFF_MS,
};
use crate::store::rows::{ConversationSummaryRow, LoadSchedule, ReadPosition};

/// How urgently a loaded conversation's cache slot is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EvictionPressure {
    None,
    /// Another conversation is waiting for the slot, or the cache is over capacity.
    Contended,
    /// The loaded conversations hold too many post notices, so this one must be evicted immediately.
    Overflow,
    /// The engine is about to close.
    Closing,
}

/// The state of a loaded conversation that the eviction policy depends on.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct EvictionInputs {
    /// Whether a caller is waiting for one of the conversation's posts, or a store read is in flight.
    pub(crate) is_pinned: bool,
    /// Whether the conversation has something that it can send without waiting for another member.
    pub(crate) is_sending: bool,
    /// Whether the conversation has a topic that should be read.
    pub(crate) has_feed: bool,
    /// The position of the last envelope on the conversation's topic, if the engine has read the topic to its
    /// end.
    pub(crate) head: Option<(RouterInstanceId, u64)>,
    pub(crate) is_recovering: bool,
    /// Whether the conversation will recover once a member or the host is active.
    pub(crate) is_recovery_postponed: bool,
    /// Whether the conversation has deliveries that the host has not acknowledged.
    pub(crate) has_deliveries: bool,
    /// Whether the conversation is waiting for another member.
    pub(crate) is_waiting: bool,
    /// Whether the conversation is waiting for another member, and a nudge could wake one of its members.
    pub(crate) needs_nudge: bool,
    /// Whether reading is suspended because a quota is exhausted or the host has not accepted the
    /// conversation. This can change while the conversation is evicted.
    pub(crate) lacks_room: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum EntryPhase {
    /// The conversation is loaded, but has not yet been checked for whether to nudge its members. That check
    /// waits for a connection to the Router.
    JustLoaded,
    Cached,
    /// The conversation will be evicted at the end of the batch, unless it is used before then. Holds the
    /// values for its final summary.
    Evicting(ReadPosition, Option<LoadSchedule>),
}

/// The cache's bookkeeping for one loaded conversation.
#[derive(Debug)]
pub(crate) struct CacheEntry {
    /// The summary that was last written, or `None` for a negative entry, which caches that the store has no
    /// such conversation.
    summary: Option<ConversationSummaryRow>,
    /// How far the topic has been read. This and `due` are copied into the next summary.
    read_to: ReadPosition,
    due: LoadSchedule,
    phase: EntryPhase,
    loaded_ms: u64,
    used_ms: u64,
    /// The highest position on the topic that a webhook, or the periodic sweep for lost webhooks, has
    /// reported.
    reported_position: u64,
    is_pinned: bool,
}

impl CacheEntry {
    pub(super) fn new(summary: Option<ConversationSummaryRow>, now_ms: u64) -> Self {
        let due = summary.as_ref().and_then(|summary| summary.due);
        let never_read = ReadPosition {
            at_ms: now_ms,
            ..ReadPosition::default()
        };
        let mut read_to = summary.as_ref().map_or(never_read, |summary| summary.read_to);
        // A due time of 0 ("immediately") is only stored while the conversation is cached, so the previous
        // engine crashed without evicting it. An envelope may have arrived just before the crash, so treat
        // the conversation as active now.
        if due.is_some_and(|due| due.at_ms == 0) {
            read_to.active_ms = now_ms;
        }
        CacheEntry {
            read_to,
            due: LoadSchedule {
                at_ms: 0,
                since_ms: due.map_or(now_ms, |due| due.since_ms),
                tries: due.map_or(1, |due| due.tries.max(1)),
            },
            summary,
            phase: EntryPhase::JustLoaded,
            loaded_ms: now_ms,
            used_ms: now_ms,
            reported_position: 0,
            is_pinned: false,
        }
    }

    pub(crate) fn summary(&self) -> Option<&ConversationSummaryRow> {
        self.summary.as_ref()
    }

    pub(super) fn loaded_ms(&self) -> u64 {
        self.loaded_ms
    }

    /// Replaces the summary with `next`, after copying this entry's read position and due time into it.
    /// Returns the old and the new summary.
    pub(super) fn replace_summary(
        &mut self,
        mut next: Option<ConversationSummaryRow>,
    ) -> [Option<ConversationSummaryRow>; 2] {
        if let Some(next) = &mut next {
            let has_moved = self.summary.as_ref().is_none_or(|last| last.topic != next.topic);
            if has_moved {
                (self.read_to.instance, self.read_to.position) = (None, 0);
            }
            self.read_to.is_subscribed &= next.is_read && !has_moved;
            // Keep the old activity time, because storing the time of each envelope would rewrite the summary
            // on every step. After a crash, the next load treats the conversation as just active anyway.
            let active_ms = self.summary.as_ref().map_or(0, |last| last.read_to.active_ms);
            next.read_to = ReadPosition {
                active_ms,
                ..self.read_to
            };
            next.due = Some(self.due);
        }
        [std::mem::replace(&mut self.summary, next.clone()), next]
    }

    /// Consumes the entry, and returns the last written summary and the final summary, which has the values
    /// from the planned eviction.
    pub(super) fn evict(self) -> [Option<ConversationSummaryRow>; 2] {
        let mut last = self.summary.clone();
        if let (Some(last), EntryPhase::Evicting(read_to, due)) = (&mut last, self.phase) {
            (last.read_to, last.due) = (read_to, due);
        }
        [self.summary, last]
    }

    /// Marks the conversation as used, because the host has queried it or it has new work. Cancels a planned
    /// eviction.
    pub(crate) fn on_use(&mut self, now_ms: u64) {
        self.used_ms = now_ms;
        if self.is_evicting() {
            self.phase = EntryPhase::Cached;
        }
    }

    /// Returns whether the envelope at `position`, which the Router stored at `stored_ms`, was read before
    /// the last eviction, possibly from another Router instance or during an unfinished recovery.
    ///
    /// A restored envelope keeps both values, but neither is enough on its own: a backend that has lost its
    /// data may reuse positions, and the clock may have been wrong.
    pub(crate) fn has_read(&self, position: u64, stored_ms: u64) -> bool {
        position <= self.read_to.position && stored_ms < self.read_to.at_ms
    }

    /// Records a received envelope. An envelope that was already read before the last eviction may be
    /// redelivered, and does not count as activity.
    pub(crate) fn on_envelope(&mut self, instance: RouterInstanceId, position: u64, now_ms: u64) {
        self.on_use(now_ms);
        if self.read_to.instance != Some(instance) || position > self.read_to.position {
            self.on_activity(now_ms);
        }
    }

    /// Records activity (a new envelope or a change to the store), which restarts the quiet period before
    /// eviction.
    pub(crate) fn on_activity(&mut self, now_ms: u64) {
        self.on_use(now_ms);
        self.read_to.active_ms = now_ms;
    }

    /// Records progress (a certified post or an acknowledgment), which resets the backoff and the count of
    /// load attempts that leads to quarantine.
    pub(crate) fn on_progress(&mut self, now_ms: u64) {
        (self.due.since_ms, self.due.tries) = (now_ms, 0);
    }

    pub(super) fn on_new_envelope(&mut self, position: u64, now_ms: u64) {
        self.reported_position = self.reported_position.max(position);
        self.on_use(now_ms);
    }

    /// Records that the topic now has a push subscription. An envelope published just before the subscription
    /// triggers no webhook and may still be in flight, so the quiet period before eviction restarts.
    pub(super) fn on_subscribed(&mut self, now_ms: u64) {
        if !std::mem::replace(&mut self.read_to.is_subscribed, true) {
            self.on_activity(now_ms);
        }
    }

    /// Marks the load as complete and returns whether to nudge the members, or `None` if the load was already
    /// complete. A nudge is due after a day without activity, because a member may have missed its webhook.
    pub(super) fn complete_load(&mut self, now_ms: u64) -> Option<bool> {
        (self.phase == EntryPhase::JustLoaded).then(|| {
            self.phase = EntryPhase::Cached;
            // Reading back our own nudge counts as activity, so at most one is sent per day.
            self.due.since_ms.max(self.read_to.active_ms) + DAY_MS <= now_ms
        })
    }

    /// Returns whether the conversation is suspected of crashing the process: its recent loads ended in
    /// crashes, and the current load has not yet run long enough to clear it.
    pub(super) fn is_crash_suspect(&self) -> bool {
        super::quarantine::is_crash_suspect(self.due.tries)
    }

    /// Returns whether the entry counts against the cache's capacity. Pinned entries do not, because posts to
    /// absent members could otherwise occupy every slot.
    pub(super) fn takes_slot(&self) -> bool {
        !self.is_pinned && !self.is_evicting()
    }

    pub(super) fn is_evicting(&self) -> bool {
        matches!(self.phase, EntryPhase::Evicting(..))
    }

    /// Clears the count of load attempts once the conversation has been loaded for `STABLE_AFTER_MS` without
    /// a crash. Returns whether the summary must be stored.
    pub(crate) fn clear_load_attempts_if_stable(&mut self, now_ms: u64) -> bool {
        let has_lasted = now_ms.abs_diff(self.loaded_ms) >= STABLE_AFTER_MS;
        // A count of 1 is not worth a separate write, because the next summary update clears it.
        has_lasted && std::mem::take(&mut self.due.tries) > 1
    }

    /// Decides whether to evict the conversation at the end of this batch and, if so, when it is due to be
    /// loaded again.
    pub(crate) fn plan_eviction(&mut self, inputs: EvictionInputs, pressure: EvictionPressure, now_ms: u64) {
        let cached_ms = now_ms.abs_diff(self.loaded_ms);
        let unused_ms = now_ms.abs_diff(self.used_ms);
        self.is_pinned = inputs.is_pinned;
        let is_caught_up = !inputs.has_feed || (inputs.head.is_some() && self.read_to.is_subscribed);
        let is_done = is_caught_up && !inputs.is_sending;
        // Until this time, members assume that we are still reading, and may publish without the nudge that
        // triggers a webhook.
        let quiet_at_ms = self.read_to.active_ms + QUIET_MS;
        let is_quiet = !(self.read_to.active_ms..quiet_at_ms).contains(&now_ms);
        let evicts = match pressure {
            EvictionPressure::Closing => true,
            EvictionPressure::Overflow => !inputs.is_pinned,
            _ if inputs.is_pinned || self.phase == EntryPhase::JustLoaded => false,
            EvictionPressure::Contended => (is_done && unused_ms >= UNUSED_MS) || cached_ms >= TIME_SLICE_MS,
            EvictionPressure::None => is_done && is_quiet && !inputs.has_deliveries && unused_ms >= QUIET_MS,
        };
        if !evicts {
            return;
        }
        let mut read_to = ReadPosition {
            is_waiting: inputs.is_waiting,
            ..self.read_to
        };
        if let Some((instance, position)) = inputs.head {
            (read_to.instance, read_to.position) = (Some(instance), position);
            // Until it has recovered, a later restore may bring back older envelopes that it never read.
            if !inputs.is_recovering && !inputs.is_recovery_postponed {
                read_to.at_ms = now_ms;
            }
        }
        let has_unread = inputs.has_feed && read_to.position < self.reported_position;
        let waited_ms = now_ms.saturating_sub(self.due.since_ms);
        // Using the time spent without progress as the next delay gives exponential backoff.
        let backoff = |(least_ms, most_ms)| now_ms + waited_ms.clamp(least_ms, most_ms);
        // Members may publish without triggering a webhook until `quiet_at_ms`, so a conversation evicted
        // before then must be reloaded to read its topic once more. A recovering conversation backs off,
        // because each load may send a catch-up request, and reading that back counts as activity that would
        // call for yet another reload.
        let recheck_ms = quiet_at_ms.max(if inputs.is_recovering {
            backoff(WORK_BACKOFF_MS)
        } else {
            0
        });
        let times = [
            (!is_done || has_unread).then(|| backoff(WORK_BACKOFF_MS)),
            (!is_quiet && inputs.has_feed).then_some(recheck_ms),
            inputs.has_deliveries.then(|| backoff(DELIVERY_BACKOFF_MS)),
            (inputs.needs_nudge || inputs.lacks_room).then(|| backoff(WAIT_BACKOFF_MS)),
        ];
        let due = times.into_iter().flatten().min().map(|at_ms| LoadSchedule {
            at_ms,
            since_ms: self.due.since_ms,
            tries: 0,
        });
        self.phase = EntryPhase::Evicting(read_to, due);
    }
}
