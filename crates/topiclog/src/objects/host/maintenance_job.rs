//! The persisted progress of an object's latest backup, restore or reshard.

use conclave_grpc_web::Status;
use conclave_sql::{Sql, SqlError};
use serde::{Deserialize, Serialize};

use crate::{
    messages::{
        command::HighWaterMarks,
        reshard::{self, Plan, ReshardState, Stage},
    },
    objects::shard::AccessMode,
};

/// The table that stores the object's current job: its latest backup, restore or reshard. It is separate from
/// the schema of the object's own data, because a restore replaces those tables and this one must survive it.
const TABLE: &str =
    "CREATE TABLE IF NOT EXISTS maintenance (id INTEGER PRIMARY KEY CHECK (id = 1), job BLOB NOT NULL)";

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum MaintenancePhase {
    /// The job has ended. Its id is kept so that a retried call cannot restart it.
    #[default]
    Over,
    /// The object has taken its backup snapshot and paused, but the other objects may not have taken theirs
    /// yet.
    Paused,
    /// The backup snapshot is consistent with those of the other objects, and its pages can be read.
    Readable,
    /// The object has stopped serving, and is receiving the pages of a backup.
    Restoring,
    /// All pages of the backup have arrived. The object does not resume serving until the other objects have
    /// received theirs.
    Restored,
    /// The restore has been verified on every object, and the named objects must be started before this one.
    /// Only the object that starts last enters this phase.
    Starting(Vec<String>),
    /// The object is taking part in a reshard.
    Resharding(ReshardState),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MaintenanceJob {
    /// The id of the backup or reshard. For a restore, this is the id of the new Router instance.
    pub(super) id: String,
    pub(super) phase: MaintenancePhase,
    /// For a backup or reshard, a fingerprint of what the snapshot's pages depend on, such as the schema. For
    /// a restore, the id of the backup being restored.
    pub(super) source: String,
    /// The time at which the object stops waiting for the operator's command, and finishes or aborts the
    /// backup, restore or reshard itself, in milliseconds since the Unix epoch.
    /// `ObjectProgramHost::commit_job` renews this lease.
    pub(super) expires_ms: u64,
    /// The number of pages restored so far.
    pub(super) pages: u64,
    /// For a restore, the highest sequence id and shard count that were in use before it. All zero for other
    /// jobs, and once the restore has ended.
    #[serde(default)]
    pub(super) high_water: HighWaterMarks,
    /// For a restore, the shard count of the backup being restored.
    pub(super) shard_count: u32,
}

impl MaintenanceJob {
    pub(super) fn finished(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            ..Self::default()
        }
    }

    pub(super) fn for_reshard(plan: &Plan, stage: Stage) -> Self {
        let phase = MaintenancePhase::Resharding(ReshardState {
            plan: plan.clone(),
            stage,
        });
        Self {
            phase,
            ..Self::finished(&plan.id)
        }
    }

    pub(super) fn load(sql: &impl Sql) -> Result<Self, SqlError> {
        sql.execute(TABLE, &[])?;
        let rows = sql.query("SELECT job FROM maintenance", &[])?;
        let Some(row) = rows.first() else {
            return Ok(Self::default());
        };
        serde_json::from_slice(&row.blob(0)?).map_err(|_| invalid_job_error())
    }

    pub(super) fn store(&self, sql: &impl Sql) -> Result<(), SqlError> {
        let encoded = serde_json::to_vec(self).map_err(|_| invalid_job_error())?;
        sql.execute(
            "INSERT OR REPLACE INTO maintenance (id, job) VALUES (1, ?)",
            &[encoded.into()],
        )
    }

    pub(super) fn is_backup(&self) -> bool {
        matches!(self.phase, MaintenancePhase::Paused | MaintenancePhase::Readable)
    }

    pub(super) fn is_restore(&self) -> bool {
        matches!(
            self.phase,
            MaintenancePhase::Restoring | MaintenancePhase::Restored | MaintenancePhase::Starting(_)
        )
    }

    pub(super) const fn reshard_state(&self) -> Option<&ReshardState> {
        match &self.phase {
            MaintenancePhase::Resharding(reshard) => Some(reshard),
            _ => None,
        }
    }

    /// Returns whether the object must not serve calls, because it is being restored or is a new object in a
    /// reshard.
    pub(super) fn is_stopped(&self) -> bool {
        self.is_restore()
            || self
                .reshard_state()
                .is_some_and(|reshard| reshard.stage.is_stopped())
    }

    /// Returns whether a reshard is copying this shard's rows while it continues to serve.
    pub(super) fn is_being_copied(&self) -> bool {
        self.reshard_state()
            .is_some_and(|reshard| reshard.stage.is_being_copied())
    }

    /// Returns whether a reshard has restricted the object to serving reads.
    pub(super) fn is_frozen(&self) -> bool {
        self.reshard_state()
            .is_some_and(|reshard| reshard.stage.is_frozen())
    }

    /// Returns which operations a shard may perform during this job. Only a reshard restricts them.
    pub(super) fn shard_access(&self) -> AccessMode {
        if self.is_frozen() {
            AccessMode::Frozen
        } else if self.is_being_copied() {
            AccessMode::Copying
        } else {
            AccessMode::Full
        }
    }

    /// Fails if a reshard is in progress. No other job may replace a reshard, because the objects involved
    /// could then never finish it.
    pub(super) fn check_no_reshard(&self) -> Result<(), Status> {
        self.reshard_state().map_or(Ok(()), |reshard| {
            Err(reshard::unfinished_error(&reshard.plan, &reshard.stage))
        })
    }
}

fn invalid_job_error() -> SqlError {
    SqlError::Shape {
        column: 0,
        expected: "the progress of a backup, restore or reshard",
        found: "other bytes",
    }
}
