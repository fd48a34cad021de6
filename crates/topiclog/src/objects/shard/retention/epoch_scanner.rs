//! Decides which expired envelopes the sweep spares, by finding the highest [`RetentionEpoch`] on their
//! topics.
//!
//! An index on the epoch, or a column in the topic's row, would add a billed write to every publish. Instead,
//! the sweep scans a topic's envelopes when it needs the answer. A sender can put any epoch on any envelope,
//! so three things limit that work:
//!
//! - A scan pauses as soon as it finds a higher epoch, which in an active conversation is a few rows ahead.
//! - A scan resumes where it paused, so a pass reads each topic once rather than once per envelope.
//! - All scans of one step share a budget, so a very long topic is spread over several steps.
//!
//! The pass's checkpoint includes the scans, because a shard that restarts often would otherwise never reach
//! the end of a long topic.

use conclave_sql::{Sql, SqlError, Value};
use lru::LruCache;

use crate::objects::{archive::catalog::only_row, shard::rows::retention_epoch::RetentionEpoch};

/// The number of rows that one statement scans.
const CHUNK_ROWS: u32 = 32;
/// The scan budget of one step of a retention pass, in rows. The last chunk may exceed it.
pub(super) const STEP_ROWS: u64 = 5_000;
/// The maximum number of topic scans that a pass caches, which takes about 3 MB. An evicted topic is
/// rescanned from the start.
const TOPICS_MAX: usize = 32_768;
/// The size of an encoded scan. [`TOPICS_MAX`] of them must fit in a row, which holds 2 MB.
const SCAN_BYTES: usize = 33;

/// Selects the count, the last id and the highest epoch of a topic's next `?3` envelopes after sequence id
/// `?2`.
const CHUNK: &str = "SELECT count(*), coalesce(max(seq), ?2), coalesce(max(epoch), 0) FROM (\
     SELECT seq, epoch FROM envelope WHERE topic_id = +?1 AND seq > +?2 ORDER BY seq LIMIT +?3)";

/// Whether an expired envelope is spared from deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RetentionVerdict {
    /// The envelope's epoch is the highest on its topic, so it is kept.
    Keep,
    /// The envelope's epoch is 0, or its topic contains a higher epoch.
    Delete,
    /// The step's scan budget ran out before the verdict was known. The next step must retry.
    Undecided,
}

/// The progress of the search for one topic's highest epoch.
#[derive(Clone, Copy, Debug, Default)]
struct TopicScan {
    /// When the scan started, in nanoseconds since the Unix epoch. It does not apply to envelopes published
    /// since then, because the topic may have been emptied, or its row id reused after a reshard.
    started_ns: u64,
    /// The sequence id of the last envelope scanned.
    after: u64,
    /// The highest epoch so far.
    highest: RetentionEpoch,
    /// Whether the scan has reached the topic's end. A higher epoch that is published later takes effect in
    /// the next pass.
    is_complete: bool,
    /// Whether the scan has read more than one chunk, which makes it worth storing.
    is_long: bool,
}

impl TopicScan {
    /// Appends the scan of a topic to `bytes`. This is part of the storage format.
    fn encode(&self, topic_id: i64, bytes: &mut Vec<u8>) {
        bytes.extend(topic_id.to_be_bytes());
        bytes.extend(self.started_ns.to_be_bytes());
        bytes.extend(self.after.to_be_bytes());
        bytes.extend(self.highest.to_be_bytes());
        bytes.push(self.is_complete.into());
    }

    /// Returns the topic's row id and the scan that [`TopicScan::encode`] wrote.
    fn decode(bytes: &[u8; SCAN_BYTES]) -> (i64, Self) {
        let (words, flags) = bytes.as_chunks();
        let scan = Self {
            started_ns: u64::from_be_bytes(words[1]),
            after: u64::from_be_bytes(words[2]),
            highest: RetentionEpoch::from_be_bytes(words[3]),
            is_complete: flags[0] != 0,
            is_long: true,
        };
        (i64::from_be_bytes(words[0]), scan)
    }
}

/// The state of one retention pass's search for each topic's highest epoch, whose envelopes are spared from
/// deletion.
#[derive(Debug)]
pub(super) struct EpochScanner {
    /// The scans, keyed by topic row id.
    scans: LruCache<i64, TopicScan>,
    /// The number of rows that the current step may still scan.
    budget_rows: u64,
    /// The time of the current step, in nanoseconds since the Unix epoch.
    now_ns: u64,
}

impl Default for EpochScanner {
    fn default() -> Self {
        Self {
            // `check_retention` enforces the limit, because a bounded cache would allocate its whole capacity
            // in advance.
            scans: LruCache::unbounded(),
            budget_rows: 0,
            now_ns: 0,
        }
    }
}

impl EpochScanner {
    /// Restores the scans from the result of [`EpochScanner::encode`].
    pub(super) fn decode(bytes: &[u8]) -> Self {
        let mut sparing = Self::default();
        for (topic_id, scan) in bytes.as_chunks().0.iter().map(TopicScan::decode) {
            sparing.scans.put(topic_id, scan);
        }
        sparing
    }

    /// Encodes the long scans for a checkpoint, starting with the least recently used.
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for (topic_id, scan) in self.scans.iter().rev().filter(|(_, scan)| scan.is_long) {
            scan.encode(*topic_id, &mut bytes);
        }
        bytes
    }

    /// Starts a new step with a full budget.
    pub(super) fn start_step(&mut self, now_ns: u64) {
        self.budget_rows = STEP_ROWS;
        self.now_ns = now_ns;
    }

    /// Decides whether an expired envelope with this epoch, published at `server_ns`, is spared from
    /// deletion. Scans only as much of its topic as necessary.
    pub(super) fn check_retention(
        &mut self,
        sql: &impl Sql,
        topic_id: i64,
        epoch: RetentionEpoch,
        server_ns: u64,
    ) -> Result<RetentionVerdict, SqlError> {
        let mut scan = match self.scans.get(&topic_id) {
            Some(scan) if server_ns < scan.started_ns => *scan,
            _ => TopicScan {
                started_ns: self.now_ns,
                ..TopicScan::default()
            },
        };
        // Scanning further can only raise the highest epoch, so a negative answer is final.
        while epoch.is_retained(scan.highest) {
            if scan.is_complete {
                return Ok(RetentionVerdict::Keep);
            }
            if self.budget_rows == 0 {
                return Ok(RetentionVerdict::Undecided);
            }
            let parameters = [
                Value::integer(topic_id)?,
                Value::integer(scan.after)?,
                CHUNK_ROWS.into(),
            ];
            let chunk = only_row(sql.query(CHUNK, &parameters)?);
            let rows = chunk.unsigned(0)?;
            scan = TopicScan {
                started_ns: scan.started_ns,
                after: chunk.unsigned(1)?,
                highest: scan.highest.max(RetentionEpoch::from_column(&chunk, 2)?),
                is_complete: rows < u64::from(CHUNK_ROWS),
                is_long: scan.after != 0,
            };
            self.budget_rows = self.budget_rows.saturating_sub(rows);
            self.scans.put(topic_id, scan);
            if self.scans.len() > TOPICS_MAX {
                self.scans.pop_lru();
            }
        }
        Ok(RetentionVerdict::Delete)
    }
}
