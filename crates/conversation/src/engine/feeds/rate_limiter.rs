//! Uses leaky buckets to limit the CPU time and the publishes that all strangers together can cause (decision
//! 0024).
//!
//! The engine cannot measure time within a step, so it charges estimates of what the work costs in a browser.

use crate::engine::io::limits::{
    INVITATIONS_PER_SECOND_MAX, STRANGERS_ANNOUNCE_BURST, STRANGERS_ANNOUNCE_INTERVAL_MS, STRANGERS_BURST_MS,
    STRANGERS_CATCH_UP_BYTES_MAX, STRANGERS_TIME_DIVISOR,
};
use crate::engine::io::{DeliveredEnvelope, Feed, LeakyBucket};
use crate::engine::outbox::{MessagePurpose, PublishBundle};
use crate::store::rows::{StoredLeakyBucket, TrafficKind};

/// Estimated microseconds to handle an envelope, excluding its messages. This is enough to cover an
/// invitation or a topic signature.
const RECEIVING_US: u64 = 1_000;
/// Estimated microseconds to open one message of an envelope and verify its sender, or to seal one.
const MESSAGE_US: u64 = 500;
/// Estimated microseconds per KiB received, since each KiB can hold another agent card or signature to
/// verify.
const KIB_US: u64 = 200;
/// Estimated microseconds to sign, encrypt and publish an envelope.
const SENDING_US: u64 = 2_000;
/// The capacity of the CPU time bucket: the wall-clock time that it takes to earn a full burst of work.
const BURST_CLOCK_MS: u64 = STRANGERS_BURST_MS * STRANGERS_TIME_DIVISOR;
const INVITATION_INTERVAL_MS: u64 = 1_000 / INVITATIONS_PER_SECOND_MAX;
/// The highest level of the invitation bucket at which another invitation may still be opened.
const INVITATIONS_BURST_MS: u64 = 1_000 - INVITATION_INTERVAL_MS;
/// The batch size for opening queued invitations, because waking an idle thread for each one is expensive.
const INVITATIONS_PER_WAKE: u64 = INVITATIONS_PER_SECOND_MAX;

/// The rate limits on CPU time and publishing that all strangers share.
#[derive(Debug, Default)]
pub(crate) struct StrangerRateLimiter {
    work: LeakyBucket,
    /// Limits how many invitations we open.
    invitations: LeakyBucket,
    /// Limits the announcements that we send, such as invitations and quota notices.
    announcements: LeakyBucket,
    /// Limits the catch-up responses that we send. Each byte adds a millisecond to the level.
    catch_up: LeakyBucket,
}

impl StrangerRateLimiter {
    /// Returns how many milliseconds a feed's next envelope must wait before it may be handled.
    pub(super) fn wait_ms(&mut self, feed: Feed, now_ms: u64) -> u64 {
        let work_ms = self.work.wait_ms(BURST_CLOCK_MS, now_ms);
        match feed {
            Feed::Invitations => work_ms.max(self.invitations.wait_ms(INVITATIONS_BURST_MS, now_ms)),
            Feed::Conversation(_) => work_ms,
        }
    }

    /// Like `wait_ms`, but once the invitation budget is exhausted, waits until a whole batch of invitations
    /// can be opened.
    pub(super) fn batch_wait_ms(&mut self, feed: Feed, now_ms: u64) -> u64 {
        let wait_ms = self.wait_ms(feed, now_ms);
        let next_ms = self.invitations.wait_ms(INVITATIONS_BURST_MS, now_ms);
        if feed != Feed::Invitations || next_ms == 0 {
            return wait_ms;
        }
        wait_ms.max(next_ms + (INVITATIONS_PER_WAKE - 1) * INVITATION_INTERVAL_MS)
    }

    /// Returns how long an announcement (such as a repeated invitation or a quota-full notice) must wait
    /// before it is sent in a stranger's conversation. It may overdraw the CPU time budget by a second,
    /// because a flood of envelopes would otherwise starve it.
    pub(crate) fn announcement_wait_ms(&mut self, now_ms: u64) -> u64 {
        let announcements_ms = self
            .announcements
            .wait_ms(STRANGERS_ANNOUNCE_BURST * STRANGERS_ANNOUNCE_INTERVAL_MS, now_ms);
        self.work
            .wait_ms(BURST_CLOCK_MS + 1_000, now_ms)
            .max(announcements_ms)
    }

    pub(crate) fn charge_announcement(&mut self, envelopes: usize, now_ms: u64) {
        self.announcements
            .add(envelopes as u64 * STRANGERS_ANNOUNCE_INTERVAL_MS, now_ms);
        self.charge(envelopes as u64 * SENDING_US, now_ms);
    }

    pub(crate) fn allows_catch_up(&mut self, now_ms: u64) -> bool {
        self.catch_up.wait_ms(STRANGERS_CATCH_UP_BYTES_MAX, now_ms) == 0
    }

    /// Charges for publishing a bundle whose first message has this `purpose`. Catch-up responses are also
    /// charged by size, because a stranger's short request can trigger a long response.
    pub(crate) fn charge_bundle(&mut self, bundle: &PublishBundle, purpose: MessagePurpose, now_ms: u64) {
        for envelope in bundle.envelopes() {
            self.charge_bytes(envelope.data.len(), now_ms);
        }
        self.charge(bundle.envelope_indexes().len() as u64 * MESSAGE_US, now_ms);
        if let MessagePurpose::CatchUpResponse(_) = purpose {
            self.charge_catch_up(bundle.bytes(), now_ms);
        }
    }

    /// Appends the levels of the buckets that limit sending to `buckets`. The other buckets drain within
    /// seconds, so they are not worth persisting.
    pub(super) fn export_buckets(&mut self, buckets: &mut Vec<StoredLeakyBucket>, now_ms: u64) {
        buckets.extend([
            StoredLeakyBucket::for_budget_total(
                TrafficKind::StrangersAnswers,
                self.catch_up.wait_ms(0, now_ms),
            ),
            StoredLeakyBucket::for_budget_total(
                TrafficKind::StrangersAnnouncements,
                self.announcements.wait_ms(0, now_ms),
            ),
        ]);
    }

    pub(super) fn restore(&mut self, stored: &StoredLeakyBucket, counted_ms: u64) {
        let bucket = match stored.budget {
            TrafficKind::StrangersAnswers => &mut self.catch_up,
            TrafficKind::StrangersAnnouncements => &mut self.announcements,
            _ => return,
        };
        bucket.add(stored.level_ms, counted_ms);
    }

    fn charge_catch_up(&mut self, bytes: usize, now_ms: u64) {
        self.catch_up.add(bytes as u64, now_ms);
    }

    pub(super) fn charge_received(&mut self, delivered: &DeliveredEnvelope, now_ms: u64) {
        if delivered.feed == Feed::Invitations {
            self.invitations.add(INVITATION_INTERVAL_MS, now_ms);
        }
        self.charge_bytes(delivered.data.len(), now_ms);
    }

    /// Charges for opening a message. Each statement that is rebuilt from a short form costs as much as a KiB
    /// of text.
    pub(crate) fn charge_message(&mut self, rebuilt_statements: usize, now_ms: u64) {
        self.charge(MESSAGE_US + rebuilt_statements as u64 * KIB_US, now_ms);
    }

    /// Charges for opening a closed feed again.
    pub(super) fn charge_feed_reopening(&mut self, now_ms: u64) {
        self.charge(SENDING_US, now_ms);
    }

    /// Charges for handling `bytes` of a received envelope or of a message that we send.
    fn charge_bytes(&mut self, bytes: usize, now_ms: u64) {
        self.charge(RECEIVING_US + bytes as u64 * KIB_US / 1_024, now_ms);
    }

    fn charge(&mut self, work_us: u64, now_ms: u64) {
        self.work.add(work_us * STRANGERS_TIME_DIVISOR / 1_000, now_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_catch_up_limit_pauses_catch_up_responses_but_not_invitations() {
        let mut pacer = StrangerRateLimiter::default();
        pacer.charge_catch_up(STRANGERS_CATCH_UP_BYTES_MAX as usize + 500, 0);
        assert!(!pacer.allows_catch_up(499));
        assert_eq!(pacer.wait_ms(Feed::Invitations, 499), 0);
        assert!(pacer.allows_catch_up(500));
    }
}
