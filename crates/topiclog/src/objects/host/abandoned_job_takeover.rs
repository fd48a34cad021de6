//! Finishes or aborts a job whose operator command has died, so that the deployment is not left waiting for a
//! person. Start at `TakeoverAction::for_job`.
//!
//! A backup, restore or reshard is driven by the operator's command, which can die at any point, so the
//! command only holds a *lease* on the job. `ObjectProgramHost::commit_job` renews the lease whenever it
//! persists the job. When the lease expires, the object's alarm takes over.

use conclave_grpc_web::Status;

use super::{
    ObjectProgramHost,
    maintenance_job::{MaintenanceJob, MaintenancePhase},
};
use crate::{
    messages::{
        command::SNAPSHOT_LIFETIME_MS,
        reshard::{Driver, Plan, ReshardState, Stage},
    },
    platform::{ObjectName, ObjectPlatform},
};

/// The lease duration for a job that is blocking clients or can no longer be rolled back, in milliseconds.
/// Once it expires, the object's alarm takes over from the operator's command, and retries at the same
/// interval. Taking over from a command that is still running is harmless.
pub const FINISH_AFTER_MS: u64 = 5_000;

/// The lease duration for a reshard that is still copying, in milliseconds. Once it expires, the reshard is
/// aborted.
///
/// Clients are unaffected in the meantime, so the operator is given time to resume a copy that has taken
/// hours. Backups and envelope expiry do have to wait.
pub const ABORT_AFTER_MS: u64 = 60 * 60 * 1_000;

/// The action that an object takes when the operator command's lease on its job expires.
enum TakeoverAction<'a> {
    DiscardSnapshot,
    /// Start the named objects, and then this one.
    FinishRestore(&'a [String]),
    AbortReshard(&'a Plan),
    /// Notify the remaining objects of a reshard that has already been aborted.
    FinishAbort(&'a Plan),
    /// End a reshard's pause on writes by switching to the new shard count, or by aborting if that fails.
    EndPause(&'a ReshardState),
    FinishReshard(&'a ReshardState),
}

impl<'a> TakeoverAction<'a> {
    /// Returns the action that `object` takes when the lease on `job` expires, or `None` if there is nothing
    /// it can or needs to do. Keep the match exhaustive, so that adding a phase forces a decision here.
    fn for_job(object: ObjectName, job: &'a MaintenanceJob) -> Option<Self> {
        match &job.phase {
            // An unfinished restore cannot be taken over: only the operator has the backup's pages, and the
            // old data may already be gone.
            MaintenancePhase::Over | MaintenancePhase::Restoring | MaintenancePhase::Restored => None,
            MaintenancePhase::Paused | MaintenancePhase::Readable => Some(Self::DiscardSnapshot),
            MaintenancePhase::Starting(others) => Some(Self::FinishRestore(others)),
            // Shard 0 decides for all objects, so that one cannot abort while another switches.
            MaintenancePhase::Resharding(_) if object != ObjectName::Shard(0) => None,
            MaintenancePhase::Resharding(reshard) if reshard.stage.is_switched() => {
                Some(Self::FinishReshard(reshard))
            }
            MaintenancePhase::Resharding(reshard) if reshard.stage == Stage::Revoked => {
                Some(Self::FinishAbort(&reshard.plan))
            }
            MaintenancePhase::Resharding(reshard) if reshard.stage.is_frozen() => {
                Some(Self::EndPause(reshard))
            }
            MaintenancePhase::Resharding(reshard) => Some(Self::AbortReshard(&reshard.plan)),
        }
    }

    const fn lease_ms(&self) -> u64 {
        match self {
            Self::DiscardSnapshot => SNAPSHOT_LIFETIME_MS,
            Self::AbortReshard(_) => ABORT_AFTER_MS,
            Self::FinishRestore(_) | Self::FinishAbort(_) | Self::EndPause(_) | Self::FinishReshard(_) => {
                FINISH_AFTER_MS
            }
        }
    }
}

impl<P: ObjectPlatform> ObjectProgramHost<P> {
    /// Returns `job` with its lease renewed for the full duration.
    pub(super) fn with_new_lease(&self, job: MaintenanceJob) -> MaintenanceJob {
        let takeover = TakeoverAction::for_job(self.name, &job);
        let expires_ms = takeover.map_or(0, |takeover| self.now_ms() + takeover.lease_ms());
        MaintenanceJob { expires_ms, ..job }
    }

    /// Renews the operator command's lease on the persisted job, if the job has a lease.
    pub(super) fn renew_job_lease(&self) -> Result<(), Status> {
        let job = self.maintenance_job()?;
        if TakeoverAction::for_job(self.name, &job).is_some() {
            self.commit_job(job, &|| Ok(()))?;
        }
        Ok(())
    }

    /// Sets the alarm for when the lease on `job` expires, if the job has a lease.
    pub(super) fn schedule_takeover(&self, job: &MaintenanceJob) {
        if let Some(takeover) = TakeoverAction::for_job(self.name, job) {
            let now_ms = self.now_ms();
            let at_ms = job.expires_ms.clamp(now_ms, now_ms + takeover.lease_ms());
            self.platform.set_alarm(at_ms);
        }
    }

    /// Shortens the operator command's lease on the current backup, restore or reshard if a backward clock
    /// jump has made it too long. Runs on every call and every alarm.
    pub(super) fn clamp_job_lease(&self) -> Result<(), Status> {
        let is_too_long = self.job.borrow().as_ref().is_some_and(|job| {
            TakeoverAction::for_job(self.name, job)
                .is_some_and(|takeover| job.expires_ms > self.now_ms() + takeover.lease_ms())
        });
        if is_too_long {
            self.renew_job_lease()?;
        }
        Ok(())
    }

    /// Runs the next part of the job if the operator command's lease has expired. Sets the alarm again as
    /// long as there may be work left.
    pub(super) async fn take_over_if_due(&self) -> Result<(), Status> {
        self.clamp_job_lease()?;
        let job = self.maintenance_job()?;
        let takeover = TakeoverAction::for_job(self.name, &job).filter(|_| job.expires_ms <= self.now_ms());
        let Some(takeover) = takeover else {
            self.schedule_takeover(&job);
            return Ok(());
        };
        if !job.is_backup() {
            // Schedule the retry before calling other objects, because the platform gives up on an alarm that
            // keeps failing.
            self.platform.set_alarm(self.now_ms() + FINISH_AFTER_MS);
        }
        match takeover {
            TakeoverAction::DiscardSnapshot => self.discard_snapshot(),
            TakeoverAction::FinishRestore(others) => self.start_all_restored_objects(&job.id, others).await,
            TakeoverAction::AbortReshard(plan) | TakeoverAction::FinishAbort(plan) => {
                Driver::new(&self.platform, plan).abort().await
            }
            TakeoverAction::EndPause(ReshardState { plan, stage }) => {
                let driver = Driver::new(&self.platform, plan);
                let result = driver.advance(stage).await.map(drop);
                if result.is_err() && self.maintenance_job()?.is_frozen() {
                    driver.abort().await?;
                }
                result
            }
            TakeoverAction::FinishReshard(ReshardState { plan, stage }) => {
                Driver::new(&self.platform, plan).advance(stage).await.map(drop)
            }
        }
    }
}
