//! The operator's commands for a [reshard](crate::messages::reshard). Start at `Backend::reshard`.

use conclave_grpc_web::Status;
use serde_json::json;

use super::Backend;
use crate::{
    messages::{
        command::CommandMessageBody,
        reshard::{Driver, Plan, Progress, ReshardState, Stage, unfinished_error},
    },
    platform::Platform,
};

impl<P: Platform> Backend<P> {
    /// Advances a reshard to `count` shards by one step, and reports its progress. The operator repeats the
    /// command until `stage` is "done". Later calls pass the reshard's `id`, so that they do not restart a
    /// reshard that someone else has aborted.
    pub(super) async fn reshard(
        &self,
        count: u32,
        id: Option<&str>,
        accepts_pause: bool,
    ) -> Result<CommandMessageBody, Status> {
        let layout = self.layout().await?;
        let (plan, stage) = match layout.reshard_state()? {
            None if layout.shard_count == count => return Ok(json!({ "stage": "done" }).into()),
            None
            | Some(ReshardState {
                stage: Stage::Revoked,
                ..
            }) if id.is_some() => {
                return Err(Status::aborted(
                    "the reshard was aborted: someone ran `abort-reshard`, an object failed during the \
                     pause, or this command was out of contact for an hour",
                ));
            }
            None => (
                self.start_reshard(layout.shard_count, count).await?,
                Stage::Joined,
            ),
            Some(ReshardState {
                plan,
                stage: Stage::Revoked,
            }) => {
                Driver::new(&self.platform, &plan).abort().await?;
                (self.start_reshard(plan.from, count).await?, Stage::Joined)
            }
            Some(ReshardState { plan, stage }) if plan.to != count => {
                return Err(unfinished_error(&plan, &stage));
            }
            Some(ReshardState { plan, stage }) => (plan, stage),
        };
        let driver = Driver::new(&self.platform, &plan).with_accepts_pause(accepts_pause);
        let mut progress = match driver.advance(&stage).await? {
            Progress::Copying { bytes } => json!({ "stage": "copying", "bytes": bytes }),
            Progress::CatchingUp { changes } => json!({ "stage": "catching-up", "changes": changes }),
            Progress::Paused { changes, paused_ms } => {
                json!({ "stage": "paused", "changes": changes, "pausedMs": paused_ms })
            }
            Progress::Switched { paused_ms } => {
                json!({ "stage": "pruning", "deleted": 0, "pausedMs": paused_ms })
            }
            Progress::Pruning { deleted } => json!({ "stage": "pruning", "deleted": deleted }),
        };
        progress["id"] = plan.id.into();
        Ok(progress.into())
    }

    /// Aborts a reshard that has not yet switched to the new shard count. The response's `aborted` field
    /// indicates whether a reshard was in progress.
    pub(super) async fn abort_reshard(&self) -> Result<CommandMessageBody, Status> {
        let reshard = self.layout().await?.reshard_state()?;
        if let Some(ReshardState { plan, .. }) = &reshard {
            Driver::new(&self.platform, plan).abort().await?;
        }
        Ok(json!({ "aborted": reshard.is_some() }).into())
    }

    async fn start_reshard(&self, from: u32, to: u32) -> Result<Plan, Status> {
        let plan = Plan::new(self.generate_job_id(), from, to)?;
        self.with_routing(from).wake_objects().await?;
        Driver::new(&self.platform, &plan).start().await?;
        Ok(plan)
    }
}
