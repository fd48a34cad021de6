//! Stores the debts of the parts' budgets, so that a program that sleeps does not forgive them at each start. Start at
//! `keep_debts`.
//!
//! They have one small row. Only a large debt changes it, so an ordinary post writes nothing here.

use std::cmp::Reverse;

use crate::engine::Engine;
use crate::engine::io::StepBuilder;
use crate::engine::io::limits::{STORED_DEBTS_PER_BUDGET_MAX, UNSTORED_DEBT_MS_MAX};
use crate::store::rows::{BucketsRow, StoredBucket};
use crate::store::transition::KeepBuckets;

/// The debts as the store has them.
#[derive(Debug, Default)]
pub(crate) struct StoredDebts(BucketsRow);

impl StoredDebts {
    /// Takes all present debts. Returns the row to store, if a debt has outgrown the stored one, or if all are paid.
    fn review(&mut self, mut debts: Vec<StoredBucket>, now_ms: u64) -> Option<&BucketsRow> {
        debts.retain(|debt| debt.level_ms > UNSTORED_DEBT_MS_MAX);
        let is_total = |debt: &StoredBucket| debt.agent_id.is_none() && debt.conversation_id.is_none();
        conclave_crypto::sort::by_key(&mut debts, |debt| {
            (debt.budget, !is_total(debt), Reverse(debt.level_ms))
        });
        let budgets = debts.chunk_by(|one, other| one.budget == other.budget);
        let largest = budgets.flat_map(|debts| debts.iter().take(STORED_DEBTS_PER_BUDGET_MAX));
        let debts: Vec<StoredBucket> = largest.copied().collect();
        let has_grown =
            |debt: &StoredBucket| debt.level_ms > self.level_ms(debt, now_ms) + UNSTORED_DEBT_MS_MAX;
        let are_paid = debts.is_empty() && !self.0.buckets.is_empty();
        if !are_paid && !debts.iter().any(has_grown) {
            return None;
        }
        self.0 = BucketsRow {
            counted_ms: now_ms,
            buckets: debts,
        };
        Some(&self.0)
    }

    /// What a new start would find of this debt.
    fn level_ms(&self, debt: &StoredBucket, now_ms: u64) -> u64 {
        let debtor = |debt: &StoredBucket| (debt.budget, debt.agent_id, debt.conversation_id);
        let stored = self
            .0
            .buckets
            .iter()
            .find(|stored| debtor(stored) == debtor(debt));
        stored.map_or(0, |stored| {
            stored
                .level_ms
                .saturating_sub(now_ms.saturating_sub(self.0.counted_ms))
        })
    }
}

impl Engine {
    /// Charges the budgets with the stored debts. Call this once, before any feed is read.
    pub(crate) fn restore_debts(&mut self, row: BucketsRow) {
        for debt in &row.buckets {
            self.shared.restore_debt(debt, row.counted_ms);
            self.feeds.restore_debt(debt, row.counted_ms);
        }
        self.debts = StoredDebts(row);
    }

    /// Stores the debts if that is due. Other agents cannot restart any other endpoint, so its debts stay in memory.
    pub(crate) fn keep_debts(&mut self, builder: &mut StepBuilder<'_>) {
        if !self.shared.local().sleeps() {
            return;
        }
        let mut debts = Vec::new();
        self.shared.list_debts(&mut debts, builder.now_ms);
        self.feeds.list_debts(&mut debts, builder.now_ms);
        if let Some(row) = self.debts.review(debts, builder.now_ms) {
            builder.commit(KeepBuckets { row: row.clone() });
        }
    }
}

#[cfg(test)]
mod tests {
    use conclave_crypto::AgentId;

    use super::*;
    use crate::store::rows::Budget;

    #[test]
    fn a_flood_of_names_pushes_neither_a_total_nor_a_larger_debt_out_of_the_row() {
        let of_agent = |number: u8| StoredBucket {
            agent_id: Some(AgentId::from_bytes([number; 16])),
            ..StoredBucket::total(Budget::Answers, 10_000 + u64::from(number))
        };
        let totals = [Budget::Answers, Budget::Downloads].map(|budget| StoredBucket::total(budget, 5_000));
        let debts: Vec<_> = (0..=255).map(of_agent).chain(totals).collect();
        let mut stored = StoredDebts::default();
        let kept = stored.review(debts.clone(), 0).unwrap().buckets.clone();
        assert_eq!(kept.len(), STORED_DEBTS_PER_BUDGET_MAX + 1);
        assert!(
            [totals[0], totals[1], of_agent(255)]
                .iter()
                .all(|debt| kept.contains(debt))
        );
        assert_eq!(stored.review(debts, 0), None);
    }
}
