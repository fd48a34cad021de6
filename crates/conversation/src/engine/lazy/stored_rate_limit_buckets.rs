//! Persists the levels of the leaky buckets that rate-limit other agents. Start at `store_buckets`.
//!
//! An agent that *sleeps* closes when idle and restarts for each webhook, which must not reset its rate
//! limits for an attacker. A *level* is the time that a bucket needs to drain. Each `TrafficKind` is one rate
//! limit, which can have a bucket for the total and one for each agent or conversation.
//!
//! All levels share one small row. It is only rewritten after a large rise, so an ordinary post causes no
//! write.

use std::cmp::Reverse;

use crate::engine::Engine;
use crate::engine::io::StepBuilder;
use crate::engine::io::limits::{STORED_BUCKETS_PER_BUDGET_MAX, UNSTORED_LEVEL_MS_MAX};
use crate::store::rows::{RateLimitBucketsRow, StoredLeakyBucket};
use crate::store::transition::PutRateLimitBuckets;

/// The levels of the rate limits' leaky buckets, as last persisted.
#[derive(Debug, Default)]
pub(crate) struct StoredRateLimitBuckets(RateLimitBucketsRow);

impl StoredRateLimitBuckets {
    /// Compares the current bucket levels with the stored ones. Returns a new row to store if a level is well
    /// above its stored value, or if all buckets have drained. For each budget, the row contains the total
    /// and the fullest buckets.
    fn update_if_changed(
        &mut self,
        mut buckets: Vec<StoredLeakyBucket>,
        now_ms: u64,
    ) -> Option<&RateLimitBucketsRow> {
        buckets.retain(|bucket| bucket.level_ms > UNSTORED_LEVEL_MS_MAX);
        let is_total =
            |bucket: &StoredLeakyBucket| bucket.agent_id.is_none() && bucket.conversation_id.is_none();
        buckets.sort_by_key(|bucket| (bucket.budget, !is_total(bucket), Reverse(bucket.level_ms)));
        let budgets = buckets.chunk_by(|one, other| one.budget == other.budget);
        let largest = budgets.flat_map(|buckets| buckets.iter().take(STORED_BUCKETS_PER_BUDGET_MAX));
        let buckets: Vec<StoredLeakyBucket> = largest.copied().collect();
        let has_grown = |bucket: &StoredLeakyBucket| {
            bucket.level_ms > self.level_ms(bucket, now_ms) + UNSTORED_LEVEL_MS_MAX
        };
        let are_drained = buckets.is_empty() && !self.0.buckets.is_empty();
        if !are_drained && !buckets.iter().any(has_grown) {
            return None;
        }
        self.0 = RateLimitBucketsRow {
            counted_ms: now_ms,
            buckets,
        };
        Some(&self.0)
    }

    /// Returns the level that `bucket` would be restored to if the engine restarted now.
    fn level_ms(&self, bucket: &StoredLeakyBucket, now_ms: u64) -> u64 {
        let key = |bucket: &StoredLeakyBucket| (bucket.budget, bucket.agent_id, bucket.conversation_id);
        let stored = self.0.buckets.iter().find(|stored| key(stored) == key(bucket));
        stored.map_or(0, |stored| {
            stored
                .level_ms
                .saturating_sub(now_ms.saturating_sub(self.0.counted_ms))
        })
    }
}

impl Engine {
    /// Restores the rate limits' buckets to their stored levels. Call this once, before any feed is read.
    pub(crate) fn restore_buckets(&mut self, row: RateLimitBucketsRow) {
        for bucket in &row.buckets {
            self.shared.restore_bucket(bucket, row.counted_ms);
            self.feeds.restore_bucket(bucket, row.counted_ms);
        }
        self.buckets = StoredRateLimitBuckets(row);
    }

    /// Persists the rate limits' bucket levels if they have changed enough. Only an agent that sleeps between
    /// webhooks needs this, because an attacker cannot make any other agent restart.
    pub(crate) fn store_buckets(&mut self, builder: &mut StepBuilder<'_>) {
        if !self.shared.local().sleeps_when_idle() {
            return;
        }
        let mut buckets = Vec::new();
        self.shared.export_buckets(&mut buckets, builder.now_ms);
        self.feeds.export_buckets(&mut buckets, builder.now_ms);
        if let Some(row) = self.buckets.update_if_changed(buckets, builder.now_ms) {
            builder.commit(PutRateLimitBuckets { row: row.clone() });
        }
    }
}

#[cfg(test)]
mod tests {
    use conclave_crypto::AgentId;

    use super::*;
    use crate::store::rows::TrafficKind;

    #[test]
    fn a_flood_of_agents_evicts_neither_the_aggregate_buckets_nor_the_fullest_agent_bucket() {
        let of_agent = |number: u8| StoredLeakyBucket {
            agent_id: Some(AgentId::from_bytes([number; 16])),
            ..StoredLeakyBucket::for_budget_total(TrafficKind::Answers, 10_000 + u64::from(number))
        };
        let totals = [TrafficKind::Answers, TrafficKind::Downloads]
            .map(|budget| StoredLeakyBucket::for_budget_total(budget, 5_000));
        let buckets: Vec<_> = (0..=255).map(of_agent).chain(totals).collect();
        let mut stored = StoredRateLimitBuckets::default();
        let kept = stored
            .update_if_changed(buckets.clone(), 0)
            .unwrap()
            .buckets
            .clone();
        assert_eq!(kept.len(), STORED_BUCKETS_PER_BUDGET_MAX + 1);
        assert!(
            [totals[0], totals[1], of_agent(255)]
                .iter()
                .all(|bucket| kept.contains(bucket))
        );
        assert_eq!(stored.update_if_changed(buckets, 0), None);
    }
}
