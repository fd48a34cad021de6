//! An in-memory store for tests and the simulation, with the same crash behaviour as a durable store.

use std::sync::{Arc, Mutex, PoisonError};

use crate::store::{
    FlushMode, Journal, Key, LiveRows, MirroredRows, ReadError, ReadThroughRows, RowRead, Snapshot,
    StoreReader, Table, TablePage, Transition, TransitionOutcome, TransitionRejection,
};

/// An in-memory store. Clones share their content, like two handles on one database. To simulate a crash and
/// restart, drop the engine and open a new one from a clone.
#[derive(Clone, Debug, Default)]
pub struct MemoryStore {
    content: Arc<Mutex<Content>>,
}

#[derive(Debug, Default)]
struct Content {
    /// The rows that a real database would hold.
    tables: Snapshot,
    live: Box<dyn LiveRows>,
    failpoint: Option<Failpoint>,
}

impl Content {
    fn new(tables: Snapshot) -> Self {
        Content {
            live: Box::new(mirror_rows(tables.clone())),
            tables,
            failpoint: None,
        }
    }

    /// Performs reads on the tables alone, without applying the journal.
    fn find(&self, reads: &[RowRead]) -> Snapshot {
        let mut found = Snapshot::new();
        for read in reads {
            found.add_read_result(read, self.tables.read(read));
        }
        found
    }
}

fn mirror_rows(tables: Snapshot) -> MirroredRows {
    MirroredRows::new(tables).expect("a well-formed journal")
}

/// A fault to inject into the next commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failpoint {
    /// The next commit fails and writes nothing, as a full disk does.
    NextCommit,
}

/// Why a commit failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommitError {
    /// A transition of the batch was refused.
    #[error("transition {index} of the batch was refused: {rejection}")]
    Rejected {
        /// The transition's index in the batch.
        index: usize,
        /// The reason.
        rejection: TransitionRejection,
    },
    /// The store itself failed.
    #[error("the store failed")]
    Failed,
}

impl MemoryStore {
    /// Creates an empty store.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates a store that contains `rows`.
    pub fn from_snapshot(rows: Snapshot) -> Self {
        MemoryStore {
            content: Arc::new(Mutex::new(Content::new(rows))),
        }
    }

    /// Switches the store to read-through mode, in which it mirrors no rows in memory (like a Durable
    /// Object's store), and returns the `StoreReader` for a lazy engine.
    pub fn source(&self) -> Box<dyn StoreReader> {
        let mut content = self.lock();
        let journal = content.find(&[RowRead::Prefix(Table::Journal, Key::default())]);
        content.live = Box::new(ReadThroughRows::new(journal).expect("a well-formed journal"));
        Box::new(self.clone())
    }

    /// Commits a batch atomically, applying its transitions in order.
    pub fn apply(&self, transitions: &[Transition]) -> Result<Vec<TransitionOutcome>, CommitError> {
        let mut content = self.lock();
        if content.failpoint.take().is_some() {
            return Err(CommitError::Failed);
        }
        let counts_before = signature_counts();
        let found = content.find(&content.live.required_reads(transitions));
        let (commit, writes) = content
            .live
            .decide(transitions, &found, FlushMode::WhenDue)
            .map_err(|(index, rejection)| CommitError::Rejected { index, rejection })?;
        content.tables.apply(&writes);
        let outcomes = content.live.apply(commit);
        assert_eq!(
            signature_counts(),
            counts_before,
            "a transaction makes and checks no signature"
        );
        Ok(outcomes)
    }

    /// Copies all rows as an engine would see them at startup, with the journal applied.
    pub fn snapshot(&self) -> Snapshot {
        mirror_rows(self.lock().tables.clone()).into_rows()
    }

    /// Copies all rows, and [unfolds](crate::engine::history::restore_replaced_rows) each certified record by
    /// adding back the lock, staged core and evidence rows that it replaced.
    pub fn unfolded_snapshot(&self) -> Snapshot {
        crate::engine::history::restore_replaced_rows(self.snapshot())
    }

    /// Returns the rows that match these reads.
    pub fn read(&self, reads: &[RowRead]) -> Snapshot {
        let mut rows = Snapshot::new();
        for read in reads {
            rows.add_read_result(read, self.rows(read));
        }
        rows
    }

    /// Returns the key and bytes of each row that matches `read`.
    pub fn rows(&self, read: &RowRead) -> Vec<(Key, Vec<u8>)> {
        let found = self.lock().find(&[read.clone(), Journal::journal_read()]);
        mirror_rows(found).rows().read(read)
    }

    /// Writes rows without a transition, to simulate corruption or tampering.
    pub fn put_raw_rows(&self, rows: impl IntoIterator<Item = (Table, Key, Vec<u8>)>) {
        let mut rows = rows.into_iter().peekable();
        if rows.peek().is_none() {
            return;
        }
        let mut tables = self.snapshot();
        rows.for_each(|(table, key, bytes)| tables.insert(table, key, bytes));
        let mut content = self.lock();
        *content = Content {
            failpoint: content.failpoint,
            ..Content::new(tables)
        };
    }

    /// Injects a fault into the next commit.
    pub fn set_failpoint(&self, failpoint: Failpoint) {
        self.lock().failpoint = Some(failpoint);
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Content> {
        // A panic under the lock never interrupts the writes, so the content stays consistent.
        self.content.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl StoreReader for MemoryStore {
    fn read(&self, reads: &[RowRead]) -> Result<Snapshot, ReadError> {
        let content = self.lock();
        Ok(content.live.journal().overlay(reads, content.find(reads)))
    }

    fn page(&self, table: Table, after: &Key, rows_max: u32) -> Result<TablePage, ReadError> {
        let content = self.lock();
        let all = Key::default();
        let later = content.tables.range(table, &all).filter(|(key, _)| *key > after);
        let rows = later
            .take(rows_max as usize)
            .map(|(key, bytes)| (key.clone(), bytes.clone()));
        Ok(content
            .live
            .journal()
            .overlay_page(table, after, rows_max, rows.collect()))
    }
}

/// Returns how many signatures this thread has created and verified. A store transaction must do neither,
/// because a real database would close the transaction while it waited for the result.
fn signature_counts() -> (u64, u64) {
    (
        conclave_crypto::test_hook::signature_count(),
        conclave_crypto::test_hook::verification_count(),
    )
}
