//! An in-memory copy of a store's rows, with lookups by key and prefix.

use litemap::LiteMap;

use super::{CorruptRowError, Key, Row, RowRead, RowWrite, Table};

/// A consistent copy of some or all rows of a store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Snapshot {
    tables: LiteMap<Table, LiteMap<Key, Vec<u8>>>,
}

impl Snapshot {
    /// Creates an empty snapshot.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds or replaces one row.
    pub fn insert(&mut self, table: Table, key: Key, bytes: Vec<u8>) {
        self.tables.entry(table).or_default().insert(key, bytes);
    }

    /// Removes one row, and returns its bytes.
    pub fn remove(&mut self, table: Table, key: &Key) -> Option<Vec<u8>> {
        let rows = self.tables.get_mut(&table)?;
        let bytes = rows.remove(key);
        // Drop empty tables, so that two snapshots with the same rows compare equal.
        if rows.is_empty() {
            self.tables.remove(&table);
        }
        bytes
    }

    /// Returns the raw bytes of the row at `key`.
    pub fn bytes(&self, table: Table, key: &Key) -> Option<&[u8]> {
        self.tables.get(&table)?.get(key).map(Vec::as_slice)
    }

    /// Iterates over the rows of `table` whose keys start with `prefix`, in key order.
    pub(crate) fn range(&self, table: Table, prefix: &Key) -> impl Iterator<Item = (&Key, &Vec<u8>)> {
        let rows = self.tables.get(&table).map_or(&[][..], LiteMap::as_slice);
        let first = rows.partition_point(|(key, _)| key < prefix);
        rows[first..]
            .iter()
            .take_while(|(key, _)| key.starts_with(prefix))
            .map(|(key, bytes)| (key, bytes))
    }

    /// Returns the rows that match a read.
    pub fn read(&self, read: &RowRead) -> Vec<(Key, Vec<u8>)> {
        let (RowRead::Row(table, wanted) | RowRead::Prefix(table, wanted)) = read;
        self.range(*table, wanted)
            .take_while(|(key, _)| matches!(read, RowRead::Prefix(..)) || *key == wanted)
            .map(|(key, bytes)| (key.clone(), bytes.clone()))
            .collect()
    }

    /// Adds the rows that a read returned.
    pub fn add_read_result(&mut self, read: &RowRead, rows: impl IntoIterator<Item = (Key, Vec<u8>)>) {
        let (RowRead::Row(table, _) | RowRead::Prefix(table, _)) = read;
        for (key, bytes) in rows {
            self.insert(*table, key, bytes);
        }
    }

    /// Decodes every row of `R`'s table, in key order.
    pub fn rows<R: Row>(&self) -> Result<Vec<R>, CorruptRowError> {
        self.rows_with_prefix(&Key::default())
    }

    /// Decodes the rows of `R`'s table whose keys start with `prefix`, in key order.
    pub fn rows_with_prefix<R: Row>(&self, prefix: &Key) -> Result<Vec<R>, CorruptRowError> {
        self.range(R::TABLE, prefix)
            .map(|(key, bytes)| R::decode(key, bytes))
            .collect()
    }

    /// Iterates over the keys of `table`, in order.
    pub fn keys(&self, table: Table) -> impl Iterator<Item = &Key> {
        self.tables.get(&table).into_iter().flat_map(LiteMap::keys)
    }

    /// Counts the rows of `table` whose keys start with `prefix`.
    pub fn count_with_prefix(&self, table: Table, prefix: &Key) -> usize {
        self.range(table, prefix).count()
    }

    /// Decodes the row at `key`, if there is one.
    pub fn row<R: Row>(&self, key: &Key) -> Result<Option<R>, CorruptRowError> {
        self.bytes(R::TABLE, key)
            .map(|bytes| R::decode(key, bytes))
            .transpose()
    }

    /// Decodes the row at `key`, and reports a missing row as corruption.
    pub(crate) fn require_row<R: Row>(&self, key: &Key) -> Result<R, CorruptRowError> {
        self.row(key)?
            .ok_or_else(|| CorruptRowError::at(R::TABLE, key, "the row is missing"))
    }

    /// Returns whether the snapshot contains no rows.
    pub fn is_empty(&self) -> bool {
        self.tables.is_empty()
    }

    /// Applies committed writes.
    pub fn apply(&mut self, writes: &[RowWrite]) {
        for write in writes {
            match write {
                RowWrite::Put { table, key, bytes } => self.insert(*table, key.clone(), bytes.clone()),
                RowWrite::Delete { table, key } => drop(self.remove(*table, key)),
            }
        }
    }
}
