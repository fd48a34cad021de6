//! Migrates a store's database by carrying out the steps that the engine's `store::migration` computes. Start
//! at `migrate`.

use conclave_conversation::engine::check_outbox_versions;
use conclave_conversation::store::migration::MigrationRun;
use conclave_conversation::store::{
    FlushMode, Journal, Key, LiveRows as _, ReadThroughRows, RowRead, RowWrite, SchemaRow, Snapshot, Table,
    TablePage,
};
use conclave_crypto::WireVersions;

use super::connection::{Connection, WatchedConnection};
use super::failure::StoreFailure;
use super::opening::{STARTED, back_up, has_backups, read_tables, supported_layouts, tables_to_snapshot};
use super::requests::{RowChange, RowLookup};
use super::{LOCAL_TABLE, store_names, to_change};
use crate::error_codes::Code;
use crate::event_observer::Observer;

/// The number of rows to migrate per page. Kept small because a row can reach 100 KB and a Durable Object has
/// little memory.
const PAGE_ROWS: u32 = 64;

/// Migrates the store from the layout in `schema` to the current one, or resumes an interrupted migration.
/// The caller must have exclusive access.
pub(super) async fn migrate(
    name: &str,
    (connection, _): WatchedConnection,
    schema: SchemaRow,
    observer: &Observer,
) -> Result<WatchedConnection, StoreFailure> {
    let mut writes = match schema.cursor {
        None => prepare(name, &connection).await?,
        Some(_) => Vec::new(),
    };
    let mut run = MigrationRun::new(supported_layouts(), schema);
    writes.push(run.initial_schema_write());
    let mut changes: Vec<_> = writes.into_iter().map(to_change).collect();
    changes.push(RowChange::Delete(LOCAL_TABLE, Key::new([STARTED])));
    let version = connection.next_version();
    drop(connection);
    let watched = Connection::upgrade(name, version, store_names(), changes)
        .await
        .map_err(|failure| migration_failure(failure, "Nothing was changed"))?;
    let advice = if has_backups(&watched.0) {
        "Use `Endpoint.rollBackMigration` to restore the store for the release that wrote it"
    } else {
        "Keep the store: migration resumes the next time it is opened"
    };
    rewrite_rows(&watched.0, &mut run, observer)
        .await
        .map_err(|failure| migration_failure(failure, advice))?;
    Ok(watched)
}

/// Prepares for a migration by checking that this release can still send the messages in the outbox, and by
/// creating the backup. Returns the writes that flush the journal to the tables, because its entries would
/// otherwise shadow the migrated rows.
async fn prepare(name: &str, connection: &Connection) -> Result<Vec<RowWrite>, StoreFailure> {
    let journal = read_tables(connection, vec![Table::Journal.name()]).await?;
    let live = ReadThroughRows::new(tables_to_snapshot(journal))?;
    check_outbox(connection, live.journal()).await?;
    if has_backups(connection) {
        back_up(name, connection).await?;
    }
    let flushed = live.decide(&[], &Snapshot::new(), FlushMode::Now);
    let (_, writes) = flushed.map_err(|(index, rejection)| StoreFailure::Rejected { index, rejection })?;
    Ok(writes)
}

/// Fails if the outbox contains a message in a wire version that only the older release can send.
async fn check_outbox(connection: &Connection, journal: &Journal) -> Result<(), StoreFailure> {
    let mut next = Some(Key::default());
    while let Some(after) = next {
        let page = read_page(connection, journal, Table::OutboundMessages, &after).await?;
        let mut rows = Snapshot::new();
        rows.add_read_result(
            &RowRead::Prefix(Table::OutboundMessages, Key::default()),
            page.rows,
        );
        check_outbox_versions(&rows, &WireVersions::for_live_messages())
            .map_err(|error| StoreFailure::from(&error))?;
        next = page.next;
    }
    Ok(())
}

async fn rewrite_rows(
    connection: &Connection,
    run: &mut MigrationRun,
    observer: &Observer,
) -> Result<(), StoreFailure> {
    while let Some((table, after)) = run.next_page() {
        let page = read_page(connection, &Journal::default(), table, &after).await?;
        let writes = run
            .rewrite(page)
            .map_err(|error| StoreFailure::new(Code::Corrupt, error.to_string()))?;
        let changes = writes.into_iter().map(to_change).collect();
        connection.write(&store_names(), changes).await?;
        // Yield after each page, because a Durable Object commits only between tasks, and hitting its CPU
        // time limit would otherwise roll back every page.
        observer.next_task().await;
    }
    Ok(())
}

async fn read_page(
    connection: &Connection,
    journal: &Journal,
    table: Table,
    after: &Key,
) -> Result<TablePage, StoreFailure> {
    let lookup = RowLookup::Page(table.name(), Some(after.clone()), PAGE_ROWS);
    let rows = connection.query(&[table.name()], vec![lookup]).await?.pop();
    Ok(journal.overlay_page(table, after, PAGE_ROWS, rows.unwrap_or_default()))
}

fn migration_failure(failure: StoreFailure, advice: &str) -> StoreFailure {
    if failure.is_retryable() {
        return failure;
    }
    StoreFailure::new(Code::MigrationFailed, format!("{failure}. {advice}"))
}
