//! Synchronous reads of the store, with which a lazy engine loads a conversation while it handles an input (decision 0074).

use super::{Key, Read, Snapshot, Table};

/// A store that can be read without waiting, such as a Durable Object's. It shows what is committed, with the changes
/// in the journal: see [`Journal::overlay`](super::Journal::overlay).
pub trait Source {
    /// Returns the rows that match these reads, and no others.
    ///
    /// # Errors
    /// [`Unreadable`] if the database fails.
    fn read(&self, reads: &[Read]) -> Result<Snapshot, Unreadable>;

    /// Returns about `rows_max` rows of a table whose keys are greater than `after`.
    ///
    /// # Errors
    /// [`Unreadable`] if the database fails.
    fn page(&self, table: Table, after: &Key, rows_max: u32) -> Result<Page, Unreadable>;
}

/// Neighbouring rows of one table.
#[derive(Clone, Debug, Default)]
pub struct Page {
    /// In key order. There may be none although the table has more.
    pub rows: Vec<(Key, Vec<u8>)>,
    /// The key after which the next page begins; `None` at the end of the table.
    pub next: Option<Key>,
}

/// The database did not answer a read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the store cannot be read: {0}")]
pub struct Unreadable(pub String);
