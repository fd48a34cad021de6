//! An object's side of a [reshard](crate::messages::reshard): runs one step and persists the resulting stage.
//! Start at `ObjectProgramHost::run_reshard_step`.
//!
//! A parent shard keeps all its rows until it switches to the new shard count, so the operator can abort
//! until then.
//!
//! - `copy`: sends a shard's rows to its children; `change_log`: the log of rows that must be sent again;
//! - `split`: decides where each row goes; `prune`: deletes it from the parent afterwards.

mod change_log;
mod copy;
mod prune;
mod split;

use std::{pin::pin, rc::Rc};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::DeploymentRecord;
use conclave_sql::SqlError;
use prost::Message as _;

use super::{
    ObjectProgram, ObjectProgramHost,
    maintenance_job::{MaintenanceJob, MaintenancePhase},
    schema_introspection, snapshot,
};
use crate::{
    messages::{
        call_result::decode_request,
        command::CommandMessageBody,
        grpc_status::from_sql_error,
        reshard::{self, CatchUpProgress, Plan, PruneCursor, Stage, Step, StepRequest, StepResponse},
        routing::ShardRouting,
        shard_layout::ShardLayout,
    },
    objects::{deployment_record, sequencer::allocator, shard::borrowed_segments},
    platform::{ObjectName, ObjectPlatform},
};

impl<P: ObjectPlatform> ObjectProgramHost<P> {
    /// Runs one reshard step on this object. Repeating a step that the object has already completed has no
    /// effect.
    pub(super) async fn run_reshard_step(&self, request: Bytes) -> Result<CommandMessageBody, Status> {
        let (StepRequest { plan, step }, data) = reshard::decode(CommandMessageBody::decode(request)?)?;
        let plan = &plan;
        let sql = self.platform.sql();
        let stage = self.reshard_stage(plan)?;
        // Renew the operator command's lease on the reshard even if the step changes nothing, because shard 0
        // may finish sending its rows long before the other shards. While writes are paused, only progress
        // renews the lease, so that a command that keeps failing cannot prolong the pause.
        if stage.as_ref().is_some_and(|stage| !stage.is_frozen()) {
            self.renew_job_lease()?;
        }
        match (step, stage) {
            (Step::Join, None) => self.join_reshard(plan).await?,
            (Step::Send, Some(Stage::Joined)) => self.take_snapshot(plan)?,
            (Step::Send, Some(Stage::Sending { cursor, bytes })) => {
                self.send_snapshot_page(plan, &cursor, bytes).await?
            }
            (Step::Send, Some(Stage::CatchingUp(progress))) => {
                self.send_changes(plan, progress, Stage::CatchingUp).await?;
            }
            (Step::Receive, Some(Stage::Receiving { pages })) => self.receive_page(plan, pages, data)?,
            (Step::Freeze, Some(Stage::CatchingUp(progress))) => self.freeze_shard(plan, progress)?,
            (Step::Drain, Some(Stage::Frozen(_))) => self.drain_shard().await?,
            (Step::Flush, Some(Stage::Frozen(progress))) => self.send_final_changes(plan, progress).await?,
            (Step::Switch { mark }, Some(Stage::Sent | Stage::Receiving { .. })) => {
                self.switch_shard_count(plan, data, mark)?
            }
            (Step::Switch { mark }, Some(Stage::Joined)) if self.name == ObjectName::Sequencer => {
                self.switch_shard_count(plan, data, mark)?;
            }
            (Step::Prune, Some(Stage::Switched)) => self.start_pruning(plan)?,
            (Step::Prune, Some(Stage::Pruning { cursor, deleted })) => {
                self.prune_moved_rows(plan, cursor, deleted)?
            }
            (Step::Revoke, Some(Stage::Revoked)) => {}
            (Step::Revoke, Some(stage)) if !stage.is_switched() => {
                self.roll_back_reshard(MaintenanceJob::for_reshard(plan, Stage::Revoked))?;
            }
            (Step::Revoke, Some(_)) => {
                return Err(Status::failed_precondition(format!(
                    "it is too late to abort, because the deployment already has {} shards; it will finish \
                     the reshard on its own",
                    plan.to
                )));
            }
            (Step::End, stage) => self.leave_reshard(plan, stage)?,

            (Step::Join | Step::Send | Step::Freeze | Step::Drain | Step::Flush, Some(stage))
                if stage != Stage::Revoked => {}
            (Step::Switch { .. } | Step::Prune, _) if self.shard_count() == Some(plan.to) => {}
            _ => return Err(reshard_ended_error()),
        }
        let stage = self.reshard_stage(plan)?;
        // Every other object stores shard 0's high-water mark and deployment record, so a failure to read
        // them must fail the step.
        let (mark, record) = match (self.name, step) {
            (ObjectName::Shard(0), Step::Switch { .. }) => (
                allocator::load_high_water_mark(sql).map_err(from_sql_error)?,
                self.deployment_record()?.encode_to_vec(),
            ),
            _ => (0, Vec::new()),
        };
        Ok(reshard::encode(&StepResponse { stage, mark }, record.into()))
    }

    fn deployment_record(&self) -> Result<DeploymentRecord, Status> {
        let record = deployment_record::load(self.platform.sql()).map_err(from_sql_error)?;
        record.ok_or_else(reshard_ended_error)
    }

    /// Adds this object to the reshard. A new object is stopped, while an existing one continues to serve.
    async fn join_reshard(&self, plan: &Plan) -> Result<(), Status> {
        let job = self.maintenance_job()?;
        job.check_no_reshard()?;
        if job.phase != MaintenancePhase::Over {
            return Err(Status::failed_precondition(
                "a backup or a restore has not finished; wait for it, or run `abort-backup`",
            ));
        }
        // A delayed `Join` must not freeze a deployment that has since moved on, or overwrite a shard that is
        // serving.
        let is_old = plan.is_preexisting_object(self.name);
        if job.id == plan.id
            || self
                .shard_count()
                .is_some_and(|count| !is_old || count != plan.from)
        {
            return Err(reshard_ended_error());
        }
        if self.name != ObjectName::Shard(0) {
            let current = ShardLayout::fetch(&self.platform).await?.reshard_state()?;
            let is_joining = current.is_some_and(|first| first.plan == *plan && first.stage == Stage::Joined);
            if !is_joining || self.maintenance_job()? != job {
                return Err(reshard_ended_error());
            }
        }
        if is_old {
            return self.enter_stage(plan, Stage::Joined, &|| Ok(()));
        }
        self.enter_stage(plan, Stage::Receiving { pages: 0 }, &|| Ok(()))?;
        self.halt_program();
        Ok(())
    }

    /// Restarts the shard in read-only mode for the last stage of a reshard's copy, which interrupts
    /// in-flight publishes just as a crash would.
    fn freeze_shard(&self, plan: &Plan, progress: CatchUpProgress) -> Result<(), Status> {
        self.enter_stage(plan, Stage::Frozen(progress), &|| Ok(()))?;
        self.halt_program();
        Ok(())
    }

    async fn drain_shard(&self) -> Result<(), Status> {
        let running = self.ensure_running()?;
        let ObjectProgram::Shard(shard) = &running.program else {
            return Ok(());
        };
        running.gate.serve(0, pin!(Rc::clone(shard).drain())).await?
    }

    async fn send_final_changes(&self, plan: &Plan, progress: CatchUpProgress) -> Result<(), Status> {
        match self.send_changes(plan, progress, Stage::Frozen).await? {
            true => Ok(()),
            false => self.enter_stage(plan, Stage::Sent, &|| Ok(())),
        }
    }

    /// Switches this object to the new shard count: stores the new deployment record and restarts the
    /// program. The restart closes the streams, which were routed by the old count.
    fn switch_shard_count(&self, plan: &Plan, record: Bytes, mark: u64) -> Result<(), Status> {
        let sql = self.platform.sql();
        let record: DeploymentRecord = match self.name {
            ObjectName::Shard(0) => self.deployment_record()?,
            _ => decode_request(record)?,
        };
        if self.maintenance_job()?.is_stopped() {
            // Open the program briefly to create the Sequencer's tables, or to migrate a new shard's tables
            // after an upgrade.
            self.open_program()?.gate.stop();
        }
        let is_parent = self.name != ObjectName::Sequencer && plan.is_preexisting_object(self.name);
        let job = match is_parent {
            true => MaintenanceJob::for_reshard(plan, Stage::Switched),
            false => MaintenanceJob::finished(&plan.id),
        };
        self.commit_job(job, &|| {
            deployment_record::store_with_shard_count(sql, record.clone(), plan.to)?;
            match self.name {
                ObjectName::Shard(_) if is_parent => {
                    snapshot::discard(sql).and_then(|()| borrowed_segments::mark_as_lender(sql))
                }
                ObjectName::Shard(index) => borrowed_segments::mark_as_borrowed(sql, index % plan.from),
                _ => allocator::raise_high_water_mark(sql, mark),
            }
        })?;
        self.restart_program();
        Ok(())
    }

    /// Enters the reshard's pruning stage, in which a parent shard deletes the rows that it has handed to its
    /// children. Deletes nothing yet, because shard 0 runs this step during the switch to the new shard
    /// count, and no break follows in which it could serve clients.
    fn start_pruning(&self, plan: &Plan) -> Result<(), Status> {
        let cursor = PruneCursor::default();
        self.enter_stage(plan, Stage::Pruning { cursor, deleted: 0 }, &|| Ok(()))
    }

    fn prune_moved_rows(&self, plan: &Plan, cursor: PruneCursor, deleted: u64) -> Result<(), Status> {
        let running = self.ensure_running()?;
        let sql = self.platform.sql();
        // The deletion and the new stage are committed separately. A crash in between only repeats the scan,
        // which then finds nothing to delete.
        let (next, count) =
            prune::prune_batch(sql, cursor, &ShardRouting::initial(plan.to), self.shard_index())
                .map_err(from_sql_error)?;
        let deleted = deleted + count;
        let stage = next.map_or(Stage::Pruned { deleted }, |cursor| Stage::Pruning {
            cursor,
            deleted,
        });
        self.enter_stage(plan, stage, &|| Ok(()))?;
        if let ObjectProgram::Shard(shard) = &running.program {
            shard.schedule_archiving();
        }
        Ok(())
    }

    fn leave_reshard(&self, plan: &Plan, stage: Option<Stage>) -> Result<(), Status> {
        let over = MaintenanceJob::finished(&plan.id);
        let sql = self.platform.sql();
        match stage {
            // Record the reshard's id so that a delayed `Join` is rejected, unless another job is in
            // progress.
            None if self.maintenance_job()?.phase == MaintenancePhase::Over => {
                self.commit_job(over, &|| Ok(()))
            }
            None => Ok(()),
            Some(Stage::Pruned { .. } | Stage::Revoked) => self.commit_job(over, &|| Ok(())),
            Some(stage) if stage.is_switched() => Err(reshard::unfinished_error(plan, &stage)),
            Some(stage) if stage.is_stopped() => {
                self.commit_job(over, &|| schema_introspection::drop_all(sql))
            }
            Some(_) => self.roll_back_reshard(over),
        }
    }

    /// Rolls an existing object back to serving as it did before the reshard, and persists `job`.
    fn roll_back_reshard(&self, job: MaintenanceJob) -> Result<(), Status> {
        let was_frozen = self.maintenance_job()?.is_frozen();
        self.commit_job(job, &|| snapshot::discard(self.platform.sql()))?;
        if was_frozen {
            self.restart_program();
        }
        Ok(())
    }

    /// Returns whether this is shard 0 and publishes are still waiting for other objects to switch to the new
    /// shard count. Shard 0 starts pruning only once all of them have switched.
    pub(super) fn is_switching_shard_count(&self, job: &MaintenanceJob) -> bool {
        self.name == ObjectName::Shard(0)
            && job
                .reshard_state()
                .is_some_and(|reshard| reshard.stage == Stage::Switched)
    }

    /// Stops the object's program (the logic that serves its calls) so that the next event reopens it, and
    /// sets an immediate alarm to resume any suspended background work.
    fn restart_program(&self) {
        self.halt_program();
        self.platform.set_alarm(self.now_ms());
    }

    /// Returns this object's stage in the reshard `plan`, or `None` if it has not joined that reshard or has
    /// already left it.
    pub(super) fn reshard_stage(&self, plan: &Plan) -> Result<Option<Stage>, Status> {
        let job = self.maintenance_job()?;
        let own = job.reshard_state().filter(|reshard| reshard.plan == *plan);
        Ok(own.map(|reshard| reshard.stage.clone()))
    }

    /// Runs `change` and persists the new reshard `stage` in one transaction.
    pub(super) fn enter_stage(
        &self,
        plan: &Plan,
        stage: Stage,
        change: &dyn Fn() -> Result<(), SqlError>,
    ) -> Result<(), Status> {
        let job = MaintenanceJob {
            source: self.maintenance_job()?.source,
            ..MaintenanceJob::for_reshard(plan, stage)
        };
        self.commit_job(job, change)
    }

    pub(super) const fn shard_index(&self) -> u32 {
        match self.name {
            ObjectName::Shard(index) => index,
            _ => 0,
        }
    }
}

/// Returns the error for a step of a reshard that has already ended. The code is UNAVAILABLE, because a retry
/// will discover the reshard's outcome.
fn reshard_ended_error() -> Status {
    Status::unavailable("this step belongs to a reshard that has ended")
}
