//! Deletes expired envelopes from the alarm, a limited number of rows at a time (OPS-001, OPS-002). Start at
//! `sweep_expired`.
//!
//! An expired envelope stays readable until it is deleted. The newest envelope of a topic stays if it is small, so that
//! the topic keeps its head. Publishing a deleted envelope again stores it as new. Exempt envelopes stay too, and so does
//! each conversation's latest post (see [`Epoch`]), unless the operator has set a limit for idle groups.
//!
//! There is no expiry index, which would cost one more row write per envelope. Instead, a pass scans the table in id
//! order and computes when the next pass is due. It runs about once a day if envelopes expire daily, and never if none
//! can expire. A spared envelope that has expired schedules no pass. Once a higher epoch releases it, the next pass
//! deletes it, and the envelope with the higher epoch guarantees that pass through its own expiry.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
};

use conclave_sql::{Row, Sql, SqlError, Value};

use super::{
    Shard,
    batch::Fresh,
    recover::NS_PER_MS,
    rows,
    sparing::{Sparing, Verdict},
};
use crate::{Epoch, archive::catalog::only_row, platform::ObjectPlatform};

pub(super) const TABLE: &str =
    "CREATE TABLE retention (id INTEGER PRIMARY KEY CHECK (id = 1), due_ms INTEGER NOT NULL)";

/// The most expired envelopes that one step of a pass examines.
pub const SWEEP_ROWS: u32 = 500;
/// The most rows that one step searches for expired envelopes. A shard with an archive can have 60 million rows.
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

/// The SQL condition for a [`Candidate`]: it expired before `?1`, or it is a commit and `?2` says that idle groups end.
macro_rules! is_candidate {
    () => {
        "(expiry_ns < ?1 AND expiry_ns != zeroblob(8) OR ?2 AND is_commit_or_proposal)"
    };
}

/// Summarises the next `?4` envelopes after `?3`: their number, the last id, the earliest expiry that is still to come
/// (0 if there is none), and the id of the first candidate.
const WINDOW: &str = concat!(
    "SELECT count(*), coalesce(max(seq), ?3), \
     coalesce(min(CASE WHEN expiry_ns >= ?1 THEN expiry_ns END), zeroblob(8)), min(CASE WHEN ",
    is_candidate!(),
    " THEN seq END) FROM (\
     SELECT seq, expiry_ns, is_commit_or_proposal FROM envelope WHERE seq > ?3 ORDER BY seq LIMIT ?4)"
);

/// Selects the first `?5` candidates with ids from `?3` to `?4`.
const CANDIDATES: &str = concat!(
    "SELECT seq, topic_id, server_ns, is_commit_or_proposal, epoch, coalesce(archived_bytes, length(body)) \
     FROM envelope WHERE seq BETWEEN ?3 AND ?4 AND ",
    is_candidate!(),
    " ORDER BY seq LIMIT ?5"
);

/// Deletes an envelope unless it is the newest of its topic.
const DELETE: &str =
    "DELETE FROM envelope WHERE seq = ?1 AND seq < (SELECT max(seq) FROM envelope WHERE topic_id = ?2)";

/// The schedule and progress of deletion.
#[derive(Debug, Default)]
pub(super) struct Retention {
    /// The stored start time of the next pass, in milliseconds since the Unix epoch.
    due_ms: Cell<Option<u64>>,
    pass: Cell<Pass>,
    /// What the running pass has learned about the epochs of topics.
    sparing: RefCell<Sparing>,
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
}

/// An envelope that may be due for deletion: either it has expired, or it is a commit whose group may be idle.
struct Candidate {
    sequence_id: u64,
    topic_id: i64,
    server_ns: u64,
    is_commit_or_proposal: bool,
    epoch: Epoch,
    body_bytes: u64,
}

impl Candidate {
    fn from_row(row: &Row) -> Result<Self, SqlError> {
        Ok(Self {
            sequence_id: row.unsigned(0)?,
            topic_id: row.integer(1)?,
            server_ns: rows::nanos(row, 2)?,
            is_commit_or_proposal: row.unsigned(3)? != 0,
            epoch: Epoch::from_column(row, 4)?,
            body_bytes: row.unsigned(5)?,
        })
    }
}

/// The stretch of the table that one step covers.
struct Window {
    /// The candidates in the stretch, in id order.
    candidates: Vec<Candidate>,
    /// The sequence id at which the stretch ends.
    last: u64,
    /// Whether the table ends there too.
    is_final: bool,
    /// The earliest expiry that is not due yet among the rows searched, in nanoseconds since the Unix epoch.
    earliest_ns: Option<u64>,
}

/// One step of a pass.
struct Step<'a, S> {
    sql: &'a S,
    /// Times before this one have passed by more than [`EXPIRY_SLACK_MS`]. In nanoseconds since the Unix epoch.
    cutoff_ns: u64,
    /// How long after its last publish a group counts as idle, in nanoseconds. `None` if groups never do.
    idle_ns: Option<u64>,
}

impl<S: Sql> Step<'_, S> {
    /// Finds the next candidates after the sequence id `after`. SQLite filters out all other rows, which is far cheaper
    /// than returning them, so spared envelopes that are scattered over the table do not slow the pass down.
    fn window(&self, after: u64) -> Result<Window, SqlError> {
        let cutoff = Value::from(&self.cutoff_ns.to_be_bytes()[..]);
        let ends_idle_groups = Value::from(self.idle_ns.is_some());
        let parameters = [
            cutoff.clone(),
            ends_idle_groups.clone(),
            Value::integer(after)?,
            SKIP_ROWS.into(),
        ];
        let summary = only_row(self.sql.query(WINDOW, &parameters)?);
        let mut window = Window {
            candidates: Vec::new(),
            last: summary.unsigned(1)?,
            is_final: summary.unsigned(0)? < u64::from(SKIP_ROWS),
            earliest_ns: Some(rows::nanos(&summary, 2)?).filter(|expiry_ns| *expiry_ns != 0),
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
        window.candidates = found.iter().map(Candidate::from_row).collect::<Result<_, _>>()?;
        if let Some(last_that_fits) = window.candidates.get(SWEEP_ROWS as usize - 1) {
            window.last = last_that_fits.sequence_id;
            window.is_final = false;
        }
        Ok(window)
    }

    /// Deletes the candidates that nothing keeps. If `sparing` runs out of budget, stops early and returns the sequence id
    /// of the first candidate that is left for the next step.
    fn delete_due(&self, candidates: &[Candidate], sparing: &mut Sparing) -> Result<Option<u64>, SqlError> {
        sparing.refill_budget();
        for candidate in candidates {
            let stays_until_idle = match sparing.judge(self.sql, candidate.topic_id, candidate.epoch)? {
                Verdict::Spared => true,
                Verdict::NotSpared => candidate.is_commit_or_proposal,
                Verdict::Undecided => return Ok(Some(candidate.sequence_id)),
            };
            if !stays_until_idle || self.is_idle(candidate.topic_id)? {
                self.delete(candidate)?;
            }
        }
        Ok(None)
    }

    /// Returns whether the operator's limit for idle groups has passed since the last publish to a topic.
    fn is_idle(&self, topic_id: i64) -> Result<bool, SqlError> {
        let Some(idle_ns) = self.idle_ns else {
            return Ok(false);
        };
        let newest = only_row(self.sql.query(LAST_PUBLISH, &[Value::integer(topic_id)?])?);
        Ok(rows::nanos(&newest, 0)?.saturating_add(idle_ns) < self.cutoff_ns)
    }

    /// Deletes an envelope, unless it has to stay as the head of its topic.
    fn delete(&self, candidate: &Candidate) -> Result<(), SqlError> {
        let key = [
            Value::integer(candidate.sequence_id)?,
            Value::integer(candidate.topic_id)?,
        ];
        // A group's newest envelope is the only record of its last publish, so it stays until the group is idle.
        let idle_at_ns = candidate.server_ns.saturating_add(self.idle_ns.unwrap_or(0));
        if candidate.body_bytes > u64::from(KEPT_HEAD_BYTES) && idle_at_ns < self.cutoff_ns {
            self.sql.execute(DELETE_LARGE, &key[..1])
        } else {
            self.sql.execute(DELETE, &key)
        }
    }
}

impl Retention {
    pub(super) fn load(sql: &impl Sql) -> Result<Self, SqlError> {
        let rows = sql.query("SELECT due_ms FROM retention", &[])?;
        Ok(Self {
            due_ms: Cell::new(rows.first().map(|row| row.unsigned(0)).transpose()?),
            pass: Cell::default(),
            sparing: RefCell::default(),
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

    /// Runs one step of a pass. Returns when the next step is due, in milliseconds since the Unix epoch. Commits and spared
    /// envelopes are kept until `idle_ns` after the last publish to their group.
    fn sweep(&self, sql: &impl Sql, now_ns: u64, idle_ns: Option<u64>) -> Result<Option<u64>, SqlError> {
        let step = Step {
            sql,
            // At least 1, because an expiry of 0 means "never" and must not count as still to come.
            cutoff_ns: now_ns.saturating_sub(EXPIRY_SLACK_MS * NS_PER_MS).max(1),
            idle_ns,
        };
        let mut pass = self.pass.get();
        let window = step.window(pass.after)?;
        if let Some(expiry_ns) = window.earliest_ns {
            pass.keep_until(expiry_ns);
        }
        let undecided =
            sql.transaction(|| step.delete_due(&window.candidates, &mut self.sparing.borrow_mut()))?;
        if undecided.is_some() || !window.is_final {
            pass.after = undecided.map_or(window.last, |sequence_id| sequence_id - 1);
            self.pass.set(pass);
            return Ok(Some(now_ns / NS_PER_MS + SWEEP_PAUSE_MS));
        }
        self.pass.set(Pass::default());
        self.sparing.replace(Sparing::default());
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
        // No row stores when its group becomes idle, so a pass runs every day while idle groups can end.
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

#[cfg(test)]
#[path = "retention_tests.rs"]
mod tests;
