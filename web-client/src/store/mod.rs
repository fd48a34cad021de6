//! An endpoint's store: a single database provided by the host, containing the engine's tables plus one for
//! local values.
//!
//! Start at `HostStore::apply`. Each batch of transitions is one transaction with strict durability, so the
//! engine only sends messages about data that is on disk. The rules for applying transitions are in the
//! engine (`LiveRows::decide`). The caller must have exclusive access until the store is closed, and
//! `ts/tabs` holds a lock for that purpose.
//!
//! If the host lacks a required feature, the store fails with a typed error. There is no in-memory fallback,
//! because an endpoint that forgets what it signed must not sign again.

mod connection;
mod failure;
mod keys;
mod migration;
mod opening;
mod requests;
mod sync_reads;
#[cfg(feature = "store-suite")]
pub(crate) mod test_suite;

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use conclave_conversation::store::{
    FlushMode, Journal, Key, LiveRows, MirroredRows, RowRead, RowWrite, Snapshot, Table, Transition,
    TransitionOutcome,
};
use futures_channel::mpsc::UnboundedReceiver;

pub(crate) use connection::host_failure;
use connection::{Connection, TransactionMode};
pub(crate) use failure::StoreFailure;
use opening::{OpenedStore, STARTED, TRANSFERRED_OUT, read_page, read_tables, tables_to_snapshot};
pub(crate) use opening::{inspect, roll_back_migration};
use requests::{RowChange, RowLookup, Rows};

use crate::event_observer::Observer;

/// The name of the table for local values (data kept outside the engine), such as the agent's key, its
/// registration, the pinned Registry key and the pinned agent cards.
const LOCAL_TABLE: &str = "local";

/// The name of the local value that holds the agent's key and its registration request.
pub(crate) const AGENT: &str = "agent";

/// An open store, backed by a database that the JavaScript host provides.
pub(crate) struct HostStore {
    name: String,
    connection: Connection,
    /// The in-memory rows against which transitions are checked. Empty until [`load`](Self::load) is called,
    /// and shared with the transaction callback that computes a batch's writes.
    live: Rc<RefCell<Box<dyn LiveRows>>>,
    unverified_since: Option<u32>,
    was_started: Cell<bool>,
}

impl HostStore {
    /// Opens the store, creating or migrating it if necessary. The caller must have exclusive access. The
    /// returned receiver is notified once if the browser or another page closes the database.
    pub(crate) async fn open(
        name: &str,
        observer: &Observer,
    ) -> Result<(Self, UnboundedReceiver<StoreFailure>), StoreFailure> {
        let OpenedStore {
            watched: (connection, taken),
            unverified_since,
            was_started,
        } = opening::open(name, observer).await?;
        let store = HostStore {
            name: name.to_owned(),
            connection,
            live: Rc::default(),
            unverified_since,
            was_started: Cell::new(was_started),
        };
        Ok((store, taken))
    }

    /// Returns the layout version that the store was migrated from, if it has a backup and no endpoint has
    /// started since the migration.
    pub(crate) fn unverified_migration_from(&self) -> Option<u32> {
        self.unverified_since
    }

    /// Records that the store has been verified and that signing may start. After this, the pre-migration
    /// backup can no longer be restored.
    pub(crate) async fn mark_verified(&self) -> Result<(), StoreFailure> {
        if self.was_started.replace(true) {
            return Ok(());
        }
        if self.unverified_since.is_some() {
            opening::supersede_backup(&self.name).await?;
        }
        self.put_local(Key::new([STARTED]), Vec::new()).await
    }

    /// Marks the agent as having moved to another store, so that this one never opens again. The deployment's
    /// address, `url`, is saved in the marker.
    pub(crate) async fn mark_transferred_out(&self, url: String) -> Result<(), StoreFailure> {
        self.put_local(Key::new([TRANSFERRED_OUT]), url.into_bytes())
            .await
    }

    /// Reads the engine's rows, except the certified records and summaries, and keeps a copy in memory. Call
    /// this before committing the first batch.
    pub(crate) async fn load(&self) -> Result<Snapshot, StoreFailure> {
        let mut tables = Table::ALL.map(Table::name).to_vec();
        let journal = Table::Journal.name();
        tables.retain(|table| {
            ![journal, Table::CertifiedRecords.name(), Table::Summaries.name()].contains(table)
        });
        // Each table is read in its own transaction, so another writer could commit in between. Read the
        // journal first, because it holds the commit counter: any such commit then leaves our copy of the
        // counter stale, which our next commit detects.
        let mut read = read_tables(&self.connection, vec![journal]).await?;
        read.extend(read_tables(&self.connection, tables).await?);
        let live = MirroredRows::new(tables_to_snapshot(read))?;
        let rows = live.rows().clone();
        self.live.replace(Box::new(live));
        Ok(rows)
    }

    /// Reads the page of certified records that follows `key` in key order, or the first page if `key` is
    /// `None`. Returns an empty page after the last record.
    pub(crate) async fn records_after(&self, key: Option<Key>) -> Result<Rows, StoreFailure> {
        read_page(&self.connection, Table::CertifiedRecords.name(), key).await
    }

    /// Atomically commits a batch of transitions, in order, together with the local values in `locals`. The
    /// batch is durable when this returns.
    pub(crate) async fn apply(
        &self,
        transitions: Vec<Transition>,
        locals: Vec<(Key, Vec<u8>)>,
    ) -> Result<Vec<TransitionOutcome>, StoreFailure> {
        self.commit(transitions, locals, FlushMode::WhenDue).await
    }

    /// Flushes the journal to the tables, so that a closed store can be read table by table.
    pub(crate) async fn flush(&self) -> Result<(), StoreFailure> {
        if self.live.borrow().needs_flush_on_close() {
            self.commit(Vec::new(), Vec::new(), FlushMode::Now).await?;
        }
        Ok(())
    }

    async fn commit(
        &self,
        transitions: Vec<Transition>,
        locals: Vec<(Key, Vec<u8>)>,
        flush: FlushMode,
    ) -> Result<Vec<TransitionOutcome>, StoreFailure> {
        let reads = self.live.borrow().required_reads(&transitions);
        let lookups = reads.iter().map(to_lookup).collect();
        // The tables to be written are not known until `decide` runs inside the transaction, so include them
        // all.
        let tables = store_names();
        let live = Rc::clone(&self.live);
        let decide = move |results| {
            let decided = live
                .borrow()
                .decide(&transitions, &to_snapshot(&reads, results), flush);
            let (commit, writes) =
                decided.map_err(|(index, rejection)| StoreFailure::Rejected { index, rejection })?;
            let locals = locals
                .into_iter()
                .map(|(key, bytes)| RowChange::Put(LOCAL_TABLE, key, bytes));
            Ok((commit, writes.into_iter().map(to_change).chain(locals).collect()))
        };
        let commit = self
            .connection
            .transact(TransactionMode::WriteDurably, &tables, lookups, decide)
            .await?;
        Ok(self.live.borrow_mut().apply(commit))
    }

    /// Runs `reads` against the database in one transaction. The result contains the requested rows, and
    /// possibly others.
    pub(crate) async fn read(&self, mut reads: Vec<RowRead>) -> Result<Snapshot, StoreFailure> {
        // Read the journal in the same transaction instead of using the in-memory copy, which a commit may
        // flush before the results arrive.
        reads.push(Journal::journal_read());
        let lookups = reads.iter().map(to_lookup).collect();
        let results = self
            .connection
            .query(&Table::ALL.map(Table::name), lookups)
            .await?;
        Ok(MirroredRows::new(to_snapshot(&reads, results))?.into_rows())
    }

    /// Closes the connection once its current transaction finishes. Queued and later calls fail with
    /// `closed`.
    pub(crate) fn close(&self) {
        self.connection.close();
    }

    /// Returns the open database, so that JavaScript can keep its own rows in it. The connection must be
    /// shared, because opening a second one to a file would lock this one out.
    pub(crate) fn database(&self) -> wasm_bindgen::JsValue {
        self.connection.database()
    }

    /// Reads a value from the `local` table, which holds data kept outside the engine.
    pub(crate) async fn get_local(&self, name: &str) -> Result<Option<Vec<u8>>, StoreFailure> {
        self.connection.read_row(LOCAL_TABLE, Key::new([name])).await
    }

    /// Reads all values in the `local` table whose key has `scope` as its first part.
    pub(crate) async fn list_local(&self, scope: &str) -> Result<Vec<Vec<u8>>, StoreFailure> {
        let lookup = RowLookup::Prefix(LOCAL_TABLE, Key::new([scope]));
        let results = self.connection.query(&[LOCAL_TABLE], vec![lookup]).await?;
        Ok(results.into_iter().flatten().map(|(_, bytes)| bytes).collect())
    }

    /// Writes a value to the `local` table, which holds data kept outside the engine.
    pub(crate) async fn put_local(&self, key: Key, bytes: Vec<u8>) -> Result<(), StoreFailure> {
        let put = RowChange::Put(LOCAL_TABLE, key, bytes);
        self.connection.write(&[LOCAL_TABLE], vec![put]).await
    }

    /// Deletes a value from the `local` table, if it exists.
    pub(crate) async fn delete_local(&self, key: Key) -> Result<(), StoreFailure> {
        let delete = RowChange::Delete(LOCAL_TABLE, key);
        self.connection.write(&[LOCAL_TABLE], vec![delete]).await
    }
}

fn store_names() -> Vec<&'static str> {
    Table::ALL
        .into_iter()
        .map(Table::name)
        .chain([LOCAL_TABLE])
        .collect()
}

fn to_snapshot(reads: &[RowRead], results: Vec<Rows>) -> Snapshot {
    let mut snapshot = Snapshot::new();
    for (read, rows) in reads.iter().zip(results) {
        snapshot.add_read_result(read, rows);
    }
    snapshot
}

fn to_lookup(read: &RowRead) -> RowLookup {
    match read {
        RowRead::Row(table, key) => RowLookup::Row(table.name(), key.clone()),
        RowRead::Prefix(table, prefix) => RowLookup::Prefix(table.name(), prefix.clone()),
    }
}

fn to_change(write: RowWrite) -> RowChange {
    match write {
        RowWrite::Put { table, key, bytes } => RowChange::Put(table.name(), key, bytes),
        RowWrite::Delete { table, key } => RowChange::Delete(table.name(), key),
    }
}
