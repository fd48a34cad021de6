//! Orders the steps of a reshard. Start at `Driver::advance`.
//!
//! A driver remembers nothing. Shard 0 enters and leaves the reshard before and after all others, so its stage says what is
//! left to do. Its switch is the commit point: before it the reshard can be given up, and after it the reshard can only finish.
//! The Worker drives for the operator's command, and shard 0 drives when that command has died. Both may do so at once.

use bytes::Bytes;
use conclave_grpc_web::Status;
use futures_util::future::join_all;

use super::{Backlog, Plan, Stage, Step};
use crate::platform::{ObjectName, Platform};

const FIRST: ObjectName = ObjectName::Shard(0);

/// How often one call of [`Driver::advance`] repeats a step. Each takes a call to every parent, and Cloudflare allows 1,000 calls in
/// one request.
const CALL_STEPS: usize = 8;
/// With this rest, two of three publishes find a parent free.
const COPY_REST_FACTOR: u64 = 2;
/// A parent that prunes has lost at least half of its topics, so fewer publishes wait for it.
const PRUNE_REST_FACTOR: u64 = 1;
/// The longest rest, in milliseconds. A slower step has mostly waited, for the network or for an object's start.
const REST_MS_MAX: u64 = 2_000;

/// How far all shards together are.
pub(crate) enum Progress {
    /// Publishes are served. `bytes` estimates the storage that is copied.
    Copying { bytes: u64 },
    /// Publishes are served. About this many changed rows are left to send.
    CatchingUp { changes: u64 },
    /// The same, but publishes are paused. `paused_ms` is this call's part of the pause.
    Paused { changes: u64, paused_ms: u64 },
    /// This call has ended the pause, after `paused_ms` of it.
    Switched { paused_ms: u64 },
    /// Publishes are served. The parents have deleted this many of their children's envelopes.
    Pruning { deleted: u64 },
}

/// Sends the steps of one reshard to its objects. Every method fails if an object fails, and is then safe to repeat.
pub(crate) struct Driver<'a, P> {
    platform: &'a P,
    plan: &'a Plan,
    accepts_pause: bool,
}

impl<'a, P: Platform> Driver<'a, P> {
    pub(crate) const fn new(platform: &'a P, plan: &'a Plan) -> Self {
        Self {
            platform,
            plan,
            accepts_pause: false,
        }
    }

    /// Says whether to pause publishes for as long as it takes, if a parent cannot catch up.
    pub(crate) const fn accepting_pause(self, accepts_pause: bool) -> Self {
        Self {
            accepts_pause,
            ..self
        }
    }

    /// Makes shard 0 join, which leaves it [`Stage::Joined`].
    pub(crate) async fn begin(&self) -> Result<(), Status> {
        self.step(&[FIRST], Step::Join).await.map(drop)
    }

    /// Does the next part of the reshard. `stage` is that of shard 0.
    pub(crate) async fn advance(&self, stage: &Stage) -> Result<Progress, Status> {
        match stage {
            Stage::Sending { .. } | Stage::CatchingUp(_) => self.copy(stage).await,
            Stage::Frozen(_) | Stage::Sent => self.pause().await,
            Stage::Switched => self.switch(self.platform.now_ns()).await,
            Stage::Pruning { .. } | Stage::Pruned { .. } => self.prune().await,
            _ => self.join().await,
        }
    }

    /// Gives up. Fails with FAILED_PRECONDITION if shard 0 has switched.
    pub(crate) async fn abort(&self) -> Result<(), Status> {
        self.step(&[FIRST], Step::Revoke).await?;
        self.end().await
    }

    async fn join(&self) -> Result<Progress, Status> {
        self.step(&self.others(), Step::Join).await?;
        self.step(&self.parents(), Step::Send).await?;
        Ok(Progress::Copying { bytes: 0 })
    }

    /// Each parent goes at its own pace. One that is done keeps sending its changes, until all are ready at the same time.
    async fn copy(&self, first: &Stage) -> Result<Progress, Status> {
        let mut progress = Progress::Copying { bytes: 0 };
        for _ in 0..CALL_STEPS {
            let started_ns = self.platform.now_ns();
            let stages = self.step(&self.parents(), Step::Send).await?;
            progress = match backlogs(&stages) {
                None => Progress::Copying {
                    bytes: copied_bytes(&stages),
                },
                // The operator hears that the snapshots have arrived, before the step that cannot be undone.
                Some(backlogs) if matches!(first, Stage::Sending { .. }) => {
                    return Ok(Progress::CatchingUp {
                        changes: changes_in(&backlogs),
                    });
                }
                Some(backlogs) if self.may_pause(&backlogs)? => {
                    // Wakes every object first, so that the pause neither waits for one nor begins without it.
                    self.step(&self.others(), Step::Join).await?;
                    return self.pause().await;
                }
                Some(backlogs) => Progress::CatchingUp {
                    changes: changes_in(&backlogs),
                },
            };
            self.rest(started_ns, COPY_REST_FACTOR).await;
        }
        Ok(progress)
    }

    /// Fails with FAILED_PRECONDITION if a parent is stuck, unless the operator accepts a long pause.
    fn may_pause(&self, backlogs: &[Backlog]) -> Result<bool, Status> {
        match backlogs
            .iter()
            .any(|backlog| matches!(backlog, Backlog::Stuck { .. }))
        {
            true if self.accepts_pause => Ok(true),
            true => Err(cannot_catch_up(changes_in(backlogs))),
            false => Ok(backlogs.iter().all(|backlog| *backlog == Backlog::Short)),
        }
    }

    /// Once all parents refuse publishes and have applied their decisions, no envelope can appear. So their logs come to an end.
    async fn pause(&self) -> Result<Progress, Status> {
        let started_ns = self.platform.now_ns();
        // Shard 0 freezes first, because it ends the pause if this driver dies.
        self.step(&[FIRST], Step::Freeze).await?;
        self.step(&shards(1, self.plan.from), Step::Freeze).await?;
        self.step(&self.parents(), Step::Drain).await?;
        let mut changes = 0;
        for _ in 0..CALL_STEPS {
            let stages = self.step(&self.parents(), Step::Flush).await?;
            let is_sent = |stage: &Stage| *stage == Stage::Sent || stage.is_switched();
            if stages.iter().all(|stage| stage.as_ref().is_some_and(is_sent)) {
                return self.switch(started_ns).await;
            }
            changes = changes_in(&backlogs(&stages).unwrap_or_default());
        }
        let paused_ms = self.ms_since(started_ns);
        Ok(Progress::Paused { changes, paused_ms })
    }

    /// The Sequencer switches last, and no shard gets ids under the new count before. So when a topic first grows on its new
    /// shard, its old one has already closed its streams, and refuses reads under the old count.
    async fn switch(&self, paused_at_ns: u64) -> Result<Progress, Status> {
        let first = self
            .plan
            .run(self.platform, FIRST, Step::Switch { mark: 0 }, Bytes::new());
        let (response, record) = first.await?;
        let step = Step::Switch { mark: response.mark };
        self.step_with(&shards(1, self.plan.to), step, &record).await?;
        self.step_with(&[ObjectName::Sequencer], step, &record).await?;
        let paused_ms = self.ms_since(paused_at_ns);
        self.step(&[FIRST], Step::Prune).await?;
        Ok(Progress::Switched { paused_ms })
    }

    async fn prune(&self) -> Result<Progress, Status> {
        let mut deleted = 0;
        for _ in 0..CALL_STEPS {
            let started_ns = self.platform.now_ns();
            let stages = self.step(&self.parents(), Step::Prune).await?;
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
            self.rest(started_ns, PRUNE_REST_FACTOR).await;
        }
        Ok(Progress::Pruning { deleted })
    }

    async fn end(&self) -> Result<(), Status> {
        self.step(&self.others(), Step::End).await?;
        self.step(&[FIRST], Step::End).await.map(drop)
    }

    /// A shard serves nobody else during a step. This leaves its clients `factor` times as long as the step took.
    async fn rest(&self, started_ns: u64, factor: u64) {
        let rest_ms = (factor * self.ms_since(started_ns)).min(REST_MS_MAX);
        if rest_ms > 0 {
            self.platform.delay(rest_ms as u32).await;
        }
    }

    fn ms_since(&self, started_ns: u64) -> u64 {
        self.platform.now_ns().saturating_sub(started_ns) / 1_000_000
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

    fn parents(&self) -> Vec<ObjectName> {
        shards(0, self.plan.from)
    }

    /// All objects of the reshard, old and new, except shard 0.
    fn others(&self) -> Vec<ObjectName> {
        [shards(1, self.plan.to), vec![ObjectName::Sequencer]].concat()
    }
}

/// The backlog of each parent. `None` unless all have sent their snapshots.
fn backlogs(stages: &[Option<Stage>]) -> Option<Vec<Backlog>> {
    let backlogs = stages.iter().map(|stage| match stage {
        Some(Stage::Joined | Stage::Sending { .. }) => None,
        Some(Stage::CatchingUp(progress) | Stage::Frozen(progress)) => Some(progress.backlog),
        _ => Some(Backlog::Short),
    });
    backlogs.collect()
}

fn changes_in(backlogs: &[Backlog]) -> u64 {
    backlogs.iter().map(|backlog| backlog.changes()).sum()
}

fn copied_bytes(stages: &[Option<Stage>]) -> u64 {
    let bytes = stages.iter().map(|stage| match stage {
        Some(Stage::Sending { bytes, .. }) => *bytes,
        Some(Stage::CatchingUp(progress)) => progress.bytes,
        _ => 0,
    });
    bytes.sum()
}

fn cannot_catch_up(changes: u64) -> Status {
    Status::failed_precondition(format!(
        "clients write too fast for the copy to catch up, and {changes} changed rows are left; run the command again at a \
         quieter time, or with `--accept-pause` to pause publishes while those rows are copied"
    ))
}

fn shards(first: u32, end: u32) -> Vec<ObjectName> {
    (first..end).map(ObjectName::Shard).collect()
}
