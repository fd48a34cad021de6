//! Synchronous store reads, for an engine that loads its conversations lazily (decision 0063). Only a Durable
//! Object's database supports them.

use std::rc::Rc;

use conclave_conversation::store::{
    Key, ReadError, ReadThroughRows, RowRead, Snapshot, StoreReader, Table, TablePage,
};

use super::requests::{RowLookup, Rows};
use super::{HostStore, LOCAL_TABLE, StoreFailure, to_lookup, to_snapshot};

/// The source from which a lazy engine synchronously reads the store's rows.
pub(crate) struct SyncRowSource(Rc<HostStore>);

impl HostStore {
    /// Returns whether the database supports synchronous reads, as a Durable Object's does.
    pub(crate) fn supports_sync_reads(&self) -> bool {
        self.connection.supports_sync_reads()
    }

    /// Prepares the store for a lazy engine, and returns the source that it reads from. Use this instead of
    /// [`load`](Self::load); it keeps only the journal in memory.
    pub(crate) fn open_sync_source(self: &Rc<Self>) -> Result<SyncRowSource, StoreFailure> {
        let journal = [RowRead::Prefix(Table::Journal, Key::default())];
        let live = ReadThroughRows::new(self.read_sync(&journal)?)?;
        self.live.replace(Box::new(live));
        Ok(SyncRowSource(Rc::clone(self)))
    }

    /// Synchronously reads a value from the `local` table.
    pub(crate) fn get_local_sync(&self, key: Key) -> Result<Option<Vec<u8>>, StoreFailure> {
        Ok(self
            .query_sync(RowLookup::Row(LOCAL_TABLE, key))?
            .pop()
            .map(|(_, bytes)| bytes))
    }

    fn read_sync(&self, reads: &[RowRead]) -> Result<Snapshot, StoreFailure> {
        let lookups: Vec<_> = reads.iter().map(to_lookup).collect();
        Ok(to_snapshot(reads, self.connection.query_sync(&lookups)?))
    }

    fn query_sync(&self, lookup: RowLookup) -> Result<Rows, StoreFailure> {
        Ok(self.connection.query_sync(&[lookup])?.pop().unwrap_or_default())
    }
}

impl StoreReader for SyncRowSource {
    fn read(&self, reads: &[RowRead]) -> Result<Snapshot, ReadError> {
        StoreReader::read(&*self.0, reads)
    }

    fn page(&self, table: Table, after: &Key, rows_max: u32) -> Result<TablePage, ReadError> {
        self.0.page(table, after, rows_max)
    }
}

impl StoreReader for HostStore {
    fn read(&self, reads: &[RowRead]) -> Result<Snapshot, ReadError> {
        let found = self.read_sync(reads).map_err(to_read_error)?;
        Ok(self.live.borrow().journal().overlay(reads, found))
    }

    fn page(&self, table: Table, after: &Key, rows_max: u32) -> Result<TablePage, ReadError> {
        let rows = self.query_sync(RowLookup::Page(table.name(), Some(after.clone()), rows_max));
        Ok(self
            .live
            .borrow()
            .journal()
            .overlay_page(table, after, rows_max, rows.map_err(to_read_error)?))
    }
}

fn to_read_error(failure: StoreFailure) -> ReadError {
    ReadError(failure.to_string())
}
