//! Garbage collection, from the alarm of the object `files`: removes expired files and tickets, and deletes the pieces
//! that no file uses. It sets no alarm when no work is left.

use std::cell::Cell;

use conclave_grpc_web::Status;
use conclave_sql::{Sql as _, SqlError};

use super::{budget, index::FileIndex, tickets};
use crate::{
    Configuration,
    archive::{
        catalog::{self, Progress},
        search::Search,
        store::Store,
    },
    platform::ObjectPlatform,
    status::from_sql_error,
};

/// The most files that one alarm removes, and the most pieces that it deletes.
const STEP_ITEMS: u64 = 50;
/// The pause between two steps, in milliseconds. Leaves most of the object's time to its callers.
const STEP_PAUSE_MS: u64 = 100;
/// The wait before a failed step is tried again, in milliseconds.
const RETRY_MS: u64 = 60_000;

/// What the cleaning works on.
pub(super) struct Storage<'a, P> {
    pub(super) platform: &'a P,
    pub(super) configuration: &'a Configuration,
    pub(super) store: &'a Store<P>,
}

impl<P: ObjectPlatform> Storage<'_, P> {
    fn now_ms(&self) -> u64 {
        self.platform.now_ns() / 1_000_000
    }

    fn index(&self) -> FileIndex<'_, P::Sql> {
        FileIndex::new(self.platform.sql(), self.configuration, self.now_ms())
    }

    fn needs_search(&self) -> Result<bool, SqlError> {
        Ok(Progress::load(self.platform.sql())?.needs_search(&self.configuration.restored))
    }

    fn next_due_ms(&self) -> Result<Option<u64>, SqlError> {
        let due = [
            self.needs_search()?.then_some(0),
            self.index().next_expiry_ms()?,
            tickets::next_due_ms(self.platform.sql())?,
            catalog::next_due_ms(self.platform.sql())?,
        ];
        Ok(due.into_iter().flatten().min())
    }

    fn remove_expired(&self) -> Result<(), SqlError> {
        let sql = self.platform.sql();
        let now_ms = self.now_ms();
        if tickets::next_due_ms(sql)?.is_some_and(|due_ms| due_ms <= now_ms) {
            tickets::prune(sql, now_ms)?;
            budget::prune(sql, now_ms)?;
        }
        self.index().remove_expired(STEP_ITEMS)
    }

    async fn delete_pieces(&self) -> Result<(), Status> {
        for _ in 0..STEP_ITEMS {
            let due = self.index().take_due(self.now_ms() + RETRY_MS);
            let Some(piece) = due.map_err(from_sql_error)? else {
                break;
            };
            // After a crash, an upload must not find the piece open again.
            self.platform.sync().await?;
            self.store.delete(piece.location, &piece.name).await?;
            catalog::remove(self.platform.sql(), &piece).map_err(from_sql_error)?;
        }
        Ok(())
    }
}

/// The state of the cleaning in memory. Losing it only repeats some work.
#[derive(Debug, Default)]
pub(super) struct Cleaning {
    search: Search,
    /// No step begins before this time. While one runs, that is never.
    not_before_ms: Cell<u64>,
}

impl Cleaning {
    /// Sets the alarm for the next step, if any work is left. Call it after every write.
    pub(super) fn arm<P: ObjectPlatform>(&self, storage: &Storage<'_, P>) {
        // After an error, the step reports the failure and waits.
        if let Some(due_ms) = storage.next_due_ms().unwrap_or(Some(0)) {
            let now_ms = storage.now_ms();
            let earliest_ms = self
                .not_before_ms
                .get()
                .clamp(now_ms + STEP_PAUSE_MS, now_ms + RETRY_MS);
            storage.platform.set_alarm(due_ms.max(earliest_ms));
        }
    }

    /// Runs one step, if one is due, and sets the alarm for the next.
    pub(super) async fn run<P: ObjectPlatform>(&self, storage: &Storage<'_, P>) {
        let now_ms = storage.now_ms();
        let due_ms = storage.next_due_ms().unwrap_or(Some(0));
        if due_ms.is_some_and(|due_ms| due_ms.max(self.not_before_ms.get()) <= now_ms) {
            self.not_before_ms.set(u64::MAX);
            // Set the retry alarm first, in case the object crashes during the step.
            self.arm(storage);
            let failure = self.step(storage).await.err().map(|status| status.message);
            self.not_before_ms
                .set(failure.as_ref().map_or(0, |_| storage.now_ms() + RETRY_MS));
            // The text only informs the operator, so an error may be ignored.
            let _ = storage.platform.sql().execute(
                "UPDATE archive SET failure = ?1 WHERE failure != ?1",
                &[failure.unwrap_or_default().into()],
            );
        }
        self.arm(storage);
    }

    async fn step<P: ObjectPlatform>(&self, storage: &Storage<'_, P>) -> Result<(), Status> {
        storage.remove_expired().map_err(from_sql_error)?;
        storage.delete_pieces().await?;
        if storage.needs_search().map_err(from_sql_error)? {
            self.search
                .step(storage.platform, storage.store, storage.configuration)
                .await?;
        }
        Ok(())
    }
}
