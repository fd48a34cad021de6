//! Synchronous store reads, for an engine that loads its conversations lazily (decision 0074). Only a Durable
//! Object's database supports them.

use std::rc::Rc;

use conclave_conversation::store::{Key, Page, Read, ReadThroughRows, Snapshot, Source, Table, Unreadable};

use super::requests::{Lookup, Rows};
use super::{HostStore, LOCAL, StoreFailure, found, lookup};

/// The source from which a lazy engine synchronously reads the store's rows.
pub(crate) struct HostSource(Rc<HostStore>);

impl HostStore {
    /// Returns whether the database supports synchronous reads, as a Durable Object's does.
    pub(crate) fn answers_at_once(&self) -> bool {
        self.connection.answers_at_once()
    }

    /// Prepares the store for a lazy engine, and returns the source that it reads from. Use this instead of
    /// [`load`](Self::load); it keeps only the journal in memory.
    pub(crate) fn source(self: &Rc<Self>) -> Result<HostSource, StoreFailure> {
        let journal = [Read::Prefix(Table::Journal, Key::default())];
        let live = ReadThroughRows::new(self.read_now(&journal)?)?;
        self.live.replace(Box::new(live));
        Ok(HostSource(Rc::clone(self)))
    }

    /// Synchronously reads a value from the `local` table.
    pub(crate) fn local_now(&self, key: Key) -> Result<Option<Vec<u8>>, StoreFailure> {
        Ok(self
            .rows_now(Lookup::Row(LOCAL, key))?
            .pop()
            .map(|(_, bytes)| bytes))
    }

    fn read_now(&self, reads: &[Read]) -> Result<Snapshot, StoreFailure> {
        let lookups: Vec<_> = reads.iter().map(lookup).collect();
        Ok(found(reads, self.connection.answers_now(&lookups)?))
    }

    fn rows_now(&self, lookup: Lookup) -> Result<Rows, StoreFailure> {
        Ok(self.connection.answers_now(&[lookup])?.pop().unwrap_or_default())
    }
}

impl Source for HostSource {
    fn read(&self, reads: &[Read]) -> Result<Snapshot, Unreadable> {
        Source::read(&*self.0, reads)
    }

    fn page(&self, table: Table, after: &Key, rows_max: u32) -> Result<Page, Unreadable> {
        self.0.page(table, after, rows_max)
    }
}

impl Source for HostStore {
    fn read(&self, reads: &[Read]) -> Result<Snapshot, Unreadable> {
        let found = self.read_now(reads).map_err(unreadable)?;
        Ok(self.live.borrow().journal().overlay(reads, found))
    }

    fn page(&self, table: Table, after: &Key, rows_max: u32) -> Result<Page, Unreadable> {
        let rows = self.rows_now(Lookup::Page(table.name(), Some(after.clone()), rows_max));
        Ok(self
            .live
            .borrow()
            .journal()
            .overlay_page(table, after, rows_max, rows.map_err(unreadable)?))
    }
}

fn unreadable(failure: StoreFailure) -> Unreadable {
    Unreadable(failure.to_string())
}
