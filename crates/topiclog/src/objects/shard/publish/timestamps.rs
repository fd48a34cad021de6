//! Tracks the latest timestamp that a shard has stored, so that its next publish is assigned a later one.
//!
//! The Sequencer assigns timestamps together with ids, so the envelope with the highest id normally has the
//! latest timestamp. A restarted or restored shard reads the timestamp from that envelope, and a publish
//! writes no extra row.
//!
//! However, the Sequencer forgets its timestamps when it restarts. If the shards' clocks differ, a
//! cross-shard publish from before the restart can have a lower id but a later timestamp than a publish from
//! after it. Only in that case is the latest timestamp persisted separately.

use std::cell::Cell;

use conclave_sql::{Sql, SqlError};

use crate::objects::{
    sequencer::hybrid_clock::HybridClock,
    shard::rows::envelope_rows::{self, InsertedEnvelope},
};

pub(in crate::objects::shard) const TABLE: &str =
    "CREATE TABLE latest_time (id INTEGER PRIMARY KEY CHECK (id = 1), server_ns BLOB NOT NULL)";

const NEWEST: &str = "SELECT seq, server_ns FROM envelope ORDER BY seq DESC LIMIT 1";

const WRITE: &str =
    "INSERT INTO latest_time (id, server_ns) VALUES (1, ?1) ON CONFLICT (id) DO UPDATE SET server_ns = ?1";

/// Tracks the latest timestamp that a shard has stored. All times are in nanoseconds since the Unix epoch.
#[derive(Debug)]
pub(in crate::objects::shard) struct TimestampTracker {
    clock: Cell<HybridClock>,
    /// The sequence id and the time of the envelope with the highest id.
    newest: Cell<(u64, u64)>,
}

impl TimestampTracker {
    pub(in crate::objects::shard) fn load(sql: &impl Sql, now_ns: u64) -> Result<Self, SqlError> {
        let newest = match sql.query(NEWEST, &[])?.first() {
            Some(row) => (row.unsigned(0)?, envelope_rows::read_timestamp_ns(row, 1)?),
            None => (0, 0),
        };
        let mut clock = HybridClock::default();
        clock.observe(newest.1, now_ns);
        if let Some(row) = sql.query("SELECT server_ns FROM latest_time", &[])?.first() {
            clock.observe(envelope_rows::read_timestamp_ns(row, 0)?, now_ns);
        }
        Ok(Self {
            clock: Cell::new(clock),
            newest: Cell::new(newest),
        })
    }

    /// Returns the earliest timestamp that may be assigned to a new publish.
    pub(super) fn earliest_ns(&self, now_ns: u64) -> u64 {
        self.clock.get().next_ns(now_ns)
    }

    /// Records the timestamps of new envelopes. Must be called last in the transaction that stores them.
    pub(super) fn record(
        &self,
        sql: &impl Sql,
        fresh: &[InsertedEnvelope],
        now_ns: u64,
    ) -> Result<(), SqlError> {
        let mut clock = self.clock.get();
        let mut newest = self.newest.get();
        for InsertedEnvelope { receipt, .. } in fresh {
            clock.observe(receipt.server_ns, now_ns);
            newest = newest.max((receipt.sequence_id, receipt.server_ns));
        }
        let latest_ns = clock.latest_ns(now_ns);
        if !fresh.is_empty() && newest.1 < latest_ns {
            sql.execute(WRITE, &[latest_ns.to_be_bytes().as_slice().into()])?;
        }
        self.clock.set(clock);
        self.newest.set(newest);
        Ok(())
    }
}
