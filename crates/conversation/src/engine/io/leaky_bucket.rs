//! The [leaky bucket](https://en.wikipedia.org/wiki/Leaky_bucket) behind the engine's rate limits.
//!
//! Work raises the bucket's level, and time drains it. The caller waits while the level is above its capacity, which is the
//! allowed burst. For example, at 1,000 bytes a second, 500 bytes add 500 ms.

/// A leaky bucket, measured in the milliseconds that it needs to drain.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LeakyBucket {
    level_ms: u64,
    counted_ms: u64,
}

impl LeakyBucket {
    /// Raises the level and returns it. A clock that jumps back neither drains nor fills the bucket.
    pub(crate) fn add(&mut self, more_ms: u64, now_ms: u64) -> u64 {
        self.level_ms = self
            .level_ms
            .saturating_sub(now_ms.saturating_sub(self.counted_ms))
            .saturating_add(more_ms);
        self.counted_ms = now_ms;
        self.level_ms
    }

    /// How many milliseconds must pass until the level is at most `capacity_ms`.
    pub(crate) fn wait_ms(&mut self, capacity_ms: u64, now_ms: u64) -> u64 {
        self.add(0, now_ms).saturating_sub(capacity_ms)
    }
}

/// The capacity and the rate of a bucket that limits bytes.
#[derive(Clone, Copy, Debug)]
pub struct ByteRate {
    /// The bytes that may be used at once, after a quiet time.
    pub burst_bytes: u64,
    /// The bytes that drain each second. At least 1.
    pub bytes_per_second: u64,
}

impl ByteRate {
    /// The milliseconds in which `bytes` drain.
    pub const fn cost_ms(self, bytes: u64) -> u64 {
        (bytes * 1_000).div_ceil(self.bytes_per_second)
    }

    /// The milliseconds in which a whole burst drains.
    pub const fn burst_ms(self) -> u64 {
        self.cost_ms(self.burst_bytes)
    }
}
