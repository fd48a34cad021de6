//! Token buckets for many keys, in bounded memory (RATE-050 to RATE-052). A key without an entry is treated
//! as having full buckets.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Rate, Rates, TokenBucket, rate::RATES_MAX};

/// The largest backward step in time that is treated as jitter between concurrent requests. A larger step
/// means that the clock was set back.
const CLOCK_JITTER_NS: u64 = 1_000_000_000;

/// A key's token buckets, one for each of its rates.
type TokenBuckets = [TokenBucket; RATES_MAX];

/// The error for a set of charges that would exceed a rate limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LimitExceeded {
    /// The index in `spends` of the charge that must wait longest.
    pub index: usize,
    /// The time until the same charges would be admitted, in milliseconds, rounded up.
    pub delay_ms: u64,
}

/// A bounded table of token buckets by key. When over capacity, it evicts the key whose buckets will be full
/// soonest, so a flood of new keys neither locks anyone out nor resets a heavy user's limit.
#[derive(Debug)]
pub struct BucketTable<K> {
    entries: BTreeMap<K, TokenBuckets>,
    /// The keys of `entries`, ordered by the time at which all of a key's buckets will be full.
    by_time: BTreeSet<(u64, K)>,
    entries_max: usize,
    evictions: u64,
    /// The table's monotonic clock, which never goes backwards.
    time_ns: u64,
    /// The total amount by which the system clock has been set back. Added to each `now_ns` to compensate.
    set_back_ns: u64,
}

impl<K: Ord + Clone> BucketTable<K> {
    /// Creates a table that tracks at most `entries_max` keys.
    #[must_use]
    pub const fn new(entries_max: usize) -> Self {
        Self {
            entries: BTreeMap::new(),
            by_time: BTreeSet::new(),
            entries_max,
            evictions: 0,
            time_ns: 0,
            set_back_ns: 0,
        }
    }

    /// Charges either all of `spends` or none of them. Each is a key, its rates and a cost. The keys must be
    /// distinct, and a key must always be passed with the same rates.
    ///
    /// # Errors
    /// If any charge would exceed one of its rates, in which case nothing is charged.
    pub fn spend(&mut self, spends: &[(K, Rates, u64)], now_ns: u64) -> Result<(), LimitExceeded> {
        self.check(spends, now_ns)?;
        self.overdraw(spends, now_ns);
        Ok(())
    }

    /// Charges `spends` even if that exceeds their rates, for work whose cost is known only afterwards.
    pub fn overdraw(&mut self, spends: &[(K, Rates, u64)], now_ns: u64) {
        self.advance_clock(now_ns);
        for (key, rates, cost) in spends {
            if *cost > 0 && *rates != Rates::UNLIMITED {
                self.update(key, *rates, |rate, bucket, time_ns| {
                    bucket.take(rate.refill_ns(*cost), time_ns);
                });
            }
        }
        self.evict();
    }

    /// Refunds earlier `spends`, for work that was paid for in advance but not done. A bucket is never
    /// refilled beyond its capacity.
    pub fn refund(&mut self, spends: &[(K, Rates, u64)], now_ns: u64) {
        self.advance_clock(now_ns);
        for (key, rates, cost) in spends {
            if self.entries.contains_key(key) {
                self.update(key, *rates, |rate, bucket, time_ns| {
                    bucket.refund(rate.refill_ns(*cost), time_ns);
                });
            }
        }
        self.evict();
    }

    /// Checks whether [`BucketTable::spend`] would admit `spends`, without charging anything.
    ///
    /// # Errors
    /// If any charge would exceed one of its rates.
    pub fn check(&mut self, spends: &[(K, Rates, u64)], now_ns: u64) -> Result<(), LimitExceeded> {
        self.advance_clock(now_ns);
        let mut longest = LimitExceeded {
            index: 0,
            delay_ms: 0,
        };
        for (index, (key, rates, cost)) in spends.iter().enumerate() {
            let buckets = self.entries.get(key).filter(|_| *cost > 0);
            for (rate, bucket) in rates.iter().zip(buckets.into_iter().flatten()) {
                let wait_ns = rate.wait_ns(*bucket, *cost, self.time_ns);
                let delay_ms = wait_ns.div_ceil(1_000_000);
                if delay_ms > longest.delay_ms {
                    longest = LimitExceeded { index, delay_ms };
                }
            }
        }
        if longest.delay_ms == 0 {
            Ok(())
        } else {
            Err(longest)
        }
    }

    /// Returns how many keys have been evicted, because the table was full, before their buckets had
    /// refilled.
    #[must_use]
    pub const fn evictions(&self) -> u64 {
        self.evictions
    }

    fn advance_clock(&mut self, now_ns: u64) {
        let now_ns = now_ns.saturating_add(self.set_back_ns);
        let back_ns = self.time_ns.saturating_sub(now_ns);
        if back_ns > CLOCK_JITTER_NS {
            self.set_back_ns += back_ns;
        }
        self.time_ns = self.time_ns.max(now_ns);
    }

    /// Calls `change` for each of a key's rates, passing the rate, its bucket and the table's current time.
    fn update(&mut self, key: &K, rates: Rates, change: impl Fn(Rate, &mut TokenBucket, u64)) {
        let latest = |buckets: &TokenBuckets| buckets.iter().map(|bucket| bucket.full_at()).fold(0, u64::max);
        let buckets = self.entries.entry(key.clone()).or_default();
        self.by_time.remove(&(latest(buckets), key.clone()));
        for (rate, bucket) in rates.iter().zip(buckets.iter_mut()) {
            change(rate, bucket, self.time_ns);
        }
        self.by_time.insert((latest(buckets), key.clone()));
    }

    fn evict(&mut self) {
        while let Some((full_at_ns, key)) = self.by_time.first() {
            let is_refilling = *full_at_ns > self.time_ns;
            if is_refilling && self.entries.len() <= self.entries_max {
                break;
            }
            self.evictions += u64::from(is_refilling);
            self.entries.remove(key);
            self.by_time.pop_first();
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Charges `cost` to one key. Returns the retry delay in milliseconds, or 0 if the charge is admitted.
    fn spend(table: &mut BucketTable<u32>, key: u32, rates: &str, cost: u64, now_ms: u64) -> u64 {
        let result = table.spend(&[(key, rates.parse().unwrap(), cost)], now_ms * 1_000_000);
        result.err().map_or(0, |denied| denied.delay_ms)
    }

    #[test]
    fn a_refund_restores_tokens_up_to_the_bucket_capacity() {
        let table = &mut BucketTable::new(1);
        let refund =
            |table: &mut BucketTable<u32>, cost| table.refund(&[(0, "10/60".parse().unwrap(), cost)], 0);
        assert_eq!(spend(table, 0, "10/60", 10, 0), 0);
        refund(table, 4);
        assert_eq!([5, 4].map(|cost| spend(table, 0, "10/60", cost, 0)), [6_000, 0]);
        refund(table, 100);
        assert_eq!([10, 1].map(|cost| spend(table, 0, "10/60", cost, 0)), [0, 6_000]);
    }

    #[test]
    fn retry_delays_match_the_published_test_vectors() {
        let table = &mut BucketTable::new(1);
        for (now_ms, cost, delay_ms) in [
            (0, 10, 0),
            (0, 1, 6_000),
            (5_999, 1, 1),
            (6_000, 1, 0),
            (6_000, 10, 60_000),
            (66_000, 10, 0),
            (66_000, 25, 60_000),
            (126_000, 25, 0),
            (126_000, 1, 96_000),
            (126_000, 0, 0),
            (222_000, 1, 0),
        ] {
            assert_eq!(
                spend(table, 0, "10/60", cost, now_ms),
                delay_ms,
                "{cost} at {now_ms}"
            );
        }
        let table = &mut BucketTable::new(1);
        assert_eq!(spend(table, 0, "7/60", 7, 0), 0);
        assert_eq!(spend(table, 0, "7/60", 1, 0), 8_572);
    }

    #[test]
    fn a_denied_spend_charges_none_of_its_keys() {
        let table = &mut BucketTable::new(2);
        let rates = "1/60".parse().unwrap();
        spend(table, 1, "1/60", 1, 0);
        let denied = table.spend(&[(0, rates, 1), (1, rates, 1)], 0).unwrap_err();
        assert_eq!((denied.index, denied.delay_ms), (1, 60_000));
        assert_eq!(spend(table, 0, "1/60", 1, 0), 0);
    }

    #[test]
    fn a_flood_of_new_keys_is_admitted_without_evicting_an_exhausted_bucket() {
        let table = &mut BucketTable::new(4);
        spend(table, 0, "10/60", 10, 0);
        for key in 1..100 {
            assert_eq!(spend(table, key, "10/60", 1, 0), 0);
        }
        assert_eq!((table.entries.len(), table.evictions()), (4, 96));
        assert_eq!(spend(table, 0, "10/60", 1, 0), 6_000);
        spend(table, 1, "10/60", 1, 60_000);
        assert_eq!((table.entries.len(), table.evictions()), (1, 96));
    }

    #[test]
    fn setting_the_clock_back_does_not_extend_the_retry_delay() {
        let table = &mut BucketTable::new(1);
        spend(table, 0, "10/60", 10, 3_600_000);
        assert_eq!(spend(table, 0, "10/60", 1, 0), 6_000);
        assert_eq!(spend(table, 0, "10/60", 1, 6_000), 0);
    }

    proptest! {
        #[test]
        fn a_denied_spend_is_admitted_exactly_when_its_retry_delay_has_elapsed(
            counts in (1..50u64, 1..500u64),
            costs in prop::collection::vec(1..70u64, 1..30),
        ) {
            let rates = format!("{}/7,{}/3600", counts.0, counts.1);
            let table = &mut BucketTable::new(1);
            let mut now_ms = 0;
            for cost in costs {
                let delay_ms = spend(table, 0, &rates, cost, now_ms);
                if delay_ms > 0 {
                    now_ms += delay_ms;
                    prop_assert_eq!(spend(table, 0, &rates, cost, now_ms - 1), 1);
                    prop_assert_eq!(spend(table, 0, &rates, cost, now_ms), 0);
                }
            }
        }
    }
}
