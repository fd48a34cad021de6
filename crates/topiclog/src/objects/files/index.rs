//! Maps each file to the pieces that store its contents. A piece is a row in the archive's `segment` table,
//! and is in one of three states:
//!
//! 1. *Open*: the piece is recorded with a deletion time before its first byte is written, so a crash cannot
//!    orphan it.
//! 2. *Used*: the piece belongs to a file. All the pieces of an upload become used in one transaction, so
//!    readers never see a partial file.
//! 3. *Closed*: the piece is awaiting deletion, and can no longer become part of a file.

use conclave_sql::{Sql, SqlError, Value};

use crate::{
    messages::files::Digest,
    objects::archive::{
        ABANDONED_MS,
        catalog::{self, Segment, integer_params},
        store::SegmentLocation,
    },
};

/// The table of stored files. `expires_ms` is NULL for a file that never expires.
pub(super) const TABLE: &str =
    "CREATE TABLE file (digest BLOB PRIMARY KEY, length INTEGER NOT NULL, expires_ms INTEGER) WITHOUT ROWID";
pub(super) const EXPIRY_INDEX: &str =
    "CREATE INDEX file_by_expiry ON file (expires_ms) WHERE expires_ms IS NOT NULL";

/// The migration that adds a file's [uploader](crate::messages::files::uploader_id). It is NULL if the
/// uploader was not a user, or if the file predates the column.
pub(super) const ADD_UPLOADER: &str = "ALTER TABLE file ADD COLUMN uploader TEXT";
pub(super) const UPLOADER_INDEX: &str =
    "CREATE INDEX file_by_uploader ON file (uploader) WHERE uploader IS NOT NULL";

// Pieces are rows in the archive's `segment` table, extended with three columns. For a piece that belongs to
// a file, `digest` identifies the file and `start` is the piece's offset in it.
pub(super) const PIECE_IS_OPEN: &str = "ALTER TABLE segment ADD COLUMN is_open INTEGER NOT NULL DEFAULT 0";
pub(super) const PIECE_DIGEST: &str = "ALTER TABLE segment ADD COLUMN digest BLOB";
pub(super) const PIECE_START: &str = "ALTER TABLE segment ADD COLUMN start INTEGER";
pub(super) const PIECE_INDEX: &str =
    "CREATE INDEX segment_by_file ON segment (digest, start) WHERE digest IS NOT NULL";

const USE: &str = "UPDATE segment SET is_open = 0, is_used = 1, due_ms = NULL, digest = ?, start = ? \
     WHERE name = ? AND is_open RETURNING bytes";

/// The reason uploaded pieces could not be committed as a file.
#[derive(Debug)]
pub(super) enum AddError {
    /// One of the pieces is no longer open, because the upload took too long or the deployment was restored
    /// in the meantime.
    PieceIsGone,
    Storage(SqlError),
}

impl From<SqlError> for AddError {
    fn from(error: SqlError) -> Self {
        Self::Storage(error)
    }
}

/// A view of the file index in one database, with a fixed current time for computing expiry.
pub(super) struct FileIndex<'a, S> {
    sql: &'a S,
    now_ms: u64,
    /// The expiry time for a file uploaded now, or `None` if files never expire.
    expires_ms: Option<u64>,
    /// The time at which to delete the pieces of a file removed now. Deletion is delayed because a backup in
    /// progress may still need them.
    deletion_ms: u64,
}

impl<'a, S: Sql> FileIndex<'a, S> {
    pub(super) fn new(sql: &'a S, configuration: &crate::Configuration, now_ms: u64) -> Self {
        let retention_ms = u64::from(configuration.files.retention_seconds) * 1_000;
        Self {
            sql,
            now_ms,
            expires_ms: (retention_ms > 0).then_some(now_ms + retention_ms),
            deletion_ms: now_ms + configuration.archive.keep_deleted_ms(),
        }
    }

    /// Records a new piece as open, which means that it is deleted later unless it becomes part of a file.
    /// Call this before writing the piece.
    pub(super) fn add_pending_piece(
        &self,
        location: SegmentLocation,
        name: &str,
        bytes: u64,
    ) -> Result<(), SqlError> {
        self.sql.transaction(|| {
            let id =
                catalog::add_unused_segment(self.sql, location, name, bytes, self.now_ms + ABANDONED_MS)?;
            self.sql.execute(
                "UPDATE segment SET is_open = 1 WHERE id = ?",
                &integer_params([id])?,
            )
        })
    }

    /// Closes those of the named pieces that are still open, and schedules them for immediate deletion.
    pub(super) fn discard_pending_pieces(&self, names: &[String]) -> Result<(), SqlError> {
        let statement = "UPDATE segment SET is_open = 0, due_ms = ? WHERE name = ? AND is_open";
        names.iter().try_for_each(|name| {
            self.sql
                .execute(statement, &[Value::integer(self.now_ms)?, name.as_str().into()])
        })
    }

    /// Commits the open pieces in `names` as a file. If another upload or an earlier call has already stored
    /// the file, keeps and renews that copy instead. That copy also keeps its uploader, because anyone can
    /// download a file and upload it again, and being erased would then delete another user's file.
    pub(super) fn add(
        &self,
        digest: &[u8],
        names: &[String],
        uploader: Option<&str>,
    ) -> Result<(), AddError> {
        self.sql.transaction(|| {
            if self.file_length(digest)?.is_some() {
                self.extend_expiry(digest)?;
                return Ok(self.discard_pending_pieces(names)?);
            }
            // Remove any copy of the file that has expired but has not been garbage collected yet.
            self.remove(digest)?;
            let mut length = 0;
            for name in names {
                let values = [digest.into(), Value::integer(length)?, name.as_str().into()];
                let rows = self.sql.query(USE, &values)?;
                length += rows.first().ok_or(AddError::PieceIsGone)?.unsigned(0)?;
            }
            let uploader = uploader.map_or(Value::Null, Value::from);
            let values = [digest.into(), Value::integer(length)?, self.expiry()?, uploader];
            Ok(self
                .sql
                .execute("INSERT INTO file VALUES (?, ?, ?, ?)", &values)?)
        })
    }

    /// Extends a stored file's expiry as if it had just been uploaded. Never shortens it, even for a file
    /// that never expires, because SQLite's `max` returns NULL if either argument is NULL.
    pub(super) fn extend_expiry(&self, digest: &[u8]) -> Result<(), SqlError> {
        let statement = "UPDATE file SET expires_ms = max(expires_ms, ?) WHERE digest = ?";
        self.sql.execute(statement, &[self.expiry()?, digest.into()])
    }

    /// Returns the length of a file, or `None` if it does not exist or has expired.
    pub(super) fn file_length(&self, digest: &[u8]) -> Result<Option<u64>, SqlError> {
        let statement = "SELECT length FROM file WHERE digest = ? AND (expires_ms IS NULL OR expires_ms > ?)";
        let rows = self
            .sql
            .query(statement, &[digest.into(), Value::integer(self.now_ms)?])?;
        rows.first().map(|row| row.unsigned(0)).transpose()
    }

    /// Returns up to `limit` of the files that `uploader` stored, including expired ones.
    pub(super) fn uploaded_by(&self, uploader: &str, limit: u32) -> Result<Vec<Digest>, SqlError> {
        let statement = "SELECT digest FROM file WHERE uploader = ? LIMIT ?";
        let rows = self.sql.query(statement, &[uploader.into(), limit.into()])?;
        rows.iter().map(|row| row.array(0).map(Digest)).collect()
    }

    /// Returns the piece that contains the byte at `offset` in a file, along with that byte's offset within
    /// the piece.
    pub(super) fn piece_at(&self, digest: &[u8], offset: u64) -> Result<Option<(Segment, u64)>, SqlError> {
        let statement = format!(
            "SELECT {}, ?2 - start FROM segment WHERE digest = ?1 AND start <= ?2 AND ?2 < start + bytes \
             ORDER BY start DESC LIMIT 1",
            catalog::COLUMNS
        );
        let rows = self
            .sql
            .query(&statement, &[digest.into(), Value::integer(offset)?])?;
        rows.first()
            .map(|row| Ok((Segment::from_row(row)?, row.unsigned(5)?)))
            .transpose()
    }

    /// Removes a file and schedules its pieces for deletion. Returns whether the file existed.
    pub(super) fn remove(&self, digest: &[u8]) -> Result<bool, SqlError> {
        let close =
            "UPDATE segment SET is_used = 0, digest = NULL, start = NULL, due_ms = ? WHERE digest = ?";
        self.sql.transaction(|| {
            self.sql
                .execute(close, &[Value::integer(self.deletion_ms)?, digest.into()])?;
            let statement = "DELETE FROM file WHERE digest = ? RETURNING length";
            Ok(!self.sql.query(statement, &[digest.into()])?.is_empty())
        })
    }

    /// Removes up to `limit` files that have expired.
    pub(super) fn remove_expired(&self, limit: u64) -> Result<(), SqlError> {
        let statement = "SELECT digest FROM file WHERE expires_ms <= ? LIMIT ?";
        let rows = self
            .sql
            .query(statement, &integer_params([self.now_ms, limit])?)?;
        rows.iter()
            .try_for_each(|row| self.remove(&row.blob(0)?).map(drop))
    }

    /// Returns the earliest expiry time of any stored file.
    pub(super) fn next_expiry_ms(&self) -> Result<Option<u64>, SqlError> {
        let statement =
            "SELECT expires_ms FROM file WHERE expires_ms IS NOT NULL ORDER BY expires_ms LIMIT 1";
        let rows = self.sql.query(statement, &[])?;
        rows.first().map(|row| row.unsigned(0)).transpose()
    }

    /// Returns one piece of file data that is due for deletion, and closes it so that no upload can commit
    /// it. If the caller fails to delete the piece, it becomes due again at `retry_ms`.
    pub(super) fn take_due_piece(&self, retry_ms: u64) -> Result<Option<Segment>, SqlError> {
        self.sql.transaction(|| {
            let due = catalog::take_due_segment(self.sql, self.now_ms, retry_ms)?;
            if let Some(piece) = &due {
                let statement = "UPDATE segment SET is_open = 0 WHERE id = ? AND is_open";
                self.sql.execute(statement, &integer_params([piece.id])?)?;
            }
            Ok(due)
        })
    }

    fn expiry(&self) -> Result<Value, SqlError> {
        self.expires_ms.map_or(Ok(Value::Null), Value::integer)
    }
}
