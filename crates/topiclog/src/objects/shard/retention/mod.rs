//! Deletes expired envelopes from the alarm handler, a limited number of rows at a time (OPS-001, OPS-002).
//! Start at `delete_expired_envelopes`.
//!
//! An expired envelope stays readable until it is deleted, and publishing a deleted envelope again stores it
//! as new. The newest envelope of a topic is kept if it is small, so that the topic keeps its head. Envelopes
//! that are exempt from retention are also kept, and each conversation's latest post is *spared* (see
//! [`RetentionEpoch`]), unless the operator has set a time limit for idle groups.
//!
//! There is no expiry index, because it would cost one more row write per envelope. Instead, a *pass* scans
//! the table in id order and computes when the next pass is due. A pass runs about once a day if envelopes
//! expire daily, and never if none can expire. An expired but spared envelope does not schedule a pass. Once
//! an envelope with a higher epoch supersedes it, the next pass deletes it, and the newer envelope's own
//! expiry guarantees that there is such a pass.
//!
//! A pass can take longer than the shard stays in memory, and the envelopes that it keeps are still there
//! when the shard restarts. It therefore stores *checkpoints*, and resumes from the latest one.

mod epoch_scanner;

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
};

use conclave_sql::{Row, Sql, SqlError, Value};

use super::{
    Shard,
    background_work::{NS_PER_MS, RECOVERY_DELAY_MS},
    rows::{
        envelope_rows::{self, InsertedEnvelope},
        retention_epoch::RetentionEpoch,
    },
};
use crate::{objects::archive::catalog::only_row, platform::ObjectPlatform};
use epoch_scanner::{EpochScanner, RetentionVerdict};

pub(super) const TABLE: &str =
    "CREATE TABLE retention (id INTEGER PRIMARY KEY CHECK (id = 1), due_ms INTEGER NOT NULL)";

/// The migration that adds the columns for the checkpoint of a [`RetentionPass`]. Their defaults describe a
/// pass that has not started. `earliest_ns` is 0 if the pass has seen no future expiry.
pub(super) const ADD_CHECKPOINT: &[&str] = &[
    "ALTER TABLE retention ADD COLUMN after_seq INTEGER NOT NULL DEFAULT 0",
    "ALTER TABLE retention ADD COLUMN earliest_ns BLOB NOT NULL DEFAULT x'0000000000000000'",
    "ALTER TABLE retention ADD COLUMN scans BLOB NOT NULL DEFAULT x''",
];

/// The maximum number of expired envelopes that one step of a retention pass examines.
pub const SWEEP_ROWS: u32 = 500;
/// The maximum number of rows that one step of a retention pass searches for expired envelopes. A shard with
/// an archive can have 60 million rows.
pub const SKIP_ROWS: u32 = 10_000;
/// The pause between the steps of a retention pass, in milliseconds.
pub const SWEEP_PAUSE_MS: u64 = 1_000;
/// The number of steps between two checkpoints of a retention pass, about a minute's worth. Each checkpoint
/// is a billed write.
const CHECKPOINT_STEPS: u64 = 60;
/// How long an envelope is kept after its expiry, in milliseconds. Lets a pass collect a day's envelopes, and
/// prevents early deletion if the clock is wrong by less than this.
pub const EXPIRY_SLACK_MS: u64 = 24 * 60 * 60 * 1_000;
/// The minimum interval between retention passes, in milliseconds. Under steady traffic some envelope is
/// always about to expire, so without this limit the shard would scan its table continuously.
pub const PASS_INTERVAL_MS: u64 = 24 * 60 * 60 * 1_000;

/// The maximum size of an expired envelope that is kept because it is the newest of its topic, in bytes.
/// Without this limit, a caller could store any amount of data permanently by giving each envelope its own
/// topic.
pub const KEPT_HEAD_BYTES: u32 = 2_048;

const DELETE_LARGE: &str = "DELETE FROM envelope WHERE seq = ?";

const LAST_PUBLISH: &str = "SELECT server_ns FROM envelope WHERE topic_id = ? ORDER BY seq DESC LIMIT 1";

/// The SQL condition for a [`DeletionCandidate`]: the envelope expired before `?1`, or it is a commit or
/// proposal and `?2` indicates that idle groups are deleted.
macro_rules! is_candidate {
    () => {
        "(expiry_ns < ?1 AND expiry_ns != zeroblob(8) OR ?2 AND is_commit_or_proposal)"
    };
}

/// Summarises the next `?4` envelopes after sequence id `?3`: their count, the last id, the earliest expiry
/// at or after the cutoff `?1` (0 if there is none), and the id of the first deletion candidate.
const WINDOW: &str = concat!(
    "SELECT count(*), coalesce(max(seq), ?3), \
     coalesce(min(CASE WHEN expiry_ns >= ?1 THEN expiry_ns END), zeroblob(8)), min(CASE WHEN ",
    is_candidate!(),
    " THEN seq END) FROM (\
     SELECT seq, expiry_ns, is_commit_or_proposal FROM envelope WHERE seq > ?3 ORDER BY seq LIMIT ?4)"
);

/// Selects the first `?5` deletion candidates with sequence ids from `?3` to `?4`.
const CANDIDATES: &str = concat!(
    "SELECT seq, topic_id, server_ns, is_commit_or_proposal, epoch, coalesce(archived_bytes, length(body)) \
     FROM envelope WHERE seq BETWEEN ?3 AND ?4 AND ",
    is_candidate!(),
    " ORDER BY seq LIMIT ?5"
);

/// Deletes an envelope unless it is the newest of its topic.
const DELETE: &str =
    "DELETE FROM envelope WHERE seq = ?1 AND seq < (SELECT max(seq) FROM envelope WHERE topic_id = ?2)";

/// The schedule and progress of the passes that delete expired envelopes.
#[derive(Debug, Default)]
pub(super) struct RetentionSchedule {
    /// The stored start time of the next pass, in milliseconds since the Unix epoch.
    due_ms: Cell<Option<u64>>,
    pass: RefCell<RetentionPass>,
}

/// The progress of a retention pass.
#[derive(Debug, Default)]
struct RetentionPass {
    /// The sequence id of the last row scanned.
    after: u64,
    /// The earliest expiry among rows that are not yet due for deletion, in nanoseconds since the Unix epoch.
    earliest_ns: Option<u64>,
    /// The search for the highest `RetentionEpoch` on each topic. Envelopes with that epoch are kept even if
    /// they have expired.
    epoch_scanner: EpochScanner,
    /// The number of steps that have run since the pass or the shard started, whichever was later.
    steps: u64,
}

impl RetentionPass {
    /// Resumes a pass from the checkpoint in the first three columns of `row`.
    fn from_checkpoint(row: &Row) -> Result<Self, SqlError> {
        Ok(Self {
            after: row.unsigned(0)?,
            earliest_ns: Some(envelope_rows::read_timestamp_ns(row, 1)?).filter(|expiry_ns| *expiry_ns != 0),
            epoch_scanner: EpochScanner::decode(&row.blob(2)?),
            steps: 0,
        })
    }

    fn store_checkpoint(&self, sql: &impl Sql) -> Result<(), SqlError> {
        let values = [
            Value::integer(self.after)?,
            Value::from(&self.earliest_ns.unwrap_or(0).to_be_bytes()[..]),
            self.epoch_scanner.encode().into(),
        ];
        sql.execute(
            "UPDATE retention SET after_seq = ?, earliest_ns = ?, scans = ?",
            &values,
        )
    }

    /// Moves the pass past the sequence id `after`. Stores a checkpoint after the first step, so that the
    /// pass advances however often the shard restarts, and then every [`CHECKPOINT_STEPS`] steps.
    fn advance(&mut self, sql: &impl Sql, after: u64) -> Result<(), SqlError> {
        self.after = after;
        if self.steps.is_multiple_of(CHECKPOINT_STEPS) {
            self.store_checkpoint(sql)?;
        }
        self.steps += 1;
        Ok(())
    }

    fn record_expiry(&mut self, expiry_ns: u64) {
        self.earliest_ns = Some(self.earliest_ns.map_or(expiry_ns, |known| known.min(expiry_ns)));
    }
}

/// An envelope that may be due for deletion: either it has expired, or it is a commit whose group may be
/// idle.
struct DeletionCandidate {
    sequence_id: u64,
    topic_id: i64,
    server_ns: u64,
    is_commit_or_proposal: bool,
    epoch: RetentionEpoch,
    body_bytes: u64,
}

impl DeletionCandidate {
    fn from_row(row: &Row) -> Result<Self, SqlError> {
        Ok(Self {
            sequence_id: row.unsigned(0)?,
            topic_id: row.integer(1)?,
            server_ns: envelope_rows::read_timestamp_ns(row, 2)?,
            is_commit_or_proposal: row.unsigned(3)? != 0,
            epoch: RetentionEpoch::from_column(row, 4)?,
            body_bytes: row.unsigned(5)?,
        })
    }
}

/// The range of the envelope table that one step of a retention pass covers.
struct RetentionPassWindow {
    /// The deletion candidates in the window, in id order.
    candidates: Vec<DeletionCandidate>,
    /// The last sequence id that the window covers.
    last: u64,
    /// Whether the window reaches the end of the table.
    is_final: bool,
    /// The earliest expiry among the searched rows that are not yet due for deletion, in nanoseconds since
    /// the Unix epoch.
    earliest_ns: Option<u64>,
}

/// One step of a retention pass, which processes a bounded range of the envelope table.
struct RetentionPassStep<'a, S> {
    sql: &'a S,
    /// The current time, in nanoseconds since the Unix epoch.
    now_ns: u64,
    /// The deletion cutoff: the current time minus [`EXPIRY_SLACK_MS`], in nanoseconds since the Unix epoch.
    cutoff_ns: u64,
    /// How long after its last publish a group counts as idle, in nanoseconds, or `None` if the operator has
    /// set no limit.
    idle_ns: Option<u64>,
}

impl<S: Sql> RetentionPassStep<'_, S> {
    /// Finds the next deletion candidates after the sequence id `after`. SQLite filters out all other rows,
    /// which is far cheaper than returning them, so spared envelopes scattered across the table do not slow
    /// the pass down.
    fn next_window(&self, after: u64) -> Result<RetentionPassWindow, SqlError> {
        let cutoff = Value::from(&self.cutoff_ns.to_be_bytes()[..]);
        let ends_idle_groups = Value::from(self.idle_ns.is_some());
        let parameters = [
            cutoff.clone(),
            ends_idle_groups.clone(),
            Value::integer(after)?,
            SKIP_ROWS.into(),
        ];
        let summary = only_row(self.sql.query(WINDOW, &parameters)?);
        let mut window = RetentionPassWindow {
            candidates: Vec::new(),
            last: summary.unsigned(1)?,
            is_final: summary.unsigned(0)? < u64::from(SKIP_ROWS),
            earliest_ns: Some(envelope_rows::read_timestamp_ns(&summary, 2)?)
                .filter(|expiry_ns| *expiry_ns != 0),
        };
        let Some(first) = summary.optional_unsigned(3)? else {
            return Ok(window);
        };
        let parameters = [
            cutoff,
            ends_idle_groups,
            Value::integer(first)?,
            Value::integer(window.last)?,
            SWEEP_ROWS.into(),
        ];
        let found = self.sql.query(CANDIDATES, &parameters)?;
        window.candidates = found
            .iter()
            .map(DeletionCandidate::from_row)
            .collect::<Result<_, _>>()?;
        if let Some(last_that_fits) = window.candidates.get(SWEEP_ROWS as usize - 1) {
            window.last = last_that_fits.sequence_id;
            window.is_final = false;
        }
        Ok(window)
    }

    /// Deletes the candidates that no retention rule protects. If `epoch_scanner`, which scans a
    /// topic to decide what to keep, reaches its row limit for this step, stops early and returns the
    /// sequence id of the first candidate left for the next step.
    fn delete_due(
        &self,
        candidates: &[DeletionCandidate],
        epoch_scanner: &mut EpochScanner,
    ) -> Result<Option<u64>, SqlError> {
        epoch_scanner.start_step(self.now_ns);
        for candidate in candidates {
            let verdict = epoch_scanner.check_retention(
                self.sql,
                candidate.topic_id,
                candidate.epoch,
                candidate.server_ns,
            )?;
            let stays_until_idle = match verdict {
                RetentionVerdict::Keep => true,
                RetentionVerdict::Delete => candidate.is_commit_or_proposal,
                RetentionVerdict::Undecided => return Ok(Some(candidate.sequence_id)),
            };
            if !stays_until_idle || self.is_topic_idle(candidate.topic_id)? {
                self.delete(candidate)?;
            }
        }
        Ok(None)
    }

    /// Returns whether a topic's last publish is older than the operator's time limit for idle groups.
    fn is_topic_idle(&self, topic_id: i64) -> Result<bool, SqlError> {
        let Some(idle_ns) = self.idle_ns else {
            return Ok(false);
        };
        let newest = only_row(self.sql.query(LAST_PUBLISH, &[Value::integer(topic_id)?])?);
        Ok(envelope_rows::read_timestamp_ns(&newest, 0)?.saturating_add(idle_ns) < self.cutoff_ns)
    }

    /// Deletes an envelope, unless it must be kept as the head of its topic.
    fn delete(&self, candidate: &DeletionCandidate) -> Result<(), SqlError> {
        let key = [
            Value::integer(candidate.sequence_id)?,
            Value::integer(candidate.topic_id)?,
        ];
        // A group's newest envelope is the only record of its last publish, so it stays until the group is
        // idle.
        let idle_at_ns = candidate.server_ns.saturating_add(self.idle_ns.unwrap_or(0));
        if candidate.body_bytes > u64::from(KEPT_HEAD_BYTES) && idle_at_ns < self.cutoff_ns {
            self.sql.execute(DELETE_LARGE, &key[..1])
        } else {
            self.sql.execute(DELETE, &key)
        }
    }
}

impl RetentionSchedule {
    pub(super) fn load(sql: &impl Sql) -> Result<Self, SqlError> {
        let rows = sql.query("SELECT after_seq, earliest_ns, scans, due_ms FROM retention", &[])?;
        let Some(row) = rows.first() else {
            return Ok(Self::default());
        };
        Ok(Self {
            due_ms: Cell::new(Some(row.unsigned(3)?)),
            pass: RefCell::new(RetentionPass::from_checkpoint(row)?),
        })
    }

    pub(super) fn due_ms(&self) -> Option<u64> {
        self.due_ms.get()
    }

    /// Changes when the pass is due, and keeps its checkpoint.
    fn set_due_ms(&self, sql: &impl Sql, due_ms: u64) -> Result<(), SqlError> {
        sql.execute(
            "INSERT INTO retention (id, due_ms) VALUES (1, ?1) ON CONFLICT (id) DO UPDATE SET due_ms = ?1",
            &[Value::integer(due_ms)?],
        )?;
        self.due_ms.set(Some(due_ms));
        Ok(())
    }

    /// Deletes the checkpoint of a finished pass, and schedules the next pass if one is needed.
    fn finish_pass(&self, sql: &impl Sql, next_due_ms: Option<u64>) -> Result<(), SqlError> {
        match next_due_ms {
            Some(due) => sql.execute(
                "INSERT OR REPLACE INTO retention (id, due_ms) VALUES (1, ?)",
                &[Value::integer(due)?],
            )?,
            None => sql.execute("DELETE FROM retention", &[])?,
        }
        self.due_ms.set(next_due_ms);
        Ok(())
    }

    /// Brings the next retention pass forward if the new envelopes in `fresh` are due for deletion before it.
    /// Returns whether it did.
    fn schedule_for_envelopes(&self, sql: &impl Sql, fresh: &[InsertedEnvelope]) -> Result<bool, SqlError> {
        let expiries = fresh.iter().map(|stored| stored.receipt.expiry_ns);
        let Some(earliest) = expiries.filter(|expiry| *expiry > 0).min() else {
            return Ok(false);
        };
        let due = deletable_at_ms(earliest);
        // No change is needed if a pass is already due by then. That includes a running pass, whose due time
        // is in the past and which will reach the new rows.
        if self.due_ms.get().is_some_and(|known| known <= due) {
            return Ok(false);
        }
        self.set_due_ms(sql, due).map(|()| true)
    }

    /// Runs one step of a retention pass, which deletes expired envelopes. Returns when the next step is due,
    /// in milliseconds since the Unix epoch. A group's commits and a conversation's latest post are kept
    /// until `idle_ns` after the last publish to their group.
    fn run_deletion_step(
        &self,
        sql: &impl Sql,
        now_ns: u64,
        idle_ns: Option<u64>,
    ) -> Result<Option<u64>, SqlError> {
        let step = RetentionPassStep {
            sql,
            now_ns,
            // At least 1, because an expiry of 0 means "never" and must not count as a future expiry.
            cutoff_ns: now_ns.saturating_sub(EXPIRY_SLACK_MS * NS_PER_MS).max(1),
            idle_ns,
        };
        let mut pass = self.pass.borrow_mut();
        let window = step.next_window(pass.after)?;
        if let Some(expiry_ns) = window.earliest_ns {
            pass.record_expiry(expiry_ns);
        }
        let undecided = sql.transaction(|| step.delete_due(&window.candidates, &mut pass.epoch_scanner))?;
        if undecided.is_some() || !window.is_final {
            pass.advance(sql, undecided.map_or(window.last, |sequence_id| sequence_id - 1))?;
            return Ok(Some(now_ns / NS_PER_MS + SWEEP_PAUSE_MS));
        }
        let not_before_ms = now_ns / NS_PER_MS + PASS_INTERVAL_MS;
        let due = pass
            .earliest_ns
            .map(|expiry| deletable_at_ms(expiry).max(not_before_ms));
        let due = if idle_ns.is_some() {
            Some(not_before_ms)
        } else {
            due
        };
        self.finish_pass(sql, due)?;
        *pass = RetentionPass::default();
        Ok(due)
    }
}

/// Returns how long ago the unfinished retention pass became due, in milliseconds, if that is at least
/// [`PASS_INTERVAL_MS`].
pub(crate) fn overdue_ms(sql: &impl Sql, now_ms: u64) -> Result<Option<u64>, SqlError> {
    let row = only_row(sql.query("SELECT min(due_ms) FROM retention", &[])?);
    let late_ms = row
        .optional_unsigned(0)?
        .map(|due_ms| now_ms.saturating_sub(due_ms));
    Ok(late_ms.filter(|late_ms| *late_ms >= PASS_INTERVAL_MS))
}

/// Returns the first millisecond at which an envelope with this expiry may be deleted.
fn deletable_at_ms(expiry_ns: u64) -> u64 {
    expiry_ns / NS_PER_MS + EXPIRY_SLACK_MS + 1
}

impl<P: ObjectPlatform> Shard<P> {
    /// Schedules a retention pass for the earliest expiry in `fresh`. Errors are ignored, because a later
    /// envelope will schedule the pass instead.
    pub(super) fn schedule_envelope_expiry(&self, fresh: &[InsertedEnvelope]) {
        if let Ok(true) = self.retention.schedule_for_envelopes(self.platform.sql(), fresh) {
            self.schedule_retention();
        }
    }

    /// Runs one step of a retention pass if one is due, and sets the alarm for the next step.
    pub(super) fn delete_expired_envelopes(self: &Rc<Self>) {
        let now_ns = self.platform.now_ns();
        let is_due = self
            .retention
            .due_ms()
            .is_some_and(|due| due <= now_ns / NS_PER_MS);
        if !is_due || !self.may_expire_or_compact() {
            self.schedule_retention();
            return;
        }
        // Set the retry alarm first, in case the sweep fails.
        self.schedule_alarm_at(now_ns / NS_PER_MS + RECOVERY_DELAY_MS);
        if let Ok(Some(next)) =
            self.retention
                .run_deletion_step(self.platform.sql(), now_ns, self.idle_group_timeout_ns())
        {
            self.schedule_alarm_at(next);
        }
        self.schedule_archiving();
    }

    fn idle_group_timeout_ns(&self) -> Option<u64> {
        let seconds = self.configuration.budgets.idle_group_seconds;
        (seconds > 0).then(|| u64::from(seconds) * 1_000 * NS_PER_MS)
    }

    pub(super) fn schedule_retention(&self) {
        if !self.may_expire_or_compact() {
            return;
        }
        // The time at which a group becomes idle is not stored, so a pass must run daily while an idle limit
        // is set.
        let tomorrow_ms = self.platform.now_ns() / NS_PER_MS + PASS_INTERVAL_MS;
        if self.idle_group_timeout_ns().is_some()
            && self.retention.due_ms().is_none_or(|due| due > tomorrow_ms)
        {
            // On failure, the next restart or alarm retries.
            let _ = self.retention.set_due_ms(self.platform.sql(), tomorrow_ms);
        }
        if let Some(due) = self.retention.due_ms() {
            self.schedule_alarm_at(due);
        }
    }
}

#[cfg(test)]
mod tests;
