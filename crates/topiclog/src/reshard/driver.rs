//! Orders the steps of a reshard. Start at `Driver::advance`.
//!
//! A driver remembers nothing. Shard 0 enters and leaves the reshard before and after all others, so its stage says what is
//! left to do. Its switch is the commit point: before it the reshard can be given up, and after it the reshard can only finish.
//! The Worker drives for the operator's command, and shard 0 drives when that command has died. Both may do so at once.

use bytes::Bytes;
use conclave_grpc_web::Status;
use futures_util::future::join_all;

use super::{Plan, Stage, Step};
use crate::platform::{ObjectName, Platform};

const FIRST: ObjectName = ObjectName::Shard(0);

/// The steps of pruning in one call of [`Driver::advance`]. A step is short, because its shard serves nobody else meanwhile.
const PRUNE_ROUNDS: usize = 8;

/// How far all shards together are.
pub(crate) enum Progress {
    /// Publishes are paused. `bytes` estimates the storage that is copied.
    Copying { bytes: u64 },
    /// Publishes are served. The parents have deleted this many of their children's envelopes.
    Pruning { deleted: u64 },
}

/// Sends the steps of one reshard to its objects. Every method fails if an object fails, and is then safe to repeat.
pub(crate) struct Driver<'a, P> {
    platform: &'a P,
    plan: &'a Plan,
}

impl<'a, P: Platform> Driver<'a, P> {
    pub(crate) const fn new(platform: &'a P, plan: &'a Plan) -> Self {
        Self { platform, plan }
    }

    /// Makes shard 0 join, which leaves it [`Stage::Frozen`].
    pub(crate) async fn begin(&self) -> Result<(), Status> {
        self.step(&[FIRST], Step::Join).await.map(drop)
    }

    /// Does the next part of the reshard. `stage` is that of shard 0.
    pub(crate) async fn advance(&self, stage: &Stage) -> Result<Progress, Status> {
        match stage {
            Stage::Sending { .. } | Stage::Sent { .. } => self.copy().await,
            Stage::Switched => self.switch().await,
            Stage::Pruning { .. } | Stage::Pruned { .. } => self.prune().await,
            _ => self.freeze().await,
        }
    }

    /// Gives up. Fails with FAILED_PRECONDITION if shard 0 has switched.
    pub(crate) async fn abort(&self) -> Result<(), Status> {
        self.step(&[FIRST], Step::Revoke).await?;
        self.end().await
    }

    /// Once all shards refuse publishes and have applied their decisions, no envelope can appear. So their snapshots fit together.
    async fn freeze(&self) -> Result<Progress, Status> {
        self.step(&self.others(), Step::Join).await?;
        self.step(&shards(0, self.plan.from), Step::Drain).await?;
        self.step(&shards(1, self.plan.from), Step::Snapshot).await?;
        self.step(&[FIRST], Step::Snapshot).await?;
        Ok(Progress::Copying { bytes: 0 })
    }

    async fn copy(&self) -> Result<Progress, Status> {
        let stages = self.step(&shards(0, self.plan.from), Step::Send).await?;
        if stages
            .iter()
            .all(|stage| matches!(stage, Some(Stage::Sent { .. })))
        {
            return self.switch().await;
        }
        let bytes = stages.iter().map(|stage| match stage {
            Some(Stage::Sending { bytes, .. } | Stage::Sent { bytes }) => *bytes,
            _ => 0,
        });
        Ok(Progress::Copying { bytes: bytes.sum() })
    }

    /// The Sequencer switches last, and no shard gets ids under the new count before. So when a topic first grows on its new
    /// shard, its old one has already closed its streams, and refuses reads under the old count.
    async fn switch(&self) -> Result<Progress, Status> {
        let first = self
            .plan
            .run(self.platform, FIRST, Step::Switch { mark: 0 }, Bytes::new());
        let (response, record) = first.await?;
        let step = Step::Switch { mark: response.mark };
        self.step_with(&shards(1, self.plan.to), step, &record).await?;
        self.step_with(&[ObjectName::Sequencer], step, &record).await?;
        self.step(&[FIRST], Step::Prune).await?;
        Ok(Progress::Pruning { deleted: 0 })
    }

    async fn prune(&self) -> Result<Progress, Status> {
        let mut deleted = 0;
        for _ in 0..PRUNE_ROUNDS {
            let stages = self.step(&shards(0, self.plan.from), Step::Prune).await?;
            let counts = stages.iter().map(|stage| match stage {
                Some(Stage::Pruning { deleted, .. } | Stage::Pruned { deleted }) => *deleted,
                _ => 0,
            });
            deleted = counts.sum();
            if stages
                .iter()
                .all(|stage| matches!(stage, Some(Stage::Pruned { .. }) | None))
            {
                self.end().await?;
                break;
            }
        }
        Ok(Progress::Pruning { deleted })
    }

    async fn end(&self) -> Result<(), Status> {
        self.step(&self.others(), Step::End).await?;
        self.step(&[FIRST], Step::End).await.map(drop)
    }

    async fn step(&self, objects: &[ObjectName], step: Step) -> Result<Vec<Option<Stage>>, Status> {
        self.step_with(objects, step, &Bytes::new()).await
    }

    /// Runs a step on several objects at once, and returns their stages. Waits for all of them, and fails if any fails.
    async fn step_with(
        &self,
        objects: &[ObjectName],
        step: Step,
        data: &Bytes,
    ) -> Result<Vec<Option<Stage>>, Status> {
        let run = |object: &ObjectName| self.plan.run(self.platform, *object, step, data.clone());
        let results = join_all(objects.iter().map(run)).await;
        results.into_iter().map(|result| Ok(result?.0.stage)).collect()
    }

    /// All objects of the reshard, old and new, except shard 0.
    fn others(&self) -> Vec<ObjectName> {
        [shards(1, self.plan.to), vec![ObjectName::Sequencer]].concat()
    }
}

fn shards(first: u32, end: u32) -> Vec<ObjectName> {
    (first..end).map(ObjectName::Shard).collect()
}
