//! Disables all limits and budgets, or raises them by a common factor.

use crate::Rates;

/// The operator's global adjustment to all per-caller and per-topic limits and budgets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LimitScale {
    /// Whether limits are enforced at all.
    pub is_enabled: bool,
    /// The multiplier applied to every limit. At least 1.
    pub factor: u32,
}

impl Default for LimitScale {
    fn default() -> Self {
        Self {
            is_enabled: true,
            factor: 1,
        }
    }
}

impl LimitScale {
    /// Returns `rates` multiplied by the factor, or unlimited rates if limits are disabled.
    #[must_use]
    pub fn scale_rates(self, rates: Rates) -> Rates {
        if self.is_enabled {
            rates.scaled_by(self.factor.into())
        } else {
            Rates::UNLIMITED
        }
    }

    /// Returns the limit `count` multiplied by the factor, or `u64::MAX` if limits are disabled.
    #[must_use]
    pub fn scale_count(self, count: u64) -> u64 {
        if self.is_enabled {
            count.saturating_mul(self.factor.into())
        } else {
            u64::MAX
        }
    }
}
