//! Orders the steps of a [reshard](crate::reshard). Start at `Backend::reshard`.
//!
//! The Worker remembers nothing. Shard 0 enters and leaves the reshard before and after all others, so its stage says what is
//! left to do. Its switch is the commit point: before it the operator can give up, and after it the reshard can only finish.

use bytes::Bytes;
use conclave_grpc_web::Status;
use futures_util::future::join_all;
use serde_json::json;

use super::Backend;
use crate::{
    command::Body,
    platform::{ObjectName, Platform},
    reshard::{Plan, Reshard, Stage, Step, unfinished},
};

const FIRST: ObjectName = ObjectName::Shard(0);

/// The steps of pruning for each call of the operator. A step is short, because its shard serves nobody else meanwhile.
const PRUNE_ROUNDS: usize = 8;

impl<P: Platform> Backend<P> {
    /// Does the next part of a reshard to `count` shards, and reports the progress. The operator repeats it until `stage` is "done".
    /// A repeat names the reshard by its `id`, so that it does not begin again what somebody else has given up.
    pub(super) async fn reshard(&self, count: u32, id: Option<&str>) -> Result<Body, Status> {
        let layout = self.layout().await?;
        let (plan, stage) = match layout.reshard()? {
            None if layout.shard_count == count => return Ok(json!({ "stage": "done" }).into()),
            None
            | Some(Reshard {
                stage: Stage::Revoked,
                ..
            }) if id.is_some() => {
                return Err(Status::aborted("somebody has run `abort-reshard`"));
            }
            None => (self.begin(layout.shard_count, count).await?, Stage::Frozen),
            Some(Reshard {
                plan,
                stage: Stage::Revoked,
            }) => {
                self.end(&plan).await?;
                (self.begin(plan.from, count).await?, Stage::Frozen)
            }
            Some(Reshard { plan, stage }) if plan.to != count => return Err(unfinished(&plan, &stage)),
            Some(Reshard { plan, stage }) => (plan, stage),
        };
        let mut progress = match stage {
            Stage::Sending { .. } | Stage::Sent { .. } => self.copy(&plan).await,
            Stage::Switched => self.switch(&plan).await,
            Stage::Pruning { .. } | Stage::Pruned { .. } => self.prune(&plan).await,
            _ => self.freeze(&plan).await,
        }?;
        progress.fields["id"] = plan.id.into();
        Ok(progress)
    }

    /// Gives up a reshard that has not switched. `aborted` says whether there was one.
    pub(super) async fn abort_reshard(&self) -> Result<Body, Status> {
        let reshard = self.layout().await?.reshard()?;
        if let Some(Reshard { plan, .. }) = &reshard {
            self.step(plan, &[FIRST], Step::Revoke).await?;
            self.end(plan).await?;
        }
        Ok(json!({ "aborted": reshard.is_some() }).into())
    }

    async fn begin(&self, from: u32, to: u32) -> Result<Plan, Status> {
        let plan = Plan::new(self.new_id(), from, to)?;
        self.routed_by(from).wake_objects().await?;
        self.step(&plan, &[FIRST], Step::Join).await?;
        Ok(plan)
    }

    /// Once all shards refuse publishes and have applied their decisions, no envelope can appear. So their snapshots fit together.
    async fn freeze(&self, plan: &Plan) -> Result<Body, Status> {
        self.step(plan, &others(plan), Step::Join).await?;
        self.step(plan, &shards(0, plan.from), Step::Drain).await?;
        self.step(plan, &shards(1, plan.from), Step::Snapshot).await?;
        self.step(plan, &[FIRST], Step::Snapshot).await?;
        Ok(copying(0))
    }

    async fn copy(&self, plan: &Plan) -> Result<Body, Status> {
        let stages = self.step(plan, &shards(0, plan.from), Step::Send).await?;
        if stages
            .iter()
            .all(|stage| matches!(stage, Some(Stage::Sent { .. })))
        {
            return self.switch(plan).await;
        }
        let bytes = stages.iter().map(|stage| match stage {
            Some(Stage::Sending { bytes, .. } | Stage::Sent { bytes }) => *bytes,
            _ => 0,
        });
        Ok(copying(bytes.sum()))
    }

    /// The Sequencer switches last, and no shard gets ids under the new count before. So when a topic first grows on its new
    /// shard, its old one has already closed its streams, and refuses reads under the old count.
    async fn switch(&self, plan: &Plan) -> Result<Body, Status> {
        let first = plan.run(&self.platform, FIRST, Step::Switch { mark: 0 }, Bytes::new());
        let (response, record) = first.await?;
        let step = Step::Switch { mark: response.mark };
        self.step_with(plan, &shards(1, plan.to), step, &record).await?;
        self.step_with(plan, &[ObjectName::Sequencer], step, &record)
            .await?;
        self.step(plan, &[FIRST], Step::Prune).await?;
        Ok(pruning(0))
    }

    async fn prune(&self, plan: &Plan) -> Result<Body, Status> {
        let mut deleted = 0;
        for _ in 0..PRUNE_ROUNDS {
            let stages = self.step(plan, &shards(0, plan.from), Step::Prune).await?;
            let counts = stages.iter().map(|stage| match stage {
                Some(Stage::Pruning { deleted, .. } | Stage::Pruned { deleted }) => *deleted,
                _ => 0,
            });
            deleted = counts.sum();
            if stages
                .iter()
                .all(|stage| matches!(stage, Some(Stage::Pruned { .. }) | None))
            {
                self.end(plan).await?;
                break;
            }
        }
        Ok(pruning(deleted))
    }

    async fn end(&self, plan: &Plan) -> Result<(), Status> {
        self.step(plan, &others(plan), Step::End).await?;
        self.step(plan, &[FIRST], Step::End).await.map(drop)
    }

    async fn step(
        &self,
        plan: &Plan,
        objects: &[ObjectName],
        step: Step,
    ) -> Result<Vec<Option<Stage>>, Status> {
        self.step_with(plan, objects, step, &Bytes::new()).await
    }

    /// Runs a step on several objects at once, and returns their stages. Waits for all of them, and fails if any fails.
    async fn step_with(
        &self,
        plan: &Plan,
        objects: &[ObjectName],
        step: Step,
        data: &Bytes,
    ) -> Result<Vec<Option<Stage>>, Status> {
        let run = |object: &ObjectName| plan.run(&self.platform, *object, step, data.clone());
        let results = join_all(objects.iter().map(run)).await;
        results.into_iter().map(|result| Ok(result?.0.stage)).collect()
    }
}

fn shards(first: u32, end: u32) -> Vec<ObjectName> {
    (first..end).map(ObjectName::Shard).collect()
}

/// All objects of the reshard, old and new, except shard 0.
fn others(plan: &Plan) -> Vec<ObjectName> {
    [shards(1, plan.to), vec![ObjectName::Sequencer]].concat()
}

fn copying(bytes: u64) -> Body {
    json!({ "stage": "copying", "bytes": bytes }).into()
}

fn pruning(deleted: u64) -> Body {
    json!({ "stage": "pruning", "deleted": deleted }).into()
}
