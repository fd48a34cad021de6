//! A connection to one database, and transactions on it. The host provides the database: see
//! `ts/hosts/host.ts`.

use std::cell::RefCell;

use conclave_conversation::store::Key;
use futures_channel::{mpsc, oneshot};
use js_sys::{Array, Promise, Reflect};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::{JsFuture, spawn_local};

use super::failure::StoreFailure;
use super::requests::{Change, Lookup, Rows, rows_from_js};
use crate::codes::Code;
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
pub fn use_databases(databases: Databases) {
    DATABASES.set(Some(databases));
}

/// Whether a transaction may write.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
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
pub(super) type Watched = (Connection, mpsc::UnboundedReceiver<StoreFailure>);

impl Connection {
    /// Opens an existing database. Returns `None`, and creates nothing, if there is none.
    pub(super) async fn existing(name: &str) -> Result<Option<Watched>, StoreFailure> {
        opened(databases()?.existing(name)).await
    }

    /// Upgrades the database to `version`, creating it if necessary. Atomically adds any missing tables and
    /// applies `changes`.
    pub(super) async fn upgrade(
        name: &str,
        version: u32,
        stores: Vec<&'static str>,
        changes: Vec<Change>,
    ) -> Result<Watched, StoreFailure> {
        let (decide, _decision) = decider(move |_| Ok(((), changes)));
        let opened = opened(databases()?.upgrade(name, version, names(&stores), decide)).await?;
        opened.ok_or_else(|| StoreFailure::new(Code::Closed, "the database disappeared"))
    }

    /// Returns the database version to use for the next upgrade. This number only counts upgrades; the layout
    /// version is kept in the schema row.
    pub(super) fn next_version(&self) -> u32 {
        self.database.version() + 1
    }

    fn watch(database: Database) -> Watched {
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
        mode: Mode,
        stores: &[&'static str],
        lookups: Vec<Lookup>,
        decide: impl FnOnce(Vec<Rows>) -> Result<(T, Vec<Change>), StoreFailure> + 'static,
    ) -> Result<T, StoreFailure> {
        let (decide, decision) = decider(decide);
        let lookups = lookups.iter().map(Lookup::to_js).collect();
        let is_write = mode == Mode::WriteDurably;
        let completion = self.database.transact(is_write, names(stores), lookups, decide);
        JsFuture::from(completion).await.map_err(host_failure)?;
        decision.await.map_err(unanswered)?
    }

    /// Runs `lookups` in one read-only transaction.
    pub(super) async fn answers(
        &self,
        stores: &[&'static str],
        lookups: Vec<Lookup>,
    ) -> Result<Vec<Rows>, StoreFailure> {
        self.transact(Mode::Read, stores, lookups, |answers| Ok((answers, Vec::new())))
            .await
    }

    /// Returns whether the database supports synchronous reads through [`answers_now`](Self::answers_now).
    pub(super) fn answers_at_once(&self) -> bool {
        self.database.read_now_method().is_function()
    }

    /// Runs `lookups` like [`answers`](Self::answers), but synchronously.
    pub(super) fn answers_now(&self, lookups: &[Lookup]) -> Result<Vec<Rows>, StoreFailure> {
        let answers = self
            .database
            .read_now(lookups.iter().map(Lookup::to_js).collect());
        answers.map_err(host_failure)?.iter().map(rows_from_js).collect()
    }

    /// Reads the value at a key.
    pub(super) async fn row(&self, store: &'static str, key: Key) -> Result<Option<Vec<u8>>, StoreFailure> {
        let answers = self.answers(&[store], vec![Lookup::Row(store, key)]).await?;
        Ok(answers.into_iter().flatten().next().map(|(_, bytes)| bytes))
    }

    /// Applies `changes` in one transaction. They are durable when this returns.
    pub(super) async fn write(
        &self,
        stores: &[&'static str],
        changes: Vec<Change>,
    ) -> Result<(), StoreFailure> {
        self.transact(Mode::WriteDurably, stores, Vec::new(), move |_| Ok(((), changes)))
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

/// Wraps `decide` as the host's `Decide` callback, and returns it with a receiver for the result. If the
/// receiver is dropped before the callback runs, nothing is written.
fn decider<T: 'static>(
    decide: impl FnOnce(Vec<Rows>) -> Result<(T, Vec<Change>), StoreFailure> + 'static,
) -> (JsValue, oneshot::Receiver<Result<T, StoreFailure>>) {
    let (decided, decision) = oneshot::channel();
    let callback = Closure::once_into_js(move |answers: Array| -> Option<Array> {
        let answers: Result<_, _> = answers.iter().map(rows_from_js).collect();
        let (outcome, changes) = match answers.and_then(decide) {
            Ok((value, changes)) => (Ok(value), Some(changes)),
            Err(failure) => (Err(failure), None),
        };
        decided.send(outcome).ok()?;
        Some(changes?.into_iter().map(Change::into_js).collect())
    });
    (callback, decision)
}

/// Waits for a database to open. Opening cannot be cancelled, so a background task closes the database if the
/// caller has stopped waiting.
async fn opened(opening: Promise) -> Result<Option<Watched>, StoreFailure> {
    let (done, outcome) = oneshot::channel();
    let opening = JsFuture::from(opening);
    spawn_local(async move {
        let watch = |found: JsValue| {
            found
                .is_object()
                .then(|| Connection::watch(found.unchecked_into()))
        };
        reply(done, opening.await.map(watch).map_err(host_failure));
    });
    outcome.await.map_err(unanswered)?
}

fn databases() -> Result<Databases, StoreFailure> {
    let missing = || StoreFailure::new(Code::PersistenceFailed, "`use_databases` was not called");
    DATABASES.with_borrow(Option::clone).ok_or_else(missing)
}

fn names(tables: &[&'static str]) -> Array {
    // Going through JSON crosses the wasm boundary once for all names, instead of twice for each.
    crate::platform::to_js(&tables).unchecked_into()
}

fn unanswered(_: oneshot::Canceled) -> StoreFailure {
    StoreFailure::new(Code::Closed, "the database did not respond")
}

/// Converts a `ConclaveError` thrown by the JavaScript host to a `StoreFailure`.
pub(crate) fn host_failure(thrown: JsValue) -> StoreFailure {
    let text = |name: &str| Reflect::get(&thrown, &name.into()).ok()?.as_string();
    StoreFailure::of_host(
        &text("code").unwrap_or_default(),
        text("message").unwrap_or_default(),
    )
}
