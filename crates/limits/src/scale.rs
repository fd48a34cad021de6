//! Turns all limits and budgets off, or raises them together.

use crate::Rates;

/// The operator's adjustment of every limit and budget that counts by caller or by topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scale {
    /// Whether anything is limited.
    pub is_enabled: bool,
    /// Multiplies every count. At least 1.
    pub factor: u32,
}

impl Default for Scale {
    fn default() -> Self {
        Self {
            is_enabled: true,
            factor: 1,
        }
    }
}

impl Scale {
    /// The rates to enforce in place of `rates`.
    #[must_use]
    pub fn rates(self, rates: Rates) -> Rates {
        if self.is_enabled {
            rates.times(self.factor.into())
        } else {
            Rates::UNLIMITED
        }
    }

    /// The maximum to enforce in place of `count`.
    #[must_use]
    pub fn count(self, count: u64) -> u64 {
        if self.is_enabled {
            count.saturating_mul(self.factor.into())
        } else {
            u64::MAX
        }
    }
}
