//! One loaded conversation's stay: decides when it leaves, and when it is due again. Start at `CacheEntry::plan_eviction`.

use conclave_crypto::RouterInstanceId;

use crate::engine::io::timing::{
    DAY_MS, DELIVERY_BACKOFF_MS, QUIET_MS, STABLE_AFTER_MS, TIME_SLICE_MS, UNUSED_MS, WAIT_BACKOFF_MS,
    WORK_BACKOFF_MS,
};
use crate::store::rows::{Due, ReadTo, SummaryRow};

/// How much a conversation's place is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pressure {
    None,
    /// Another conversation waits for it.
    Contended,
    /// The engine is about to close.
    Closing,
}

/// The state of a loaded conversation.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ConversationFacts {
    /// A caller waits for one of its posts, or a read of the store is on its way.
    pub(crate) is_pinned: bool,
    /// It has something to send that needs no other member.
    pub(crate) is_sending: bool,
    /// It has a topic that should be read.
    pub(crate) has_feed: bool,
    /// The last envelope of that topic, if the engine has handled all.
    pub(crate) head: Option<(RouterInstanceId, u64)>,
    pub(crate) is_recovering: bool,
    /// The host has not acknowledged one of its deliveries.
    pub(crate) has_deliveries: bool,
    /// It waits for a member.
    pub(crate) is_waiting: bool,
    /// It waits, and a nudge could wake one of its members.
    pub(crate) needs_nudge: bool,
    /// It is not read for lack of room or of consent. Both can come while it is not loaded.
    pub(crate) lacks_room: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// Loaded, and not yet checked for a gap. That needs the Router's instance.
    JustLoaded,
    Cached,
    /// It leaves at the end of the batch, unless it is used before that.
    Evicting(ReadTo, Option<Due>),
}

/// A loaded entry, or the loaded fact that there is none.
#[derive(Debug)]
pub(crate) struct CacheEntry {
    /// As the latest transition has left it.
    summary: Option<SummaryRow>,
    /// What the next summary will have.
    read_to: ReadTo,
    due: Due,
    phase: Phase,
    loaded_ms: u64,
    used_ms: u64,
    /// The sequence id of an envelope that is known to be on the topic.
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
        // It was loaded when the engine was reset, which may have been just after an envelope.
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

    /// Completes the engine's new summary with what the stay knows. Returns the summary before, and the new one.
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

    /// Ends the stay. Returns the summary before, and the one that it leaves behind.
    pub(super) fn evict(self) -> [Option<SummaryRow>; 2] {
        let mut last = self.summary.clone();
        if let (Some(last), Phase::Evicting(read_to, due)) = (&mut last, self.phase) {
            (last.read_to, last.due) = (read_to, due);
        }
        [self.summary, last]
    }

    /// Notes that the host has asked about the conversation, or that it has new work.
    pub(crate) fn on_use(&mut self, now_ms: u64) {
        self.used_ms = now_ms;
        if self.is_evicting() {
            self.phase = Phase::Cached;
        }
    }

    /// Notes an envelope. One that an earlier stay has read comes again if the cursor stayed behind, and is no activity.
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

    /// Notes a certified post or an acknowledgment. Whatever is left to do is then tried again soon, and earlier resets no
    /// longer count against the conversation.
    pub(crate) fn on_progress(&mut self, now_ms: u64) {
        (self.due.since_ms, self.due.tries) = (now_ms, 0);
    }

    pub(super) fn on_new_envelope(&mut self, position: u64, now_ms: u64) {
        self.reported_position = self.reported_position.max(position);
        self.on_use(now_ms);
    }

    /// An envelope that came just before its topic had a subscription may still be on its way.
    pub(super) fn on_subscribed(&mut self, now_ms: u64) {
        if !std::mem::replace(&mut self.read_to.is_subscribed, true) {
            self.on_activity(now_ms);
        }
    }

    /// Ends the arrival. Returns whether envelopes may have expired unread, and whether a nudge is due.
    pub(super) fn take_load_checks(&mut self, gap_until_ms: u64, now_ms: u64) -> Option<(bool, bool)> {
        (self.phase == Phase::JustLoaded).then(|| {
            self.phase = Phase::Cached;
            // The echo of a nudge is activity, so no second one follows within a day.
            let has_waited = self.due.since_ms.max(self.read_to.active_ms) + DAY_MS <= now_ms;
            (self.read_to.at_ms < gap_until_ms, has_waited)
        })
    }

    /// Whether its last loads ended in resets, and this one may still do so.
    pub(super) fn is_suspect(&self) -> bool {
        self.due.tries > super::TRUSTED_TRIES_MAX
    }

    /// Whether it takes a place. The host's own waiting calls take none, or absent members could block all places.
    pub(super) fn takes_slot(&self) -> bool {
        !self.is_pinned && !self.is_evicting()
    }

    pub(super) fn is_evicting(&self) -> bool {
        matches!(self.phase, Phase::Evicting(..))
    }

    /// Stops counting the load as a failed try once no reset has followed it. Returns whether the summary must be stored.
    pub(crate) fn clear_tries_if_stable(&mut self, now_ms: u64) -> bool {
        let has_lasted = now_ms.abs_diff(self.loaded_ms) >= STABLE_AFTER_MS;
        // A first try is not worth a write: the next load that lasts takes it back too.
        has_lasted && std::mem::take(&mut self.due.tries) > 1
    }

    /// Decides whether the conversation leaves. Leaving is as safe as a crash; the rules only keep its work due.
    pub(crate) fn plan_eviction(&mut self, facts: ConversationFacts, pressure: Pressure, now_ms: u64) {
        let (cached_ms, unused_ms) = (now_ms.abs_diff(self.loaded_ms), now_ms.abs_diff(self.used_ms));
        self.is_pinned = facts.is_pinned;
        let is_caught_up = !facts.has_feed || (facts.head.is_some() && self.read_to.is_subscribed);
        let is_done = is_caught_up && !facts.is_sending;
        // Until then a member may write without a nudge, because it takes us to be awake.
        let quiet_at_ms = self.read_to.active_ms + QUIET_MS;
        let is_quiet = !(self.read_to.active_ms..quiet_at_ms).contains(&now_ms);
        let evicts = match pressure {
            Pressure::Closing => true,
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
        let backoff = |(least_ms, most_ms)| now_ms + waited_ms.clamp(least_ms, most_ms);
        // Each load of a recovery may ask to catch up, and the echo of that begins another quiet time.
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
