//! An endpoint's store: one database of the host, with the engine's tables and one more for local values.
//!
//! Start at `HostStore::apply`. Each batch of transitions is one transaction with strict durability, so the engine
//! only sends messages about data that is on disk. The rules are in the engine (`LiveRows::decide`). The
//! caller must have exclusive access until the store is closed; `ts/tabs` holds a lock for that.
//!
//! A missing feature of the host causes a typed failure. There is no in-memory fallback, because an endpoint that forgets
//! what it signed must not sign again.

mod connection;
mod failure;
mod keys;
mod migration;
mod opening;
mod requests;
mod source;
#[cfg(feature = "store-suite")]
pub(crate) mod suite;

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use conclave_conversation::store::{
    Flush, Journal, Key, LiveRows, MirroredRows, Outcome, Read, Snapshot, Table, Transition, Write,
};
use futures_channel::mpsc::UnboundedReceiver;

pub(crate) use connection::host_failure;
use connection::{Connection, Mode};
pub(crate) use failure::StoreFailure;
use opening::{MOVED, Opened, STARTED, read_page, read_tables, snapshot_of};
pub(crate) use opening::{inspect, restore};
use requests::{Change, Lookup, Rows};

use crate::observer::Observer;

/// The object store for local values: the agent's key, the registration, the pinned Registry key and cards.
const LOCAL: &str = "local";

/// The local value that contains the agent's key and its registration attempt.
pub(crate) const AGENT: &str = "agent";

/// An open store.
pub(crate) struct HostStore {
    name: String,
    connection: Connection,
    /// Empty until [`load`](Self::load). Shared with the transaction that decides a batch.
    live: Rc<RefCell<Box<dyn LiveRows>>>,
    unverified_since: Option<u32>,
    was_started: Cell<bool>,
}

impl HostStore {
    /// Opens the store, creating or migrating it if necessary. The caller must have exclusive access. The receiver is
    /// notified once if the browser or another page closes the database.
    pub(crate) async fn open(
        name: &str,
        observer: &Observer,
    ) -> Result<(Self, UnboundedReceiver<StoreFailure>), StoreFailure> {
        let Opened {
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

    /// The layout that the store was migrated from, if it has a backup and no endpoint has started since.
    pub(crate) fn unverified_since(&self) -> Option<u32> {
        self.unverified_since
    }

    /// Records that the store is verified and that signing may begin. After this, the backup from before a migration
    /// can no longer be restored.
    pub(crate) async fn mark_started(&self) -> Result<(), StoreFailure> {
        if self.was_started.replace(true) {
            return Ok(());
        }
        if self.unverified_since.is_some() {
            opening::supersede_backup(&self.name).await?;
        }
        self.put_local(Key::new([STARTED]), Vec::new()).await
    }

    /// Marks the store as moved, so that it never opens again. The mark contains the deployment's address.
    pub(crate) async fn mark_moved(&self, url: String) -> Result<(), StoreFailure> {
        self.put_local(Key::new([MOVED]), url.into_bytes()).await
    }

    /// Reads the engine's rows except the certified records, and keeps a copy. Call it before the first batch.
    pub(crate) async fn load(&self) -> Result<Snapshot, StoreFailure> {
        let mut tables = Table::ALL.map(Table::name).to_vec();
        let journal = Table::Journal.name();
        tables.retain(|table| {
            ![journal, Table::CertifiedRecords.name(), Table::Summaries.name()].contains(table)
        });
        // Each table is read in its own transaction. The fence comes first, so that it shows any commit made meanwhile.
        let mut read = read_tables(&self.connection, vec![journal]).await?;
        read.extend(read_tables(&self.connection, tables).await?);
        let live = MirroredRows::new(snapshot_of(read))?;
        let rows = live.rows().clone();
        self.live.replace(Box::new(live));
        Ok(rows)
    }

    /// Reads the next page of certified records in key order, or the first. It is empty after the last record.
    pub(crate) async fn records_after(&self, key: Option<Key>) -> Result<Rows, StoreFailure> {
        read_page(&self.connection, Table::CertifiedRecords.name(), key).await
    }

    /// Commits a batch: every transition in order and the local values, or nothing. Durable when it returns.
    pub(crate) async fn apply(
        &self,
        transitions: Vec<Transition>,
        locals: Vec<(Key, Vec<u8>)>,
    ) -> Result<Vec<Outcome>, StoreFailure> {
        self.commit(transitions, locals, Flush::WhenDue).await
    }

    /// Flushes the journal to the tables, so that a closed store can be read table by table.
    pub(crate) async fn flush(&self) -> Result<(), StoreFailure> {
        if self.live.borrow().needs_last_flush() {
            self.commit(Vec::new(), Vec::new(), Flush::Now).await?;
        }
        Ok(())
    }

    async fn commit(
        &self,
        transitions: Vec<Transition>,
        locals: Vec<(Key, Vec<u8>)>,
        flush: Flush,
    ) -> Result<Vec<Outcome>, StoreFailure> {
        let reads = self.live.borrow().lookups(&transitions);
        let lookups = reads.iter().map(lookup).collect();
        // The tables to write are not known before the decision, so include them all.
        let tables = store_names();
        let live = Rc::clone(&self.live);
        let decide = move |answers| {
            let decided = live.borrow().decide(&transitions, &found(&reads, answers), flush);
            let (commit, writes) =
                decided.map_err(|(index, refusal)| StoreFailure::Refused { index, refusal })?;
            let locals = locals
                .into_iter()
                .map(|(key, bytes)| Change::Put(LOCAL, key, bytes));
            Ok((commit, writes.into_iter().map(change).chain(locals).collect()))
        };
        let commit = self
            .connection
            .transact(Mode::WriteDurably, &tables, lookups, decide)
            .await?;
        Ok(self.live.borrow_mut().apply(commit))
    }

    /// Runs `reads` on the database, in one transaction. The result has their rows, and may have others.
    pub(crate) async fn read(&self, mut reads: Vec<Read>) -> Result<Snapshot, StoreFailure> {
        // The journal in memory will not do: a commit may flush it before the answer arrives.
        reads.push(Journal::lookup());
        let lookups = reads.iter().map(lookup).collect();
        let answers = self
            .connection
            .answers(&Table::ALL.map(Table::name), lookups)
            .await?;
        Ok(MirroredRows::new(found(&reads, answers))?.into_rows())
    }

    /// Closes the connection after its running transaction finishes. Waiting and later calls fail with `closed`.
    pub(crate) fn close(&self) {
        self.connection.close();
    }

    /// The open database, for the rows that the host keeps itself. A second connection to a file would fence this one off.
    pub(crate) fn database(&self) -> wasm_bindgen::JsValue {
        self.connection.database()
    }

    /// Reads a local value.
    pub(crate) async fn local(&self, name: &str) -> Result<Option<Vec<u8>>, StoreFailure> {
        self.connection.row(LOCAL, Key::new([name])).await
    }

    /// Reads all local values whose key begins with the part `scope`.
    pub(crate) async fn local_below(&self, scope: &str) -> Result<Vec<Vec<u8>>, StoreFailure> {
        let lookup = Lookup::Below(LOCAL, Key::new([scope]));
        let answers = self.connection.answers(&[LOCAL], vec![lookup]).await?;
        Ok(answers.into_iter().flatten().map(|(_, bytes)| bytes).collect())
    }

    /// Stores a local value.
    pub(crate) async fn put_local(&self, key: Key, bytes: Vec<u8>) -> Result<(), StoreFailure> {
        let put = Change::Put(LOCAL, key, bytes);
        self.connection.write(&[LOCAL], vec![put]).await
    }

    /// Deletes a local value, if it exists.
    pub(crate) async fn delete_local(&self, key: Key) -> Result<(), StoreFailure> {
        let delete = Change::Delete(LOCAL, key);
        self.connection.write(&[LOCAL], vec![delete]).await
    }
}

fn store_names() -> Vec<&'static str> {
    Table::ALL.into_iter().map(Table::name).chain([LOCAL]).collect()
}

fn found(reads: &[Read], answers: Vec<Rows>) -> Snapshot {
    let mut snapshot = Snapshot::new();
    for (read, rows) in reads.iter().zip(answers) {
        snapshot.add_answer(read, rows);
    }
    snapshot
}

fn lookup(read: &Read) -> Lookup {
    match read {
        Read::Row(table, key) => Lookup::Row(table.name(), key.clone()),
        Read::Prefix(table, prefix) => Lookup::Below(table.name(), prefix.clone()),
    }
}

fn change(write: Write) -> Change {
    match write {
        Write::Put { table, key, bytes } => Change::Put(table.name(), key, bytes),
        Write::Delete { table, key } => Change::Delete(table.name(), key),
    }
}
