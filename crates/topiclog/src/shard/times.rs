//! A shard's memory of the times that it has stored, so that its next publish gets a later one.
//!
//! The Sequencer hands out times together with ids, so the envelope with the highest id normally has the latest time. A
//! restarted or restored shard reads it there, and a publish writes no extra row.
//!
//! A restarted Sequencer has forgotten its times, though. If the shards' clocks differ, a cross-shard publish from before
//! that restart can have a lower id but a later time than one from after it. Only then is the latest time written down.

use std::cell::Cell;

use conclave_sql::{Sql, SqlError};

use super::{batch::Fresh, rows};
use crate::timeline::Timeline;

pub(super) const TABLE: &str =
    "CREATE TABLE latest_time (id INTEGER PRIMARY KEY CHECK (id = 1), server_ns BLOB NOT NULL)";

const NEWEST: &str = "SELECT seq, server_ns FROM envelope ORDER BY seq DESC LIMIT 1";

const WRITE: &str =
    "INSERT INTO latest_time (id, server_ns) VALUES (1, ?1) ON CONFLICT (id) DO UPDATE SET server_ns = ?1";

/// All times are in nanoseconds since the Unix epoch.
#[derive(Debug)]
pub(super) struct Times {
    timeline: Cell<Timeline>,
    /// The sequence id and the time of the envelope with the highest id.
    newest: Cell<(u64, u64)>,
}

impl Times {
    pub(super) fn load(sql: &impl Sql, now_ns: u64) -> Result<Self, SqlError> {
        let newest = match sql.query(NEWEST, &[])?.first() {
            Some(row) => (row.unsigned(0)?, rows::nanos(row, 1)?),
            None => (0, 0),
        };
        let mut timeline = Timeline::default();
        timeline.note(newest.1, now_ns);
        if let Some(row) = sql.query("SELECT server_ns FROM latest_time", &[])?.first() {
            timeline.note(rows::nanos(row, 0)?, now_ns);
        }
        Ok(Self {
            timeline: Cell::new(timeline),
            newest: Cell::new(newest),
        })
    }

    /// The earliest time that a new publish may have.
    pub(super) fn earliest_ns(&self, now_ns: u64) -> u64 {
        self.timeline.get().next_ns(now_ns)
    }

    /// Records the times of new envelopes. Call it last in the transaction that stores them.
    pub(super) fn note(&self, sql: &impl Sql, fresh: &[Fresh], now_ns: u64) -> Result<(), SqlError> {
        let mut timeline = self.timeline.get();
        let mut newest = self.newest.get();
        for Fresh { receipt, .. } in fresh {
            timeline.note(receipt.server_ns, now_ns);
            newest = newest.max((receipt.sequence_id, receipt.server_ns));
        }
        let latest_ns = timeline.latest_ns(now_ns);
        if !fresh.is_empty() && newest.1 < latest_ns {
            sql.execute(WRITE, &[latest_ns.to_be_bytes().as_slice().into()])?;
        }
        self.timeline.set(timeline);
        self.newest.set(newest);
        Ok(())
    }
}
