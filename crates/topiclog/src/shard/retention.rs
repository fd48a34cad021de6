//! Deletes expired envelopes from the alarm, a limited number of rows at a time (OPS-001, OPS-002). Start at
//! `sweep_expired`.
//!
//! An expired envelope stays readable until it is deleted. The newest envelope of a topic stays if it is small, so that
//! the topic keeps its head. Publishing a deleted envelope again stores it as new. Exempt envelopes stay too, unless the
//! operator has set an end for the commits of idle groups.
//!
//! There is no expiry index, which would cost one more row write per envelope. Instead, a pass scans the table in id
//! order and computes when the next pass is due. It runs about once a day if envelopes expire daily, and never if none
//! can expire.

use std::{cell::Cell, rc::Rc};

use conclave_sql::{Sql, SqlError, Value};

use super::{Shard, batch::Fresh, recover::NS_PER_MS, rows};
use crate::platform::ObjectPlatform;

pub(super) const TABLE: &str =
    "CREATE TABLE retention (id INTEGER PRIMARY KEY CHECK (id = 1), due_ms INTEGER NOT NULL)";

/// Rows scanned in one step of a pass.
pub const SWEEP_ROWS: u32 = 500;
/// Rows that one step skips if none of them has expired. A shard with an archive can have 60 million rows.
pub const SKIP_ROWS: u32 = 10_000;
/// Pause between the steps of a pass, in milliseconds.
pub const SWEEP_PAUSE_MS: u64 = 1_000;
/// How long an envelope is kept after its expiry, in milliseconds. Lets a pass collect a day's envelopes, and prevents
/// early deletion if the clock is wrong by less than this.
pub const EXPIRY_SLACK_MS: u64 = 24 * 60 * 60 * 1_000;
/// The shortest time between two passes, in milliseconds. Under steady traffic some envelope is always about to expire,
/// so without this limit the shard would scan its table all the time.
pub const PASS_INTERVAL_MS: u64 = 24 * 60 * 60 * 1_000;

/// The largest expired envelope that stays because it is the newest of its topic, in bytes. Without this limit, a
/// caller could store anything for ever by giving each envelope its own topic.
pub const KEPT_HEAD_BYTES: u32 = 2_048;

const DELETE_LARGE: &str = "DELETE FROM envelope WHERE seq = ?";

const LAST_PUBLISH: &str = "SELECT server_ns FROM envelope WHERE topic_id = ? ORDER BY seq DESC LIMIT 1";

const SWEEP: &str = "SELECT seq, topic_id, expiry_ns, is_commit_or_proposal, \
     coalesce(archived_bytes, length(body)), server_ns FROM envelope WHERE seq > ? ORDER BY seq LIMIT ?";

/// Selects the last id and the earliest expiry of the next `?2` envelopes, if there are that many and none has expired
/// before `?3`. The expiry is 0 if all are exempt.
const SKIP: &str = "SELECT last, coalesce(earliest, zeroblob(8)) FROM (\
     SELECT count(*) AS found, max(seq) AS last, min(nullif(expiry_ns, zeroblob(8))) AS earliest \
     FROM (SELECT seq, expiry_ns FROM envelope WHERE seq > ?1 ORDER BY seq LIMIT ?2)) \
     WHERE found = ?2 AND coalesce(earliest >= ?3, 1)";

/// Deletes an envelope unless it is the newest of its topic.
const DELETE: &str =
    "DELETE FROM envelope WHERE seq = ?1 AND seq < (SELECT max(seq) FROM envelope WHERE topic_id = ?2)";

/// The schedule and progress of deletion.
#[derive(Debug, Default)]
pub(super) struct Retention {
    /// The stored start time of the next pass, in milliseconds since the Unix epoch.
    due_ms: Cell<Option<u64>>,
    pass: Cell<Pass>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Pass {
    /// The sequence id of the last row scanned.
    after: u64,
    /// The earliest expiry among rows that are not yet due for deletion, in nanoseconds since the Unix epoch.
    earliest_ns: Option<u64>,
}

impl Pass {
    fn keep_until(&mut self, expiry_ns: u64) {
        self.earliest_ns = Some(self.earliest_ns.map_or(expiry_ns, |known| known.min(expiry_ns)));
    }

    /// Skips the next [`SKIP_ROWS`] rows if none is due for deletion. That is far cheaper than passing them out of SQLite.
    fn skip_unexpired(&mut self, sql: &impl Sql, now_ns: u64) -> Result<(), SqlError> {
        let due_ns = now_ns.saturating_sub(EXPIRY_SLACK_MS * NS_PER_MS).to_be_bytes();
        let parameters = [Value::integer(self.after)?, SKIP_ROWS.into(), due_ns[..].into()];
        if let Some(row) = sql.query(SKIP, &parameters)?.first() {
            self.after = row.unsigned(0)?;
            if let expiry_ns @ 1.. = rows::nanos(row, 1)? {
                self.keep_until(expiry_ns);
            }
        }
        Ok(())
    }
}

impl Retention {
    pub(super) fn load(sql: &impl Sql) -> Result<Self, SqlError> {
        let rows = sql.query("SELECT due_ms FROM retention", &[])?;
        Ok(Self {
            due_ms: Cell::new(rows.first().map(|row| row.unsigned(0)).transpose()?),
            pass: Cell::default(),
        })
    }

    pub(super) fn due_ms(&self) -> Option<u64> {
        self.due_ms.get()
    }

    fn set_due(&self, sql: &impl Sql, due_ms: Option<u64>) -> Result<(), SqlError> {
        match due_ms {
            Some(due) => sql.execute(
                "INSERT INTO retention (id, due_ms) VALUES (1, ?1) ON CONFLICT (id) DO UPDATE SET due_ms = ?1",
                &[Value::integer(due)?],
            )?,
            None => sql.execute("DELETE FROM retention", &[])?,
        }
        self.due_ms.set(due_ms);
        Ok(())
    }

    /// Records the expiries of new envelopes. Returns whether the next pass moved earlier.
    fn note(&self, sql: &impl Sql, fresh: &[Fresh]) -> Result<bool, SqlError> {
        let expiries = fresh.iter().map(|stored| stored.receipt.expiry_ns);
        let Some(earliest) = expiries.filter(|expiry| *expiry > 0).min() else {
            return Ok(false);
        };
        let due = due_after(earliest);
        // This also covers a running pass: it is already due, and will reach the new rows.
        if self.due_ms.get().is_some_and(|known| known <= due) {
            return Ok(false);
        }
        self.set_due(sql, Some(due)).map(|()| true)
    }

    /// Runs one step of a pass. Returns when the next step is due, in milliseconds since the Unix epoch. Commits expire
    /// `idle_ns` after the last publish to their group.
    fn sweep(&self, sql: &impl Sql, now_ns: u64, idle_ns: Option<u64>) -> Result<Option<u64>, SqlError> {
        let mut pass = self.pass.get();
        // The end of an idle group's commits is not stored in their rows.
        if idle_ns.is_none() {
            pass.skip_unexpired(sql, now_ns)?;
        }
        let rows = sql.query(SWEEP, &[Value::integer(pass.after)?, SWEEP_ROWS.into()])?;
        sql.transaction(|| {
            for row in &rows {
                let (sequence_id, mut expiry_ns) = (row.unsigned(0)?, rows::nanos(row, 2)?);
                let key = [Value::integer(sequence_id)?, Value::integer(row.integer(1)?)?];
                pass.after = sequence_id;
                if let Some(idle_ns) = idle_ns
                    && row.unsigned(3)? != 0
                    && let Some(newest) = sql.query(LAST_PUBLISH, &key[1..])?.first()
                {
                    expiry_ns = rows::nanos(newest, 0)?.saturating_add(idle_ns);
                }
                if expiry_ns == 0 {
                    continue;
                }
                let is_past = |time_ns: u64| time_ns.saturating_add(EXPIRY_SLACK_MS * NS_PER_MS) < now_ns;
                if is_past(expiry_ns) {
                    // A group's newest envelope is the only record of its last publish, so it stays until the group is idle.
                    let idle_at_ns = rows::nanos(row, 5)?.saturating_add(idle_ns.unwrap_or(0));
                    if row.unsigned(4)? > u64::from(KEPT_HEAD_BYTES) && is_past(idle_at_ns) {
                        sql.execute(DELETE_LARGE, &key[..1])?;
                    } else {
                        sql.execute(DELETE, &key)?;
                    }
                } else {
                    pass.keep_until(expiry_ns);
                }
            }
            Ok::<(), SqlError>(())
        })?;
        if rows.len() as u64 == u64::from(SWEEP_ROWS) {
            self.pass.set(pass);
            return Ok(Some(now_ns / NS_PER_MS + SWEEP_PAUSE_MS));
        }
        self.pass.set(Pass::default());
        let not_before_ms = now_ns / NS_PER_MS + PASS_INTERVAL_MS;
        let due = pass
            .earliest_ns
            .map(|expiry| due_after(expiry).max(not_before_ms));
        let due = if idle_ns.is_some() {
            Some(not_before_ms)
        } else {
            due
        };
        self.set_due(sql, due)?;
        Ok(due)
    }
}

/// Returns the first millisecond at which an envelope with this expiry may be deleted.
fn due_after(expiry_ns: u64) -> u64 {
    expiry_ns / NS_PER_MS + EXPIRY_SLACK_MS + 1
}

impl<P: ObjectPlatform> Shard<P> {
    /// Schedules a pass for the earliest expiry in `fresh`. Ignores errors: a later envelope schedules it instead.
    pub(super) fn note_expiries(&self, fresh: &[Fresh]) {
        if let Ok(true) = self.retention.note(self.platform.sql(), fresh) {
            self.arm_retention();
        }
    }

    /// Runs one step of a pass if it is due, and sets the alarm for the next.
    pub(super) fn sweep_expired(self: &Rc<Self>) {
        let now_ns = self.platform.now_ns();
        let is_due = self
            .retention
            .due_ms()
            .is_some_and(|due| due <= now_ns / NS_PER_MS);
        if !is_due || !self.may_clean_up() {
            self.arm_retention();
            return;
        }
        // Set the retry alarm first, in case the sweep fails.
        self.arm_at(now_ns / NS_PER_MS + super::recover::RECOVERY_DELAY_MS);
        if let Ok(Some(next)) = self
            .retention
            .sweep(self.platform.sql(), now_ns, self.idle_group_ns())
        {
            self.arm_at(next);
        }
        self.arm_archiving();
    }

    fn idle_group_ns(&self) -> Option<u64> {
        let seconds = self.configuration.budgets.idle_group_seconds;
        (seconds > 0).then(|| u64::from(seconds) * 1_000 * NS_PER_MS)
    }

    pub(super) fn arm_retention(&self) {
        if !self.may_clean_up() {
            return;
        }
        // Commits have no stored expiry, so a pass runs every day while idle groups can end.
        let tomorrow_ms = self.platform.now_ns() / NS_PER_MS + PASS_INTERVAL_MS;
        if self.idle_group_ns().is_some() && self.retention.due_ms().is_none_or(|due| due > tomorrow_ms) {
            // After an error, the next restart or alarm tries again.
            let _ = self.retention.set_due(self.platform.sql(), Some(tomorrow_ms));
        }
        if let Some(due) = self.retention.due_ms() {
            self.arm_at(due);
        }
    }
}
