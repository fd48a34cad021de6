//! Periodic maintenance: deletes expired recipients (PUSH-226), and releases the topics that have lost their
//! last subscriber. Start at `Dispatcher::run_maintenance`.
//!
//! Maintenance runs on the hour, and only if there may be work to do, so an idle Dispatcher sleeps until a
//! recipient expires.

use bytes::Bytes;
use conclave_sql::{Sql, SqlError, Value};

use super::{Dispatcher, recipients::Recipient, subscriptions};
use crate::internal_messages::WatchRequest;

const HOUR_MS: u64 = 60 * 60 * 1_000;
/// The maximum numbers of recipients and of topics that one maintenance step processes.
const STEP_RECIPIENTS: u32 = 100;
const STEP_TOPICS: u32 = 1_000;
/// The delay before the next maintenance step if work remains, in milliseconds.
const STEP_PAUSE_MS: u64 = 1_000;

impl Dispatcher {
    /// Runs one step of maintenance if it is due. Returns the topics that the shards should stop watching.
    ///
    /// # Errors
    /// The database failed.
    pub fn run_maintenance(&self, sql: &impl Sql, now_ms: u64) -> Result<WatchRequest, SqlError> {
        sql.transaction(|| {
            let now = [Value::integer(now_ms)?];
            let statement = "UPDATE state SET chores_ms = NULL WHERE chores_ms <= ? RETURNING 1";
            if sql.query(statement, &now)?.is_empty() {
                return Ok(WatchRequest::default());
            }
            delete_expired_recipients(sql, now_ms)?;
            let version = subscriptions::latest_update_version(sql)?;
            let topics = unused_topics(sql, self.updates.oldest().unwrap_or(version + 1), now_ms)?;
            if may_have_unused_topics(sql)? {
                schedule_after(sql, now_ms)?;
            }
            Ok(WatchRequest { version, topics })
        })
    }

    /// Deletes the topics in `watch` once their shard has stopped watching them, except those that an update
    /// has added again in the meantime.
    ///
    /// # Errors
    /// The database failed.
    pub fn delete_released_topics(
        &self,
        sql: &impl Sql,
        watch: &WatchRequest,
        now_ms: u64,
    ) -> Result<(), SqlError> {
        sql.transaction(|| {
            for topic in &watch.topics {
                let values = [Value::Blob(topic.clone()), Value::integer(watch.version)?];
                sql.execute("DELETE FROM topic WHERE topic = ? AND version <= ?", &values)?;
            }
            match may_have_unused_topics(sql)? {
                true => schedule(sql, now_ms + STEP_PAUSE_MS),
                false => Ok(()),
            }
        })
    }
}

fn delete_expired_recipients(sql: &impl Sql, now_ms: u64) -> Result<(), SqlError> {
    let statement = "SELECT id FROM recipient WHERE expires_ms <= ? LIMIT ?";
    for row in sql.query(statement, &[Value::integer(now_ms)?, STEP_RECIPIENTS.into()])? {
        if let Some(recipient) = Recipient::load(sql, &row.blob(0)?)? {
            recipient.delete(sql, "expired", now_ms)?;
        }
    }
    let rows = sql.query("SELECT min(expires_ms) FROM recipient", &[])?;
    match rows.first().map_or(Ok(None), |row| row.optional_unsigned(0))? {
        Some(expires_ms) if expires_ms <= now_ms => schedule(sql, now_ms + STEP_PAUSE_MS),
        Some(expires_ms) => schedule_after(sql, expires_ms),
        None => Ok(()),
    }
}

/// Checks a batch of topics that are flagged as possibly unused and were last added before `version`. Returns
/// those without a subscriber, and clears the flag on the rest.
fn unused_topics(sql: &impl Sql, version: u64, now_ms: u64) -> Result<Vec<Bytes>, SqlError> {
    let statement = "SELECT topic, EXISTS (SELECT 1 FROM subscription WHERE subscription.topic = topic.topic) \
         FROM topic WHERE is_doubtful = 1 AND version < ? LIMIT ?";
    let rows = sql.query(statement, &[Value::integer(version)?, STEP_TOPICS.into()])?;
    let mut unused = Vec::new();
    for row in &rows {
        let topic = row.blob(0)?;
        match row.unsigned(1)? {
            0 => unused.push(topic),
            _ => sql.execute(
                "UPDATE topic SET is_doubtful = 0 WHERE topic = ?",
                &[Value::Blob(topic)],
            )?,
        }
    }
    // A full batch means that more topics may need checking, so schedule another maintenance step. If the
    // batch had unused topics, `delete_released_topics` schedules that step instead.
    if unused.is_empty() && rows.len() == STEP_TOPICS as usize {
        schedule(sql, now_ms + STEP_PAUSE_MS)?;
    }
    Ok(unused)
}

fn may_have_unused_topics(sql: &impl Sql) -> Result<bool, SqlError> {
    let rows = sql.query("SELECT 1 FROM topic WHERE is_doubtful = 1 LIMIT 1", &[])?;
    Ok(!rows.is_empty())
}

/// Schedules maintenance for the start of the next hour after `time_ms`, unless it is already scheduled
/// earlier.
pub(super) fn schedule_after(sql: &impl Sql, time_ms: u64) -> Result<(), SqlError> {
    schedule(sql, (time_ms / HOUR_MS + 1) * HOUR_MS)
}

fn schedule(sql: &impl Sql, at_ms: u64) -> Result<(), SqlError> {
    sql.execute(
        "UPDATE state SET chores_ms = ?1 WHERE chores_ms IS NULL OR chores_ms > ?1",
        &[Value::integer(at_ms)?],
    )
}
