//! Counts what each caller stores, and refuses new envelopes over a budget. Start at `Shard::check_budgets`.
//!
//! A budget is a token bucket that refills in a day. Writing every cost would add a row to each publish, and a count in
//! memory would be lost when the shard hibernates. So the shard uses stochastic rounding, to whole steps: a hundredth of
//! a step writes one step, once in a hundred times. The sum is right on average, and all of it is in the table
//! (docs/decisions/0047-who-pays.md).

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::{CallerId, TokenBucket, rate_limited};
use conclave_proto::conclave::internal::v1::{NewEnvelope, Retention};
use conclave_sql::{Sql, SqlError, Value};

use super::{Shard, locks::Transaction, recover::NS_PER_MS, retention::KEPT_HEAD_BYTES};
use crate::{
    budgets::{DAY_MS, MIB, ROW_KEPT_MS, charged, halvings},
    platform::ObjectPlatform,
};

/// One row for each budget in use. An empty `topic` stands for all topics. `bytes` and `envelopes` are estimated totals
/// for the operator. `earned_ms` is when the bucket is full again. `blocked_until_ms` is 0 unless the budget was used up.
pub(super) const TABLE: &str = "CREATE TABLE usage (
    caller TEXT NOT NULL,
    topic BLOB NOT NULL,
    is_permanent INTEGER NOT NULL,
    bytes INTEGER NOT NULL,
    envelopes INTEGER NOT NULL,
    earned_ms INTEGER NOT NULL,
    blocked_until_ms INTEGER NOT NULL,
    PRIMARY KEY (caller, topic, is_permanent)
) WITHOUT ROWID";

/// Partial, so that a caller within its budgets writes no index rows.
pub(super) const BLOCKED_INDEX: &str =
    "CREATE INDEX usage_blocked ON usage (caller, blocked_until_ms) WHERE blocked_until_ms > 0";

const LAST_BLOCK: &str = "SELECT coalesce(max(blocked_until_ms), 0) FROM usage INDEXED BY usage_blocked WHERE blocked_until_ms > 0";

const BLOCKS: &str = "SELECT topic, is_permanent, blocked_until_ms FROM usage INDEXED BY usage_blocked \
     WHERE caller = ? AND blocked_until_ms > 0 AND blocked_until_ms > ? ORDER BY blocked_until_ms DESC";

const FULL_AT: &str = "SELECT earned_ms FROM usage WHERE caller = ? AND topic = ? AND is_permanent = ?";

const WRITE: &str = "INSERT INTO usage VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7) ON CONFLICT DO UPDATE \
     SET bytes = bytes + ?4, envelopes = envelopes + ?5, earned_ms = ?6, blocked_until_ms = ?7";

/// The steps in a budget. More steps count more exactly and write more rows.
const STEPS: u64 = 256;
/// The shard measures its size again after it has stored this many bytes.
const MEASURE_AFTER_BYTES: u64 = 64 << 10;
/// How long a caller is told to wait for a full shard, in milliseconds. Clients wait that long even if a reshard makes room.
const FULL_DELAY_MS: u64 = 60 * 1_000;

/// What a shard remembers to avoid reads. Losing it resets no budget.
#[derive(Debug, Default)]
pub(super) struct Usage {
    /// No caller is blocked after this time. `None` until it is read.
    last_block_ms: Cell<Option<u64>>,
    size_bytes: Cell<Option<u64>>,
    unmeasured_bytes: Cell<u64>,
    pruned_ms: Cell<u64>,
    /// The charges of prepared publishes. A publish that is applied only after a restart is free.
    pub(super) prepared: RefCell<BTreeMap<Transaction, Charges>>,
}

impl Usage {
    /// Makes the shard measure its size again.
    pub(super) fn forget_size(&self) {
        self.size_bytes.set(None);
    }
}

/// One of a caller's budgets.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Scope {
    /// Empty for all topics together.
    topic: Bytes,
    is_permanent: bool,
}

#[derive(Clone, Copy, Debug, Default)]
struct Amount {
    bytes: u64,
    envelopes: u64,
}

/// What one publish adds to this shard, and who pays.
#[derive(Debug)]
pub(super) struct Charges {
    payer: Option<CallerId>,
    amounts: BTreeMap<Scope, Amount>,
    bytes: u64,
}

impl Charges {
    fn add(&mut self, topic: Bytes, is_permanent: bool, bytes: u64) {
        let amount = self.amounts.entry(Scope { topic, is_permanent }).or_default();
        amount.bytes += bytes;
        amount.envelopes += 1;
    }
}

impl<P: ObjectPlatform> Shard<P> {
    /// Adds up the new envelopes of a publish. Each comes with whether its topic is new too.
    pub(super) fn charges_for<'a>(
        &self,
        callers: &[CallerId],
        fresh: impl Iterator<Item = (&'a NewEnvelope, bool)>,
    ) -> Charges {
        let payer = self.configuration.budgets.payer(callers.iter().cloned());
        let mut charges = Charges {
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
            // A topic stays for ever, and so does its newest envelope if it is small.
            if is_new_topic && new_topics.insert(&envelope.topic[..]) {
                charges.add(Bytes::new(), true, KEPT_HEAD_BYTES.into());
            }
        }
        charges
    }

    /// Returns a refusal if the shard is full, or if the charges need a budget that is used up. Duplicates always pass.
    pub(super) fn check_budgets(&self, charges: &Charges) -> Result<Option<Status>, SqlError> {
        if charges.amounts.is_empty() {
            return Ok(None);
        }
        if self.filled_tenths()? >= 10 {
            // Measure again next time, to notice a deletion at once.
            self.usage.forget_size();
            return Ok(Some(rate_limited("shard_capacity", FULL_DELAY_MS)));
        }
        let Some(payer) = &charges.payer else {
            return Ok(None);
        };
        let now_ms = self.platform.now_ns() / NS_PER_MS;
        if self.last_block_ms()? <= now_ms {
            return Ok(None);
        }
        for row in self
            .platform
            .sql()
            .query(BLOCKS, &[payer.to_string().into(), Value::integer(now_ms)?])?
        {
            let scope = Scope {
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

    /// Takes `charges` from the budgets. Call it in the transaction that stores their envelopes.
    pub(super) fn charge(&self, charges: &Charges) -> Result<(), SqlError> {
        self.usage.unmeasured_bytes.update(|bytes| bytes + charges.bytes);
        let Some(payer) = &charges.payer else {
            return Ok(());
        };
        let tenths = self.filled_tenths()?.max(self.archive_tenths());
        let pressure = f64::from(1 << halvings(tenths));
        let mut random = [0; 4];
        self.platform.random(&mut random);
        // The remainder of one rounding is again uniform in [0, 1), so one random number serves all of them.
        let mut remainder = f64::from(u32::from_le_bytes(random)) / (f64::from(u32::MAX) + 1.0);
        for (scope, amount) in &charges.amounts {
            let exact_steps = self.fraction_of_budget(scope, *amount) * pressure * STEPS as f64;
            let steps = (remainder + exact_steps).floor();
            remainder = (remainder + exact_steps).fract();
            if steps > 0.0 {
                let estimate = |count: u64| (count as f64 * steps / exact_steps).round() as u64;
                let amount = Amount {
                    bytes: estimate(amount.bytes),
                    envelopes: estimate(amount.envelopes),
                };
                self.write_usage(payer, scope, amount, steps as u64)?;
            }
        }
        Ok(())
    }

    /// Charges this shard's part of a cross-shard publish that has committed.
    pub(super) fn charge_prepared(&self, transaction: Transaction) -> Result<(), SqlError> {
        self.usage
            .prepared
            .borrow()
            .get(&transaction)
            .map_or(Ok(()), |charges| self.charge(charges))
    }

    /// The part of a day's budget that `amount` takes: by bytes or by envelopes, whichever is more.
    fn fraction_of_budget(&self, scope: &Scope, amount: Amount) -> f64 {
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
        let fraction =
            |used: u64, allowed: u64| used as f64 / self.configuration.limit_scale.count(allowed) as f64;
        let by_bytes = fraction(amount.bytes, u64::from(budget.mib) * MIB);
        by_bytes.max(fraction(amount.envelopes, budget.envelopes.into())) * 100.0 / f64::from(percent)
    }

    fn write_usage(
        &self,
        payer: &CallerId,
        scope: &Scope,
        amount: Amount,
        steps: u64,
    ) -> Result<(), SqlError> {
        let sql = self.platform.sql();
        let now_ms = self.platform.now_ns() / NS_PER_MS;
        if now_ms.abs_diff(self.usage.pruned_ms.get()) > DAY_MS {
            self.usage.pruned_ms.set(now_ms);
            let oldest_ms = Value::integer(now_ms.saturating_sub(ROW_KEPT_MS))?;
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
        let bucket = charged(TokenBucket::new(stored_ms), steps * (DAY_MS / STEPS), now_ms);
        let blocked_until_ms = match bucket.wait(DAY_MS, now_ms) {
            0 => 0,
            wait_ms => now_ms + wait_ms,
        };
        self.usage
            .last_block_ms
            .set(Some(self.last_block_ms()?.max(blocked_until_ms)));
        for number in [amount.bytes, amount.envelopes, bucket.full_at(), blocked_until_ms] {
            values.push(Value::integer(number)?);
        }
        sql.execute(WRITE, &values)
    }

    fn last_block_ms(&self) -> Result<u64, SqlError> {
        if let Some(known) = self.usage.last_block_ms.get() {
            return Ok(known);
        }
        let rows = self.platform.sql().query(LAST_BLOCK, &[])?;
        let last_ms = rows.first().map_or(Ok(0), |row| row.unsigned(0))?;
        self.usage.last_block_ms.set(Some(last_ms));
        Ok(last_ms)
    }

    /// How many whole tenths of its capacity the shard uses.
    pub(super) fn filled_tenths(&self) -> Result<u64, SqlError> {
        let bytes = match self.usage.size_bytes.get() {
            Some(bytes) if self.usage.unmeasured_bytes.get() < MEASURE_AFTER_BYTES => bytes,
            _ => {
                self.usage.unmeasured_bytes.set(0);
                self.platform.sql().size_bytes()?
            }
        };
        self.usage.size_bytes.set(Some(bytes));
        Ok(bytes * 10 / self.configuration.budgets.shard_bytes())
    }
}

/// Deletes the budgets of `caller`.
pub(super) fn erase(sql: &impl Sql, caller: &CallerId) -> Result<(), SqlError> {
    sql.execute("DELETE FROM usage WHERE caller = ?", &[caller.as_str().into()])
}
