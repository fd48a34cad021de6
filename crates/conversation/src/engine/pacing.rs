//! Gives all strangers together a share of the time, feed by feed (decision 0024). Start at `deliver_paced`.
//!
//! The engine cannot measure time within a step, so it charges estimates for a browser. An envelope beyond the budget
//! waits in the backlog. When the backlog is full, the longest feed is closed and later read again from its cursor.

use std::collections::VecDeque;

use super::input::{Delivered, Feed, TimerId};
use super::limits::{
    BACKLOG_BYTES_MAX, INVITATIONS_PER_SECOND_MAX, STRANGERS_ANSWER_INTERVAL_MS, STRANGERS_ANSWERS_BURST,
    STRANGERS_BURST_MS, STRANGERS_CATCH_UP_BYTES_MAX, STRANGERS_TIME_DIVISOR,
};
use super::run::Engine;
use super::stall::Touched;
use super::step_builder::StepBuilder;
use crate::binding::{FRAME_BYTES_MAX, INVITATION_BYTES_MAX};

/// Estimated microseconds to open an envelope and verify its sender.
const RECEIVING_US: u64 = 1_000;
/// Estimated microseconds for each KiB received: it may hold one more card or signature.
const KIB_US: u64 = 200;
/// Estimated microseconds to sign, encrypt and publish an envelope.
const SENDING_US: u64 = 2_000;
/// The clock time that pays for a full burst.
const BURST_CLOCK_MS: u64 = STRANGERS_BURST_MS * STRANGERS_TIME_DIVISOR;
const INVITATION_INTERVAL_MS: u64 = 1_000 / INVITATIONS_PER_SECOND_MAX;
/// The debt up to which one more invitation is opened.
const INVITATIONS_BURST_MS: u64 = 1_000 - INVITATION_INTERVAL_MS;
/// Waiting invitations are opened in groups of this many, because waking an idle thread for each is expensive.
const INVITATIONS_PER_WAKE: u64 = INVITATIONS_PER_SECOND_MAX;

/// Clock time that must pass to pay for earlier work.
#[derive(Debug, Default)]
struct Debt {
    owed_ms: u64,
    counted_ms: u64,
}

impl Debt {
    /// Adds to the debt and returns it. A clock that jumps back pays nothing, and adds nothing.
    fn add(&mut self, more_ms: u64, now_ms: u64) -> u64 {
        self.owed_ms = self
            .owed_ms
            .saturating_sub(now_ms.saturating_sub(self.counted_ms))
            + more_ms;
        self.counted_ms = now_ms;
        self.owed_ms
    }

    fn wait_ms(&mut self, allowed_ms: u64, now_ms: u64) -> u64 {
        self.add(0, now_ms).saturating_sub(allowed_ms)
    }
}

/// The strangers' budgets.
#[derive(Debug, Default)]
pub(super) struct Pace {
    work: Debt,
    /// Invitations that we open.
    invitations: Debt,
    /// Invitations and notices that we send.
    answers: Debt,
    /// Catch-up answers that we send; a byte costs a millisecond.
    catch_up: Debt,
}

impl Pace {
    fn wait_ms(&mut self, feed: Feed, now_ms: u64) -> u64 {
        let work_ms = self.work.wait_ms(BURST_CLOCK_MS, now_ms);
        match feed {
            Feed::Invitations => work_ms.max(self.invitations.wait_ms(INVITATIONS_BURST_MS, now_ms)),
            Feed::Conversation(_) => work_ms,
        }
    }

    /// Like `wait_ms`, but once the invitations' budget is used up, waits until it allows a whole group.
    fn sleep_ms(&mut self, feed: Feed, now_ms: u64) -> u64 {
        let wait_ms = self.wait_ms(feed, now_ms);
        let next_ms = self.invitations.wait_ms(INVITATIONS_BURST_MS, now_ms);
        if feed != Feed::Invitations || next_ms == 0 {
            return wait_ms;
        }
        wait_ms.max(next_ms + (INVITATIONS_PER_WAKE - 1) * INVITATION_INTERVAL_MS)
    }

    /// An announcement may overdraw the budget of time by a second, or a flood of envelopes would starve it.
    pub(super) fn announcing_wait_ms(&mut self, now_ms: u64) -> u64 {
        let answers_ms = self
            .answers
            .wait_ms(STRANGERS_ANSWERS_BURST * STRANGERS_ANSWER_INTERVAL_MS, now_ms);
        self.work.wait_ms(BURST_CLOCK_MS + 1_000, now_ms).max(answers_ms)
    }

    pub(super) fn charge_announcing(&mut self, envelopes: usize, now_ms: u64) {
        self.answers
            .add(envelopes as u64 * STRANGERS_ANSWER_INTERVAL_MS, now_ms);
        self.charge(envelopes as u64 * SENDING_US, now_ms);
    }

    pub(super) fn allows_catch_up(&mut self, now_ms: u64) -> bool {
        self.catch_up.wait_ms(STRANGERS_CATCH_UP_BYTES_MAX, now_ms) == 0
    }

    pub(super) fn charge_catch_up(&mut self, bytes: usize, now_ms: u64) {
        self.catch_up.add(bytes as u64, now_ms);
    }

    /// Charges for handling `bytes` of a received envelope or of a message that we send.
    pub(super) fn charge_bytes(&mut self, bytes: usize, now_ms: u64) {
        self.charge(RECEIVING_US + bytes as u64 * KIB_US / 1_024, now_ms);
    }

    fn charge(&mut self, work_us: u64, now_ms: u64) {
        self.work.add(work_us * STRANGERS_TIME_DIVISOR / 1_000, now_ms);
    }
}

/// The waiting envelopes of one feed, in order.
#[derive(Debug)]
struct Waiting {
    feed: Feed,
    envelopes: VecDeque<Delivered>,
    bytes: usize,
}

/// The strangers' feeds that wait for their turn, in order.
#[derive(Debug, Default)]
pub(super) struct Backlog(Vec<Waiting>);

fn memory_bytes(delivered: &Delivered) -> usize {
    size_of::<Delivered>() + delivered.data.len()
}

impl Backlog {
    pub(super) fn bytes(&self) -> usize {
        self.0.iter().map(|waiting| waiting.bytes).sum()
    }

    fn place(&self, feed: Feed) -> Option<usize> {
        self.0.iter().position(|waiting| waiting.feed == feed)
    }

    /// Drops a feed's waiting envelopes. Returns whether the feed was waiting.
    pub(super) fn remove(&mut self, feed: Feed) -> bool {
        self.place(feed).map(|place| self.0.remove(place)).is_some()
    }

    fn push(&mut self, delivered: Delivered) {
        let feed = delivered.feed;
        let place = self.place(feed).unwrap_or_else(|| {
            self.0.push(Waiting {
                feed,
                envelopes: VecDeque::new(),
                bytes: 0,
            });
            self.0.len() - 1
        });
        self.0[place].bytes += memory_bytes(&delivered);
        self.0[place].envelopes.push_back(delivered);
    }

    /// If the backlog is over its limit, drops the last envelope of the longest feed and returns that feed.
    fn shed(&mut self) -> Option<Feed> {
        if self.bytes() <= BACKLOG_BYTES_MAX {
            return None;
        }
        let longest = self.0.iter_mut().max_by_key(|waiting| waiting.bytes)?;
        longest.bytes -= memory_bytes(&longest.envelopes.pop_back()?);
        Some(longest.feed)
    }
}

impl Engine {
    /// Whether a feed takes its time from the strangers' share.
    pub(super) fn is_paced(&self, feed: Feed) -> bool {
        let is_strangers = match feed {
            Feed::Invitations => true,
            Feed::Conversation(id) => self
                .shared
                .watched
                .get(&id)
                .is_some_and(|watched| watched.is_strangers),
        };
        is_strangers && self.shared.local.policy.is_paced
    }

    /// Handles an envelope of a stranger's feed now, or keeps it for its turn.
    pub(super) fn deliver_paced(&mut self, mut delivered: Delivered, builder: &mut StepBuilder<'_>) {
        let bytes_max = match delivered.feed {
            Feed::Invitations => INVITATION_BYTES_MAX,
            Feed::Conversation(_) => FRAME_BYTES_MAX,
        };
        if delivered.data.len() > bytes_max {
            // It is refused unread, so its size must take neither time nor room from others.
            delivered.data = Vec::new();
        }
        let is_waiting = self.backlog.place(delivered.feed).is_some();
        if !is_waiting
            && self.pace.wait_ms(delivered.feed, builder.now_ms) == 0
            && self.next_turn(builder.now_ms).is_none()
        {
            return self.take_charged(delivered, builder);
        }
        self.backlog.push(delivered);
        while let Some(feed) = self.backlog.shed() {
            self.stop_reading(feed, builder);
        }
        if !is_waiting {
            self.schedule_backlog(builder);
        }
    }

    /// Handles the backlog timer: gives one feed its turn.
    pub(super) fn take_turn(&mut self, builder: &mut StepBuilder<'_>) {
        if let Some(place) = self.next_turn(builder.now_ms) {
            let mut waiting = self.backlog.0.remove(place);
            let (feed, first) = (waiting.feed, waiting.envelopes.pop_front());
            waiting.bytes -= first.as_ref().map_or(0, memory_bytes);
            let is_drained = waiting.envelopes.is_empty();
            if !is_drained {
                self.backlog.0.push(waiting);
            }
            match first {
                Some(delivered) => self.take_charged(delivered, builder),
                // Opening the feed again is work too.
                None => self.pace.charge(SENDING_US, builder.now_ms),
            }
            if is_drained && self.reading(feed).is_none() {
                self.start_reading(feed, builder);
            }
            self.show_waits(Touched::of_feed(feed), builder);
        }
        self.schedule_backlog(builder);
    }

    fn next_turn(&mut self, now_ms: u64) -> Option<usize> {
        // All conversations share one budget, and only one feed is no conversation. So two feeds decide.
        let mut first = self.backlog.0.iter().take(2);
        first.position(|waiting| self.pace.wait_ms(waiting.feed, now_ms) == 0)
    }

    fn schedule_backlog(&mut self, builder: &mut StepBuilder<'_>) {
        let first = self.backlog.0.iter().take(2);
        if let Some(wait_ms) = first
            .map(|waiting| self.pace.sleep_ms(waiting.feed, builder.now_ms))
            .min()
        {
            builder.set_timer(TimerId::Backlog, builder.now_ms + wait_ms);
        }
    }

    fn take_charged(&mut self, delivered: Delivered, builder: &mut StepBuilder<'_>) {
        if delivered.feed == Feed::Invitations {
            self.pace.invitations.add(INVITATION_INTERVAL_MS, builder.now_ms);
        }
        self.pace.charge_bytes(delivered.data.len(), builder.now_ms);
        self.take_envelope(delivered, builder);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn catch_up_answers_stop_at_their_limit_and_do_not_hold_back_other_work() {
        let mut pace = Pace::default();
        pace.charge_catch_up(STRANGERS_CATCH_UP_BYTES_MAX as usize + 500, 0);
        assert!(!pace.allows_catch_up(499));
        assert_eq!(pace.wait_ms(Feed::Invitations, 499), 0);
        assert!(pace.allows_catch_up(500));
    }
}
