//! A copy-on-write snapshot of an object's database. Taking one copies no rows.
//!
//! Each table gets a *shadow* table and triggers. On the first change of a row, they record its old values, or that it
//! did not exist. The snapshot is then the unchanged rows of the table plus the old rows in its shadow.
//!
//! | `_existed` | The shadow's entry |
//! |---|---|
//! | 0 | is the key of a new row |
//! | 1 | is an old row |
//! | 2 | was one of those, and the [log of changes](super::changes) has claimed it |
//! | 3 | is the snapshot's last key |

use conclave_sql::{Sql, SqlError};

use super::tables::{self, Table, list, parameters, quote};

/// Starts recording the changes of the tables `names`. Call it in a transaction.
pub(super) fn take(sql: &impl Sql, names: Vec<String>) -> Result<(), SqlError> {
    for name in names {
        for statement in recording(&Table::describe(sql, name)?) {
            sql.execute(&statement, &[])?;
        }
    }
    Ok(())
}

/// Drops all shadows and their triggers. Call it in a transaction.
pub(super) fn discard(sql: &impl Sql) -> Result<(), SqlError> {
    for kind in ["trigger", "table"] {
        let ours =
            format!("SELECT name FROM sqlite_master WHERE type = '{kind}' AND name GLOB 'maintenance_*'");
        for name in tables::texts(sql, &ours)? {
            sql.execute(&format!("DROP {kind} {}", quote(&name)), &[])?;
        }
    }
    Ok(())
}

/// Selects `expressions` from the first `limit` rows of the snapshot, in key order. They must begin with the key. With
/// `is_continued`, the statement's parameters are the key to start after.
pub(super) fn select(table: &Table, expressions: &str, is_continued: bool, limit: u32) -> String {
    let key = list("", table.key());
    let shadow = shadow(table);
    let after = match is_continued {
        true => format!("AND ({key}) > ({})", parameters(table.key().len())),
        false => String::new(),
    };
    let old_rows = format!("FROM {shadow} WHERE _existed = 1 {after}");
    // The search for an unchanged row ends where the old rows alone reach the limit, or else with the snapshot. Otherwise it would
    // read every row that has been changed or appended since.
    let end = format!(
        "SELECT * FROM (SELECT {key} {old_rows} ORDER BY {key} LIMIT 1 OFFSET {limit}) \
         UNION ALL SELECT {key} FROM {shadow} WHERE _existed = 3 ORDER BY {key} LIMIT 1"
    );
    format!(
        "SELECT {expressions} FROM {name} AS live WHERE {unchanged} {after} AND ({key}) <= ({end}) \
         UNION ALL SELECT {expressions} {old_rows} ORDER BY {key} LIMIT {limit}",
        name = quote(&table.name),
        unchanged = is_unchanged(table, "live."),
    )
}

/// The quoted name of the table's shadow.
pub(super) fn shadow(table: &Table) -> String {
    quote(&format!("maintenance_{}", table.name))
}

/// The condition that the shadow records no change of the key of `row`, except one that the log has claimed.
fn is_unchanged(table: &Table, row: &str) -> String {
    let key = list("", table.key());
    let of_row = list(row, table.key());
    format!(
        "NOT EXISTS (SELECT 1 FROM {} WHERE _existed IN (0, 1) AND ({key}) = ({of_row}))",
        shadow(table)
    )
}

/// The statements that create a table's shadow and triggers.
fn recording(table: &Table) -> Vec<String> {
    let name = quote(&table.name);
    let shadow = shadow(table);
    let key = list("", table.key());
    let columns = list("", &table.columns);
    let save = |row: &str| {
        let of_row = list(row, table.key());
        let unchanged = is_unchanged(table, row);
        format!(
            "INSERT INTO {shadow} SELECT 1, {columns} FROM {name} WHERE ({key}) = ({of_row}) AND {unchanged};"
        )
    };
    let mark_new = format!(
        "INSERT INTO {shadow} (_existed, {key}) SELECT 0, {} WHERE {};",
        list("NEW.", table.key()),
        is_unchanged(table, "NEW.")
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
        // `_existed` leads the key, so that reading the old rows does not scan the marks of new ones.
        format!(
            "CREATE TABLE {shadow} (_existed INTEGER, {}, PRIMARY KEY (_existed, {key})) WITHOUT ROWID",
            definitions.join(", ")
        ),
        format!(
            "INSERT INTO {shadow} (_existed, {key}) SELECT 3, {key} FROM {name} ORDER BY {} LIMIT 1",
            descending.join(", ")
        ),
        // INSERT OR REPLACE deletes the old row without firing the trigger for DELETE.
        trigger("BEFORE INSERT", &save("NEW.")),
        trigger("AFTER INSERT", &mark_new),
        trigger("BEFORE UPDATE", &save("OLD.")),
        trigger("AFTER UPDATE", &mark_new),
        trigger("BEFORE DELETE", &save("OLD.")),
    ]
}
