//! A fixed-window counter that limits how often health checks call the Sequencer and the Registry. It is
//! needed because health checks are free for everyone.

/// The maximum number of health checks per second that call the objects. Further checks receive the cached
/// result.
const CALLS_PER_SECOND_MAX: u32 = 20;

#[derive(Debug, Default)]
pub(crate) struct HealthCheckLimiter {
    /// Whether the latest check of the objects failed.
    pub(crate) has_failed: bool,
    second: u64,
    calls: u32,
}

impl HealthCheckLimiter {
    /// Counts a health check, and returns whether it may call the objects instead of using the cached result.
    pub(crate) fn try_acquire(&mut self, now_ns: u64) -> bool {
        let second = now_ns / 1_000_000_000;
        self.calls = if second == self.second {
            self.calls.saturating_add(1)
        } else {
            1
        };
        self.second = second;
        self.calls <= CALLS_PER_SECOND_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_health_check_limiter_allows_twenty_calls_per_second() {
        let mut checks = HealthCheckLimiter::default();
        assert_eq!(
            (0..3_000)
                .filter(|now_ms| checks.try_acquire(now_ms * 1_000_000))
                .count(),
            60
        );
    }
}
