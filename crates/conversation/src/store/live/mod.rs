//! Turns a batch of transitions into the few writes of one transaction (decision 0053). Start at `LiveRows`.
//!
//! A transition reads rows before it decides. [`MirroredRows`] has a copy of them in memory, as in a browser or a file.
//! [`ReadThroughRows`] reads them from the database, as in a Durable Object. Both write through a [`Journal`].

mod journal;
mod mirrored;
mod read_through;

use std::fmt::Debug;

pub use journal::{Flush, Journal};
pub use mirrored::MirroredRows;
pub use read_through::ReadThroughRows;

use super::{Outcome, Read, Refusal, Snapshot, Transition, Write};

/// The current rows of a store, as its only writer sees them.
///
/// To commit a batch, read its [`lookups`](Self::lookups) and store what [`decide`](Self::decide) returns, in one
/// transaction. Then call [`apply`](Self::apply).
pub trait LiveRows: Debug + Send {
    /// The rows that [`decide`](Self::decide) needs from the database.
    fn lookups(&self, transitions: &[Transition]) -> Vec<Read>;

    /// Decides a batch. `found` has the results of the [`lookups`](Self::lookups).
    ///
    /// # Errors
    /// If a transition is refused. The first is refused if another writer is found to have committed.
    fn decide(&self, transitions: &[Transition], found: &Snapshot, flush: Flush) -> Decided;

    /// Updates the memory after a commit's writes are durable, and returns the outcome of each transition.
    fn apply(&mut self, commit: Commit) -> Vec<Outcome>;

    /// The committed changes that are not in their tables yet.
    fn journal(&self) -> &Journal;

    /// Whether the journal should be flushed before the store closes.
    fn needs_last_flush(&self) -> bool;
}

/// The rows of an empty store.
impl Default for Box<dyn LiveRows> {
    fn default() -> Self {
        Box::new(MirroredRows::default())
    }
}

/// A commit and its writes for the database, or the index of the refused transition and the reason.
pub type Decided = Result<(Commit, Vec<Write>), (usize, Refusal)>;

/// A decided batch, which [`LiveRows::apply`] takes when its writes are durable.
#[derive(Debug)]
pub struct Commit {
    outcomes: Vec<Outcome>,
    /// The changes of the rows that are copied in memory.
    changes: Vec<Write>,
    journal: Journal,
}

fn is_among(reads: &[Read], write: &Write) -> bool {
    let (table, key) = write.target();
    reads.iter().any(|read| read.covers(table, key))
}

fn has_row_of(rows: &Snapshot, write: &Write) -> bool {
    let (table, key) = write.target();
    rows.bytes(table, key).is_some()
}
