//! The stored progress of an object's latest backup or restore.

use conclave_sql::{Sql, SqlError};
use serde::{Deserialize, Serialize};

/// Not part of the migrations, because a restore replaces those and this table must outlive it.
const TABLE: &str =
    "CREATE TABLE IF NOT EXISTS maintenance (id INTEGER PRIMARY KEY CHECK (id = 1), job BLOB NOT NULL)";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Phase {
    /// The job is over. Its id stays, so that a repeated call cannot start it again.
    #[default]
    Over,
    /// A snapshot exists, but the other objects may not have taken theirs.
    Paused,
    /// The snapshot matches those of the other objects.
    Readable,
    /// The program is stopped, and pages of a backup are expected.
    Restoring,
    /// All pages have arrived. The program stays stopped until the other objects have theirs.
    Restored,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Job {
    /// The id of a backup. For a restore, the new Router instance.
    pub(super) id: String,
    pub(super) phase: Phase,
    /// For a backup, the hash of the schema. For a restore, the id of its backup.
    pub(super) source: String,
    /// When the snapshot is discarded, in milliseconds since the Unix epoch.
    pub(super) expires_ms: u64,
    /// How many pages were restored.
    pub(super) pages: u64,
    /// No sequence id above this one was in use before the restore.
    pub(super) mark: u64,
    /// For a restore, the shard count of its backup.
    pub(super) shard_count: u32,
}

impl Job {
    pub(super) fn load(sql: &impl Sql) -> Result<Self, SqlError> {
        sql.execute(TABLE, &[])?;
        let rows = sql.query("SELECT job FROM maintenance", &[])?;
        let Some(row) = rows.first() else {
            return Ok(Self::default());
        };
        serde_json::from_slice(&row.blob(0)?).map_err(|_| not_a_job())
    }

    pub(super) fn store(&self, sql: &impl Sql) -> Result<(), SqlError> {
        let encoded = serde_json::to_vec(self).map_err(|_| not_a_job())?;
        sql.execute(
            "INSERT OR REPLACE INTO maintenance (id, job) VALUES (1, ?)",
            &[encoded.into()],
        )
    }

    pub(super) fn is_backup(&self) -> bool {
        matches!(self.phase, Phase::Paused | Phase::Readable)
    }

    pub(super) fn is_restore(&self) -> bool {
        matches!(self.phase, Phase::Restoring | Phase::Restored)
    }
}

fn not_a_job() -> SqlError {
    SqlError::Shape {
        column: 0,
        expected: "the progress of a backup or restore",
        found: "other bytes",
    }
}
