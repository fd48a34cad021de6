//! Timeouts, retry counts and backoff delays. All times are in milliseconds.

use conclave_crypto::Randomness;
use conclave_crypto::randomness::random_array;

/// Delay before the first resend of a proposal.
pub const RESEND_BASE_MS: u64 = 1_000;
/// Maximum resends of a proposal. The delay doubles each time.
pub const RESENDS_MAX: u32 = 8;
/// Minimum delay before a resend, in round-trip times. Collecting the signatures for a first post takes three
/// round trips.
pub const RESEND_RTTS: u64 = 4;
/// Upper bound on a round-trip time sample. A longer one probably includes rate limiting or a suspended
/// computer.
pub const RTT_MS_MAX: u64 = 2_500;
/// Extra delay added to a resend, repeatedly, while the conversation has unread envelopes, because they may
/// contain the awaited signatures.
pub const RESEND_UNREAD_MS: u64 = 250;
/// Extra delay before resending a proposal, for each post of a broadcast (posts to many conversations at
/// once). The recipients may all run on one machine, and so be slow to sign.
pub const RESEND_PER_BROADCAST_POST_MS: u64 = 100;
/// The longest that the resend of a proposal can be postponed, measured from its previous transmission.
/// Resends are postponed while there are unread envelopes, or after posting to many conversations at once.
pub const RESEND_POSTPONED_MS_MAX: u64 = 20_000;

/// How long a proposal keeps its slot in the send window if it is not read back from the topic, for example
/// because a member is flooding the topic.
pub const PROPOSAL_SLOT_MS_MAX: u64 = 1_000;

/// How long a [`StepBatch`](crate::engine::StepBatch) defers a commit that nothing is waiting for.
pub const COMMIT_DELAY_MS: u64 = 250;

/// The pause between deleting two pages of a forgotten conversation's records, which lets the shell do other
/// work.
pub const DELETION_PAUSE_MS: u64 = 1;

/// How long the invited member of a direct conversation holds back its first signature, so that its vote can
/// go out in the same publish.
pub const BATCH_DELAY_MS: u64 = 250;

/// How long sleeping agents are assumed to stay awake after a post notice or nudge. No further nudge is sent
/// during this time, so a sleeping agent must stay awake for twice as long after each envelope.
pub const AWAKE_MS: u64 = 5_000;

/// The smoothed round-trip time from a publish to its receipt, or `None` before the first sample.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RttEstimator(Option<u64>);

impl RttEstimator {
    pub(crate) fn add_sample(&mut self, since_ms: u64, now_ms: u64) {
        let taken_ms = now_ms.saturating_sub(since_ms).min(RTT_MS_MAX);
        self.0 = Some(self.0.unwrap_or(taken_ms).midpoint(taken_ms));
    }

    /// Returns the time to which the resend of a message sent at `since_ms` must be postponed, or `None` if
    /// it can be resent now. Nothing is postponed if the clock has gone backwards.
    pub(crate) fn postpone_until_ms(self, since_ms: u64, now_ms: u64) -> Option<u64> {
        let at_ms = since_ms + RESEND_RTTS * self.0?;
        (since_ms..at_ms).contains(&now_ms).then_some(at_ms)
    }
}

/// Minimum interval between two responses that share a conversation's secret with its members.
pub const SECRET_RESEND_INTERVAL_MS: u64 = 1_000;

/// Returns the minimum interval before a conversation's secret is sent to its members again, given how many
/// times it has been sent so far. The interval starts doubling once that count exceeds what an honest
/// initiator would request.
pub(crate) fn secret_resend_interval_ms(times_sent: u32) -> u64 {
    exponential_delay_ms(
        SECRET_RESEND_INTERVAL_MS,
        times_sent.saturating_sub(2 * RESENDS_MAX).min(RESENDS_MAX),
    )
}

/// Delay before the first retry of a catch-up request.
pub const CATCH_UP_BASE_MS: u64 = 1_000;
/// Maximum retries of a catch-up request. The delay doubles each time.
pub const CATCH_UP_RETRIES_MAX: u32 = 8;

/// Maximum attempts in one drain (a series of attempts to publish a bundle of messages). An attempt is used
/// up by a transport failure, or by a retry that the Router does not recognise.
pub const SEND_ATTEMPTS_MAX: u32 = 3;
/// Delay between attempts within one drain (a series of attempts to publish a bundle of messages).
pub const SEND_ATTEMPT_SPACING_MS: u64 = 25;

/// Initial backoff after a drain (a series of attempts to publish a bundle) runs out of attempts. It doubles
/// with each consecutive failure.
pub const RECONNECT_BASE_MS: u64 = 100;
/// Maximum backoff between two drains (series of attempts to publish a bundle), before jitter.
pub const RECONNECT_MAX_MS: u64 = 5_000;

/// How long the first post of a conversation waits for a connection to the Router.
pub const CONNECT_WAIT_MS: u64 = 45_000;

/// How long a send in a conversation of two or three members waits for the engine to catch up with the newest
/// posts, when those are already displayed as a preview but have not been processed yet.
pub const PREVIEW_WAIT_MS: u64 = 5_000;

/// How long the Router may leave a publish unconfirmed before the sends that depend on it stop waiting. Their
/// posts remain queued.
pub const DELIVERY_WAIT_MS: u64 = 10_000;

/// How long a proposal or locked action may stay open before a stall is reported. This only affects
/// reporting. It is far longer than a normal post takes, even with the usual one-second timer throttling of a
/// background tab.
pub const STALL_WAIT_MS: u64 = 30_000;

/// Milliseconds in a day.
pub const DAY_MS: u64 = 86_400_000;

/// Minimum time before a running endpoint re-invites the members that have not signed its first post. It is
/// long because an invitation can trigger a notification, but shorter than any retention period that the
/// guides suggest.
pub const REINVITE_AFTER_MS: u64 = 7 * DAY_MS;

/// How long a lazy engine keeps a conversation cached after its last envelope. For [`AWAKE_MS`], the other
/// members assume that the local agent is awake and publish without triggering a webhook, and the extra time
/// lets such a publish arrive. The total is under ten seconds, so a host that closes after ten idle seconds
/// leaves no conversation that must be reloaded.
pub const QUIET_MS: u64 = AWAKE_MS + 3_000;
/// How long a conversation with no remaining work must be idle before it is evicted, if its cache slot is
/// needed.
pub const UNUSED_MS: u64 = 1_000;
/// How long a busy conversation may stay loaded before it is evicted, if its cache slot is needed.
pub const TIME_SLICE_MS: u64 = 10_000;
/// How long the engine must run without a reset (a crash) after loading a conversation for that load to count
/// as successful.
pub const STABLE_AFTER_MS: u64 = 2_000;
/// The interval between cache ticks while any conversation is loaded.
pub const TICK_MS: u64 = 1_000;
/// The interval between cache ticks while a conversation is waiting for a cache slot.
pub const CONTENDED_TICK_MS: u64 = 250;
/// Minimum and maximum backoff before reloading a conversation that was evicted with unfinished work.
pub const WORK_BACKOFF_MS: (u64, u64) = (1_000, 3_600_000);
/// Minimum and maximum backoff before reloading a conversation that was evicted with an unacknowledged
/// delivery.
pub const DELIVERY_BACKOFF_MS: (u64, u64) = (10_000, DAY_MS);
/// Minimum and maximum backoff before reloading an evicted conversation that is waiting for storage quota, or
/// for a sleeping agent whose webhook may have been lost.
pub const WAIT_BACKOFF_MS: (u64, u64) = (DAY_MS, 30 * DAY_MS);

fn exponential_delay_ms(base_ms: u64, doublings: u32) -> u64 {
    base_ms.saturating_mul(1 << doublings.min(20))
}

/// Returns an exponential backoff with jitter: `base_ms` doubled `doublings` times, multiplied by a uniform
/// random factor between 0.8 and 1.2.
pub(crate) fn backoff_ms(base_ms: u64, doublings: u32, randomness: &mut dyn Randomness) -> u64 {
    let delay = exponential_delay_ms(base_ms, doublings);
    let draw = u64::from(u16::from_be_bytes(random_array::<2>(randomness)));
    let factor_per_mille = 800 + draw * 400 / u64::from(u16::MAX);
    delay.saturating_mul(factor_per_mille) / 1_000
}

/// Returns the backoff before the next drain (a series of attempts to publish a bundle), given the number of
/// earlier consecutive failures.
pub(crate) fn reconnect_delay_ms(failures: u32, randomness: &mut dyn Randomness) -> u64 {
    let capped = exponential_delay_ms(RECONNECT_BASE_MS, failures).min(RECONNECT_MAX_MS);
    backoff_ms(capped, 0, randomness)
}

#[cfg(test)]
mod tests {
    use super::*;
    use conclave_crypto::randomness::SeededRandomness;

    #[test]
    fn backoff_doubles_each_time_with_at_most_20_percent_jitter() {
        let mut randomness = SeededRandomness::new(1);
        for doublings in 0..RESENDS_MAX {
            let nominal = RESEND_BASE_MS << doublings;
            for _ in 0..100 {
                let delay = backoff_ms(RESEND_BASE_MS, doublings, &mut randomness);
                assert!(
                    delay >= nominal * 4 / 5 && delay <= nominal * 6 / 5,
                    "{delay} of {nominal}"
                );
            }
        }
    }

    #[test]
    fn reconnect_delay_never_exceeds_its_cap_plus_jitter() {
        let mut randomness = SeededRandomness::new(2);
        for failures in 0..100 {
            assert!(reconnect_delay_ms(failures, &mut randomness) <= RECONNECT_MAX_MS * 6 / 5);
        }
    }
}
