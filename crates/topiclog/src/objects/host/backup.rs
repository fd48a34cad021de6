//! An object's side of a backup: take a snapshot and pause, resume, serve the pages, and discard the
//! snapshot.
//!
//! The Worker resumes the objects only after all of them have paused, so no snapshot contains the effect of a
//! write that is missing from another snapshot. Together, the snapshots form a state that a simultaneous
//! crash of all objects could have left, and normal crash recovery completes the publishes that were in
//! flight.

use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{BackupCursor, BackupPage};
use prost::Message as _;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use super::{
    ObjectProgramHost,
    backup_pages::{self, PageCapacity},
    maintenance_job::{MaintenanceJob, MaintenancePhase},
    schema_introspection, snapshot,
};
use crate::{
    configuration::PAGE_ROWS,
    messages::{
        command::{CommandMessageBody, invalid_field, pause_ms_max},
        grpc_status::from_sql_error,
    },
    platform::ObjectPlatform,
};

impl<P: ObjectPlatform> ObjectProgramHost<P> {
    /// Takes a snapshot for the backup `id`, and pauses the object's program (the logic that serves its
    /// calls). Replaces any earlier backup, which may have been abandoned.
    pub(super) fn snapshot_and_pause(&self, id: &str, shards: u32) -> Result<(), Status> {
        let running = self.ensure_running()?;
        let sql = self.platform.sql();
        self.maintenance_job()?.check_no_reshard()?;
        if self.maintenance_job()?.id != id {
            let job = MaintenanceJob {
                id: id.to_owned(),
                phase: MaintenancePhase::Paused,
                source: schema_introspection::schema_hash(sql).map_err(from_sql_error)?,
                ..MaintenanceJob::default()
            };
            self.commit_job(job, &|| {
                snapshot::discard(sql)
                    .and_then(|()| snapshot::take(sql, schema_introspection::backed_up_names(sql)?))
            })?;
            running.gate.pause(pause_ms_max(shards));
        }
        Ok(())
    }

    /// Lets the object serve calls again after its pause for the backup `id`. Fails if a restart or the
    /// timeout ended the pause early, which invalidates the snapshot.
    pub(super) fn resume(&self, id: &str) -> Result<(), Status> {
        let job = self.require_backup_job(id)?;
        if job.phase == MaintenancePhase::Paused {
            if !self.ensure_running()?.gate.resume() {
                return Err(Status::unavailable(
                    "the pause ended before all objects had taken their snapshots",
                ));
            }
            self.commit_job(
                MaintenanceJob {
                    phase: MaintenancePhase::Readable,
                    ..job
                },
                &|| Ok(()),
            )?;
        }
        Ok(())
    }

    /// Reads one page of the backup's snapshot, and returns it with its checksum and the cursor for the next
    /// page.
    pub(super) async fn read_backup_page(
        &self,
        id: &str,
        cursor: &[u8],
    ) -> Result<CommandMessageBody, Status> {
        let job = self.require_backup_job(id)?;
        let sql = self.platform.sql();
        if job.phase != MaintenancePhase::Readable {
            return Err(backup_expired_error());
        }
        if schema_introspection::schema_hash(sql).map_err(from_sql_error)? != job.source {
            return Err(Status::aborted(
                "an upgrade changed the tables during the backup; start it again",
            ));
        }
        let mut cursor = BackupCursor::decode(cursor).map_err(|error| invalid_field("cursor", &error))?;
        let names = schema_introspection::backed_up_names(sql).map_err(from_sql_error)?;
        let mut page = BackupPage {
            backup: job.id,
            object: self.name.to_string(),
            ..backup_pages::read(sql, names, &mut cursor, PageCapacity::new(PAGE_ROWS))
                .map_err(from_sql_error)?
        };
        self.add_segment_to_page(&mut page, &mut cursor).await?;
        let data = page.encode_to_vec();
        let next = (!page.is_last).then(|| hex::encode(cursor.encode_to_vec()));
        Ok(CommandMessageBody {
            fields: json!({ "sha256": checksum(&data), "cursor": next }),
            data: data.into(),
        })
    }

    /// Ends the backup `id`, if it is still the current one. Without an id, ends any backup.
    pub(super) fn end_backup(&self, id: Option<&str>) -> Result<(), Status> {
        let current = self.maintenance_job()?.id;
        if id.is_none_or(|id| id == current) {
            self.discard_snapshot()?;
        }
        Ok(())
    }

    pub(super) fn discard_snapshot(&self) -> Result<(), Status> {
        let job = self.maintenance_job()?;
        if !job.is_backup() {
            return Ok(());
        }
        if let Some(running) = &*self.running.borrow() {
            running.gate.resume();
        }
        self.commit_job(
            MaintenanceJob {
                phase: MaintenancePhase::Over,
                ..job
            },
            &|| snapshot::discard(self.platform.sql()),
        )
    }

    fn require_backup_job(&self, id: &str) -> Result<MaintenanceJob, Status> {
        let job = self.maintenance_job()?;
        match job.is_backup() && job.id == id {
            true => Ok(job),
            false => Err(backup_expired_error()),
        }
    }
}

fn backup_expired_error() -> Status {
    Status::aborted("the backup has expired, or another backup or a restore has replaced it")
}

/// Returns the SHA-256 of an encoded backup page, in hexadecimal.
pub(super) fn checksum(page: &[u8]) -> String {
    hex::encode(Sha256::digest(page))
}
