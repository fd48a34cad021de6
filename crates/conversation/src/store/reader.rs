//! Synchronous store reads, which let a lazy engine load a conversation while it is handling an input
//! (decision 0063).

use super::{Key, RowRead, Snapshot, Table};

/// A store that can be read synchronously, such as a Durable Object's. Reads return the committed state,
/// including the changes that are still in the journal; see [`Journal::overlay`](super::Journal::overlay).
pub trait StoreReader {
    /// Returns the rows that match these reads, and no others.
    ///
    /// # Errors
    /// [`ReadError`] if the database fails.
    fn read(&self, reads: &[RowRead]) -> Result<Snapshot, ReadError>;

    /// Returns about `rows_max` rows of a table whose keys are greater than `after`.
    ///
    /// # Errors
    /// [`ReadError`] if the database fails.
    fn page(&self, table: Table, after: &Key, rows_max: u32) -> Result<TablePage, ReadError>;
}

/// A run of consecutive rows from one table.
#[derive(Clone, Debug, Default)]
pub struct TablePage {
    /// The rows, in key order. May be empty even if the table has more rows.
    pub rows: Vec<(Key, Vec<u8>)>,
    /// The key after which the next page starts, or `None` at the end of the table.
    pub next: Option<Key>,
}

/// The error returned when a database read fails.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the store cannot be read: {0}")]
pub struct ReadError(pub String);
