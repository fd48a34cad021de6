//! The tables in which a shard lists its segments and keeps the progress of archiving.
//!
//! A segment is listed before it is written, and stays listed until it is deleted. So no crash leaves one behind. It
//! begins as *unused*, with a time for its deletion. It is *used* while envelopes point to it.

use conclave_sql::{Row, Sql, SqlError, Value};

use super::store::{Location, lender_and_name};

/// `volume` is NULL for the bucket. At `due_ms`, a used segment is rewritten and an unused one is deleted.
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

/// With a trigger, code that deletes envelopes need not know of segments. 0 means "not scheduled yet".
pub(crate) const DELETION_TRIGGER: &str =
    "CREATE TRIGGER archived_envelope_deleted AFTER DELETE ON envelope WHEN OLD.segment IS NOT NULL
     BEGIN UPDATE segment SET due_ms = 0 WHERE id = OLD.segment AND due_ms IS NULL; END";

/// Has one row: see [`Progress`].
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

/// The columns that [`Segment::of`] reads.
pub(crate) const COLUMNS: &str = "id, volume, name, bytes, is_used";

/// The one row of the table `archive`.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    /// Envelopes up to this sequence id have moved, or stay for good.
    pub(crate) moved_through: u64,
    /// When the next envelope was stored, in milliseconds since the Unix epoch. `None` if no body waits to move.
    pub(crate) oldest_ms: Option<u64>,
    /// The size of all listed segments, except borrowed ones.
    pub(crate) bytes: u64,
    /// The value of `CONCLAVE_RESTORED` at the last search for unlisted segments.
    pub(crate) restore_label: String,
    /// Whether a restore or a reshard has replaced the database since that search.
    pub(crate) is_restored: bool,
    /// Why archiving fails, or empty.
    pub(crate) failure: String,
}

impl Progress {
    pub(crate) fn load(sql: &impl Sql) -> Result<Self, SqlError> {
        let statement =
            "SELECT moved_through, oldest_ms, bytes, restore_label, is_restored, failure FROM archive";
        let row = only_row(sql.query(statement, &[])?);
        Ok(Self {
            moved_through: row.unsigned(0)?,
            oldest_ms: row.optional_unsigned(1)?,
            bytes: row.unsigned(2)?,
            restore_label: row.text(3)?.to_owned(),
            is_restored: row.unsigned(4)? != 0,
            failure: row.text(5)?.to_owned(),
        })
    }

    /// Whether the database was replaced since the last search. `label` is the present `CONCLAVE_RESTORED`.
    pub(crate) fn needs_search(&self, label: &str) -> bool {
        self.is_restored || self.restore_label != label
    }
}

/// A listed segment.
#[derive(Clone, Debug)]
pub(crate) struct Segment {
    pub(crate) id: u64,
    pub(crate) location: Location,
    pub(crate) name: String,
    pub(crate) bytes: u64,
    pub(crate) is_used: bool,
}

impl Segment {
    /// Reads a row that begins with [`COLUMNS`].
    pub(crate) fn of(row: &Row) -> Result<Self, SqlError> {
        let volume = row.optional_unsigned(1)?;
        Ok(Self {
            id: row.unsigned(0)?,
            location: volume.map_or(Location::Bucket, |number| Location::Volume(number as u32)),
            name: row.text(2)?.to_owned(),
            bytes: row.unsigned(3)?,
            is_used: row.unsigned(4)? != 0,
        })
    }

    /// Whether another shard stores it, and will delete it.
    pub(crate) fn is_borrowed(&self) -> bool {
        lender_and_name(&self.name).0.is_some()
    }
}

/// Lists an unused segment, to be deleted at `due_ms`. Returns its id.
pub(crate) fn add(
    sql: &impl Sql,
    location: Location,
    name: &str,
    bytes: u64,
    due_ms: u64,
) -> Result<u64, SqlError> {
    let insert = "INSERT INTO segment (volume, name, bytes, due_ms) VALUES (?, ?, ?, ?) RETURNING id";
    sql.transaction(|| {
        sql.execute("UPDATE archive SET bytes = bytes + ?", &integers([bytes])?)?;
        let values = [
            to_value(location),
            name.into(),
            Value::integer(bytes)?,
            Value::integer(due_ms)?,
        ];
        only_row(sql.query(insert, &values)?).unsigned(0)
    })
}

pub(crate) fn is_listed(sql: &impl Sql, name: &str) -> Result<bool, SqlError> {
    Ok(!sql
        .query("SELECT 1 FROM segment WHERE name = ?", &[name.into()])?
        .is_empty())
}

/// Marks a segment as used by envelopes from `first` to `last`. Schedules a rewrite if one of them is already deleted.
pub(crate) fn mark_used(sql: &impl Sql, id: u64, first: u64, last: u64) -> Result<(), SqlError> {
    let statement = "UPDATE segment SET is_used = 1, first_seq = ?2, last_seq = ?3, due_ms = CASE bytes \
         WHEN (SELECT sum(archived_bytes) FROM envelope WHERE seq BETWEEN ?2 AND ?3 AND segment = ?1) \
         THEN NULL ELSE 0 END WHERE id = ?1";
    sql.execute(statement, &integers([id, first, last])?)
}

/// Marks a segment as unused, to be deleted at `due_ms`.
pub(crate) fn mark_unused(sql: &impl Sql, id: u64, due_ms: u64) -> Result<(), SqlError> {
    sql.execute(
        "UPDATE segment SET is_used = 0, due_ms = ?2 WHERE id = ?1",
        &integers([id, due_ms])?,
    )
}

/// Removes a deleted segment from the list.
pub(crate) fn remove(sql: &impl Sql, segment: &Segment) -> Result<(), SqlError> {
    sql.transaction(|| {
        sql.execute(
            "UPDATE archive SET bytes = bytes - ?",
            &integers([if segment.is_borrowed() { 0 } else { segment.bytes }])?,
        )?;
        sql.execute("DELETE FROM segment WHERE id = ?", &integers([segment.id])?)
    })
}

/// Whether an envelope still points to a borrowed segment. Those are always due, so the index finds them.
pub(crate) fn needs_borrowed(sql: &impl Sql) -> Result<bool, SqlError> {
    let statement = "SELECT 1 FROM segment WHERE due_ms IS NOT NULL AND is_used AND instr(name, '/') LIMIT 1";
    Ok(!sql.query(statement, &[])?.is_empty())
}

/// When the next segment must be rewritten or deleted.
pub(crate) fn next_due_ms(sql: &impl Sql) -> Result<Option<u64>, SqlError> {
    only_row(sql.query("SELECT min(due_ms) FROM segment WHERE due_ms IS NOT NULL", &[])?).optional_unsigned(0)
}

/// Takes a segment that is due, and postpones it to `later_ms` so that its failure cannot block the others. Segments
/// that have just lost an envelope also wait until then, because their other envelopes are usually deleted next.
pub(crate) fn take_due(sql: &impl Sql, now_ms: u64, later_ms: u64) -> Result<Option<Segment>, SqlError> {
    sql.execute(
        "UPDATE segment SET due_ms = ? WHERE due_ms = 0",
        &integers([later_ms])?,
    )?;
    let statement = format!(
        "UPDATE segment SET due_ms = ?2 \
         WHERE id = (SELECT id FROM segment WHERE due_ms <= ?1 ORDER BY due_ms LIMIT 1) RETURNING {COLUMNS}"
    );
    sql.query(&statement, &integers([now_ms, later_ms])?)?
        .first()
        .map(Segment::of)
        .transpose()
}

/// Records where a segment of a backup was written.
pub(crate) fn relocate(sql: &impl Sql, id: u64, location: Location, name: &str) -> Result<(), SqlError> {
    let values = [to_value(location), name.into(), Value::integer(id)?];
    sql.execute("UPDATE segment SET volume = ?, name = ? WHERE id = ?", &values)
}

/// Drops the unused segments from a restored list, because the backup has none of them. Asks for a search for the
/// segments of the data that the backup has replaced.
pub(crate) fn finish_restore(sql: &impl Sql) -> Result<(), SqlError> {
    sql.execute("DELETE FROM segment WHERE is_used = 0", &[])?;
    sql.execute(
        "UPDATE archive SET is_restored = 1, bytes = (SELECT coalesce(sum(bytes), 0) FROM segment)",
        &[],
    )
}

/// Converts numbers to the parameters of a statement.
pub(crate) fn integers<const N: usize>(numbers: [u64; N]) -> Result<Vec<Value>, SqlError> {
    numbers.into_iter().map(Value::integer).collect()
}

/// A missing row has no columns, so reading it fails.
pub(crate) fn only_row(mut rows: Vec<Row>) -> Row {
    rows.pop().unwrap_or_else(|| Row::new(Vec::new()))
}

fn to_value(location: Location) -> Value {
    match location {
        Location::Bucket => Value::Null,
        Location::Volume(number) => number.into(),
    }
}
