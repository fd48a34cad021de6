//! A copy-on-write snapshot of an object's database. Taking a snapshot copies no rows.
//!
//! Each table is given a *shadow* table and a set of triggers. When a row first changes, the triggers record
//! its old values in the shadow, or the fact that it did not exist. The snapshot then consists of the table's
//! unchanged rows plus the old rows in its shadow.
//!
//! The `_existed` column tells what kind of entry a shadow row is:
//!
//! - 0: the key of a row inserted after the snapshot;
//! - 1: the old values of a changed or deleted row;
//! - 2: an entry of kind 0 or 1 that the [change log](super::reshard::change_log) has claimed;
//! - 3: the table's last key at the time of the snapshot.

use conclave_sql::{Sql, SqlError};

use super::schema_introspection::{self, Table, column_list, placeholders, quote};

/// Takes a snapshot of the tables in `names` by starting to record their changes. Must be called in a
/// transaction.
pub(super) fn take(sql: &impl Sql, names: Vec<String>) -> Result<(), SqlError> {
    for name in names {
        for statement in shadow_table_statements(&Table::describe(sql, name)?) {
            sql.execute(&statement, &[])?;
        }
    }
    Ok(())
}

/// Discards the snapshot by dropping all shadow tables and their triggers. Must be called in a transaction.
pub(super) fn discard(sql: &impl Sql) -> Result<(), SqlError> {
    for kind in ["trigger", "table"] {
        let ours =
            format!("SELECT name FROM sqlite_master WHERE type = '{kind}' AND name GLOB 'maintenance_*'");
        for name in schema_introspection::query_strings(sql, &ours)? {
            sql.execute(&format!("DROP {kind} {}", quote(&name)), &[])?;
        }
    }
    Ok(())
}

/// Builds a query that selects `expressions` from the first `limit` rows of the table's snapshot, in key
/// order. `expressions` must start with the key columns. If `is_continued`, the query takes the key to start
/// after as its parameters.
pub(super) fn select_query(table: &Table, expressions: &str, is_continued: bool, limit: u32) -> String {
    let key = column_list("", table.key());
    let shadow = shadow_table_name(table);
    let after = match is_continued {
        true => format!("AND ({key}) > ({})", placeholders(table.key().len())),
        false => String::new(),
    };
    let old_rows = format!("FROM {shadow} WHERE _existed = 1 {after}");
    // End the scan for unchanged rows at the key where the shadow table's saved rows alone would fill
    // `limit`, or else at the snapshot's last key. Without a bound, the scan would read every row that has
    // been changed or appended since the snapshot.
    let end = format!(
        "SELECT * FROM (SELECT {key} {old_rows} ORDER BY {key} LIMIT 1 OFFSET {limit}) \
         UNION ALL SELECT {key} FROM {shadow} WHERE _existed = 3 ORDER BY {key} LIMIT 1"
    );
    format!(
        "SELECT {expressions} FROM {name} AS live WHERE {unchanged} {after} AND ({key}) <= ({end}) \
         UNION ALL SELECT {expressions} {old_rows} ORDER BY {key} LIMIT {limit}",
        name = quote(&table.name),
        unchanged = unchanged_condition(table, "live."),
    )
}

/// Returns the quoted name of the table's shadow table, which records its changes since the snapshot.
pub(super) fn shadow_table_name(table: &Table) -> String {
    quote(&format!("maintenance_{}", table.name))
}

/// Builds an SQL condition that is true if the shadow table records no change for the row's key, ignoring
/// entries that the change log has claimed. `row` is the column prefix, such as `NEW.`.
fn unchanged_condition(table: &Table, row: &str) -> String {
    let key = column_list("", table.key());
    let of_row = column_list(row, table.key());
    format!(
        "NOT EXISTS (SELECT 1 FROM {} WHERE _existed IN (0, 1) AND ({key}) = ({of_row}))",
        shadow_table_name(table)
    )
}

/// Returns the statements that create a table's shadow table and the triggers that record changes in it.
fn shadow_table_statements(table: &Table) -> Vec<String> {
    let name = quote(&table.name);
    let shadow = shadow_table_name(table);
    let key = column_list("", table.key());
    let columns = column_list("", &table.columns);
    let save = |row: &str| {
        let of_row = column_list(row, table.key());
        let unchanged = unchanged_condition(table, row);
        format!(
            "INSERT INTO {shadow} SELECT 1, {columns} FROM {name} WHERE ({key}) = ({of_row}) AND {unchanged};"
        )
    };
    let mark_new = format!(
        "INSERT INTO {shadow} (_existed, {key}) SELECT 0, {} WHERE {};",
        column_list("NEW.", table.key()),
        unchanged_condition(table, "NEW.")
    );
    let trigger = |event: &str, body: &str| {
        let trigger = quote(&format!("maintenance_{} {event}", table.name));
        format!("CREATE TRIGGER {trigger} {event} ON {name} BEGIN {body} END")
    };
    let definitions: Vec<String> = table
        .columns
        .iter()
        .map(|column| format!("{} {}", quote(&column.name), column.declared_type))
        .collect();
    let descending = Vec::from_iter(
        table
            .key()
            .iter()
            .map(|column| format!("{} DESC", quote(&column.name))),
    );
    vec![
        // `_existed` comes first in the primary key, so that reading the old rows does not scan the entries
        // for new rows.
        format!(
            "CREATE TABLE {shadow} (_existed INTEGER, {}, PRIMARY KEY (_existed, {key})) WITHOUT ROWID",
            definitions.join(", ")
        ),
        format!(
            "INSERT INTO {shadow} (_existed, {key}) SELECT 3, {key} FROM {name} ORDER BY {} LIMIT 1",
            descending.join(", ")
        ),
        // Save the old row before an insert too, because INSERT OR REPLACE deletes it without firing the
        // DELETE trigger.
        trigger("BEFORE INSERT", &save("NEW.")),
        trigger("AFTER INSERT", &mark_new),
        trigger("BEFORE UPDATE", &save("OLD.")),
        trigger("AFTER UPDATE", &mark_new),
        trigger("BEFORE DELETE", &save("OLD.")),
    ]
}
