//! Reports how full a shard and its archive are. The operator sees this report in both `status` and
//! `/metrics`.

use conclave_sql::{Sql, SqlError};
use serde_json::{Value, json};

use crate::{
    Configuration,
    configuration::resource_budgets::budget_halving_count,
    objects::{
        archive::{
            archive_due_ms,
            catalog::{self, ArchiveProgress},
        },
        shard::retention,
    },
};

/// How overdue a body must be before archiving is reported as behind schedule, in seconds.
const BEHIND_SECONDS: u64 = 60 * 60;

/// Builds the `archive` field of a shard's report. Each `advice` entry is a sentence fragment that is meant
/// to follow the shard's name.
pub(super) fn build_report(
    sql: &impl Sql,
    configuration: &Configuration,
    now_ms: u64,
) -> Result<Value, SqlError> {
    let progress = ArchiveProgress::load(sql)?;
    let settings = &configuration.archive;
    let is_on = settings.capacity_mib > 0;
    let oldest_ms = progress.oldest_ms.filter(|_| is_on);
    let lag_seconds = oldest_ms.map_or(0, |oldest_ms| {
        now_ms.saturating_sub(archive_due_ms(oldest_ms, settings.archive_after_ms())) / 1_000
    });
    let is_behind = lag_seconds >= BEHIND_SECONDS;
    let needs_more_shards = !is_behind
        && budget_halving_count(10 * sql.size_bytes()? / configuration.budgets.shard_capacity_bytes()) > 0;
    let mut advice = Vec::new();
    if !progress.failure.is_empty() {
        advice.push(format!("cannot use its archive: {}", progress.failure));
    }
    if is_on && 10 * progress.bytes >= 8 * settings.capacity_bytes() {
        advice.push(
            "has used at least 80% of its archive capacity; raise CONCLAVE_ARCHIVE_CAPACITY_MIB".to_owned(),
        );
    }
    if is_behind {
        advice.push(format!(
            "is {} h behind on archiving envelope bodies",
            lag_seconds / 3_600
        ));
    }
    if let Some(overdue_ms) = retention::overdue_ms(sql, now_ms)? {
        advice.push(format!(
            "is {} h behind on deleting expired envelopes; if this persists, check whether it keeps \
             restarting",
            overdue_ms / 3_600_000
        ));
    }
    if catalog::uses_borrowed_segments(sql)? {
        advice.push(
            "is still copying its share of the archive after a reshard; backups will be larger until it \
             finishes"
                .to_owned(),
        );
    }
    Ok(json!({
        "bytes": progress.bytes,
        "hasWaitingBodies": progress.oldest_ms.is_some(),
        "lagSeconds": lag_seconds,
        "needsMoreShards": needs_more_shards,
        "advice": advice,
    }))
}
