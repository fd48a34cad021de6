//! Timeouts, retry counts and backoff delays. All times are milliseconds.

use conclave_crypto::Randomness;
use conclave_crypto::randomness::random_array;

/// Delay before the first resend of a proposal.
pub const RESEND_BASE_MS: u64 = 1_000;
/// Maximum resends of a proposal. The delay doubles each time.
pub const RESENDS_MAX: u32 = 8;
/// A resend also waits for this many round-trip times. The signatures of a first post take three.
pub const RESEND_RTTS: u64 = 4;
/// A longer round trip counts as this long: it probably includes a rate limit's delay, or a computer's sleep.
pub const RTT_MS_MAX: u64 = 2_500;
/// A resend waits this long again while the conversation has unread envelopes, because they may be the signatures.
pub const RESEND_UNREAD_MS: u64 = 250;
/// Resends wait this long for each post of a broadcast. The members of all its conversations may share one machine.
pub const RESEND_PER_BROADCAST_POST_MS: u64 = 100;
/// Unread envelopes and broadcasts postpone no resend beyond this time after the previous copy.
pub const RESEND_POSTPONED_MS_MAX: u64 = 20_000;

/// How long a proposal keeps its slot in the send window if it is not read back, as when a member floods the topic.
pub const PROPOSAL_SLOT_MS_MAX: u64 = 1_000;

/// How long a [`Batch`](crate::engine::Batch) delays a commit that nobody waits for.
pub const COMMIT_DELAY_MS: u64 = 250;

/// The pause between two pages of a forgotten conversation's records. It lets the shell do other work.
pub const DELETION_PAUSE_MS: u64 = 1;

/// How long an invited member of a pair delays its first signature, so that its vote can share the publish.
pub const GATHER_MS: u64 = 250;

/// After a notice or a nudge, no publish gets a nudge for this long. A program that sleeps must stay awake for twice as
/// long after each envelope.
pub const AWAKE_MS: u64 = 5_000;

/// The smoothed round-trip time from a publish to its receipt; `None` before the first.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RttEstimator(Option<u64>);

impl RttEstimator {
    pub(crate) fn measure(&mut self, since_ms: u64, now_ms: u64) {
        let taken_ms = now_ms.saturating_sub(since_ms).min(RTT_MS_MAX);
        self.0 = Some(self.0.unwrap_or(taken_ms).midpoint(taken_ms));
    }

    /// Returns when to resend a message of `since_ms`, if now is too early. A clock that went back postpones nothing.
    pub(crate) fn postponed(self, since_ms: u64, now_ms: u64) -> Option<u64> {
        let at_ms = since_ms + RESEND_RTTS * self.0?;
        (since_ms..at_ms).contains(&now_ms).then_some(at_ms)
    }
}

/// The shortest time between two answers that name one conversation's secret.
pub const ANSWER_INTERVAL_MS: u64 = 1_000;

/// The time between two such answers. It starts doubling after more answers than an honest beginner asks for.
pub(crate) fn answer_interval(answers: u32) -> u64 {
    doubled(
        ANSWER_INTERVAL_MS,
        answers.saturating_sub(2 * RESENDS_MAX).min(RESENDS_MAX),
    )
}

/// Delay before the first retry of a catch-up request.
pub const CATCH_UP_BASE_MS: u64 = 1_000;
/// Maximum retries of a catch-up request. The delay doubles each time.
pub const CATCH_UP_RETRIES_MAX: u32 = 8;

/// Maximum attempts in one drain of a bundle. Transport failures and lost retry identities both count.
pub const SEND_ATTEMPTS_MAX: u32 = 3;
/// Delay between two attempts of one drain.
pub const SEND_ATTEMPT_SPACING_MS: u64 = 25;

/// Delay after a drain runs out of attempts. It doubles with each consecutive failure.
pub const RECONNECT_BASE_MS: u64 = 100;
/// The longest delay between two drains, before jitter.
pub const RECONNECT_MAX_MS: u64 = 5_000;

/// How long the first post of a conversation waits for a connection to the Router.
pub const ATTACH_WAIT_MS: u64 = 45_000;

/// How long a post among two or three members waits for the end of a preview.
pub const PREVIEW_WAIT_MS: u64 = 5_000;

/// How long the Router may leave a publish unconfirmed before the sends behind it stop waiting. Their posts continue.
pub const DELIVERY_WAIT_MS: u64 = 10_000;

/// How long a proposal or locked action may stay open before a stall is reported. Affects reporting only. Far longer
/// than a normal post, even with the usual one-second timer delay of a background tab.
pub const STALL_WAIT_MS: u64 = 30_000;

/// Milliseconds in a day.
pub const DAY_MS: u64 = 86_400_000;

/// The shortest time after which a running endpoint re-invites the members that have not signed its first post. An
/// invitation can notify its receiver, so this is long, but shorter than any retention period that the guides suggest.
pub const REINVITE_AFTER_MS: u64 = 7 * DAY_MS;

/// A lazy engine keeps a conversation cached for this long after its last envelope. Members send no nudge for [`AWAKE_MS`],
/// and the rest is for their publish. A host that closes after ten quiet seconds then leaves nothing due.
pub const QUIET_MS: u64 = AWAKE_MS + 3_000;
/// A conversation whose cache slot is needed is evicted when it is done and was not used for this long.
pub const UNUSED_MS: u64 = 1_000;
/// A conversation whose cache slot is needed is evicted after this long, even if it is not done.
pub const TIME_SLICE_MS: u64 = 10_000;
/// A load counts as successful when no reset has followed it for this long.
pub const STABLE_AFTER_MS: u64 = 2_000;
/// The time between two ticks of the cache while a conversation is loaded.
pub const TICK_MS: u64 = 1_000;
/// The same while a conversation waits for a cache slot.
pub const CONTENDED_TICK_MS: u64 = 250;
/// The shortest and the longest backoff of a conversation that was evicted with unfinished work.
pub const WORK_BACKOFF_MS: (u64, u64) = (1_000, 3_600_000);
/// The same for a delivery that the host has not acknowledged.
pub const DELIVERY_BACKOFF_MS: (u64, u64) = (10_000, DAY_MS);
/// The same for a conversation that waits for room, or for a program whose webhook may have been lost.
pub const WAIT_BACKOFF_MS: (u64, u64) = (DAY_MS, 30 * DAY_MS);

fn doubled(base_ms: u64, doublings: u32) -> u64 {
    base_ms.saturating_mul(1 << doublings.min(20))
}

/// Exponential backoff with jitter: `base_ms` doubled `doublings` times, times a uniform factor between 0.8 and 1.2.
pub(crate) fn backoff_ms(base_ms: u64, doublings: u32, randomness: &mut dyn Randomness) -> u64 {
    let delay = doubled(base_ms, doublings);
    let draw = u64::from(u16::from_be_bytes(random_array::<2>(randomness)));
    let factor_per_mille = 800 + draw * 400 / u64::from(u16::MAX);
    delay.saturating_mul(factor_per_mille) / 1_000
}

/// Returns the delay before the next drain, given the number of earlier consecutive failures.
pub(crate) fn reconnect_delay(failures: u32, randomness: &mut dyn Randomness) -> u64 {
    let capped = doubled(RECONNECT_BASE_MS, failures).min(RECONNECT_MAX_MS);
    backoff_ms(capped, 0, randomness)
}

#[cfg(test)]
mod tests {
    use super::*;
    use conclave_crypto::randomness::SeededRandomness;

    #[test]
    fn delays_double_and_stay_within_a_fifth_of_their_nominal_length() {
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
    fn reconnecting_never_waits_longer_than_its_cap() {
        let mut randomness = SeededRandomness::new(2);
        for failures in 0..100 {
            assert!(reconnect_delay(failures, &mut randomness) <= RECONNECT_MAX_MS * 6 / 5);
        }
    }
}
