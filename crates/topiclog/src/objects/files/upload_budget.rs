//! Limits how much each caller can upload per day, using one persistent token bucket per caller (see
//! [`crate::configuration::resource_budgets`]).

use conclave_limits::TokenBucket;
use conclave_sql::{Row, Sql, SqlError, Value};
use serde_json::json;

use crate::{
    configuration::resource_budgets::{DAY_MS, ROW_RETENTION_MS, budget_halving_count, charge_bucket},
    objects::archive::catalog::integer_params,
};

/// The table of upload budgets, with one row per caller. `earned_ms` is the time at which the caller's token
/// bucket is full again, and `bytes` is a running total for the operator. Backups omit the rows.
pub(super) const TABLE: &str = "CREATE TABLE usage (caller TEXT PRIMARY KEY, bytes INTEGER NOT NULL, earned_ms INTEGER NOT NULL) WITHOUT ROWID";

const WRITE: &str =
    "INSERT INTO usage VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET bytes = bytes + ?2, earned_ms = ?3";

/// The minimum charge for an upload, in bytes. A smaller file still needs just as many rows and requests.
const CHARGED_BYTES_MIN: u64 = 64 << 10;
/// The maximum number of entries that `largest_callers` returns.
const CALLERS_MAX: u32 = 1_000;

/// The daily upload allowance of each caller, which shrinks as the storage fills up.
#[derive(Clone, Copy, Debug)]
pub(super) struct DailyUploadBudget {
    bytes_per_day: u64,
}

impl DailyUploadBudget {
    /// Creates the budget for storage that is `filled_tenths` tenths full. `bytes_per_day` is the allowance
    /// while the storage is nearly empty.
    pub(super) fn new(bytes_per_day: u64, filled_tenths: u64) -> Self {
        Self {
            bytes_per_day: (bytes_per_day >> budget_halving_count(filled_tenths)).max(1),
        }
    }

    /// Charges an upload of `bytes` to `payer`. If the budget is already exhausted, charges nothing and
    /// returns the time to wait, in milliseconds, as the inner error.
    pub(super) fn charge(
        self,
        sql: &impl Sql,
        payer: &str,
        bytes: u64,
        now_ms: u64,
    ) -> Result<Result<(), u64>, SqlError> {
        let rows = sql.query("SELECT earned_ms FROM usage WHERE caller = ?", &[payer.into()])?;
        let bucket = TokenBucket::new(rows.first().map_or(Ok(0), |row| row.unsigned(0))?);
        // As long as the bucket is not empty, a file of any size is admitted.
        let wait_ms = bucket.wait_time(DAY_MS - 1, now_ms);
        if wait_ms > 0 {
            return Ok(Err(wait_ms));
        }
        let cost_ms = bytes.max(CHARGED_BYTES_MIN) * DAY_MS / self.bytes_per_day;
        let full_at_ms = charge_bucket(bucket, cost_ms, now_ms).full_at();
        let values = [payer.into(), Value::integer(bytes)?, Value::integer(full_at_ms)?];
        sql.execute(WRITE, &values).map(Ok)
    }
}

/// Deletes the budgets of callers that have been idle for a week.
pub(super) fn prune(sql: &impl Sql, now_ms: u64) -> Result<(), SqlError> {
    let oldest_ms = now_ms.saturating_sub(ROW_RETENTION_MS);
    sql.execute(
        "DELETE FROM usage WHERE earned_ms < ?",
        &integer_params([oldest_ms])?,
    )
}

/// Deletes the budget of `payer`.
pub(super) fn erase(sql: &impl Sql, payer: &str) -> Result<(), SqlError> {
    sql.execute("DELETE FROM usage WHERE caller = ?", &[payer.into()])
}

/// Lists the callers that have been charged the most bytes, in the same JSON format that shards use.
pub(super) fn largest_callers(sql: &impl Sql) -> Result<serde_json::Value, SqlError> {
    let statement = "SELECT caller, bytes FROM usage ORDER BY bytes DESC LIMIT ?";
    let entry = |row: &Row| Ok(json!({ "caller": row.text(0)?, "envelopes": 0, "bytes": row.unsigned(1)? }));
    let rows = sql.query(statement, &[CALLERS_MAX.into()])?;
    let callers = rows.iter().map(entry).collect::<Result<Vec<_>, SqlError>>()?;
    Ok(json!({ "callers": callers }))
}
