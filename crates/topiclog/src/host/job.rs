//! The stored progress of an object's latest backup, restore or reshard.

use conclave_grpc_web::Status;
use conclave_sql::{Sql, SqlError};
use serde::{Deserialize, Serialize};

use crate::{
    command::HighWater,
    reshard::{self, Plan, Reshard, Stage},
    shard::Access,
};

/// Not part of any schema, because a restore replaces those tables and this table must outlive it.
const TABLE: &str =
    "CREATE TABLE IF NOT EXISTS maintenance (id INTEGER PRIMARY KEY CHECK (id = 1), job BLOB NOT NULL)";

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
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
    /// Only the object that starts last: all objects have passed the check, and those with these names must start first.
    Starting(Vec<String>),
    /// The object takes part in a reshard.
    Resharding(Reshard),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Job {
    /// The id of a backup or a reshard. For a restore, the new Router instance.
    pub(super) id: String,
    pub(super) phase: Phase,
    /// For a snapshot, what its pages depend on. For a restore, the id of its backup.
    pub(super) source: String,
    /// When the command's lease expires and the object takes over, in milliseconds since the Unix epoch. `Host::advance` sets it.
    pub(super) expires_ms: u64,
    /// How many pages were restored.
    pub(super) pages: u64,
    /// For a restore, what was in use before it. All zero for any other job, and once it is over.
    #[serde(default)]
    pub(super) high_water: HighWater,
    /// For a restore, the shard count of its backup.
    pub(super) shard_count: u32,
}

impl Job {
    pub(super) fn over(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            ..Self::default()
        }
    }

    pub(super) fn of_reshard(plan: &Plan, stage: Stage) -> Self {
        let phase = Phase::Resharding(Reshard {
            plan: plan.clone(),
            stage,
        });
        Self {
            phase,
            ..Self::over(&plan.id)
        }
    }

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
        matches!(
            self.phase,
            Phase::Restoring | Phase::Restored | Phase::Starting(_)
        )
    }

    pub(super) const fn reshard(&self) -> Option<&Reshard> {
        match &self.phase {
            Phase::Resharding(reshard) => Some(reshard),
            _ => None,
        }
    }

    /// Whether the program must not run.
    pub(super) fn is_stopped(&self) -> bool {
        self.is_restore() || self.reshard().is_some_and(|reshard| reshard.stage.is_stopped())
    }

    /// Whether the program serves while a reshard copies its rows.
    pub(super) fn is_copied(&self) -> bool {
        self.reshard().is_some_and(|reshard| reshard.stage.is_copied())
    }

    /// Whether the program may serve only reads.
    pub(super) fn is_frozen(&self) -> bool {
        self.reshard().is_some_and(|reshard| reshard.stage.is_frozen())
    }

    /// What a shard may do during this job.
    pub(super) fn access(&self) -> Access {
        if self.is_frozen() {
            Access::Frozen
        } else if self.is_copied() {
            Access::Copied
        } else {
            Access::Full
        }
    }

    /// No other job may replace a reshard, because its objects could then never finish it.
    pub(super) fn check_no_reshard(&self) -> Result<(), Status> {
        self.reshard().map_or(Ok(()), |reshard| {
            Err(reshard::unfinished(&reshard.plan, &reshard.stage))
        })
    }
}

fn not_a_job() -> SqlError {
    SqlError::Shape {
        column: 0,
        expected: "the progress of a backup, restore or reshard",
        found: "other bytes",
    }
}
