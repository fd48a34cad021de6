//! An endpoint's store: one database of the host, with the engine's tables and one more for local values.
//!
//! Start at `HostStore::apply`. Each batch of transitions is one transaction with strict durability, so the engine
//! only sends messages about data that is on disk. The rules are in the engine (`Transition::reads` and `decide`). The
//! caller must have exclusive access until the store is closed; `ts/tabs` holds a lock for that.
//!
//! A missing feature of the host causes a typed failure. There is no in-memory fallback, because an endpoint that forgets
//! what it signed must not sign again.

mod connection;
mod failure;
mod keys;
mod opening;
mod requests;
#[cfg(feature = "store-suite")]
pub(crate) mod suite;

use std::cell::Cell;
use std::collections::BTreeSet;

use conclave_conversation::store::transition::decide_batch;
use conclave_conversation::store::{Key, Outcome, Read, ReadSet, Snapshot, Table, Transition, Write};
use futures_channel::mpsc::UnboundedReceiver;
use futures_util::future::try_join;

pub(crate) use connection::host_failure;
use connection::{Connection, Mode};
pub(crate) use failure::{StoreFailure, StoreFault};
use opening::{MOVED, Opened, STARTED, read_table, read_tables, snapshot_of};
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
            unverified_since,
            was_started: Cell::new(was_started),
        };
        Ok((store, taken))
    }

    /// The layout that the store was migrated from, if no endpoint has started since.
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

    /// Reads all of the engine's rows. Call it before the first batch, because it uses several transactions.
    ///
    /// `on_evidence` gets each page of the evidence table as soon as it is read, and the rows of the memberships table.
    pub(crate) async fn load(
        &self,
        mut on_evidence: impl FnMut(&Rows, &Snapshot),
    ) -> Result<Snapshot, StoreFailure> {
        let first = [Table::Memberships, Table::ProtocolEvidence].map(Table::name);
        let [memberships, evidence] = first;
        let memberships = read_tables(&self.connection, vec![memberships]).await?;
        let known = snapshot_of(memberships.clone());
        let mut others = Table::ALL.map(Table::name).to_vec();
        others.retain(|table| !first.contains(table));
        let (evidence, mut tables) = try_join(
            read_table(&self.connection, evidence, &mut |page| on_evidence(page, &known)),
            read_tables(&self.connection, others),
        )
        .await?;
        tables.extend(memberships);
        tables.push(evidence);
        Ok(snapshot_of(tables))
    }

    /// Commits a batch: every transition in order, or nothing. Durable when it returns.
    pub(crate) async fn apply(&self, transitions: Vec<Transition>) -> Result<Vec<Outcome>, StoreFailure> {
        // `collect` would add another copy of the standard sort to the download.
        let mut reads = BTreeSet::new();
        reads.extend(transitions.iter().flat_map(Transition::reads));
        let lookups = reads.iter().map(lookup).collect();
        // The tables to write are not known before the decision, so include them all.
        let tables = Table::ALL.map(Table::name);
        self.connection
            .transact(Mode::WriteDurably, &tables, lookups, move |answers| {
                let mut set = ReadSet::new();
                for (read, rows) in reads.into_iter().zip(answers) {
                    set.answer(read, rows);
                }
                let (outcomes, writes) = decide_batch(&transitions, set)
                    .map_err(|(index, refusal)| StoreFailure::Refused { index, refusal })?;
                Ok((outcomes, writes.into_iter().map(change).collect()))
            })
            .await
    }

    /// Runs `reads` in one transaction and returns their rows.
    pub(crate) async fn read(&self, reads: Vec<Read>) -> Result<Snapshot, StoreFailure> {
        let lookups = reads.iter().map(lookup).collect();
        let answers = self
            .connection
            .answers(&Table::ALL.map(Table::name), lookups)
            .await?;
        let mut snapshot = Snapshot::new();
        for (read, rows) in reads.iter().zip(answers) {
            snapshot.add_answer(read, rows);
        }
        Ok(snapshot)
    }

    /// Closes the connection after its running transactions finish. Later calls fail with `closed`.
    pub(crate) fn close(&self) {
        self.connection.close();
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
}

fn store_names() -> Vec<&'static str> {
    Table::ALL.into_iter().map(Table::name).chain([LOCAL]).collect()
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
