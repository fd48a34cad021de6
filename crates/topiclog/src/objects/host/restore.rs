//! An object's side of a restore: stop, receive the pages, check the result, and start again.
//!
//! The object stays stopped across restarts. The Worker sends no pages until all objects have stopped, and
//! starts no object until all have passed the check, so callers never see a mix of old and restored data.

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::BackupPage;
use futures_util::future::join_all;
use prost::Message as _;

use super::{
    ObjectProgram, ObjectProgramHost,
    backup::checksum,
    backup_pages,
    maintenance_job::{MaintenanceJob, MaintenancePhase},
    schema_introspection, snapshot,
};
use crate::{
    messages::command::{
        self, CommandMessageBody, CommandStep, HighWaterMarks, OperatorCommand, invalid_field, no_such_object,
    },
    objects::{archive::catalog, deployment_record, sequencer::allocator},
    platform::{ObjectName, ObjectPlatform},
};

/// The timeout for the call that starts another restored object, in milliseconds.
const START_DEADLINE_MS: u32 = 30_000;

impl<P: ObjectPlatform> ObjectProgramHost<P> {
    /// Stops the program and closes its streams in preparation for the restore `id`, replacing any unfinished
    /// restore. No data is deleted yet.
    ///
    /// Persists and returns the maximum of `known` and this object's own high-water marks. Repeating the call
    /// can only raise them.
    pub(super) fn stop_for_restore(
        &self,
        id: &str,
        backup: &str,
        shard_count: u32,
        known: HighWaterMarks,
    ) -> Result<CommandMessageBody, Status> {
        let previous = self.maintenance_job()?;
        let sql = self.platform.sql();
        previous.check_no_reshard()?;
        // Expected: reading the highest sequence id or the shard count may fail in an empty or damaged
        // object. Use 0, because the object must still be restorable.
        let own = HighWaterMarks {
            sequence_id: allocator::load_high_water_mark(sql).unwrap_or(0),
            shard_count: self.shard_count().unwrap_or(0),
        };
        let high_water = known.merge(own).merge(previous.high_water);
        if previous.id != id {
            let job = MaintenanceJob {
                id: id.to_owned(),
                phase: MaintenancePhase::Restoring,
                source: backup.to_owned(),
                high_water,
                shard_count,
                ..MaintenanceJob::default()
            };
            self.commit_job(job, &|| snapshot::discard(sql))?;
            self.halt_program();
        } else if previous.phase == MaintenancePhase::Restoring {
            self.commit_job(
                MaintenanceJob {
                    high_water,
                    ..previous
                },
                &|| Ok(()),
            )?;
        }
        Ok(high_water.to_body())
    }

    /// Buffers one piece of the next backup page, for a page that is uploaded in several requests.
    pub(super) fn buffer_piece(&self, id: Option<&str>, offset: u32, piece: &[u8]) -> Result<(), Status> {
        if let Some(id) = id {
            self.require_restore_job(id)?;
        }
        self.page_assembler.borrow_mut().put(offset as usize, piece)
    }

    /// Returns `page`, or the pieces from `buffer_piece` if it is empty, after verifying the checksum.
    pub(super) fn whole_page(&self, sha256: &str, page: &Bytes) -> Result<Bytes, Status> {
        if page.is_empty() {
            self.page_assembler.take().finish(sha256)
        } else if checksum(page) == sha256 {
            Ok(page.clone())
        } else {
            Err(Status::data_loss("the page does not match its checksum"))
        }
    }

    /// Writes the next page of the backup being restored. A duplicate page is ignored.
    pub(super) async fn write_restore_page(
        &self,
        id: &str,
        sha256: &str,
        page: &Bytes,
    ) -> Result<(), Status> {
        let job = self.require_restore_job(id)?;
        let sql = self.platform.sql();
        let page = self.whole_page(sha256, page)?;
        let page = BackupPage::decode(page).map_err(|error| invalid_field("page", &error))?;
        if page.backup != job.source || page.object != self.name.to_string() {
            return Err(invalid_field(
                "page",
                &format!("it belongs to {} in backup {}", page.object, page.backup),
            ));
        }
        if page.number < job.pages {
            return Ok(());
        }
        if page.number > job.pages || job.phase != MaintenancePhase::Restoring {
            return Err(invalid_field(
                "page",
                &format!(
                    "received page {} unexpectedly, after {} pages",
                    page.number, job.pages
                ),
            ));
        }
        let segment = self.restore_segment(&page).await?;
        // A retry of this call, or another restore, may have run while the segment was being written.
        if self.require_restore_job(id)?.pages != job.pages {
            return Ok(());
        }
        let phase = if page.is_last {
            MaintenancePhase::Restored
        } else {
            MaintenancePhase::Restoring
        };
        self.commit_job(
            MaintenanceJob {
                phase,
                pages: job.pages + 1,
                ..job.clone()
            },
            &|| {
                if page.number == 0 {
                    schema_introspection::set_aside_registry_tables(sql)?;
                }
                backup_pages::write(sql, &page)?;
                if let Some((id, location, name)) = &segment {
                    catalog::relocate(sql, *id, *location, name)?;
                }
                if page.is_last && matches!(self.name, ObjectName::Shard(_) | ObjectName::Sequencer) {
                    deployment_record::replace_router_instance(sql, &job.id)?;
                }
                if page.is_last && self.name == ObjectName::sequencer(job.shard_count) {
                    allocator::raise_high_water_mark(sql, job.high_water.sequence_id)?;
                }
                Ok(())
            },
        )?;
        Ok(())
    }

    /// Runs an operator command on data that has been restored but is not being served yet.
    pub(super) fn run_on_restored_data(
        &self,
        command: &OperatorCommand,
    ) -> Result<CommandMessageBody, Status> {
        let opened = self.open_program()?;
        let response = match &opened.program {
            ObjectProgram::Shard(shard) => shard.run_command(command),
            ObjectProgram::Files(files) => files.run_command(command),
            ObjectProgram::Registry(registry) => {
                let (method, request) = command.to_call();
                registry(&method, request.into()).and_then(|body| CommandMessageBody::decode(body.into()))
            }
            _ => Err(command.unimplemented_error()),
        };
        opened.gate.stop();
        response
    }

    /// Checks that all pages of the backup have arrived and that the restored database can be opened for
    /// serving. Opening also migrates the tables of an older backup.
    ///
    /// A surplus object (one that the backup's shard count does not need) receives no pages and is emptied
    /// here. With no deployment record, it rejects calls with a *moved* (wrong shard count) error until a
    /// reshard needs it.
    pub(super) fn check_restored(&self, id: &str) -> Result<(), Status> {
        let job = self.require_restore_job(id)?;
        match job.phase {
            MaintenancePhase::Restoring if self.name.is_surplus(job.shard_count) => {
                let phase = MaintenancePhase::Restored;
                self.commit_job(MaintenanceJob { phase, ..job }, &|| {
                    schema_introspection::drop_all(self.platform.sql())
                })?;
                self.open_program()?.gate.stop();
            }
            MaintenancePhase::Restoring => {
                return Err(Status::failed_precondition("pages of the backup are missing"));
            }
            MaintenancePhase::Restored => self.open_program()?.gate.stop(),
            _ => {}
        }
        Ok(())
    }

    /// Finishes a restore by starting the objects named in `others`, and then this one. Their names are
    /// persisted first, so that the alarm can finish the work if the call is interrupted.
    pub(super) async fn start_all_restored_objects(&self, id: &str, others: &[String]) -> Result<(), Status> {
        let job = self.require_restore_job(id)?;
        if job.phase == MaintenancePhase::Restored && !others.is_empty() {
            let phase = MaintenancePhase::Starting(others.to_vec());
            self.commit_job(MaintenanceJob { phase, ..job }, &|| Ok(()))?;
        }
        if let MaintenancePhase::Starting(others) = self.maintenance_job()?.phase {
            let started = join_all(
                others
                    .iter()
                    .map(|name| self.start_other_restored_object(id, name)),
            )
            .await;
            started.into_iter().collect::<Result<(), Status>>()?;
        }
        self.start_this_restored_object(id)
    }

    async fn start_other_restored_object(&self, id: &str, name: &str) -> Result<(), Status> {
        let object = ObjectName::parse(name).ok_or_else(|| no_such_object(name))?;
        let step = CommandStep::RestoreStart {
            restore: id.to_owned(),
            others: Vec::new(),
        };
        let (method, request) = OperatorCommand::Step(step).to_call();
        let started = command::call(&self.platform, object, &method, request, START_DEADLINE_MS);
        started.await.map(drop)
    }

    /// Ends the restore `id` on this object, so that its program can serve again.
    fn start_this_restored_object(&self, id: &str) -> Result<(), Status> {
        let job = self.require_restore_job(id)?;
        if matches!(
            job.phase,
            MaintenancePhase::Restored | MaintenancePhase::Starting(_)
        ) {
            // Open the program briefly to migrate its tables, in case of an upgrade since they were checked.
            self.open_program()?.gate.stop();
            self.commit_job(
                MaintenanceJob {
                    phase: MaintenancePhase::Over,
                    high_water: HighWaterMarks::default(),
                    ..job
                },
                &|| match self.archive {
                    Some(_) => catalog::finish_restore(self.platform.sql()),
                    // The backup may hold the push targets of devices that have since been retired.
                    None if self.name == ObjectName::Dispatcher => {
                        conclave_push::dispatcher::schedule_audit(self.platform.sql(), self.now_ms())
                    }
                    None => Ok(()),
                },
            )?;
            // Backups do not include alarms. Set one to complete the publishes that were in flight and to
            // schedule retention.
            self.platform.set_alarm(self.now_ms());
        }
        Ok(())
    }

    fn require_restore_job(&self, id: &str) -> Result<MaintenanceJob, Status> {
        let job = self.maintenance_job()?;
        match job.id == id {
            true => Ok(job),
            false => Err(Status::aborted("another restore has replaced this one")),
        }
    }
}
