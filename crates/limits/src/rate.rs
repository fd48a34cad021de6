//! Rates such as `6000/60`, which give the capacity of a [`TokenBucket`] and the seconds it takes to refill
//! (RATE-020 to RATE-024).

use std::{fmt, str::FromStr};

use crate::TokenBucket;

/// Maximum number of rates in one `Rates` list.
pub(crate) const RATES_MAX: usize = 3;
/// Maximum length of a rate's window: 30 days.
const WINDOW_SECONDS_MAX: u32 = 2_592_000;
const NS_PER_SECOND: u64 = 1_000_000_000;
/// The text form of an empty list of rates.
const UNLIMITED: &str = "unlimited";

/// A rate limit, expressed as a number of units per time window. All units may be spent in one burst, and
/// they refill at a constant rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rate {
    count: u64,
    window_seconds: u32,
}

impl Rate {
    /// Creates a rate of `count` units per `window_seconds`.
    ///
    /// # Panics
    /// If either argument is 0.
    #[must_use]
    pub const fn new(count: u64, window_seconds: u32) -> Self {
        assert!(
            count > 0 && window_seconds > 0,
            "a rate needs a count and a window"
        );
        Self {
            count,
            window_seconds,
        }
    }

    /// Returns the number of units allowed per window.
    #[must_use]
    pub const fn count(self) -> u64 {
        self.count
    }

    /// Returns the time it takes to refill `units`, in nanoseconds, rounded down.
    #[must_use]
    pub fn refill_ns(self, units: u64) -> u64 {
        let window_ns = u128::from(self.window_seconds) * u128::from(NS_PER_SECOND);
        u64::try_from(u128::from(units) * window_ns / u128::from(self.count)).unwrap_or(u64::MAX)
    }

    /// Returns how long to wait until `bucket`, whose times must be in nanoseconds, can afford `cost`. A cost
    /// above the rate's count waits only until the bucket is full, so every charge is eventually admitted.
    #[must_use]
    pub fn wait_ns(self, bucket: TokenBucket, cost: u64, now_ns: u64) -> u64 {
        bucket.wait_time(self.refill_ns(self.count.saturating_sub(cost)), now_ns)
    }
}

/// Up to three rates, all of which must admit a charge. Written as, for example, `6000/60,200000/3600`, or as
/// `unlimited`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rates([Option<Rate>; RATES_MAX]);

impl Rates {
    /// The empty list, which admits every charge.
    pub const UNLIMITED: Self = Self([None; RATES_MAX]);

    /// Creates a list from `rates`.
    ///
    /// # Panics
    /// If there are more than three.
    #[must_use]
    pub const fn from_slice(rates: &[Rate]) -> Self {
        let mut list = Self::UNLIMITED;
        let mut index = 0;
        while index < rates.len() {
            list.0[index] = Some(rates[index]);
            index += 1;
        }
        list
    }

    /// Iterates over the rates, in order.
    pub fn iter(self) -> impl Iterator<Item = Rate> {
        self.0.into_iter().flatten()
    }

    pub(crate) fn scaled_by(self, factor: u64) -> Self {
        let raise = |rate: Rate| Rate::new(rate.count.saturating_mul(factor), rate.window_seconds);
        Self(self.0.map(|rate| rate.map(raise)))
    }
}

/// An error from parsing a list of rates. Each message is worded to follow the name of the configuration
/// variable.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RatesError {
    /// An entry is not of the form `<count>/<seconds>`.
    #[error("{0:?} is neither <count>/<seconds> nor \"{UNLIMITED}\"")]
    Form(String),
    /// A rate's window is not between 1 second and 30 days.
    #[error("the window must be 1 to {WINDOW_SECONDS_MAX} seconds, not {0}")]
    Window(u32),
    /// A rate's count is 0, or exceeds one unit per nanosecond, at which a unit's cost would round down to
    /// zero.
    #[error("the count must be at least 1 and at most one per nanosecond, not {0}")]
    Count(u64),
    /// Two rates have the same window.
    #[error("has two rates with the same window of {0} seconds")]
    EqualWindows(u32),
    /// The list has more than three rates.
    #[error("has more than {RATES_MAX} rates")]
    TooMany,
}

impl FromStr for Rates {
    type Err = RatesError;

    fn from_str(text: &str) -> Result<Self, RatesError> {
        let mut list = Self::UNLIMITED;
        if text == UNLIMITED {
            return Ok(list);
        }
        for (index, entry) in text.split(',').map(str::trim).enumerate() {
            let (count, window): (u64, u32) = entry
                .split_once('/')
                .and_then(|(count, window)| count.parse().ok().zip(window.parse().ok()))
                .ok_or_else(|| RatesError::Form(entry.to_owned()))?;
            if !(1..=WINDOW_SECONDS_MAX).contains(&window) {
                return Err(RatesError::Window(window));
            }
            if !(1..=u64::from(window) * NS_PER_SECOND).contains(&count) {
                return Err(RatesError::Count(count));
            }
            if list.iter().any(|rate| rate.window_seconds == window) {
                return Err(RatesError::EqualWindows(window));
            }
            *list.0.get_mut(index).ok_or(RatesError::TooMany)? = Some(Rate::new(count, window));
        }
        Ok(list)
    }
}

impl fmt::Display for Rates {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::UNLIMITED {
            return out.write_str(UNLIMITED);
        }
        let texts = self
            .iter()
            .map(|rate| format!("{}/{}", rate.count, rate.window_seconds));
        out.write_str(&texts.collect::<Vec<_>>().join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_list_round_trips_through_text() {
        for text in ["unlimited", "1/2592000", "1000000000/1,6000/60,200000/3600"] {
            assert_eq!(text.parse::<Rates>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn an_invalid_rate_list_is_rejected_with_a_specific_error() {
        for (text, error) in [
            ("", RatesError::Form(String::new())),
            ("1/1, 5", RatesError::Form("5".to_owned())),
            ("1/0", RatesError::Window(0)),
            ("1/2592001", RatesError::Window(2_592_001)),
            ("0/1", RatesError::Count(0)),
            ("1000000001/1", RatesError::Count(1_000_000_001)),
            ("1/60,2/60", RatesError::EqualWindows(60)),
            ("1/1,2/2,3/3,4/4", RatesError::TooMany),
        ] {
            assert_eq!(text.parse::<Rates>(), Err(error));
        }
    }
}
