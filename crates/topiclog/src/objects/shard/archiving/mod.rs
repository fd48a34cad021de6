//! The shard's side of the [archive](crate::objects::archive). This file runs the background work from the
//! alarm, one bounded step at a time, and sets no alarm once no work is left. Start at
//! `Shard::run_archiving`.
//!
//! - `move_bodies`: moves old bodies into segments;
//! - `compaction`: rewrites and deletes segments;
//! - `load_bodies`: restores archived bodies in read results;
//! - `borrowed_segments`: shares segments with the child shards of a reshard.

pub(crate) mod borrowed_segments;
mod compaction;
mod load_bodies;
mod move_bodies;

use std::cell::{Cell, RefCell};

use conclave_grpc_web::Status;
use conclave_limits::{BucketTable, CallerId};
use conclave_sql::{Sql as _, SqlError};

use super::{
    Shard,
    background_work::{NS_PER_MS, RunningGuard},
};
use crate::{
    configuration::ArchiveSettings,
    messages::grpc_status::from_sql_error,
    objects::archive::{
        ABANDONED_MS,
        catalog::{self, ArchiveProgress},
        orphan_search,
        store::SegmentStore,
    },
    platform::ObjectPlatform,
};

/// The pause between archiving steps, in milliseconds. It leaves most of the shard's time for serving calls.
const STEP_PAUSE_MS: u64 = 100;
/// The longest delay before a failed archiving step is retried, in milliseconds.
const RETRY_MS_MAX: u64 = 60_000;
/// Maximum number of callers for which a shard tracks the archive read rate limit.
const READERS_MAX: usize = 1_024;

#[derive(Clone, Copy, Debug)]
enum ArchiveTask {
    Search,
    Compact,
    Move,
}

const TASKS: [ArchiveTask; 3] = [ArchiveTask::Search, ArchiveTask::Compact, ArchiveTask::Move];

/// A shard's in-memory archiving state. Losing it only causes some work to be repeated.
#[derive(Debug)]
pub(super) struct ArchiveState<P> {
    store: SegmentStore<P>,
    /// A cached copy of the stored progress row, so that publishes do not have to query it.
    progress: RefCell<ArchiveProgress>,
    /// Whether an archiving step is running. Only one runs at a time, so a segment cannot be deleted while it
    /// is being written.
    is_running: Cell<bool>,
    /// The earliest time at which each task may be retried after a failure, indexed by `ArchiveTask`.
    retry_at_ms: [Cell<u64>; TASKS.len()],
    readers: RefCell<BucketTable<CallerId>>,
}

impl<P: ObjectPlatform> ArchiveState<P> {
    pub(super) fn open(platform: P, shard: u32, settings: &ArchiveSettings) -> Result<Self, SqlError> {
        Ok(Self {
            progress: RefCell::new(ArchiveProgress::load(platform.sql())?),
            store: SegmentStore::new(platform, shard, settings.volume_bytes),
            is_running: Cell::default(),
            retry_at_ms: Default::default(),
            readers: RefCell::new(BucketTable::new(READERS_MAX)),
        })
    }
}

impl<P: ObjectPlatform> Shard<P> {
    /// Runs one step of each archiving task that is due, and sets the alarm for the next step.
    pub(super) async fn run_archiving(&self) {
        let archiving = &self.archiving;
        let sql = self.platform.sql();
        if self.commit.check_not_broken().is_err() || archiving.is_running.replace(true) {
            return;
        }
        let _running = RunningGuard(&archiving.is_running);
        for task in TASKS {
            if self
                .archive_task_due_ms(task)
                .is_none_or(|due_ms| due_ms > self.archive_now_ms())
            {
                continue;
            }
            // Set the retry alarm first, in case the shard crashes during the step.
            self.schedule_alarm_at(self.archive_retry_at_ms());
            let failure = self
                .run_archive_task(task)
                .await
                .err()
                .map(|status| status.message);
            let retry_at_ms = failure.as_ref().map_or(0, |_| self.archive_retry_at_ms());
            archiving.retry_at_ms[task as usize].set(retry_at_ms);
            if failure.is_some()
                || archiving
                    .retry_at_ms
                    .iter()
                    .all(|at_ms| at_ms.get() <= self.archive_now_ms())
            {
                // The failure message is only informational for the operator, so ignore an error in storing
                // it.
                let _ = sql.execute(
                    "UPDATE archive SET failure = ?1 WHERE failure != ?1",
                    &[failure.unwrap_or_default().into()],
                );
            }
            // If reloading fails, the cached progress stays stale, which only makes the next step repeat a
            // scan.
            let _ = self.reload_archive_progress();
        }
        self.schedule_archiving();
    }

    /// Sets the alarm for the next archiving step, if any work is left. Call this after deleting envelopes.
    pub(crate) fn schedule_archiving(&self) {
        TASKS
            .into_iter()
            .for_each(|task| self.schedule_archive_task(task));
    }

    /// Returns how full the archive is, in whole tenths of its capacity, or 0 if archiving is disabled.
    pub(super) fn archive_fullness_tenths(&self) -> u64 {
        let bytes = self.archiving.progress.borrow().bytes;
        (10 * bytes)
            .checked_div(self.configuration.archive.capacity_bytes())
            .unwrap_or(0)
    }

    async fn run_archive_task(&self, task: ArchiveTask) -> Result<(), Status> {
        match task {
            ArchiveTask::Search => {
                orphan_search::scan_next_batch(&self.platform, &self.archiving.store, &self.configuration)
                    .await
            }
            ArchiveTask::Compact => self.compact_segment().await,
            ArchiveTask::Move => self.move_bodies_to_archive().await,
        }
    }

    fn schedule_archive_task(&self, task: ArchiveTask) {
        if let Some(due_ms) = self.archive_task_due_ms(task) {
            self.schedule_alarm_at(due_ms.max(self.archive_now_ms() + STEP_PAUSE_MS));
        }
    }

    fn archive_task_due_ms(&self, task: ArchiveTask) -> Option<u64> {
        let progress = self.archiving.progress.borrow();
        let due_ms = match task {
            ArchiveTask::Search => progress
                .needs_orphan_search(&self.configuration.restored)
                .then_some(0),
            ArchiveTask::Compact if !self.may_expire_or_compact() => None,
            // If the query fails, treat the task as due, so that its step reports the failure and backs off.
            ArchiveTask::Compact => catalog::next_due_ms(self.platform.sql()).unwrap_or(Some(0)),
            ArchiveTask::Move => self.body_archiving_due_ms(&progress),
        };
        Some(due_ms?.max(self.archiving.retry_at_ms[task as usize].get()))
    }

    fn reload_archive_progress(&self) -> Result<(), Status> {
        let progress = ArchiveProgress::load(self.platform.sql()).map_err(from_sql_error)?;
        self.archiving.progress.replace(progress);
        Ok(())
    }

    fn archive_retry_at_ms(&self) -> u64 {
        self.archive_now_ms() + self.configuration.archive.archive_after_ms().min(RETRY_MS_MAX)
    }

    fn archive_now_ms(&self) -> u64 {
        self.platform.now_ns() / NS_PER_MS
    }
}
