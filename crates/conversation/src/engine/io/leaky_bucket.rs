//! Measures the use of a budget that is earned back evenly over time.

/// Clock time that must pass to pay for earlier work.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LeakyBucket {
    level_ms: u64,
    counted_ms: u64,
}

impl LeakyBucket {
    /// Adds to the debt and returns it. A clock that jumps back pays nothing, and adds nothing.
    pub(crate) fn add(&mut self, more_ms: u64, now_ms: u64) -> u64 {
        self.level_ms = self
            .level_ms
            .saturating_sub(now_ms.saturating_sub(self.counted_ms))
            .saturating_add(more_ms);
        self.counted_ms = now_ms;
        self.level_ms
    }

    /// How many milliseconds must pass until at most `capacity_ms` are owed.
    pub(crate) fn wait_ms(&mut self, capacity_ms: u64, now_ms: u64) -> u64 {
        self.add(0, now_ms).saturating_sub(capacity_ms)
    }
}

/// A budget of bytes.
#[derive(Clone, Copy, Debug)]
pub struct ByteRate {
    /// The bytes that may be used at once, after a quiet time.
    pub burst_bytes: u64,
    /// The bytes that are earned back each second. At least 1.
    pub bytes_per_second: u64,
}

impl ByteRate {
    /// The milliseconds in which `bytes` are earned back.
    pub const fn cost_ms(self, bytes: u64) -> u64 {
        (bytes * 1_000).div_ceil(self.bytes_per_second)
    }

    /// The milliseconds in which a whole burst is earned back.
    pub const fn burst_ms(self) -> u64 {
        self.cost_ms(self.burst_bytes)
    }
}
