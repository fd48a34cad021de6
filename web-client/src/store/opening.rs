//! Opens, backs up and restores a store's database, following the decisions of the engine's `store::opening`.
//! Start at `open`.
//!
//! Every creation and migration increments IndexedDB's own version number. This notifies any pages that still
//! have the database open in an older release, so that they close it. The layout of the rows is recorded
//! separately, in the schema row.

use conclave_conversation::store::migration::StoreLayouts;
use conclave_conversation::store::opening::{
    BackupState, DatabaseState, OpenAction, OpeningRejection, check_restorable, decide_open_action,
};
use conclave_conversation::store::rows::IdentityBindingRow;
use conclave_conversation::store::{Key, Row as _, SchemaRow, Snapshot, Table};
use conclave_crypto::base64url;
use conclave_crypto::randomness::random_array;
use futures_util::future::try_join_all;

use super::connection::{Connection, WatchedConnection};
use super::failure::StoreFailure;
use super::migration::migrate;
use super::requests::{PAGE_ROWS, RowChange, RowLookup, Rows};
use super::{AGENT, LOCAL_TABLE, store_names};
use crate::error_codes::Code;
use crate::event_observer::{Observer, OpenPhase};
use crate::platform::BrowserRandomness;

/// The name of the local value that holds the id of the store to which the agent's key belongs.
const STORE_ID: &str = "store";
/// The name of the local value whose presence indicates that an endpoint has started on the store's current
/// layout.
pub(super) const STARTED: &str = "started";
/// The name of the local value whose presence indicates that the agent has moved to another store.
pub(super) const TRANSFERRED_OUT: &str = "moved";
/// The name of a table that exists only in a backup database. Its single row holds the backup's state.
const BACKUP: &str = "backup";
/// The state of a backup that is complete and still restorable, because no endpoint has started on the
/// migrated store.
const COMPLETE: &[u8] = b"complete";
/// The state of a backup that was emptied because an endpoint has started on the migrated store. The new
/// layout's version number is appended to this prefix.
const SUPERSEDED: &str = "superseded by layout ";

/// Returns the store layout versions that this build can open.
pub(super) fn supported_layouts() -> StoreLayouts {
    #[cfg(feature = "store-suite")]
    if super::test_suite::IS_NEXT_RELEASE.get() {
        return conclave_conversation::test_support::NEXT_LAYOUTS;
    }
    StoreLayouts::RELEASED
}

pub(super) struct OpenedStore {
    pub(super) watched: WatchedConnection,
    /// The layout version that the store was migrated from, if it has a backup and no endpoint has started
    /// since the migration.
    pub(super) unverified_since: Option<u32>,
    pub(super) was_started: bool,
}

/// The facts about a database that determine how to open it.
#[derive(Default)]
struct DatabaseInspection {
    watched: Option<WatchedConnection>,
    tables: Option<Vec<Table>>,
    schema: Option<Vec<u8>>,
    agent: Option<Vec<u8>>,
    key_store_id: Option<Vec<u8>>,
    started: Option<Vec<u8>>,
    transferred_out: Option<Vec<u8>>,
    binding: Option<Vec<u8>>,
    holds_rows: bool,
    backup: Option<BackupState>,
}

impl DatabaseInspection {
    async fn read(name: &str) -> Result<Self, StoreFailure> {
        let mut inspection = DatabaseInspection::default();
        let Some(watched) = Connection::open_existing(name).await? else {
            return Ok(inspection);
        };
        let connection = &watched.0;
        let names = connection.store_names();
        let known = engine_tables(connection);
        inspection.tables = (!names.is_empty()).then(|| known.clone());
        let meta = Table::SchemaMeta.name();
        let wanted = [
            (meta, SchemaRow::singleton_key(), &mut inspection.schema),
            (LOCAL_TABLE, Key::new([AGENT]), &mut inspection.agent),
            (LOCAL_TABLE, Key::new([STORE_ID]), &mut inspection.key_store_id),
            (LOCAL_TABLE, Key::new([STARTED]), &mut inspection.started),
            (
                LOCAL_TABLE,
                Key::new([TRANSFERRED_OUT]),
                &mut inspection.transferred_out,
            ),
            (
                Table::IdentityBinding.name(),
                IdentityBindingRow::singleton_key(),
                &mut inspection.binding,
            ),
        ];
        for (store, key, value) in wanted {
            if names.iter().any(|name| name == store) {
                *value = connection.read_row(store, key).await?;
            }
        }
        if inspection.schema.is_none() {
            for table in known.into_iter().map(Table::name) {
                let first = vec![RowLookup::Page(table, None, 1)];
                let results = connection.query(&[table], first).await?;
                inspection.holds_rows |= results.iter().any(|rows| !rows.is_empty());
            }
        }
        inspection.watched = Some(watched);
        Ok(inspection)
    }

    fn database_state(&self) -> DatabaseState<'_> {
        DatabaseState {
            tables: self.tables.as_deref(),
            schema: self.schema.as_deref(),
            holds_rows: self.holds_rows,
            holds_key: self.agent.is_some(),
            key_store_id: self.key_store_id.as_deref(),
            was_started: self.started.is_some(),
            is_bound: self.binding.is_some(),
            backup: self.backup,
        }
    }

    /// Decides how to open the store. Looks for a backup only if a migration is due.
    async fn decide_action(
        &mut self,
        name: &str,
    ) -> Result<Result<OpenAction, OpeningRejection>, StoreFailure> {
        let decision = decide_open_action(&self.database_state(), supported_layouts());
        if let Ok(OpenAction::Migrate { .. }) = decision {
            self.backup = open_backup(name).await?.1;
            return Ok(decide_open_action(&self.database_state(), supported_layouts()));
        }
        Ok(decision)
    }
}

/// Opens the named store, creating or migrating it if necessary. The caller must have exclusive access.
pub(super) async fn open(name: &str, observer: &Observer) -> Result<OpenedStore, StoreFailure> {
    let mut inspection = DatabaseInspection::read(name).await?;
    if inspection.transferred_out.is_some() {
        return Err(StoreFailure::transferred_out());
    }
    let opening = inspection.decide_action(name).await??;
    let was_started = inspection.started.is_some();
    match (opening, inspection.watched.take()) {
        (OpenAction::Reopen { unverified_since }, Some(watched)) => Ok(OpenedStore {
            unverified_since: unverified_since.filter(|_| has_backups(&watched.0)),
            watched,
            was_started,
        }),
        (OpenAction::Migrate { .. } | OpenAction::Resume, Some(watched)) => {
            observer.report_opening(OpenPhase::Migrating);
            let schema = SchemaRow::decode(
                &SchemaRow::singleton_key(),
                &inspection.schema.unwrap_or_default(),
            )?;
            let from = schema
                .cursor
                .as_ref()
                .map_or(Some(schema.version), |_| schema.migrated_from);
            Ok(OpenedStore {
                unverified_since: from.filter(|_| has_backups(&watched.0)),
                watched: migrate(name, watched, schema, observer).await?,
                was_started: false,
            })
        }
        (_, watched) => {
            let version = watched.map_or(1, |(connection, _)| connection.next_version());
            let store_id = new_store_id();
            let row = SchemaRow::for_new_store(supported_layouts(), &store_id);
            let changes = vec![
                RowChange::Put(Table::SchemaMeta.name(), row.key(), row.encode()),
                RowChange::Put(LOCAL_TABLE, Key::new([STORE_ID]), store_id.into_bytes()),
            ];
            Ok(OpenedStore {
                watched: Connection::upgrade(name, version, store_names(), changes).await?,
                unverified_since: None,
                was_started: false,
            })
        }
    }
}

/// Returns what opening the store would do: `create`, `reopen`, `migrate`, or the error code that it would
/// fail with. Does not write or create anything.
pub(crate) async fn inspect(name: &str) -> Result<&'static str, StoreFailure> {
    let mut inspection = DatabaseInspection::read(name).await?;
    if inspection.transferred_out.is_some() {
        return Ok(Code::Moved.text());
    }
    let decision = inspection.decide_action(name).await?;
    Ok(match decision {
        Ok(OpenAction::Initialize) => "create",
        Ok(OpenAction::Reopen { .. }) => "reopen",
        Ok(OpenAction::Migrate { .. } | OpenAction::Resume) => "migrate",
        Err(rejection) => StoreFailure::from(rejection).code().text(),
    })
}

/// Returns whether this store is backed up before a migration. A Durable Object's store is not, because it
/// may be too large to fit in memory or to be stored twice.
pub(super) fn has_backups(connection: &Connection) -> bool {
    !connection.supports_sync_reads()
}

/// Copies every row into the backup and marks it complete, in one transaction.
pub(super) async fn back_up(name: &str, store: &Connection) -> Result<(), StoreFailure> {
    let rows = read_all(store).await?;
    let name = backup_name(name);
    let version = match Connection::open_existing(&name).await? {
        Some((connection, _)) => connection.next_version(),
        None => 1,
    };
    let (connection, _) = Connection::upgrade(&name, version, backup_stores(), Vec::new()).await?;
    let mut changes: Vec<_> = to_put_changes(rows).collect();
    changes.push(RowChange::Put(BACKUP, Key::new([BACKUP]), COMPLETE.to_vec()));
    replace_all_rows(&connection, &backup_stores(), changes).await
}

/// Opens the backup, if there is one, and reads its state.
async fn open_backup(name: &str) -> Result<(Option<WatchedConnection>, Option<BackupState>), StoreFailure> {
    let Some(watched) = Connection::open_existing(&backup_name(name)).await? else {
        return Ok((None, None));
    };
    if !watched.0.store_names().iter().any(|name| name == BACKUP) {
        return Ok((None, None));
    }
    let state = watched.0.read_row(BACKUP, Key::new([BACKUP])).await?;
    let backup = match state.as_deref() {
        Some(COMPLETE) => Some(BackupState::Complete),
        Some(mark) => std::str::from_utf8(mark)
            .ok()
            .and_then(|mark| mark.strip_prefix(SUPERSEDED)?.parse().ok())
            .map(|layout| BackupState::Superseded { layout }),
        None => None,
    };
    Ok((Some(watched), backup))
}

/// Deletes the backup's rows and marks it as no longer restorable.
pub(super) async fn supersede_backup(name: &str) -> Result<(), StoreFailure> {
    let (Some((connection, _)), Some(_)) = open_backup(name).await? else {
        return Ok(());
    };
    let text = format!("{SUPERSEDED}{}", supported_layouts().current());
    let mark = RowChange::Put(BACKUP, Key::new([BACKUP]), text.into_bytes());
    replace_all_rows(&connection, &backup_stores(), vec![mark]).await
}

/// Restores the backup in one transaction, provided that no endpoint has started since the migration. The
/// caller must have exclusive access.
pub(crate) async fn roll_back_migration(name: &str) -> Result<(), StoreFailure> {
    let mut inspection = DatabaseInspection::read(name).await?;
    let (backup, state) = open_backup(name).await?;
    inspection.backup = state;
    check_restorable(&inspection.database_state(), supported_layouts())?;
    let (Some((connection, _)), Some((backup, _))) = (inspection.watched, backup) else {
        return Ok(());
    };
    let rows = to_put_changes(read_all(&backup).await?).collect();
    replace_all_rows(&connection, &existing_stores(&connection), rows).await
}

/// Replaces the contents of `stores` with `rows`, in one transaction.
async fn replace_all_rows(
    connection: &Connection,
    stores: &[&'static str],
    rows: Vec<RowChange>,
) -> Result<(), StoreFailure> {
    let clears = stores.iter().map(|store| RowChange::Clear(store));
    connection.write(stores, clears.chain(rows).collect()).await
}

/// Reads every row, including local values. Paging is safe because the caller has exclusive access. The
/// tables are read concurrently, to keep the database busy while rows are copied into wasm memory.
async fn read_all(connection: &Connection) -> Result<Vec<(&'static str, Rows)>, StoreFailure> {
    read_tables(connection, existing_stores(connection)).await
}

/// Returns the names of the tables that the store contains, whatever its layout version.
fn existing_stores(connection: &Connection) -> Vec<&'static str> {
    let tables = engine_tables(connection).into_iter().map(Table::name);
    tables.chain([LOCAL_TABLE]).collect()
}

/// Returns the engine tables that exist in the database.
fn engine_tables(connection: &Connection) -> Vec<Table> {
    let names = connection.store_names();
    let exists = |table: &Table| names.iter().any(|name| name == table.name());
    Table::ALL.into_iter().filter(exists).collect()
}

/// Reads all rows of the given tables, concurrently.
pub(super) async fn read_tables(
    connection: &Connection,
    stores: Vec<&'static str>,
) -> Result<Vec<(&'static str, Rows)>, StoreFailure> {
    try_join_all(stores.into_iter().map(|store| read_table(connection, store))).await
}

async fn read_table(
    connection: &Connection,
    store: &'static str,
) -> Result<(&'static str, Rows), StoreFailure> {
    let mut all = Rows::new();
    loop {
        let page = read_page(connection, store, all.last().map(|(key, _)| key.clone())).await?;
        let is_last = page.len() < PAGE_ROWS as usize;
        all.extend(page);
        if is_last {
            return Ok((store, all));
        }
    }
}

/// Reads the page of rows that follows the key `after`, or the first page if it is `None`.
pub(super) async fn read_page(
    connection: &Connection,
    store: &'static str,
    after: Option<Key>,
) -> Result<Rows, StoreFailure> {
    let results = connection
        .query(&[store], vec![RowLookup::Page(store, after, PAGE_ROWS)])
        .await?;
    Ok(results.into_iter().next().unwrap_or_default())
}

/// Collects the rows of the engine's tables into a `Snapshot`, skipping any other tables.
pub(super) fn tables_to_snapshot(rows: Vec<(&'static str, Rows)>) -> Snapshot {
    let mut snapshot = Snapshot::new();
    for (store, rows) in rows {
        let Some(table) = Table::ALL.into_iter().find(|table| table.name() == store) else {
            continue;
        };
        for (key, bytes) in rows {
            snapshot.insert(table, key, bytes);
        }
    }
    snapshot
}

fn to_put_changes(rows: Vec<(&'static str, Rows)>) -> impl Iterator<Item = RowChange> {
    rows.into_iter().flat_map(|(store, rows)| {
        rows.into_iter()
            .map(move |(key, bytes)| RowChange::Put(store, key, bytes))
    })
}

fn new_store_id() -> String {
    base64url::encode(&random_array::<16>(&mut BrowserRandomness))
}

fn backup_name(name: &str) -> String {
    format!("{name} backup")
}

fn backup_stores() -> Vec<&'static str> {
    store_names().into_iter().chain([BACKUP]).collect()
}
