//! The result of evaluating a transition (a change to the store) against the stored rows: the writes to
//! commit, or a refusal.

use super::{CorruptRowError, Key, Table};

/// A change to a single row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RowWrite {
    /// Stores `bytes` at `key`, replacing any existing row.
    Put {
        /// The table to write to.
        table: Table,
        /// The row's key.
        key: Key,
        /// The encoded row.
        bytes: Vec<u8>,
    },
    /// Removes the row at `key`, if there is one.
    Delete {
        /// The table to delete from.
        table: Table,
        /// The row's key.
        key: Key,
    },
}

impl RowWrite {
    /// Returns the table and key of the affected row.
    pub fn target(&self) -> (Table, &Key) {
        let (RowWrite::Put { table, key, .. } | RowWrite::Delete { table, key }) = self;
        (*table, key)
    }
}

/// Whether a transition changed anything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransitionOutcome {
    /// The transition changes the store.
    Applied,
    /// The same transition has already been applied, so nothing is written.
    Existing,
}

/// The result of an accepted transition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransitionDecision {
    /// Whether the transition changes the store.
    pub outcome: TransitionOutcome,
    /// The writes, to be committed together. Empty for [`TransitionOutcome::Existing`].
    pub writes: Vec<RowWrite>,
}

impl TransitionDecision {
    pub(crate) fn already_applied() -> Self {
        TransitionDecision {
            outcome: TransitionOutcome::Existing,
            writes: Vec::new(),
        }
    }

    pub(crate) fn applied(writes: Vec<RowWrite>) -> Self {
        TransitionDecision {
            outcome: TransitionOutcome::Applied,
            writes,
        }
    }
}

/// Why a transition must not be committed. Its whole batch is discarded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TransitionRejection {
    /// A stored row contradicts the transition.
    #[error("conflict: {0}")]
    Conflict(&'static str),
    /// The transition is inconsistent, or a row that it requires does not exist.
    #[error("invalid input: {0}")]
    InvalidInput(&'static str),
    /// The store's commit counter does not match the commits that this writer made, so another writer has
    /// changed the store and this one no longer knows what the agent has signed.
    #[error("another page or process has changed the store: reopen the agent")]
    ConcurrentWriter,
    /// A row that was read is corrupt.
    #[error(transparent)]
    Corrupt(#[from] CorruptRowError),
    /// The transition needs a row that was not read. Cannot happen if the store performs all of `reads`.
    #[error("the row {key} of {} was not read before the decision", table.name())]
    NotRead {
        /// The table of the row that was not read.
        table: Table,
        /// The key of the row that was not read.
        key: Key,
    },
}
