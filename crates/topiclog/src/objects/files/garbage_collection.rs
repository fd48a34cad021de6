//! Garbage collection for the `files` object, driven by its alarm. Removes expired files and upload tickets,
//! and deletes the pieces that no file uses. No alarm is set when there is no work left.

use std::cell::Cell;

use conclave_grpc_web::Status;
use conclave_sql::{Sql as _, SqlError};

use super::{index::FileIndex, upload_budget, upload_tickets};
use crate::{
    Configuration,
    messages::grpc_status::from_sql_error,
    objects::archive::{
        catalog::{self, ArchiveProgress},
        orphan_search,
        store::SegmentStore,
    },
    platform::ObjectPlatform,
};

/// The maximum number of files removed, and of pieces deleted, in one alarm.
const STEP_ITEMS: u64 = 50;
/// The pause between two garbage collection steps, in milliseconds. It leaves most of the object's time for
/// serving calls.
const STEP_PAUSE_MS: u64 = 100;
/// The delay before a failed garbage collection step is retried, in milliseconds.
const RETRY_MS: u64 = 60_000;

/// The storage and configuration of the `files` object, borrowed for garbage collection.
pub(super) struct GarbageCollectionContext<'a, P> {
    pub(super) platform: &'a P,
    pub(super) configuration: &'a Configuration,
    pub(super) store: &'a SegmentStore<P>,
}

impl<P: ObjectPlatform> GarbageCollectionContext<'_, P> {
    fn now_ms(&self) -> u64 {
        self.platform.now_ns() / 1_000_000
    }

    fn index(&self) -> FileIndex<'_, P::Sql> {
        FileIndex::new(self.platform.sql(), self.configuration, self.now_ms())
    }

    fn needs_orphan_search(&self) -> Result<bool, SqlError> {
        Ok(ArchiveProgress::load(self.platform.sql())?.needs_orphan_search(&self.configuration.restored))
    }

    fn next_due_ms(&self) -> Result<Option<u64>, SqlError> {
        let due = [
            self.needs_orphan_search()?.then_some(0),
            self.index().next_expiry_ms()?,
            upload_tickets::next_due_ms(self.platform.sql())?,
            catalog::next_due_ms(self.platform.sql())?,
        ];
        Ok(due.into_iter().flatten().min())
    }

    fn remove_expired(&self) -> Result<(), SqlError> {
        let sql = self.platform.sql();
        let now_ms = self.now_ms();
        if upload_tickets::next_due_ms(sql)?.is_some_and(|due_ms| due_ms <= now_ms) {
            upload_tickets::prune(sql, now_ms)?;
            upload_budget::prune(sql, now_ms)?;
        }
        self.index().remove_expired(STEP_ITEMS)
    }

    async fn delete_pieces(&self) -> Result<(), Status> {
        for _ in 0..STEP_ITEMS {
            let due = self.index().take_due_piece(self.now_ms() + RETRY_MS);
            let Some(piece) = due.map_err(from_sql_error)? else {
                break;
            };
            // Wait until the piece is durably marked as closed (unavailable to uploads) before deleting it.
            // Otherwise a crash could undo the mark, and an upload could commit a deleted piece.
            self.platform.sync().await?;
            self.store.delete(piece.location, &piece.name).await?;
            catalog::remove(self.platform.sql(), &piece).map_err(from_sql_error)?;
        }
        Ok(())
    }

    async fn collect_garbage(&self) -> Result<(), Status> {
        self.remove_expired().map_err(from_sql_error)?;
        self.delete_pieces().await?;
        if self.needs_orphan_search().map_err(from_sql_error)? {
            orphan_search::scan_next_batch(self.platform, self.store, self.configuration).await?;
        }
        Ok(())
    }
}

/// The in-memory state of file garbage collection. Losing it only causes some work to be repeated.
#[derive(Debug, Default)]
pub(super) struct GarbageCollector {
    /// The earliest time at which the next step may start. `u64::MAX` while a step is running.
    not_before_ms: Cell<u64>,
}

impl GarbageCollector {
    /// Sets the alarm for the next garbage collection step, if there is any work left. Call this after every
    /// write.
    pub(super) fn schedule_alarm<P: ObjectPlatform>(&self, storage: &GarbageCollectionContext<'_, P>) {
        // On a database error, schedule a step anyway: it will report the failure and back off.
        if let Some(due_ms) = storage.next_due_ms().unwrap_or(Some(0)) {
            let now_ms = storage.now_ms();
            let earliest_ms = self
                .not_before_ms
                .get()
                .clamp(now_ms + STEP_PAUSE_MS, now_ms + RETRY_MS);
            storage.platform.set_alarm(due_ms.max(earliest_ms));
        }
    }

    /// Runs one garbage collection step if one is due, and sets the alarm for the next.
    pub(super) async fn run<P: ObjectPlatform>(&self, storage: &GarbageCollectionContext<'_, P>) {
        let now_ms = storage.now_ms();
        let due_ms = storage.next_due_ms().unwrap_or(Some(0));
        if due_ms.is_some_and(|due_ms| due_ms.max(self.not_before_ms.get()) <= now_ms) {
            self.not_before_ms.set(u64::MAX);
            // Set the retry alarm first, in case the object crashes during the step.
            self.schedule_alarm(storage);
            let failure = storage.collect_garbage().await.err().map(|status| status.message);
            self.not_before_ms
                .set(failure.as_ref().map_or(0, |_| storage.now_ms() + RETRY_MS));
            // The failure message is only for the operator's information, so a failure to store it can be
            // ignored.
            let _ = storage.platform.sql().execute(
                "UPDATE archive SET failure = ?1 WHERE failure != ?1",
                &[failure.unwrap_or_default().into()],
            );
        }
        self.schedule_alarm(storage);
    }
}
