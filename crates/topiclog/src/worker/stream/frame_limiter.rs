//! Limits the rate of one kind of client frame with a token bucket (API-258). The caller supplies the time.

use conclave_limits::TokenBucket;

/// The time that the bucket takes to refill one token, in *ticks*. There are `per_second` ticks in a
/// nanosecond, so every rate can be represented without rounding.
const TICKS_PER_TOKEN: u64 = 1_000_000_000;

/// A token bucket that allows a burst of frames, then a fixed number per second. Each frame costs one token.
#[derive(Debug)]
pub(super) struct FrameLimiter {
    per_second: u64,
    tolerance_ticks: u64,
    /// The token bucket. Its times are relative to `last_frame_ns`, because counting ticks from the Unix
    /// epoch would overflow.
    bucket: TokenBucket,
    last_frame_ns: u64,
}

impl FrameLimiter {
    /// Creates a limiter with a full bucket of `burst` tokens (at least 1) that refills at `per_second`
    /// tokens per second.
    pub(super) fn new(per_second: u32, burst: u32, now_ns: u64) -> Self {
        Self {
            per_second: per_second.into(),
            tolerance_ticks: u64::from(burst.saturating_sub(1)) * TICKS_PER_TOKEN,
            bucket: TokenBucket::default(),
            last_frame_ns: now_ns,
        }
    }

    /// Takes a token, or returns `false` if none is available. If the clock has moved backwards, refilling
    /// restarts from the new time.
    pub(super) fn try_take_token(&mut self, now_ns: u64) -> bool {
        let passed_ns = now_ns.saturating_sub(self.last_frame_ns);
        let passed_ticks = passed_ns.saturating_mul(self.per_second);
        self.last_frame_ns = now_ns;
        self.bucket = TokenBucket::new(self.bucket.full_at().saturating_sub(passed_ticks));
        let has_token = self.bucket.wait_time(self.tolerance_ticks, 0) == 0;
        if has_token {
            self.bucket.take(TICKS_PER_TOKEN, 0);
        }
        has_token
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND_NS: u64 = 1_000_000_000;

    fn taken_at(bucket: &mut FrameLimiter, now_ns: u64) -> usize {
        std::iter::repeat_with(|| bucket.try_take_token(now_ns))
            .take_while(|taken| *taken)
            .count()
    }

    // API-258
    #[test]
    fn the_limiter_allows_an_initial_burst_and_then_refills_at_its_rate() {
        let mut bucket = FrameLimiter::new(10, 100, 5);
        assert_eq!(taken_at(&mut bucket, 5), 100);
        assert_eq!(taken_at(&mut bucket, 5 + SECOND_NS / 10 - 1), 0);
        assert_eq!(taken_at(&mut bucket, 5 + SECOND_NS / 10), 1);
        assert_eq!(taken_at(&mut bucket, 5 + SECOND_NS / 10 + 2 * SECOND_NS), 20);
        assert_eq!(taken_at(&mut bucket, u64::MAX), 100, "never more than the burst");
    }

    #[test]
    fn the_limiter_keeps_refilling_after_the_clock_goes_backwards() {
        let mut bucket = FrameLimiter::new(10, 1, 100 * SECOND_NS);
        assert_eq!(taken_at(&mut bucket, 100 * SECOND_NS), 1);
        assert_eq!(taken_at(&mut bucket, SECOND_NS), 0);
        assert_eq!(taken_at(&mut bucket, SECOND_NS + SECOND_NS / 10), 1);
    }

    #[test]
    fn the_limiter_does_not_overflow_at_the_maximum_rate_and_burst() {
        let mut bucket = FrameLimiter::new(u32::MAX, u32::MAX, 0);
        assert!((0..1_000).all(|n| bucket.try_take_token(n)));
    }
}
