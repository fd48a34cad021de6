//! Coalesces a batch of transitions into a few writes for one transaction (decision 0053). Start at
//! `LiveRows`.
//!
//! A transition reads rows before deciding its writes. [`MirroredRows`] serves those reads from an in-memory
//! copy, and is used for browser and file stores. [`ReadThroughRows`] reads from the database, and is used in
//! a Durable Object. Both write through a [`Journal`].

mod journal;
mod mirrored_rows;
mod read_through;

use std::fmt::Debug;

pub use journal::{FlushMode, Journal};
pub use mirrored_rows::MirroredRows;
pub use read_through::ReadThroughRows;

use super::{RowRead, RowWrite, Snapshot, Transition, TransitionOutcome, TransitionRejection};

/// The current rows of a store, as seen by its only writer.
///
/// To commit a batch, perform its [`required_reads`](Self::required_reads) and store the writes that
/// [`decide`](Self::decide) returns, all in one transaction. Then call [`apply`](Self::apply).
pub trait LiveRows: Debug + Send {
    /// Returns the database reads that [`decide`](Self::decide) needs for these transitions.
    fn required_reads(&self, transitions: &[Transition]) -> Vec<RowRead>;

    /// Computes the writes for a batch of transitions. `found` holds the results of the
    /// [`required_reads`](Self::required_reads).
    ///
    /// # Errors
    /// Fails if a transition is refused. A commit by another writer is reported as a refusal of the first
    /// transition.
    fn decide(&self, transitions: &[Transition], found: &Snapshot, flush: FlushMode) -> BatchDecision;

    /// Updates the in-memory state once a commit's writes are durable, and returns the outcome of each
    /// transition.
    fn apply(&mut self, commit: PreparedCommit) -> Vec<TransitionOutcome>;

    /// Returns the journal of committed changes that have not yet been flushed to their tables.
    fn journal(&self) -> &Journal;

    /// Returns whether the journal should be flushed before the store closes.
    fn needs_flush_on_close(&self) -> bool;
}

/// Defaults to the rows of an empty store.
impl Default for Box<dyn LiveRows> {
    fn default() -> Self {
        Box::new(MirroredRows::default())
    }
}

/// The result of deciding a batch: a commit and its database writes, or the index of the refused transition
/// and the reason.
pub type BatchDecision = Result<(PreparedCommit, Vec<RowWrite>), (usize, TransitionRejection)>;

/// A batch of transitions whose writes have been computed. Pass it to [`LiveRows::apply`] once those writes
/// are durable.
#[derive(Debug)]
pub struct PreparedCommit {
    outcomes: Vec<TransitionOutcome>,
    /// The changes to apply to the in-memory copy of the rows.
    changes: Vec<RowWrite>,
    journal: Journal,
}

fn is_covered_by_reads(reads: &[RowRead], write: &RowWrite) -> bool {
    let (table, key) = write.target();
    reads.iter().any(|read| read.covers(table, key))
}

fn has_target_row(rows: &Snapshot, write: &RowWrite) -> bool {
    let (table, key) = write.target();
    rows.bytes(table, key).is_some()
}
