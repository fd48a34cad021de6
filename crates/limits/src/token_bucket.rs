//! The token bucket behind the backend's rate limits and daily budgets.
//!
//! It is implemented as the
//! [generic cell rate algorithm](https://en.wikipedia.org/wiki/Generic_cell_rate_algorithm): tokens are
//! measured by the time they take to refill, and the only state is the time at which the bucket will be full
//! again. A bucket therefore needs no timer and fits in one SQL column.
//!
//! For example, in a bucket of 10 tokens that refills in 60 s, one token *costs* 6 s. A token is available as
//! long as the bucket is at most 54 s from being full, which is called the *tolerance*.

/// A token bucket, full by default. Times and costs can be in any unit, as long as the caller uses the same
/// one throughout.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TokenBucket {
    full_at: u64,
}

impl TokenBucket {
    /// Creates a bucket that becomes full at time `full_at`.
    #[must_use]
    pub const fn new(full_at: u64) -> Self {
        Self { full_at }
    }

    /// Returns the time at which the bucket becomes full.
    #[must_use]
    pub const fn full_at(self) -> u64 {
        self.full_at
    }

    /// Returns the time until the bucket is within `tolerance` of being full, or 0 if it already is.
    #[must_use]
    pub const fn wait_time(self, tolerance: u64, now: u64) -> u64 {
        self.full_at.saturating_sub(now).saturating_sub(tolerance)
    }

    /// Takes tokens worth `cost`, even if that overdraws the bucket. To avoid an overdraft, check
    /// [`TokenBucket::wait_time`] first.
    pub fn take(&mut self, cost: u64, now: u64) {
        self.full_at = self.full_at.max(now).saturating_add(cost);
    }

    /// Puts tokens worth `cost` back into the bucket. Any that exceed its capacity are discarded.
    pub fn refund(&mut self, cost: u64, now: u64) {
        self.full_at = self.full_at.max(now).saturating_sub(cost);
    }
}
