//! The token bucket behind the backend's rate limits and daily budgets.
//!
//! It has the form of the [generic cell rate algorithm](https://en.wikipedia.org/wiki/Generic_cell_rate_algorithm):
//! tokens are measured by the time that they need to refill, and the only state is the time at which the bucket is full
//! again. So a bucket needs no timer, and fits into one SQL column.
//!
//! For example, take a bucket of 10 tokens that refills in 60 s. One token *costs* 6 s. It is available while the bucket
//! is at most 54 s from being full, which is the *tolerance*.

/// A token bucket. The caller chooses one unit for all of its times. The default is full.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TokenBucket {
    full_at: u64,
}

impl TokenBucket {
    /// A bucket that is full from the time `full_at` on.
    #[must_use]
    pub const fn new(full_at: u64) -> Self {
        Self { full_at }
    }

    /// The time from which the bucket is full.
    #[must_use]
    pub const fn full_at(self) -> u64 {
        self.full_at
    }

    /// How long until the bucket is at most `tolerance` from being full. 0 if it is now.
    #[must_use]
    pub const fn wait(self, tolerance: u64, now: u64) -> u64 {
        self.full_at.saturating_sub(now).saturating_sub(tolerance)
    }

    /// Takes tokens, even more than the bucket has. To avoid such an overdraft, ask [`TokenBucket::wait`] first.
    pub fn take(&mut self, cost: u64, now: u64) {
        self.full_at = self.full_at.max(now).saturating_add(cost);
    }

    /// Puts tokens back. Those that do not fit are lost.
    pub fn refund(&mut self, cost: u64, now: u64) {
        self.full_at = self.full_at.max(now).saturating_sub(cost);
    }
}
