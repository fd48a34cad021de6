//! Sequences the steps of a reshard. Start at `Driver::advance`.
//!
//! The driver is stateless. Shard 0 is the first object to join the reshard and the last to leave, so its
//! stage determines what remains to be done. Its switch to the new shard count is the commit point: before
//! that the reshard can be aborted, and afterwards it can only be completed. The Worker runs the driver for
//! the operator's command, and shard 0 runs it if that command dies. Both may do so concurrently.

use bytes::Bytes;
use conclave_grpc_web::Status;
use futures_util::future::join_all;

use super::{ChangeBacklogState, Plan, Stage, Step};
use crate::platform::{ObjectName, Platform};

const FIRST_SHARD: ObjectName = ObjectName::Shard(0);

/// The maximum number of times that one call to [`Driver::advance`] repeats a step. Each repetition calls
/// every parent shard, and Cloudflare allows 1,000 calls per request.
const CALL_STEPS: usize = 8;
/// The length of the break after each copy step of a reshard, as a multiple of the step's duration. With this
/// value the parent shard is idle two thirds of the time, so two out of three publishes do not have to wait
/// for a step.
const COPY_THROTTLE_FACTOR: u64 = 2;
/// The length of the break after each pruning step, as a multiple of the step's duration. It is shorter than
/// for copying because a pruning shard has handed off at least half of its topics, so fewer publishes wait
/// for it.
const PRUNE_THROTTLE_FACTOR: u64 = 1;
/// The maximum break between steps, in milliseconds. A step slow enough to reach it has spent most of its
/// time waiting for the network or for an object to start.
const THROTTLE_MS_MAX: u64 = 2_000;

/// The overall progress of a reshard, across all shards.
pub(crate) enum Progress {
    /// The snapshots are being copied while publishes continue. `bytes` estimates how much storage has been
    /// copied so far.
    Copying { bytes: u64 },
    /// Changed rows are being sent while publishes continue. About `changes` rows are left.
    CatchingUp { changes: u64 },
    /// Publishes are paused while the final changed rows are sent. About `changes` rows are left, and
    /// `paused_ms` is how much of the pause fell within this call.
    Paused { changes: u64, paused_ms: u64 },
    /// This call switched to the new shard count and ended the pause on publishes. `paused_ms` is how much of
    /// the pause fell within this call.
    Switched { paused_ms: u64 },
    /// The parent shards are deleting their children's rows, and publishes have resumed. `deleted` is the
    /// number of envelopes deleted so far.
    Pruning { deleted: u64 },
}

/// Sends the steps of one reshard to the objects involved. Each method fails if any object fails, and is then
/// safe to retry.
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

    /// Sets whether to pause publishes for as long as necessary when a parent shard cannot catch up with its
    /// changes.
    pub(crate) const fn with_accepts_pause(self, accepts_pause: bool) -> Self {
        Self {
            accepts_pause,
            ..self
        }
    }

    /// Starts the reshard by making shard 0 join it, which puts shard 0 in [`Stage::Joined`].
    pub(crate) async fn start(&self) -> Result<(), Status> {
        self.run_step(&[FIRST_SHARD], Step::Join).await.map(drop)
    }

    /// Runs the next part of the reshard, given shard 0's current `stage`.
    pub(crate) async fn advance(&self, stage: &Stage) -> Result<Progress, Status> {
        match stage {
            Stage::Sending { .. } | Stage::CatchingUp(_) => self.copy_to_child_shards(stage).await,
            Stage::Frozen(_) | Stage::Sent => self.pause_publishes().await,
            Stage::Switched => self.switch_shard_count(self.platform.now_ns()).await,
            Stage::Pruning { .. } | Stage::Pruned { .. } => self.prune().await,
            _ => self.start_copying().await,
        }
    }

    /// Aborts the reshard. Fails with FAILED_PRECONDITION if shard 0 has already switched to the new shard
    /// count.
    pub(crate) async fn abort(&self) -> Result<(), Status> {
        self.run_step(&[FIRST_SHARD], Step::Revoke).await?;
        self.end_reshard().await
    }

    async fn start_copying(&self) -> Result<Progress, Status> {
        self.run_step(&self.other_objects(), Step::Join).await?;
        self.run_step(&self.parent_shards(), Step::Send).await?;
        Ok(Progress::Copying { bytes: 0 })
    }

    /// Has the parent shards send their next pages, and starts the pause on publishes once all of them have
    /// caught up. `first` is shard 0's stage.
    ///
    /// Each parent proceeds at its own pace. One that finishes early keeps sending new changes until all are
    /// ready at the same time.
    async fn copy_to_child_shards(&self, first: &Stage) -> Result<Progress, Status> {
        let mut progress = Progress::Copying { bytes: 0 };
        for _ in 0..CALL_STEPS {
            let started_ns = self.platform.now_ns();
            let stages = self.run_step(&self.parent_shards(), Step::Send).await?;
            progress = match backlogs(&stages) {
                None => Progress::Copying {
                    bytes: copied_bytes(&stages),
                },
                // Return here, so that the operator learns that the snapshots have been copied before the
                // irreversible switch to the new shard count starts.
                Some(backlogs) if matches!(first, Stage::Sending { .. }) => {
                    return Ok(Progress::CatchingUp {
                        changes: total_changes(&backlogs),
                    });
                }
                Some(backlogs) if self.may_pause_publishes(&backlogs)? => {
                    // Wake every object first, so that the pause is not spent waiting for one to start, and
                    // does not start if one is failing.
                    self.run_step(&self.other_objects(), Step::Join).await?;
                    return self.pause_publishes().await;
                }
                Some(backlogs) => Progress::CatchingUp {
                    changes: total_changes(&backlogs),
                },
            };
            self.throttle(started_ns, COPY_THROTTLE_FACTOR).await;
        }
        Ok(progress)
    }

    /// Returns whether the parent shards have caught up enough to pause publishes. If a parent is stuck,
    /// returns `true` if the operator has accepted a long pause, and otherwise fails with
    /// FAILED_PRECONDITION.
    fn may_pause_publishes(&self, backlogs: &[ChangeBacklogState]) -> Result<bool, Status> {
        match backlogs
            .iter()
            .any(|backlog| matches!(backlog, ChangeBacklogState::Stuck { .. }))
        {
            true if self.accepts_pause => Ok(true),
            true => Err(catch_up_error(total_changes(backlogs))),
            false => Ok(backlogs
                .iter()
                .all(|backlog| *backlog == ChangeBacklogState::Short)),
        }
    }

    /// Pauses publishes, sends the remaining changes, and switches to the new shard count once none are left.
    ///
    /// When every parent shard rejects new publishes and has applied those already decided, no new envelope
    /// can appear, so the change logs are certain to run out.
    async fn pause_publishes(&self) -> Result<Progress, Status> {
        let started_ns = self.platform.now_ns();
        // Stop writes on shard 0 first, because it is the object that ends the pause on publishes if this
        // driver dies.
        self.run_step(&[FIRST_SHARD], Step::Freeze).await?;
        self.run_step(&shard_names(1, self.plan.from), Step::Freeze)
            .await?;
        self.run_step(&self.parent_shards(), Step::Drain).await?;
        let mut changes = 0;
        for _ in 0..CALL_STEPS {
            let stages = self.run_step(&self.parent_shards(), Step::Flush).await?;
            let is_sent = |stage: &Stage| *stage == Stage::Sent || stage.is_switched();
            if stages.iter().all(|stage| stage.as_ref().is_some_and(is_sent)) {
                return self.switch_shard_count(started_ns).await;
            }
            changes = total_changes(&backlogs(&stages).unwrap_or_default());
        }
        let paused_ms = self.ms_since(started_ns);
        Ok(Progress::Paused { changes, paused_ms })
    }

    /// Switches every object to the new shard count, starting with shard 0.
    ///
    /// The Sequencer switches last, and until then no shard is allocated ids under the new count. By the time
    /// a topic receives its first envelope on its new shard, the old shard has therefore closed its streams
    /// and rejects reads routed by the old count.
    async fn switch_shard_count(&self, paused_at_ns: u64) -> Result<Progress, Status> {
        let first = self
            .plan
            .run_step(self.platform, FIRST_SHARD, Step::Switch { mark: 0 }, Bytes::new());
        let (response, record) = first.await?;
        let step = Step::Switch { mark: response.mark };
        self.run_step_with_data(&shard_names(1, self.plan.to), step, &record)
            .await?;
        self.run_step_with_data(&[ObjectName::Sequencer], step, &record)
            .await?;
        let paused_ms = self.ms_since(paused_at_ns);
        self.run_step(&[FIRST_SHARD], Step::Prune).await?;
        Ok(Progress::Switched { paused_ms })
    }

    async fn prune(&self) -> Result<Progress, Status> {
        let mut deleted = 0;
        for _ in 0..CALL_STEPS {
            let started_ns = self.platform.now_ns();
            let stages = self.run_step(&self.parent_shards(), Step::Prune).await?;
            let counts = stages.iter().map(|stage| match stage {
                Some(Stage::Pruning { deleted, .. } | Stage::Pruned { deleted }) => *deleted,
                _ => 0,
            });
            deleted = counts.sum();
            if stages
                .iter()
                .all(|stage| matches!(stage, Some(Stage::Pruned { .. }) | None))
            {
                self.end_reshard().await?;
                break;
            }
            self.throttle(started_ns, PRUNE_THROTTLE_FACTOR).await;
        }
        Ok(Progress::Pruning { deleted })
    }

    async fn end_reshard(&self) -> Result<(), Status> {
        self.run_step(&self.other_objects(), Step::End).await?;
        self.run_step(&[FIRST_SHARD], Step::End).await.map(drop)
    }

    /// Sleeps for `factor` times the duration of the step that started at `started_ns`, up to
    /// `THROTTLE_MS_MAX`. This gives the shards time for their clients, which they cannot serve during a
    /// step.
    async fn throttle(&self, started_ns: u64, factor: u64) {
        let rest_ms = (factor * self.ms_since(started_ns)).min(THROTTLE_MS_MAX);
        if rest_ms > 0 {
            self.platform.delay(rest_ms as u32).await;
        }
    }

    fn ms_since(&self, started_ns: u64) -> u64 {
        self.platform.now_ns().saturating_sub(started_ns) / 1_000_000
    }

    async fn run_step(&self, objects: &[ObjectName], step: Step) -> Result<Vec<Option<Stage>>, Status> {
        self.run_step_with_data(objects, step, &Bytes::new()).await
    }

    /// Runs a step on several objects concurrently, and returns their stages. Waits for all of them, and
    /// fails if any of them fails.
    async fn run_step_with_data(
        &self,
        objects: &[ObjectName],
        step: Step,
        data: &Bytes,
    ) -> Result<Vec<Option<Stage>>, Status> {
        let run = |object: &ObjectName| self.plan.run_step(self.platform, *object, step, data.clone());
        let results = join_all(objects.iter().map(run)).await;
        results.into_iter().map(|result| Ok(result?.0.stage)).collect()
    }

    fn parent_shards(&self) -> Vec<ObjectName> {
        shard_names(0, self.plan.from)
    }

    /// Returns every object in the reshard, old and new, except shard 0.
    fn other_objects(&self) -> Vec<ObjectName> {
        [shard_names(1, self.plan.to), vec![ObjectName::Sequencer]].concat()
    }
}

/// Returns the backlog of each parent shard, or `None` if any of them has not finished sending its snapshot.
fn backlogs(stages: &[Option<Stage>]) -> Option<Vec<ChangeBacklogState>> {
    let backlogs = stages.iter().map(|stage| match stage {
        Some(Stage::Joined | Stage::Sending { .. }) => None,
        Some(Stage::CatchingUp(progress) | Stage::Frozen(progress)) => Some(progress.backlog),
        _ => Some(ChangeBacklogState::Short),
    });
    backlogs.collect()
}

fn total_changes(backlogs: &[ChangeBacklogState]) -> u64 {
    backlogs.iter().map(|backlog| backlog.remaining_changes()).sum()
}

fn copied_bytes(stages: &[Option<Stage>]) -> u64 {
    let bytes = stages.iter().map(|stage| match stage {
        Some(Stage::Sending { bytes, .. }) => *bytes,
        Some(Stage::CatchingUp(progress)) => progress.bytes,
        _ => 0,
    });
    bytes.sum()
}

fn catch_up_error(changes: u64) -> Status {
    Status::failed_precondition(format!(
        "clients are writing too fast for the copy to catch up ({changes} changed rows remain); run the \
         command again at a quieter time, or with `--accept-pause` to pause publishes while those rows are \
         copied"
    ))
}

fn shard_names(first: u32, end: u32) -> Vec<ObjectName> {
    (first..end).map(ObjectName::Shard).collect()
}
