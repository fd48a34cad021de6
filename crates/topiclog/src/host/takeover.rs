//! Ends a job whose command has died, so that no deployment waits for a person. Start at `Takeover::of`.
//!
//! The operator's command drives a backup, a restore or a reshard, and can die at any point. So it has only a *lease* on the job.
//! `Host::advance` renews the lease whenever it stores the job. When the lease expires, the object's alarm takes over.

use conclave_grpc_web::Status;

use super::{
    Host, SNAPSHOT_LIFETIME_MS,
    job::{Job, Phase},
};
use crate::{
    platform::{ObjectName, ObjectPlatform},
    reshard::{Driver, Plan, Reshard, Stage},
};

/// The lease on a job that clients wait for, or that can only go forward, in milliseconds. It is also the time between two attempts
/// of the alarm. A takeover from a command that still runs does no harm.
pub const FINISH_AFTER_MS: u64 = 5_000;

/// The lease on a reshard that copies, in milliseconds. Clients lose nothing meanwhile, so the operator has time to continue a copy
/// that has taken hours. But backups and expiry wait.
pub const GIVE_UP_AFTER_MS: u64 = 60 * 60 * 1_000;

/// What an object does when the lease on its job expires.
enum Takeover<'a> {
    DiscardSnapshot,
    /// Starts these objects, and then itself.
    FinishRestore(&'a [String]),
    AbortReshard(&'a Plan),
    /// The reshard is given up, and some objects may not know it yet.
    FinishAbort(&'a Plan),
    /// Switches if it can, and otherwise gives up.
    EndPause(&'a Reshard),
    FinishReshard(&'a Reshard),
}

impl<'a> Takeover<'a> {
    /// `None` if the object has nothing to do, or cannot do it. Name every phase here, so that a new one needs a decision.
    fn of(object: ObjectName, job: &'a Job) -> Option<Self> {
        match &job.phase {
            // Only the operator has the pages of a backup, and the old data may be gone.
            Phase::Over | Phase::Restoring | Phase::Restored => None,
            Phase::Paused | Phase::Readable => Some(Self::DiscardSnapshot),
            Phase::Starting(others) => Some(Self::FinishRestore(others)),
            // Shard 0 decides for all, so no object can give up while another switches.
            Phase::Resharding(_) if object != ObjectName::Shard(0) => None,
            Phase::Resharding(reshard) if reshard.stage.is_switched() => Some(Self::FinishReshard(reshard)),
            Phase::Resharding(reshard) if reshard.stage == Stage::Revoked => {
                Some(Self::FinishAbort(&reshard.plan))
            }
            Phase::Resharding(reshard) if reshard.stage.is_frozen() => Some(Self::EndPause(reshard)),
            Phase::Resharding(reshard) => Some(Self::AbortReshard(&reshard.plan)),
        }
    }

    const fn lease_ms(&self) -> u64 {
        match self {
            Self::DiscardSnapshot => SNAPSHOT_LIFETIME_MS,
            Self::AbortReshard(_) => GIVE_UP_AFTER_MS,
            Self::FinishRestore(_) | Self::FinishAbort(_) | Self::EndPause(_) | Self::FinishReshard(_) => {
                FINISH_AFTER_MS
            }
        }
    }
}

impl<P: ObjectPlatform> Host<P> {
    /// Returns `job` with a full lease.
    pub(super) fn with_new_lease(&self, job: Job) -> Job {
        let takeover = Takeover::of(self.name, &job);
        let expires_ms = takeover.map_or(0, |takeover| self.now_ms() + takeover.lease_ms());
        Job { expires_ms, ..job }
    }

    /// Renews the lease on the stored job, if it has one.
    pub(super) fn renew_lease(&self) -> Result<(), Status> {
        let job = self.job()?;
        if Takeover::of(self.name, &job).is_some() {
            self.advance(job, &|| Ok(()))?;
        }
        Ok(())
    }

    /// Sets the alarm for the end of the lease on `job`, if it has one.
    pub(super) fn arm_takeover(&self, job: &Job) {
        if let Some(takeover) = Takeover::of(self.name, job) {
            let now_ms = self.now_ms();
            let at_ms = job.expires_ms.clamp(now_ms, now_ms + takeover.lease_ms());
            self.platform.set_alarm(at_ms);
        }
    }

    /// Shortens a lease that has grown because the clock went back. Every call and every alarm checks this.
    pub(super) fn limit_lease(&self) -> Result<(), Status> {
        let is_too_long = self.job.borrow().as_ref().is_some_and(|job| {
            Takeover::of(self.name, job)
                .is_some_and(|takeover| job.expires_ms > self.now_ms() + takeover.lease_ms())
        });
        if is_too_long {
            self.renew_lease()?;
        }
        Ok(())
    }

    /// Does the next part of the job if its lease has expired. Sets the alarm again as long as work may be left.
    pub(super) async fn take_over_if_due(&self) -> Result<(), Status> {
        self.limit_lease()?;
        let job = self.job()?;
        let takeover = Takeover::of(self.name, &job).filter(|_| job.expires_ms <= self.now_ms());
        let Some(takeover) = takeover else {
            self.arm_takeover(&job);
            return Ok(());
        };
        if !job.is_backup() {
            // This comes before the calls, because the platform gives up on an alarm that keeps failing.
            self.platform.set_alarm(self.now_ms() + FINISH_AFTER_MS);
        }
        match takeover {
            Takeover::DiscardSnapshot => self.discard_snapshot(),
            Takeover::FinishRestore(others) => self.start_after(&job.id, others).await,
            Takeover::AbortReshard(plan) | Takeover::FinishAbort(plan) => {
                Driver::new(&self.platform, plan).abort().await
            }
            Takeover::EndPause(Reshard { plan, stage }) => {
                let driver = Driver::new(&self.platform, plan);
                let result = driver.advance(stage).await.map(drop);
                if result.is_err() && self.job()?.is_frozen() {
                    driver.abort().await?;
                }
                result
            }
            Takeover::FinishReshard(Reshard { plan, stage }) => {
                Driver::new(&self.platform, plan).advance(stage).await.map(drop)
            }
        }
    }
}
