//! Moves old envelope bodies from the shard to the archive, in sequence id order. Start at
//! `Shard::move_bodies_to_archive`.
//!
//! Each step adds a new segment to the catalogue, writes the segment, and then replaces the envelopes' rows
//! in one transaction. Until that transaction commits, the bodies remain in the shard and the segment is
//! scheduled for deletion.

use bytes::Bytes;
use conclave_envelope::topic::TopicKind;
use conclave_grpc_web::Status;
use conclave_sql::{Sql, SqlError, Value};

use super::{ABANDONED_MS, ArchiveTask};
use crate::{
    configuration::resource_budgets::FREE_TENTHS,
    messages::grpc_status::from_sql_error,
    objects::{
        archive::{
            archive_due_ms,
            catalog::{self, ArchiveProgress, integer_params},
        },
        shard::{
            Shard,
            background_work::NS_PER_MS,
            rows::{
                envelope_rows::{self, InsertedEnvelope},
                json_parameters::json_list,
            },
        },
    },
    platform::ObjectPlatform,
};

/// Maximum envelopes scanned by one archiving step.
const STEP_ROWS: u64 = 500;
/// The divisor applied to the archiving age when a shard is low on storage, so that bodies move after half an
/// hour instead of a day.
const LOW_STORAGE_AGE_DIVISOR: u64 = 48;

const SCAN: &str = "SELECT seq, server_ns, expiry_ns, length(body), topic.topic \
     FROM envelope CROSS JOIN topic ON topic.id = topic_id WHERE seq > ? ORDER BY seq LIMIT ?";

const BODIES: &str = "SELECT seq, body FROM json_each(?) AS asked CROSS JOIN envelope ON seq = asked.value";

/// Deletes and returns the listed envelopes' rows, to be reinserted without their bodies. Emptying the bodies
/// in place would not free any of the table's pages.
const DELETE_RETURNING: &str = "DELETE FROM envelope WHERE seq IN (SELECT value FROM json_each(?)) \
     RETURNING seq, topic_id, hash, server_ns, expiry_ns, is_commit_or_proposal, epoch";

const REINSERT: &str = "INSERT INTO envelope (seq, topic_id, hash, server_ns, expiry_ns, is_commit_or_proposal, \
     epoch, body, segment, archived_start, archived_bytes) VALUES (?, ?, ?, ?, ?, ?, ?, x'', ?, ?, ?)";

/// The position of one envelope's body within a new archive segment.
#[derive(Clone, Copy, Debug)]
pub(super) struct SegmentEntry {
    pub(super) sequence_id: u64,
    pub(super) start: u64,
    pub(super) bytes: u64,
}

/// A callback that points envelope rows at their entries in the archive segment with the given id. The
/// entries are sorted by sequence id.
type LinkRowsToSegmentFn<'a> = &'a dyn Fn(u64, &[SegmentEntry]) -> Result<(), SqlError>;

impl<P: ObjectPlatform> Shard<P> {
    /// Schedules archiving for the bodies of newly stored envelopes. Runs no SQL if older bodies are already
    /// waiting to be archived.
    pub(in crate::objects::shard) fn schedule_body_archiving(&self, fresh: &[InsertedEnvelope]) {
        let is_archivable =
            |new: &&InsertedEnvelope| self.is_archivable(&new.envelope.topic, new.envelope.body.len() as u64);
        let Some(first) = fresh.iter().find(is_archivable) else {
            return;
        };
        let before = first.receipt.sequence_id - 1;
        let stored_ms = first.receipt.server_ns / NS_PER_MS;
        let progress = self.archiving.progress.borrow();
        // A cross-shard publish can be applied after envelopes with higher ids have been archived, so the
        // watermark may have to move back.
        let is_covered = progress.oldest_ms.is_some() && progress.archived_through <= before;
        drop(progress);
        if !is_covered {
            let statement = "UPDATE archive SET moved_through = min(moved_through, ?), oldest_ms = ?";
            // If this update fails, a later envelope will schedule the archiving.
            let _ = integer_params([before, stored_ms])
                .and_then(|values| self.platform.sql().execute(statement, &values));
            let _ = self.reload_archive_progress();
        }
        self.schedule_archive_task(ArchiveTask::Move);
    }

    pub(super) fn body_archiving_due_ms(&self, progress: &ArchiveProgress) -> Option<u64> {
        let has_room = progress.bytes < self.configuration.archive.capacity_bytes();
        let oldest_ms = progress.oldest_ms.filter(|_| has_room)?;
        // An envelope dated far in the future by a faulty clock must not block the archiving of all later
        // ones.
        let is_misdated = oldest_ms >= self.archive_now_ms() + self.archive_age_ms();
        Some(if is_misdated {
            0
        } else {
            archive_due_ms(oldest_ms, self.archive_age_ms())
        })
    }

    /// Moves the oldest envelope bodies into one new archive segment.
    pub(super) async fn move_bodies_to_archive(&self) -> Result<(), Status> {
        let sql = self.platform.sql();
        let bodies = self.oldest_bodies().map_err(from_sql_error)?;
        let written = self
            .write_segment(bodies, &|segment, entries| {
                link_rows_to_segment(sql, segment, entries)
            })
            .await;
        self.usage.invalidate_size();
        self.advance_archive_watermark()
            .map_err(from_sql_error)
            .and(written)
    }

    /// Writes `bodies`, each paired with its sequence id, as a new archive segment, and calls `link` once the
    /// segment is durable. Does nothing if `bodies` is empty.
    pub(super) async fn write_segment(
        &self,
        bodies: Vec<(u64, Bytes)>,
        link: LinkRowsToSegmentFn<'_>,
    ) -> Result<(), Status> {
        let sql = self.platform.sql();
        let store = &self.archiving.store;
        let mut data = Vec::with_capacity(bodies.iter().map(|(_, body)| body.len()).sum());
        let mut entries = Vec::new();
        for (sequence_id, body) in bodies {
            entries.push(SegmentEntry {
                sequence_id,
                start: data.len() as u64,
                bytes: body.len() as u64,
            });
            data.extend_from_slice(&body);
        }
        entries.sort_unstable_by_key(|entry| entry.sequence_id);
        let (Some(first), Some(last)) = (entries.first(), entries.last()) else {
            return Ok(());
        };
        let (location, name) = store.choose_location().await?;
        let bytes = data.len() as u64;
        let due_ms = self.archive_now_ms() + ABANDONED_MS;
        let id = catalog::add_unused_segment(sql, location, &name, bytes, due_ms).map_err(from_sql_error)?;
        self.platform.sync().await?;
        store.put(location, &name, data.into()).await?;
        let linked = sql.transaction(|| {
            link(id, &entries)?;
            catalog::mark_used(sql, id, first.sequence_id, last.sequence_id)
        });
        linked.map_err(from_sql_error)
    }

    /// Loads the bodies for the next archive segment. They are grouped by topic, so that reading one topic
    /// needs only one byte range.
    fn oldest_bodies(&self) -> Result<Vec<(u64, Bytes)>, SqlError> {
        let now_ms = self.archive_now_ms();
        let age_ms = self.archive_age_ms();
        let mut chosen = Vec::new();
        let mut bytes = 0;
        for next in self
            .scan_unarchived()?
            .into_iter()
            .filter(|next| next.is_archivable)
        {
            bytes += next.bytes;
            let is_full = !chosen.is_empty() && bytes > self.configuration.archive.segment_bytes;
            if is_full || next.stored_ms.abs_diff(now_ms) < age_ms {
                break;
            }
            chosen.push((next.topic, next.sequence_id));
        }
        chosen.sort_unstable();
        let list = json_list(&chosen, |json, (_, id)| json.push_str(&id.to_string()));
        let rows = self.platform.sql().query(BODIES, &[list.into()])?;
        rows.iter()
            .map(|row| Ok((row.unsigned(0)?, row.blob(1)?)))
            .collect()
    }

    /// Persists the archive watermark: the sequence id up to which no body still needs archiving. Rescans
    /// first, because envelopes may have arrived during the step.
    fn advance_archive_watermark(&self) -> Result<(), SqlError> {
        let scanned = self.scan_unarchived()?;
        let (through, oldest_ms) = match (scanned.iter().find(|next| next.is_archivable), scanned.last()) {
            (Some(next), _) => (Some(next.sequence_id - 1), Some(next.stored_ms)),
            (None, Some(last)) => (
                Some(last.sequence_id),
                (scanned.len() as u64 == STEP_ROWS).then_some(last.stored_ms),
            ),
            (None, None) => (None, None),
        };
        let to_value = |number: Option<u64>| number.map_or(Ok(Value::Null), Value::integer);
        let statement = "UPDATE archive SET moved_through = coalesce(?, moved_through), oldest_ms = ?";
        self.platform
            .sql()
            .execute(statement, &[to_value(through)?, to_value(oldest_ms)?])
    }

    /// Lists the next envelopes after the archive watermark, without loading their bodies.
    fn scan_unarchived(&self) -> Result<Vec<ScannedEnvelope>, SqlError> {
        let after = self.archiving.progress.borrow().archived_through;
        let now_ns = self.platform.now_ns();
        let mut scanned = Vec::new();
        for row in self
            .platform
            .sql()
            .query(SCAN, &integer_params([after, STEP_ROWS])?)?
        {
            let receipt = envelope_rows::to_receipt(&row, 0)?;
            let bytes = row.unsigned(3)?;
            let topic = row.blob(4)?;
            let is_expired = (1..now_ns).contains(&receipt.expiry_ns);
            scanned.push(ScannedEnvelope {
                sequence_id: receipt.sequence_id,
                stored_ms: receipt.server_ns / NS_PER_MS,
                is_archivable: !is_expired && self.is_archivable(&topic, bytes),
                topic,
                bytes,
            });
        }
        Ok(scanned)
    }

    /// Returns whether a body of this size on `topic` is eligible for archiving. Identity logs are never
    /// archived, because each update is validated against its whole log and no publish should depend on the
    /// archive.
    fn is_archivable(&self, topic: &[u8], body_bytes: u64) -> bool {
        body_bytes >= self.configuration.archive.body_bytes_min
            && topic.first() != Some(&(TopicKind::IdentityUpdate as u8))
    }

    /// Returns the age at which a body may be archived, in milliseconds. The age is reduced shortly before
    /// the shard is full enough to lower its callers' storage budgets.
    fn archive_age_ms(&self) -> u64 {
        let is_short_of_room = self.fullness_tenths().is_ok_and(|tenths| tenths >= FREE_TENTHS);
        self.configuration.archive.archive_after_ms()
            / if is_short_of_room {
                LOW_STORAGE_AGE_DIVISOR
            } else {
                1
            }
    }
}

struct ScannedEnvelope {
    sequence_id: u64,
    stored_ms: u64,
    topic: Bytes,
    bytes: u64,
    is_archivable: bool,
}

/// Replaces each envelope's row with one that points into `segment` and has no body. An envelope that was
/// deleted in the meantime stays deleted.
fn link_rows_to_segment(sql: &impl Sql, segment: u64, entries: &[SegmentEntry]) -> Result<(), SqlError> {
    let list = json_list(entries, |json, entry| {
        json.push_str(&entry.sequence_id.to_string())
    });
    let rows = sql.query(DELETE_RETURNING, &[list.into()])?;
    for row in envelope_rows::interleave_for_reinsertion(&rows) {
        let sequence_id = row.unsigned(0)?;
        let entry = entries[entries.partition_point(|entry| entry.sequence_id < sequence_id)];
        let mut values = row.clone().into_values();
        values.extend(integer_params([segment, entry.start, entry.bytes])?);
        sql.execute(REINSERT, &values)?;
    }
    Ok(())
}
