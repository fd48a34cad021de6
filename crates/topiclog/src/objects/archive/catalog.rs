//! The catalog: the tables in which a shard lists its archive segments and tracks its archiving progress.
//!
//! A segment is listed before it is written and stays listed until it has been deleted, so a crash cannot
//! orphan it. It starts out *unused*, with a scheduled deletion time, and is *used* while envelopes point to
//! it.

use conclave_sql::{Row, Sql, SqlError, Value};

use super::store::{SegmentLocation, split_catalog_name};

/// The table of archive segments. `volume` identifies the Durable Object that stores the segment, or is NULL
/// if it is in the deployment's bucket. At `due_ms`, a segment that envelopes still point to is rewritten,
/// and any other is deleted.
pub(crate) const SEGMENT_TABLE: &str = "CREATE TABLE segment (
    id INTEGER PRIMARY KEY,
    volume INTEGER,
    name TEXT NOT NULL UNIQUE,
    bytes INTEGER NOT NULL,
    is_used INTEGER NOT NULL DEFAULT 0,
    first_seq INTEGER,
    last_seq INTEGER,
    due_ms INTEGER
)";

pub(crate) const DUE_INDEX: &str = "CREATE INDEX segment_by_due ON segment (due_ms) WHERE due_ms IS NOT NULL";

/// The trigger that flags a segment for rewriting when one of its envelopes is deleted, so that code that
/// deletes envelopes need not know about segments. A `due_ms` of 0 means "flagged, but not yet scheduled".
pub(crate) const DELETION_TRIGGER: &str =
    "CREATE TRIGGER archived_envelope_deleted AFTER DELETE ON envelope WHEN OLD.segment IS NOT NULL
     BEGIN UPDATE segment SET due_ms = 0 WHERE id = OLD.segment AND due_ms IS NULL; END";

/// The single-row table that stores [`ArchiveProgress`].
pub(crate) const PROGRESS_TABLE: &str = "CREATE TABLE archive (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    moved_through INTEGER NOT NULL,
    oldest_ms INTEGER,
    bytes INTEGER NOT NULL,
    restore_label TEXT NOT NULL,
    is_restored INTEGER NOT NULL,
    failure TEXT NOT NULL
)";

pub(crate) const FIRST_PROGRESS: &str = "INSERT INTO archive VALUES (1, 0, NULL, 0, '', 0, '')";

/// The migration that adds the columns for [`ArchiveProgress::search_cursor`]. `search_volume` is NULL for
/// the bucket, and `search_after` is NULL unless a search is in progress.
pub(crate) const ADD_SEARCH_CURSOR: &[&str] = &[
    "ALTER TABLE archive ADD COLUMN search_volume INTEGER",
    "ALTER TABLE archive ADD COLUMN search_after TEXT",
];

/// The columns that [`Segment::from_row`] reads.
pub(crate) const COLUMNS: &str = "id, volume, name, bytes, is_used";

/// A shard's archiving progress, stored as the only row of the `archive` table.
#[derive(Clone, Debug)]
pub(crate) struct ArchiveProgress {
    /// The archive watermark: every body up to this sequence id has either been archived or will stay in the
    /// shard permanently.
    pub(crate) archived_through: u64,
    /// When the oldest envelope awaiting archiving was stored, in milliseconds since the Unix epoch, or
    /// `None` if no body is waiting.
    pub(crate) oldest_ms: Option<u64>,
    /// The total size of the listed segments, excluding those borrowed from another shard after a reshard.
    pub(crate) bytes: u64,
    /// The value of `CONCLAVE_RESTORED`, which the operator changes after rolling back storage, at the time
    /// of the last search for orphaned segments.
    pub(crate) restore_label: String,
    /// Whether a restore or a reshard has replaced the database since the last search for orphaned segments.
    pub(crate) is_restored: bool,
    /// The location and the last segment name that an unfinished search for orphaned segments has reached.
    pub(crate) search_cursor: Option<(SegmentLocation, String)>,
    /// The reason archiving is currently failing, or an empty string if it is not.
    pub(crate) failure: String,
}

impl ArchiveProgress {
    pub(crate) fn load(sql: &impl Sql) -> Result<Self, SqlError> {
        let statement = "SELECT moved_through, oldest_ms, bytes, restore_label, is_restored, failure, \
             search_after IS NOT NULL, search_volume, search_after FROM archive";
        let row = only_row(sql.query(statement, &[])?);
        let search_cursor = match row.unsigned(6)? {
            0 => None,
            _ => Some((location_from_column(&row, 7)?, row.text(8)?.to_owned())),
        };
        Ok(Self {
            archived_through: row.unsigned(0)?,
            oldest_ms: row.optional_unsigned(1)?,
            bytes: row.unsigned(2)?,
            restore_label: row.text(3)?.to_owned(),
            is_restored: row.unsigned(4)? != 0,
            search_cursor,
            failure: row.text(5)?.to_owned(),
        })
    }

    /// Returns whether a search for orphaned segments is needed because the database has been replaced since
    /// the last one finished. `label` is the current value of `CONCLAVE_RESTORED`.
    pub(crate) fn needs_orphan_search(&self, label: &str) -> bool {
        self.is_restored || self.restore_label != label || self.search_cursor.is_some()
    }
}

/// An archive segment's entry in the catalog.
#[derive(Clone, Debug)]
pub(crate) struct Segment {
    pub(crate) id: u64,
    pub(crate) location: SegmentLocation,
    pub(crate) name: String,
    pub(crate) bytes: u64,
    pub(crate) is_used: bool,
}

impl Segment {
    /// Parses a row whose first columns are [`COLUMNS`].
    pub(crate) fn from_row(row: &Row) -> Result<Self, SqlError> {
        Ok(Self {
            id: row.unsigned(0)?,
            location: location_from_column(row, 1)?,
            name: row.text(2)?.to_owned(),
            bytes: row.unsigned(3)?,
            is_used: row.unsigned(4)? != 0,
        })
    }

    /// Returns whether the segment is borrowed: after a reshard, another shard still stores it and will
    /// eventually delete it.
    pub(crate) fn is_stored_by_other_shard(&self) -> bool {
        split_catalog_name(&self.name).0.is_some()
    }
}

/// Adds a segment to the catalog as unused, to be deleted at `due_ms`, and returns its id.
pub(crate) fn add_unused_segment(
    sql: &impl Sql,
    location: SegmentLocation,
    name: &str,
    bytes: u64,
    due_ms: u64,
) -> Result<u64, SqlError> {
    let insert = "INSERT INTO segment (volume, name, bytes, due_ms) VALUES (?, ?, ?, ?) RETURNING id";
    sql.transaction(|| {
        sql.execute("UPDATE archive SET bytes = bytes + ?", &integer_params([bytes])?)?;
        let values = [
            location_to_value(location),
            name.into(),
            Value::integer(bytes)?,
            Value::integer(due_ms)?,
        ];
        only_row(sql.query(insert, &values)?).unsigned(0)
    })
}

pub(crate) fn contains_segment(sql: &impl Sql, name: &str) -> Result<bool, SqlError> {
    Ok(!sql
        .query("SELECT 1 FROM segment WHERE name = ?", &[name.into()])?
        .is_empty())
}

/// Marks a segment as used by envelopes with sequence ids from `first` to `last`. Schedules a rewrite if any
/// of its envelopes has already been deleted.
pub(crate) fn mark_used(sql: &impl Sql, id: u64, first: u64, last: u64) -> Result<(), SqlError> {
    let statement = "UPDATE segment SET is_used = 1, first_seq = ?2, last_seq = ?3, due_ms = CASE bytes \
         WHEN (SELECT sum(archived_bytes) FROM envelope WHERE seq BETWEEN ?2 AND ?3 AND segment = ?1) \
         THEN NULL ELSE 0 END WHERE id = ?1";
    sql.execute(statement, &integer_params([id, first, last])?)
}

/// Marks a segment as unused, to be deleted at `due_ms`.
pub(crate) fn mark_unused(sql: &impl Sql, id: u64, due_ms: u64) -> Result<(), SqlError> {
    sql.execute(
        "UPDATE segment SET is_used = 0, due_ms = ?2 WHERE id = ?1",
        &integer_params([id, due_ms])?,
    )
}

/// Removes a deleted segment from the catalog.
pub(crate) fn remove(sql: &impl Sql, segment: &Segment) -> Result<(), SqlError> {
    sql.transaction(|| {
        sql.execute(
            "UPDATE archive SET bytes = bytes - ?",
            &integer_params([if segment.is_stored_by_other_shard() {
                0
            } else {
                segment.bytes
            }])?,
        )?;
        sql.execute("DELETE FROM segment WHERE id = ?", &integer_params([segment.id])?)
    })
}

/// Returns whether any envelope still points to a segment borrowed from another shard. Borrowed segments
/// always have a `due_ms`, so the query can use that index.
pub(crate) fn uses_borrowed_segments(sql: &impl Sql) -> Result<bool, SqlError> {
    let statement = "SELECT 1 FROM segment WHERE due_ms IS NOT NULL AND is_used AND instr(name, '/') LIMIT 1";
    Ok(!sql.query(statement, &[])?.is_empty())
}

/// Returns the earliest time at which a segment is due to be rewritten or deleted, if any.
pub(crate) fn next_due_ms(sql: &impl Sql) -> Result<Option<u64>, SqlError> {
    only_row(sql.query("SELECT min(due_ms) FROM segment WHERE due_ms IS NOT NULL", &[])?).optional_unsigned(0)
}

/// Returns the next segment that is due to be rewritten or deleted, and reschedules it for `later_ms` so that
/// a failing segment cannot block the others. Segments that have just had an envelope deleted are also
/// scheduled for `later_ms`, because their other envelopes are usually deleted soon afterwards.
pub(crate) fn take_due_segment(
    sql: &impl Sql,
    now_ms: u64,
    later_ms: u64,
) -> Result<Option<Segment>, SqlError> {
    sql.execute(
        "UPDATE segment SET due_ms = ? WHERE due_ms = 0",
        &integer_params([later_ms])?,
    )?;
    let statement = format!(
        "UPDATE segment SET due_ms = ?2 \
         WHERE id = (SELECT id FROM segment WHERE due_ms <= ?1 ORDER BY due_ms LIMIT 1) RETURNING {COLUMNS}"
    );
    sql.query(&statement, &integer_params([now_ms, later_ms])?)?
        .first()
        .map(Segment::from_row)
        .transpose()
}

/// Records the new location and name of a segment restored from a backup.
pub(crate) fn relocate(
    sql: &impl Sql,
    id: u64,
    location: SegmentLocation,
    name: &str,
) -> Result<(), SqlError> {
    let values = [location_to_value(location), name.into(), Value::integer(id)?];
    sql.execute("UPDATE segment SET volume = ?, name = ? WHERE id = ?", &values)
}

/// Updates the catalog after a restore. Drops the unused segments, because a backup does not include them,
/// and requests a search for the segments orphaned when the backup replaced the previous data.
pub(crate) fn finish_restore(sql: &impl Sql) -> Result<(), SqlError> {
    sql.execute("DELETE FROM segment WHERE is_used = 0", &[])?;
    sql.execute(
        "UPDATE archive SET bytes = (SELECT coalesce(sum(bytes), 0) FROM segment)",
        &[],
    )?;
    request_orphan_search(sql)
}

/// Requests a search for orphaned segments because the database has been replaced. Discards the cursor of any
/// search that the copied database had started.
pub(crate) fn request_orphan_search(sql: &impl Sql) -> Result<(), SqlError> {
    sql.execute("UPDATE archive SET is_restored = 1, search_after = NULL", &[])
}

/// Records that the search for orphaned segments has reached the name `after` in `location`. `label` is the
/// current value of `CONCLAVE_RESTORED`.
pub(super) fn advance_orphan_search(
    sql: &impl Sql,
    label: &str,
    location: SegmentLocation,
    after: &str,
) -> Result<(), SqlError> {
    sql.execute(
        "UPDATE archive SET restore_label = ?, search_volume = ?, search_after = ?",
        &[label.into(), location_to_value(location), after.into()],
    )
}

/// Records that the search for orphaned segments is complete. `label` is the current value of
/// `CONCLAVE_RESTORED`.
pub(super) fn finish_orphan_search(sql: &impl Sql, label: &str) -> Result<(), SqlError> {
    sql.execute(
        "UPDATE archive SET is_restored = 0, restore_label = ?, search_after = NULL",
        &[label.into()],
    )
}

/// Converts integers to SQL statement parameters.
pub(crate) fn integer_params<const N: usize>(numbers: [u64; N]) -> Result<Vec<Value>, SqlError> {
    numbers.into_iter().map(Value::integer).collect()
}

/// Returns the only row of a query result. If there is none, returns a row with no columns, so that reading
/// any column fails.
pub(crate) fn only_row(mut rows: Vec<Row>) -> Row {
    rows.pop().unwrap_or_else(|| Row::new(Vec::new()))
}

fn location_from_column(row: &Row, column: usize) -> Result<SegmentLocation, SqlError> {
    let volume = row.optional_unsigned(column)?;
    Ok(volume.map_or(SegmentLocation::Bucket, |number| {
        SegmentLocation::Volume(number as u32)
    }))
}

fn location_to_value(location: SegmentLocation) -> Value {
    match location {
        SegmentLocation::Bucket => Value::Null,
        SegmentLocation::Volume(number) => number.into(),
    }
}
