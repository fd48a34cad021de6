//! The [leaky bucket](https://en.wikipedia.org/wiki/Leaky_bucket) behind the engine's rate limits.
//!
//! Work raises the bucket's level, and time drains it. The caller waits while the level is above the bucket's
//! capacity, which is the allowed burst. The level is measured in time: at 1,000 bytes a second, for example,
//! 500 bytes add 500 ms.

/// A leaky bucket whose level is the number of milliseconds it needs to drain.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LeakyBucket {
    level_ms: u64,
    counted_ms: u64,
}

impl LeakyBucket {
    /// Raises the level by `more_ms` and returns the new level. A clock that jumps backwards neither drains
    /// nor fills the bucket.
    pub(crate) fn add(&mut self, more_ms: u64, now_ms: u64) -> u64 {
        self.level_ms = self
            .level_ms
            .saturating_sub(now_ms.saturating_sub(self.counted_ms))
            .saturating_add(more_ms);
        self.counted_ms = now_ms;
        self.level_ms
    }

    /// Returns the number of milliseconds until the level has drained to `capacity_ms`.
    pub(crate) fn wait_ms(&mut self, capacity_ms: u64, now_ms: u64) -> u64 {
        self.add(0, now_ms).saturating_sub(capacity_ms)
    }
}

/// The burst size and sustained rate of a rate limit on bytes.
#[derive(Clone, Copy, Debug)]
pub struct ByteRate {
    /// The number of bytes that can be used in one burst after an idle period.
    pub burst_bytes: u64,
    /// The sustained rate at which the bucket drains. Must be at least 1.
    pub bytes_per_second: u64,
}

impl ByteRate {
    /// Returns the time that `bytes` take to drain, in milliseconds.
    pub const fn cost_ms(self, bytes: u64) -> u64 {
        (bytes * 1_000).div_ceil(self.bytes_per_second)
    }

    /// Returns the time that a full burst takes to drain, in milliseconds.
    pub const fn burst_ms(self) -> u64 {
        self.cost_ms(self.burst_bytes)
    }
}
