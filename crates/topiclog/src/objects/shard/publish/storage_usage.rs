//! Meters what each caller stores, and rejects new envelopes once a budget is exhausted. Start at
//! `Shard::check_budgets`.
//!
//! A budget is a token bucket that refills in a day. Persisting every charge would add a row write to each
//! publish, and an in-memory count would be lost when the shard hibernates. The shard therefore divides a
//! budget into *steps* and rounds each charge stochastically: a charge of a hundredth of a step is written as
//! one whole step, one time in a hundred. The total is correct on average, and is stored entirely in the
//! table (docs/decisions/0047-rate-limits-and-quotas.md).

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::{CallerId, TokenBucket, rate_limited};
use conclave_proto::conclave::internal::v1::{NewEnvelope, Retention};
use conclave_sql::{Sql, SqlError, Value};

use super::locks::Transaction;
use crate::{
    configuration::resource_budgets::{DAY_MS, MIB, ROW_RETENTION_MS, budget_halving_count, charge_bucket},
    objects::shard::{Shard, background_work::NS_PER_MS, retention::KEPT_HEAD_BYTES},
    platform::ObjectPlatform,
};

/// The usage table, with one row per storage budget in use. An empty `topic` stands for all topics. `bytes`
/// and `envelopes` are estimated totals for the operator. `earned_ms` is when the token bucket will be full
/// again. `blocked_until_ms` is 0 unless the budget was exhausted.
pub(in crate::objects::shard) const TABLE: &str = "CREATE TABLE usage (
    caller TEXT NOT NULL,
    topic BLOB NOT NULL,
    is_permanent INTEGER NOT NULL,
    bytes INTEGER NOT NULL,
    envelopes INTEGER NOT NULL,
    earned_ms INTEGER NOT NULL,
    blocked_until_ms INTEGER NOT NULL,
    PRIMARY KEY (caller, topic, is_permanent)
) WITHOUT ROWID";

/// The index of exhausted budgets. It is partial, so a caller that stays within its budgets causes no index
/// writes.
pub(in crate::objects::shard) const BLOCKED_INDEX: &str =
    "CREATE INDEX usage_blocked ON usage (caller, blocked_until_ms) WHERE blocked_until_ms > 0";

const LAST_BLOCK: &str = "SELECT coalesce(max(blocked_until_ms), 0) FROM usage INDEXED BY usage_blocked WHERE blocked_until_ms > 0";

const BLOCKS: &str = "SELECT topic, is_permanent, blocked_until_ms FROM usage INDEXED BY usage_blocked \
     WHERE caller = ? AND blocked_until_ms > 0 AND blocked_until_ms > ? ORDER BY blocked_until_ms DESC";

const FULL_AT: &str = "SELECT earned_ms FROM usage WHERE caller = ? AND topic = ? AND is_permanent = ?";

const WRITE: &str = "INSERT INTO usage VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7) ON CONFLICT DO UPDATE \
     SET bytes = bytes + ?4, envelopes = envelopes + ?5, earned_ms = ?6, blocked_until_ms = ?7";

/// The number of units into which a budget is divided for stochastic rounding. A higher number is more
/// precise but writes more rows.
const STEPS: u64 = 256;
/// The number of newly stored bytes after which the shard remeasures its size.
const MEASURE_AFTER_BYTES: u64 = 64 << 10;
/// The retry delay reported to callers when the shard is full, in milliseconds. Clients wait this long even
/// if a reshard frees up space sooner.
const FULL_DELAY_MS: u64 = 60 * 1_000;

/// In-memory usage state that saves database reads. Losing it does not reset any budget.
#[derive(Debug, Default)]
pub(in crate::objects::shard) struct UsageCache {
    /// The latest time until which any caller is blocked for exhausting a storage budget, or `None` until it
    /// has been loaded from the table.
    last_block_ms: Cell<Option<u64>>,
    size_bytes: Cell<Option<u64>>,
    unmeasured_bytes: Cell<u64>,
    pruned_ms: Cell<u64>,
    /// The charges of prepared cross-shard publishes. They are not persisted, so a publish that is applied
    /// after a restart is free.
    pub(super) prepared: RefCell<BTreeMap<Transaction, StorageCharges>>,
}

impl UsageCache {
    /// Invalidates the cached size, so that the shard remeasures it when it is next needed.
    pub(in crate::objects::shard) fn invalidate_size(&self) {
        self.size_bytes.set(None);
    }
}

/// Identifies one of a caller's storage budgets.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct BudgetScope {
    /// The topic that the budget covers, or empty for the budget across all topics.
    topic: Bytes,
    is_permanent: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct StorageAmount {
    bytes: u64,
    envelopes: u64,
}

/// The storage that one publish adds to this shard, and the caller that is charged for it.
#[derive(Debug)]
pub(super) struct StorageCharges {
    payer: Option<CallerId>,
    amounts: BTreeMap<BudgetScope, StorageAmount>,
    bytes: u64,
}

impl StorageCharges {
    fn add(&mut self, topic: Bytes, is_permanent: bool, bytes: u64) {
        let amount = self
            .amounts
            .entry(BudgetScope { topic, is_permanent })
            .or_default();
        amount.bytes += bytes;
        amount.envelopes += 1;
    }
}

impl<P: ObjectPlatform> Shard<P> {
    /// Computes the storage charges for a publish. `fresh` yields each new envelope and whether its topic is
    /// also new.
    pub(super) fn compute_storage_charges<'a>(
        &self,
        callers: &[CallerId],
        fresh: impl Iterator<Item = (&'a NewEnvelope, bool)>,
    ) -> StorageCharges {
        let payer = self.configuration.budgets.payer(callers.iter().cloned());
        let mut charges = StorageCharges {
            payer: payer.filter(|_| self.configuration.limit_scale.is_enabled),
            amounts: BTreeMap::new(),
            bytes: 0,
        };
        let mut new_topics = BTreeSet::new();
        for (envelope, is_new_topic) in fresh {
            let bytes = envelope.body.len() as u64;
            charges.bytes += bytes;
            for topic in [Bytes::new(), envelope.topic.clone()] {
                if envelope.retention() == Retention::Exempt {
                    charges.add(topic.clone(), true, bytes);
                }
                charges.add(topic, false, bytes);
            }
            // A new topic counts as permanent storage, because expiry removes neither the topic nor its
            // newest envelope, if that is small.
            if is_new_topic && new_topics.insert(&envelope.topic[..]) {
                charges.add(Bytes::new(), true, KEPT_HEAD_BYTES.into());
            }
        }
        charges
    }

    /// Returns an error status if the shard is full, or if the charges draw on an exhausted budget. A publish
    /// that contains only duplicates always passes.
    pub(super) fn check_budgets(&self, charges: &StorageCharges) -> Result<Option<Status>, SqlError> {
        if charges.amounts.is_empty() {
            return Ok(None);
        }
        if self.fullness_tenths()? >= 10 {
            // Remeasure next time, so that a deletion is noticed immediately.
            self.usage.invalidate_size();
            return Ok(Some(rate_limited("shard_capacity", FULL_DELAY_MS)));
        }
        let Some(payer) = &charges.payer else {
            return Ok(None);
        };
        let now_ms = self.platform.now_ns() / NS_PER_MS;
        if self.latest_blocked_until_ms()? <= now_ms {
            return Ok(None);
        }
        for row in self
            .platform
            .sql()
            .query(BLOCKS, &[payer.to_string().into(), Value::integer(now_ms)?])?
        {
            let scope = BudgetScope {
                topic: row.blob(0)?,
                is_permanent: row.unsigned(1)? != 0,
            };
            if charges.amounts.contains_key(&scope) {
                let category = match (scope.topic.is_empty(), scope.is_permanent) {
                    (true, false) => "storage",
                    (true, true) => "permanent_storage",
                    (false, _) => "topic_storage",
                };
                return Ok(Some(rate_limited(category, row.unsigned(2)? - now_ms)));
            }
        }
        Ok(None)
    }

    /// Deducts `charges` from the payer's budgets. Must be called in the transaction that stores the
    /// envelopes.
    pub(super) fn charge_storage(&self, charges: &StorageCharges) -> Result<(), SqlError> {
        self.usage.unmeasured_bytes.update(|bytes| bytes + charges.bytes);
        let Some(payer) = &charges.payer else {
            return Ok(());
        };
        let tenths = self.fullness_tenths()?.max(self.archive_fullness_tenths());
        let pressure = f64::from(1 << budget_halving_count(tenths));
        let mut random = [0; 4];
        self.platform.fill_random(&mut random);
        // The remainder after each rounding is again uniform in [0, 1), so one random number serves all the
        // roundings.
        let mut remainder = f64::from(u32::from_le_bytes(random)) / (f64::from(u32::MAX) + 1.0);
        for (scope, amount) in &charges.amounts {
            let exact_steps = self.fraction_of_budget(scope, *amount) * pressure * STEPS as f64;
            let steps = (remainder + exact_steps).floor();
            remainder = (remainder + exact_steps).fract();
            if steps > 0.0 {
                let estimate = |count: u64| (count as f64 * steps / exact_steps).round() as u64;
                let amount = StorageAmount {
                    bytes: estimate(amount.bytes),
                    envelopes: estimate(amount.envelopes),
                };
                self.write_usage(payer, scope, amount, steps as u64)?;
            }
        }
        Ok(())
    }

    /// Charges this shard's part of a cross-shard publish that has committed.
    pub(super) fn charge_prepared_storage(&self, transaction: Transaction) -> Result<(), SqlError> {
        self.usage
            .prepared
            .borrow()
            .get(&transaction)
            .map_or(Ok(()), |charges| self.charge_storage(charges))
    }

    /// Returns the fraction of a day's budget that `amount` consumes, by bytes or by envelope count,
    /// whichever is greater.
    fn fraction_of_budget(&self, scope: &BudgetScope, amount: StorageAmount) -> f64 {
        let budgets = &self.configuration.budgets;
        let budget = if scope.is_permanent {
            budgets.permanent
        } else {
            budgets.all
        };
        let percent = if scope.topic.is_empty() {
            100
        } else {
            budgets.topic_percent
        };
        let fraction = |used: u64, allowed: u64| {
            used as f64 / self.configuration.limit_scale.scale_count(allowed) as f64
        };
        let by_bytes = fraction(amount.bytes, u64::from(budget.mib) * MIB);
        by_bytes.max(fraction(amount.envelopes, budget.envelopes.into())) * 100.0 / f64::from(percent)
    }

    fn write_usage(
        &self,
        payer: &CallerId,
        scope: &BudgetScope,
        amount: StorageAmount,
        steps: u64,
    ) -> Result<(), SqlError> {
        let sql = self.platform.sql();
        let now_ms = self.platform.now_ns() / NS_PER_MS;
        if now_ms.abs_diff(self.usage.pruned_ms.get()) > DAY_MS {
            self.usage.pruned_ms.set(now_ms);
            let oldest_ms = Value::integer(now_ms.saturating_sub(ROW_RETENTION_MS))?;
            sql.execute("DELETE FROM usage WHERE earned_ms < ?", &[oldest_ms])?;
        }
        let mut values = vec![
            payer.to_string().into(),
            Value::Blob(scope.topic.clone()),
            scope.is_permanent.into(),
        ];
        let stored_ms = sql
            .query(FULL_AT, &values)?
            .first()
            .map_or(Ok(0), |row| row.unsigned(0))?;
        let bucket = charge_bucket(TokenBucket::new(stored_ms), steps * (DAY_MS / STEPS), now_ms);
        let blocked_until_ms = match bucket.wait_time(DAY_MS, now_ms) {
            0 => 0,
            wait_ms => now_ms + wait_ms,
        };
        self.usage
            .last_block_ms
            .set(Some(self.latest_blocked_until_ms()?.max(blocked_until_ms)));
        for number in [amount.bytes, amount.envelopes, bucket.full_at(), blocked_until_ms] {
            values.push(Value::integer(number)?);
        }
        sql.execute(WRITE, &values)
    }

    fn latest_blocked_until_ms(&self) -> Result<u64, SqlError> {
        if let Some(known) = self.usage.last_block_ms.get() {
            return Ok(known);
        }
        let rows = self.platform.sql().query(LAST_BLOCK, &[])?;
        let last_ms = rows.first().map_or(Ok(0), |row| row.unsigned(0))?;
        self.usage.last_block_ms.set(Some(last_ms));
        Ok(last_ms)
    }

    /// Returns how full the shard is, in whole tenths of its capacity.
    pub(in crate::objects::shard) fn fullness_tenths(&self) -> Result<u64, SqlError> {
        let bytes = match self.usage.size_bytes.get() {
            Some(bytes) if self.usage.unmeasured_bytes.get() < MEASURE_AFTER_BYTES => bytes,
            _ => {
                self.usage.unmeasured_bytes.set(0);
                self.platform.sql().size_bytes()?
            }
        };
        self.usage.size_bytes.set(Some(bytes));
        Ok(bytes * 10 / self.configuration.budgets.shard_capacity_bytes())
    }
}

/// Deletes the budgets of `caller`.
pub(in crate::objects::shard) fn erase_caller_usage(
    sql: &impl Sql,
    caller: &CallerId,
) -> Result<(), SqlError> {
    sql.execute("DELETE FROM usage WHERE caller = ?", &[caller.as_str().into()])
}
