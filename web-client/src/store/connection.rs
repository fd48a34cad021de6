//! A connection to one database, and transactions on it. The host provides the database: see
//! `ts/hosts/host.ts`.

use std::cell::RefCell;

use conclave_conversation::store::Key;
use futures_channel::{mpsc, oneshot};
use js_sys::{Array, Promise, Reflect};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::{JsFuture, spawn_local};

use super::failure::StoreFailure;
use super::requests::{RowChange, RowLookup, Rows, rows_from_js};
use crate::error_codes::Code;
use crate::platform::reply;

#[wasm_bindgen]
extern "C" {
    /// The host's interface for opening databases: `Databases` in `ts/hosts/host.ts`.
    #[derive(Clone)]
    #[wasm_bindgen(typescript_type = "import('./hosts/host.js').Databases")]
    pub type Databases;

    #[wasm_bindgen(method)]
    fn existing(this: &Databases, name: &str) -> Promise;

    #[wasm_bindgen(method)]
    fn upgrade(this: &Databases, name: &str, version: u32, tables: Array, decide: JsValue) -> Promise;

    type Database;

    #[wasm_bindgen(method, getter)]
    fn version(this: &Database) -> u32;

    #[wasm_bindgen(method, getter)]
    fn tables(this: &Database) -> Vec<String>;

    #[wasm_bindgen(method, setter, js_name = onLost)]
    fn set_on_lost(this: &Database, callback: &JsValue);

    #[wasm_bindgen(method)]
    fn transact(this: &Database, is_write: bool, tables: Array, lookups: Array, decide: JsValue) -> Promise;

    #[wasm_bindgen(method, getter, js_name = readNow)]
    fn read_now_method(this: &Database) -> JsValue;

    #[wasm_bindgen(method, catch, js_name = readNow)]
    fn read_now(this: &Database, lookups: Array) -> Result<Array, JsValue>;

    #[wasm_bindgen(method)]
    fn close(this: &Database);
}

thread_local! {
    static DATABASES: RefCell<Option<Databases>> = const { RefCell::new(None) };
}

/// Sets the implementation that the wasm module uses to open databases. Call this before any function that
/// accesses a store.
#[wasm_bindgen]
#[allow(unreachable_pub, reason = "wasm-bindgen exports only what is public")]
pub fn set_database_provider(databases: Databases) {
    DATABASES.set(Some(databases));
}

/// Whether a transaction may write.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TransactionMode {
    Read,
    /// A read-write transaction whose changes are on disk when it completes, not just in the operating
    /// system's cache.
    WriteDurably,
}

/// An open database.
pub(super) struct Connection {
    database: Database,
    _on_lost: Closure<dyn FnMut(String)>,
}

/// A connection, and a receiver that is notified once if the browser or another page closes the database.
pub(super) type WatchedConnection = (Connection, mpsc::UnboundedReceiver<StoreFailure>);

impl Connection {
    /// Opens an existing database. Returns `None`, and creates nothing, if there is none.
    pub(super) async fn open_existing(name: &str) -> Result<Option<WatchedConnection>, StoreFailure> {
        wait_until_open(databases()?.existing(name)).await
    }

    /// Upgrades the database to `version`, creating it if necessary. Atomically adds any missing tables and
    /// applies `changes`.
    pub(super) async fn upgrade(
        name: &str,
        version: u32,
        stores: Vec<&'static str>,
        changes: Vec<RowChange>,
    ) -> Result<WatchedConnection, StoreFailure> {
        let (decide, _decision) = to_decide_callback(move |_| Ok(((), changes)));
        let opened =
            wait_until_open(databases()?.upgrade(name, version, to_js_names(&stores), decide)).await?;
        opened.ok_or_else(|| StoreFailure::new(Code::Closed, "the database disappeared"))
    }

    /// Returns the database version to use for the next upgrade. This number only counts upgrades; the layout
    /// version is kept in the schema row.
    pub(super) fn next_version(&self) -> u32 {
        self.database.version() + 1
    }

    fn watch_for_loss(database: Database) -> WatchedConnection {
        let (lost, receiver) = mpsc::unbounded();
        let on_lost = Closure::<dyn FnMut(String)>::new(move |reason: String| {
            #[expect(clippy::let_underscore_must_use, reason = "the store was closed first")]
            let _ = lost.unbounded_send(StoreFailure::new(Code::Closed, reason));
        });
        database.set_on_lost(on_lost.as_ref());
        let connection = Connection {
            database,
            _on_lost: on_lost,
        };
        (connection, receiver)
    }

    /// Returns the names of the existing tables.
    pub(super) fn store_names(&self) -> Vec<String> {
        self.database.tables()
    }

    /// Returns the underlying JavaScript database object.
    pub(super) fn database(&self) -> JsValue {
        JsValue::clone(&self.database)
    }

    /// Runs a read-modify-write transaction, and waits for it to complete.
    ///
    /// `decide` receives the results of `lookups`, in order, and returns the changes to write. Nothing is
    /// written if it fails, or if the future is dropped before the results arrive. If the future is dropped
    /// later, the changes may or may not be written.
    pub(super) async fn transact<T: 'static>(
        &self,
        mode: TransactionMode,
        stores: &[&'static str],
        lookups: Vec<RowLookup>,
        decide: impl FnOnce(Vec<Rows>) -> Result<(T, Vec<RowChange>), StoreFailure> + 'static,
    ) -> Result<T, StoreFailure> {
        let (decide, decision) = to_decide_callback(decide);
        let lookups = lookups.iter().map(RowLookup::to_js).collect();
        let is_write = mode == TransactionMode::WriteDurably;
        let completion = self
            .database
            .transact(is_write, to_js_names(stores), lookups, decide);
        JsFuture::from(completion).await.map_err(host_failure)?;
        decision.await.map_err(no_result_failure)?
    }

    /// Runs `lookups` in one read-only transaction.
    pub(super) async fn query(
        &self,
        stores: &[&'static str],
        lookups: Vec<RowLookup>,
    ) -> Result<Vec<Rows>, StoreFailure> {
        self.transact(TransactionMode::Read, stores, lookups, |results| {
            Ok((results, Vec::new()))
        })
        .await
    }

    /// Returns whether the database supports synchronous reads through [`query_sync`](Self::query_sync).
    pub(super) fn supports_sync_reads(&self) -> bool {
        self.database.read_now_method().is_function()
    }

    /// Runs `lookups` like [`query`](Self::query), but synchronously.
    pub(super) fn query_sync(&self, lookups: &[RowLookup]) -> Result<Vec<Rows>, StoreFailure> {
        let results = self
            .database
            .read_now(lookups.iter().map(RowLookup::to_js).collect());
        results.map_err(host_failure)?.iter().map(rows_from_js).collect()
    }

    /// Reads the value at a key.
    pub(super) async fn read_row(
        &self,
        store: &'static str,
        key: Key,
    ) -> Result<Option<Vec<u8>>, StoreFailure> {
        let results = self.query(&[store], vec![RowLookup::Row(store, key)]).await?;
        Ok(results.into_iter().flatten().next().map(|(_, bytes)| bytes))
    }

    /// Applies `changes` in one transaction. They are durable when this returns.
    pub(super) async fn write(
        &self,
        stores: &[&'static str],
        changes: Vec<RowChange>,
    ) -> Result<(), StoreFailure> {
        self.transact(TransactionMode::WriteDurably, stores, Vec::new(), move |_| {
            Ok(((), changes))
        })
        .await
    }

    /// Closes the connection once its current transaction finishes. Queued transactions fail with `closed`.
    pub(super) fn close(&self) {
        self.database.set_on_lost(&JsValue::UNDEFINED);
        self.database.close();
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.close();
    }
}

/// Wraps `decide` as the host's `TransactionCallback`, and returns it with a receiver for the result. If the
/// receiver is dropped before the callback runs, nothing is written.
fn to_decide_callback<T: 'static>(
    decide: impl FnOnce(Vec<Rows>) -> Result<(T, Vec<RowChange>), StoreFailure> + 'static,
) -> (JsValue, oneshot::Receiver<Result<T, StoreFailure>>) {
    let (decided, decision) = oneshot::channel();
    let callback = Closure::once_into_js(move |results: Array| -> Option<Array> {
        let results: Result<_, _> = results.iter().map(rows_from_js).collect();
        let (outcome, changes) = match results.and_then(decide) {
            Ok((value, changes)) => (Ok(value), Some(changes)),
            Err(failure) => (Err(failure), None),
        };
        decided.send(outcome).ok()?;
        Some(changes?.into_iter().map(RowChange::into_js).collect())
    });
    (callback, decision)
}

/// Waits for a database to open. Opening cannot be cancelled, so a background task closes the database if the
/// caller has stopped waiting.
async fn wait_until_open(opening: Promise) -> Result<Option<WatchedConnection>, StoreFailure> {
    let (done, outcome) = oneshot::channel();
    let opening = JsFuture::from(opening);
    spawn_local(async move {
        let watch = |found: JsValue| {
            found
                .is_object()
                .then(|| Connection::watch_for_loss(found.unchecked_into()))
        };
        reply(done, opening.await.map(watch).map_err(host_failure));
    });
    outcome.await.map_err(no_result_failure)?
}

fn databases() -> Result<Databases, StoreFailure> {
    let missing = || StoreFailure::new(Code::PersistenceFailed, "`set_database_provider` was not called");
    DATABASES.with_borrow(Option::clone).ok_or_else(missing)
}

fn to_js_names(tables: &[&'static str]) -> Array {
    // Going through JSON crosses the wasm boundary once for all names, instead of twice for each.
    crate::platform::to_js(&tables).unchecked_into()
}

fn no_result_failure(_: oneshot::Canceled) -> StoreFailure {
    StoreFailure::new(Code::Closed, "the database did not respond")
}

/// Converts a `ConclaveError` thrown by the JavaScript host to a `StoreFailure`.
pub(crate) fn host_failure(thrown: JsValue) -> StoreFailure {
    let text = |name: &str| Reflect::get(&thrown, &name.into()).ok()?.as_string();
    StoreFailure::from_host(
        &text("code").unwrap_or_default(),
        text("message").unwrap_or_default(),
    )
}
